package rotation

import (
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/place"
)

// addLaunch adds what Karpenter last said about a placeholder for which it launches no node. If it said something, or if a new node
// stalls, other pods may wait for a node, too.
func (r *Underway) addLaunch() {
	if p := r.Placeholder; p == nil || p.NodeName != "" || !p.Waiting.Applies() || r.Old == nil {
		return
	}
	s, p := r.Pool, *r.Placeholder
	var last time.Time
	for _, one := range r.Placeholders {
		if one.NodeName != "" {
			continue
		}
		if said := s.Reads.Refusals.Get(RefusalOf(one.UID), s.needs); said.Message != "" && (last.IsZero() || said.At.After(last)) {
			p, last = *one, said.At
			p.Launch = said.Message
		}
	}
	if p.Launch != "" || r.NewNodeStalls() {
		for _, pod := range s.Reads.Unschedulable.Get(UnschedulablePods{}, s.needs) {
			if old := s.Nodes[r.node].asHost(); place.NeedsOldNode(pod, old, r.Started.At) && (p.Launch != "" || s.places().HasRoomFor(old, pod)) {
				p.WaitingPod = pod.Namespace + "/" + pod.Name
			}
		}
	}
	own := *r.Rotation // the snapshot stays as it is
	own.Placeholder, r.Rotation = &p, &own
}
