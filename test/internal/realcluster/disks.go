package realcluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// diskDriver is the name of the CSIDriver in platform.yaml.
const diskDriver = "disk.lab.tasuki.io"

const attachmentFinalizer = diskDriver + "/attached"

// attachTime is how long an attachment or a detachment takes. The disks of a cloud need some seconds, too.
const attachTime = 2 * time.Second

// diskService is the cloud's part of the CSI driver: it creates, attaches, detaches and erases disks. programs/disk is the part on the nodes.
// Kubernetes decides when a disk moves, and the service never attaches one disk to two nodes.
type diskService struct {
	client client.Client
	dir    string
	// begun has the time at which the attachment or the detachment of a VolumeAttachment has begun.
	begun map[types.UID]time.Time
}

func newDiskService(c client.Client, dir string) *diskService {
	return &diskService{client: c, dir: dir, begun: map[types.UID]time.Time{}}
}

// run leaves each error to its next round.
func (s *diskService) run(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		_ = errors.Join(s.createDisks(ctx), s.eraseDisks(ctx), s.moveDisks(ctx))
	}, time.Second)
}

func (s *diskService) folderOf(volume string) string { return filepath.Join(s.dir, volume) }

func (s *diskService) createDisks(ctx context.Context) error {
	var claims corev1.PersistentVolumeClaimList
	err := s.client.List(ctx, &claims)
	for _, claim := range claims.Items {
		// The scheduler sets this annotation when a pod needs the disk.
		if claim.Spec.VolumeName == "" && claim.Annotations["volume.kubernetes.io/selected-node"] != "" {
			err = errors.Join(err, s.createDisk(ctx, claim))
		}
	}
	return err
}

func (s *diskService) createDisk(ctx context.Context, claim corev1.PersistentVolumeClaim) error {
	name := "pvc-" + string(claim.UID)
	if err := os.MkdirAll(s.folderOf(name), 0o755); err != nil {
		return err
	}
	return s.client.Create(ctx, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{"pv.kubernetes.io/provisioned-by": diskDriver}},
		Spec: corev1.PersistentVolumeSpec{
			Capacity:                      claim.Spec.Resources.Requests,
			AccessModes:                   claim.Spec.AccessModes,
			StorageClassName:              *claim.Spec.StorageClassName,
			ClaimRef:                      &corev1.ObjectReference{Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID},
			PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimDelete,
			PersistentVolumeSource:        corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: diskDriver, VolumeHandle: name, FSType: "ext4"}},
		},
	})
}

// eraseDisks removes the disks whose claims are gone.
func (s *diskService) eraseDisks(ctx context.Context) error {
	var volumes corev1.PersistentVolumeList
	err := s.client.List(ctx, &volumes)
	for _, volume := range volumes.Items {
		if volume.Status.Phase == corev1.VolumeReleased && volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
			err = errors.Join(err, os.RemoveAll(s.folderOf(volume.Name)), s.client.Delete(ctx, &volume))
		}
	}
	return err
}

func (s *diskService) moveDisks(ctx context.Context) error {
	var list storagev1.VolumeAttachmentList
	err := s.client.List(ctx, &list)
	for i := range list.Items {
		attachment := &list.Items[i]
		holdsDisk := func(other storagev1.VolumeAttachment) bool {
			return other.Status.Attached && volumeOf(&other) == volumeOf(attachment)
		}
		switch {
		case attachment.DeletionTimestamp != nil:
			err = errors.Join(err, s.detach(ctx, attachment))
		case !slices.ContainsFunc(list.Items, holdsDisk):
			err = errors.Join(err, s.attach(ctx, attachment))
		}
	}
	return err
}

func volumeOf(attachment *storagev1.VolumeAttachment) string {
	return *attachment.Spec.Source.PersistentVolumeName
}

func (s *diskService) attach(ctx context.Context, attachment *storagev1.VolumeAttachment) error {
	if !s.hasTakenItsTime(attachment) {
		return nil
	}
	controllerutil.AddFinalizer(attachment, attachmentFinalizer)
	if err := s.client.Update(ctx, attachment); err != nil {
		return err
	}
	attachment.Status = storagev1.VolumeAttachmentStatus{Attached: true, AttachmentMetadata: map[string]string{"folder": s.folderOf(volumeOf(attachment))}}
	return s.client.Status().Update(ctx, attachment)
}

func (s *diskService) detach(ctx context.Context, attachment *storagev1.VolumeAttachment) error {
	if !s.hasTakenItsTime(attachment) {
		return nil
	}
	controllerutil.RemoveFinalizer(attachment, attachmentFinalizer)
	return s.client.Update(ctx, attachment)
}

// hasTakenItsTime begins an operation at its first call, and reports true once when attachTime has passed.
func (s *diskService) hasTakenItsTime(attachment *storagev1.VolumeAttachment) bool {
	begun, isUnderWay := s.begun[attachment.UID]
	if !isUnderWay {
		s.begun[attachment.UID] = time.Now()
		return false
	}
	if time.Since(begun) < attachTime {
		return false
	}
	delete(s.begun, attachment.UID)
	return true
}
