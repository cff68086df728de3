package input

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

func (r *Related) addClaim(o *relatedObject) error {
	var spec struct {
		AccessModes []corev1.PersistentVolumeAccessMode
	}
	err := json.Unmarshal(o.Spec, &spec)
	asked := &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{AccessModes: spec.AccessModes}}
	r.claims[client.ObjectKey{Namespace: NamespaceOf(o), Name: o.Name}] = sharedVolumeFrom(asked)

	claim := corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: o.Name, DeletionTimestamp: o.DeletionTimestamp}}
	claim.Status.Phase = corev1.ClaimBound
	if len(o.Status.Phase) > 0 {
		err = cmp.Or(err, json.Unmarshal(o.Status.Phase, &claim.Status.Phase))
	}
	r.claimsIn[NamespaceOf(o)] = append(r.claimsIn[NamespaceOf(o)], claim)
	return err
}

// sharedVolumeFrom also counts a volume for one pod as a volume for one node.
func sharedVolumeFrom(v *corev1.PersistentVolume) pods.Volume {
	return pods.Volume{OneNode: pods.VolumeFrom(v).OneNode || slices.Contains(v.Spec.AccessModes, corev1.ReadWriteOncePod)}
}

// readVolumes prefers a bound volume to its claim, because Kubernetes attaches by the modes of the volume.
func (o Objects) readVolumes(ctx context.Context) (pods.Volumes, error) {
	all := pods.Volumes{}
	maps.Copy(all, o.Related.claims)
	return all, cluster.EachPage(ctx, o.Live, func(page *corev1.PersistentVolumeList) {
		for _, v := range page.Items {
			if claim := v.Spec.ClaimRef; claim != nil && cmp.Or(v.Status.Phase, corev1.VolumeBound) == corev1.VolumeBound {
				all[client.ObjectKey{Namespace: claim.Namespace, Name: claim.Name}] = sharedVolumeFrom(&v)
				o.keep("PersistentVolume", &v)
			}
		}
	})
}
