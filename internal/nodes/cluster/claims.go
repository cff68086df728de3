package cluster

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// readClaims returns the PersistentVolumeClaims of a namespace, together with the volumes of the cluster.
func (r *Reading) readClaims(ctx context.Context, namespace view.ClaimsIn) (pods.Claims, error) {
	volumes, isRead := r.into.Volumes.Peek(place.AllVolumes{})
	if !isRead {
		var err error
		volumes, err = r.readVolumes(ctx, place.AllVolumes{})
		if err != nil {
			return pods.Claims{}, err
		}
		r.into.Volumes.Set(place.AllVolumes{}, volumes)
	}
	found := pods.Claims{ByName: map[string]pods.Claim{}, Volumes: volumes, AreAssumed: r.FromFiles}
	err := EachPage(ctx, r.Live, func(page *corev1.PersistentVolumeClaimList) {
		for i := range page.Items {
			c := &page.Items[i]
			found.ByName[c.Name] = pods.Claim{IsBound: c.Status.Phase == corev1.ClaimBound, IsDeleted: c.DeletionTimestamp != nil}
		}
	}, client.InNamespace(namespace))
	found.IsUnread = apierrors.IsForbidden(err) || r.hasOmitted(uncheckedVolumes)
	return found, r.withoutRight(err, "whether the claim of a pod is being deleted (list persistentvolumeclaims)")
}
