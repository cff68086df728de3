package report

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

func (r *related) addClaim(o *relatedObject) error {
	var spec struct {
		AccessModes []corev1.PersistentVolumeAccessMode
	}
	err := json.Unmarshal(o.Spec, &spec)
	asked := &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{AccessModes: spec.AccessModes}}
	r.claims[client.ObjectKey{Namespace: namespaceOf(o), Name: o.Name}] = sharedVolumeFrom(asked)
	return err
}

// sharedVolumeFrom also counts a volume for one pod as a volume for one node.
func sharedVolumeFrom(v *corev1.PersistentVolume) pods.Volume {
	return pods.Volume{OneNode: pods.VolumeFrom(v).OneNode || slices.Contains(v.Spec.AccessModes, corev1.ReadWriteOncePod)}
}

// addSharedVolumes finds the replicas that a volume ties to one node. It reads volumes only if replicas share a claim.
func (c *census) addSharedVolumes(ctx context.Context) {
	read := sync.OnceValues(func() (pods.Volumes, error) { return c.objects.readVolumes(ctx) })
	for _, residents := range c.byPool {
		for _, r := range residents {
			for _, claim := range c.sharedClaimsOf(r) {
				volumes, err := read()
				volume, isKnown := volumes[claim]
				r.SharesVolume = r.SharesVolume || volume.OneNode
				if !isKnown {
					r.unknownVolume = fmt.Sprintf("%swhether several nodes can attach %s, which the replicas of %s share: %s.", notChecked, claim, r.name, whyNoVolume(err))
				}
			}
		}
	}
}

func whyNoVolume(err error) string {
	if err != nil {
		return err.Error()
	}
	return "the plan has seen neither that PersistentVolumeClaim nor its volume"
}

// sharedClaimsOf returns the claims that all replicas use. If they are Ready on several nodes, the driver allows that, whatever the access mode says.
func (c *census) sharedClaimsOf(r *resident) (shared []client.ObjectKey) {
	replicas := c.podsOf[r.name]
	mayBeOwn := len(replicas) == 1 && r.name.Kind != "Deployment"
	ready := slices.IndexFunc(replicas, pods.IsReady)
	servesElsewhere := func(pod *corev1.Pod) bool {
		return pods.IsReady(pod) && pod.Spec.NodeName != replicas[ready].Spec.NodeName
	}
	if r.Most < 2 || mayBeOwn || slices.ContainsFunc(replicas, servesElsewhere) {
		return nil
	}
	for _, v := range r.pod.Spec.Volumes {
		if v.PersistentVolumeClaim == nil {
			continue
		}
		claim := client.ObjectKey{Namespace: r.pod.Namespace, Name: v.PersistentVolumeClaim.ClaimName}
		if !slices.ContainsFunc(replicas, func(pod *corev1.Pod) bool { return !slices.Contains(pods.ClaimsOf(pod), claim) }) {
			shared = append(shared, claim)
		}
	}
	return shared
}

// readVolumes prefers a bound volume to its claim, because Kubernetes attaches by the modes of the volume.
func (o Objects) readVolumes(ctx context.Context) (pods.Volumes, error) {
	all := pods.Volumes{}
	maps.Copy(all, o.related.claims)
	return all, cluster.EachPage(ctx, o.live, func(page *corev1.PersistentVolumeList) {
		for _, v := range page.Items {
			if claim := v.Spec.ClaimRef; claim != nil && cmp.Or(v.Status.Phase, corev1.VolumeBound) == corev1.VolumeBound {
				all[client.ObjectKey{Namespace: claim.Namespace, Name: claim.Name}] = sharedVolumeFrom(&v)
				o.keep("PersistentVolume", &v)
			}
		}
	})
}
