package quiet

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// bindTime is longer than the scheduler's longest backoff.
const bindTime = 20 * time.Second

// waitsBesideRoom describes the successors that have waited for a node which was there: the one that they got in the end, or are nominated to.
// The first pods are no successors.
func (c *cluster) waitsBesideRoom() (waits []string) {
	now := time.Now()
	type wait struct {
		pod, node   string
		from, until time.Time
	}
	takesPodsSince, byPod := map[string]time.Time{}, map[types.UID]*wait{}
	for _, v := range c.History.Versions() {
		switch o := v.Object.(type) {
		case *corev1.Node:
			if takesPodsSince[o.Name].IsZero() && len(o.Spec.Taints) == 0 {
				takesPodsSince[o.Name] = v.Seen
			}
		case *corev1.Pod:
			if byPod[o.UID] == nil && o.Namespace == pool && v.Seen.After(c.deployed) {
				byPod[o.UID] = &wait{pod: o.Name, from: v.Seen, until: now}
			}
			w := byPod[o.UID]
			if w == nil || w.until != now {
				continue
			}
			w.node = o.Status.NominatedNodeName
			if o.Spec.NodeName != "" || v.Deleted {
				w.node, w.until = o.Spec.NodeName, v.Seen
			}
		}
	}
	for _, w := range byPod {
		since, isThere := takesPodsSince[w.node]
		if lasted := w.until.Sub(times.LaterOf(w.from, since)); isThere && lasted > bindTime {
			waits = append(waits, fmt.Sprintf("pod %s has waited %s for node %s", w.pod, lasted.Round(time.Second), w.node))
		}
	}
	slices.Sort(waits)
	return waits
}
