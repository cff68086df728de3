package cluster

import (
	"context"
	"maps"
	"slices"

	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// observeDevices adds how many devices the old node and the surge nodes have, if a moving pod uses one (N-244).
func (r *Observer) observeDevices(ctx context.Context, s *rotation.Snapshot, q rotation.Search) error {
	if len(s.PodsWithDevices(q.Old)) == 0 {
		return nil
	}
	found := map[string][]rotation.Devices{}
	for _, node := range append([]string{q.Old}, q.Surges...) {
		var list resourcev1.ResourceSliceList
		err := r.Live.List(ctx, &list, client.MatchingFields{resourcev1.ResourceSliceSelectorNodeName: node})
		if meta.IsNoMatchError(err) { // before Kubernetes 1.34; the DaemonSet of the driver is the only sign then
			return nil
		} else if err != nil {
			return withoutRight(s, err, "whether a new node has its devices (list resourceslices)")
		}
		found[node] = countDevices(list.Items)
	}
	maps.Copy(s.Room.Devices, found)
	return nil
}

// countDevices counts only the newest generation of each pool, because a driver replaces its slices one after the other.
func countDevices(all []resourcev1.ResourceSlice) (devices []rotation.Devices) {
	type pool struct{ driver, name string }
	newest, counts := map[pool]int64{}, map[string]int{}
	for i := range all {
		spec := &all[i].Spec
		newest[pool{spec.Driver, spec.Pool.Name}] = max(newest[pool{spec.Driver, spec.Pool.Name}], spec.Pool.Generation)
	}
	for i := range all {
		if spec := &all[i].Spec; spec.Pool.Generation == newest[pool{spec.Driver, spec.Pool.Name}] {
			counts[spec.Driver] += len(spec.Devices)
		}
	}
	for _, driver := range slices.Sorted(maps.Keys(counts)) {
		devices = append(devices, rotation.Devices{Driver: driver, Count: counts[driver]})
	}
	return devices
}
