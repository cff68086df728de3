package pods

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Claims is what is known of the PersistentVolumeClaims of one namespace.
type Claims struct {
	ByName  map[string]Claim
	Volumes Volumes

	// IsUnread is set if a right to list claims or volumes is missing.
	IsUnread bool
	// AreAssumed is set in a plan of files. A claim or a volume that the files lack then counts as bound.
	AreAssumed bool
}

// Claim is one PersistentVolumeClaim.
type Claim struct{ IsBound, IsDeleted bool }

// ClaimState says whether the next pod would find the data of a claim.
type ClaimState int

// The states, from the best to the worst.
const (
	ClaimIsBound ClaimState = iota
	ClaimIsUnread
	ClaimIsNotBound
	// VolumeIsDeleted is for a volume that exists only as long as its claim.
	VolumeIsDeleted
	// VolumeIsStuck is for such a volume with an attacher, which refuses to attach it to another node.
	VolumeIsStuck
	// ClaimIsDeleted is for a claim that exists only as long as a pod uses it.
	ClaimIsDeleted
)

// WorstOf returns the claim of a pod that is in the worst state. The claims of ephemeral volumes do not count, because they end with their pod by design.
func (c Claims) WorstOf(pod *corev1.Pod) (name string, worst ClaimState) {
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim == nil {
			continue
		}
		state := c.stateOf(types.NamespacedName{Namespace: pod.Namespace, Name: v.PersistentVolumeClaim.ClaimName})
		if state > worst {
			name, worst = v.PersistentVolumeClaim.ClaimName, state
		}
	}
	return name, worst
}

func (c Claims) stateOf(key types.NamespacedName) ClaimState {
	claim, hasClaim := c.ByName[key.Name]
	volume, hasVolume := c.Volumes[key]
	switch {
	case claim.IsDeleted:
		return ClaimIsDeleted
	case volume.IsDeleted && volume.IsAttached:
		return VolumeIsStuck
	case volume.IsDeleted:
		return VolumeIsDeleted
	case c.IsUnread:
		return ClaimIsUnread
	case claim.IsBound && hasVolume:
		return ClaimIsBound
	case c.AreAssumed && (claim.IsBound || !hasClaim):
		return ClaimIsBound
	}
	return ClaimIsNotBound
}

// HasClaim reports whether the pod has a PersistentVolumeClaim that is meant to outlast it.
func HasClaim(pod *corev1.Pod) bool {
	for i := range pod.Spec.Volumes {
		if pod.Spec.Volumes[i].PersistentVolumeClaim != nil {
			return true
		}
	}
	return false
}
