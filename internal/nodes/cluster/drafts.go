package cluster

import (
	"context"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// draft is the pod that an owner would create next.
type draft struct {
	pod      *corev1.Pod // nil if the pod or its owner is gone, or nothing shows what the owner would create
	realName string      // that the owner would choose; it is taken while the old pod runs
	isCopy   bool        // of the running pod, because the template of its owner cannot be read

	newRevision string // of a StatefulSet, if the running pod has another one
}

func draftSuccessor(ctx context.Context, from client.Reader, key view.SuccessorOf) (draft, error) {
	if key.ReplicaSet != "" {
		return draftFromReplicaSet(ctx, from, client.ObjectKey{Namespace: key.Namespace, Name: key.ReplicaSet})
	}
	var old corev1.Pod
	found, err := GetObject(ctx, from, client.ObjectKey{Namespace: key.Namespace, Name: key.Pod}, &old)
	owner := metav1.GetControllerOf(&old)
	if !found || owner == nil {
		return draft{}, err
	}
	d := draft{realName: old.Name, isCopy: true}
	if owner.Kind != "StatefulSet" || owner.APIVersion != appsv1.SchemeGroupVersion.String() {
		d.pod = copyOf(&old, *owner)
		return d, nil
	}
	var set appsv1.StatefulSet
	found, err = GetObject(ctx, from, client.ObjectKey{Namespace: old.Namespace, Name: owner.Name}, &set)
	if !found {
		return draft{}, err
	}
	if keepsOldRevision(&set, &old) {
		d.pod = copyOf(&old, *owner)
		return d, nil
	}
	d.pod, d.isCopy = newPod(old.Namespace, *owner, templateFor(&set, &old)), false
	if old.Labels[appsv1.StatefulSetRevisionLabel] != set.Status.UpdateRevision {
		d.newRevision = set.Status.UpdateRevision
	}
	return d, nil
}

func draftFromReplicaSet(ctx context.Context, from client.Reader, key client.ObjectKey) (draft, error) {
	var set appsv1.ReplicaSet
	found, err := GetObject(ctx, from, key, &set)
	if !found {
		return draft{}, err
	}
	owner := metav1.NewControllerRef(&set, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))
	return draft{pod: newPod(key.Namespace, *owner, set.Spec.Template)}, nil
}

func isCreatedFrom(templates []corev1.PersistentVolumeClaim, v corev1.Volume) bool {
	return slices.ContainsFunc(templates, func(c corev1.PersistentVolumeClaim) bool { return c.Name == v.Name })
}

// newPod gives the pod its owner, because a vertical autoscaler finds its recommendation by that.
func newPod(namespace string, owner metav1.OwnerReference, t corev1.PodTemplateSpec) *corev1.Pod {
	owner.BlockOwnerDeletion = nil // it would need one more right
	return &corev1.Pod{Spec: t.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, GenerateName: owner.Name + "-", Labels: t.Labels, Annotations: t.Annotations, OwnerReferences: []metav1.OwnerReference{owner},
	}}
}

// copyOf returns a new pod like a running one, or nil if its creator is not known. Admission may refuse in a new pod the annotations that
// others have added since, as EKS does with that of a security group.
func copyOf(old *corev1.Pod, owner metav1.OwnerReference) *corev1.Pod {
	t, isKnown := asWritten(old)
	if !isKnown {
		return nil
	}
	t.Spec.NodeName, t.Spec.EphemeralContainers = "", nil
	t.Spec.Priority, t.Spec.PreemptionPolicy, t.Spec.Overhead = nil, nil, nil
	return newPod(old.Namespace, owner, t)
}

// keepsOldRevision reports whether the pod is below the partition of an update.
func keepsOldRevision(set *appsv1.StatefulSet, pod *corev1.Pod) bool {
	update := set.Spec.UpdateStrategy.RollingUpdate
	ordinal, err := strconv.Atoi(strings.TrimPrefix(pod.Name, set.Name+"-"))
	if set.Spec.Ordinals != nil {
		ordinal -= int(set.Spec.Ordinals.Start)
	}
	return err == nil && update != nil && update.Partition != nil && ordinal < int(*update.Partition)
}

// templateFor returns the template of a StatefulSet with the identity and the volumes of one of its pods.
func templateFor(set *appsv1.StatefulSet, old *corev1.Pod) corev1.PodTemplateSpec {
	t := set.Spec.Template
	for _, key := range []string{appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, appsv1.StatefulSetRevisionLabel} {
		if old.Labels[key] != "" {
			metav1.SetMetaDataLabel(&t.ObjectMeta, key, old.Labels[key])
		}
	}
	t.Spec.Hostname, t.Spec.Subdomain = old.Spec.Hostname, old.Spec.Subdomain
	isClaimed := func(v corev1.Volume) bool { return isCreatedFrom(set.Spec.VolumeClaimTemplates, v) }
	t.Spec.Volumes = slices.DeleteFunc(t.Spec.Volumes, isClaimed)
	for _, v := range old.Spec.Volumes {
		if isClaimed(v) {
			t.Spec.Volumes = append(t.Spec.Volumes, v)
		}
	}
	return t
}
