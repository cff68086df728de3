package rotation

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// beginAttempt marks the first NodeClaim as being rotated and waiting for its surge node.
func (w *world) beginAttempt() {
	w.annotatePool(AnnotationActive, "blue-00000")
	w.annotateClaim("blue-00000", AnnotationState, StatePending, AnnotationStartedAt, formatTime(w.now))
	w.changeNode("node-00000", func(n *Node) {
		n.Unschedulable = true
		n.Annotations = map[string]string{
			AnnotationSurgeFor: "blue-00000", AnnotationDoNotDisrupt: "true", AnnotationDoNotDisruptOwned: "true", AnnotationCordoned: "true",
		}
	})
	w.Placeholders = []Placeholder{{Object: w.newObject(KindPlaceholder, PlaceholderName("blue-00000")), SurgeFor: "blue-00000", NodePool: "blue", Created: w.now}}
	w.now = w.now.Add(time.Minute)
}

// TestWaitingForSurgeIgnoresPods shows that a decision that only waits for the surge node does not
// allocate more when the node has more pods.
func TestWaitingForSurgeIgnoresPods(t *testing.T) {
	taken := func(pods int) float64 {
		w := poolOfNodes(t, 3, 1, pods)
		w.beginAttempt()
		s := w.copySnapshot()
		if d := Decide(s, w.now); d.Reason.Code != ReasonAwaitingSurge || len(d.Plan) > 0 {
			t.Fatalf("%s: %s", d.Reason, actNames(d.Plan))
		}
		return testing.AllocsPerRun(10, func() { Decide(s, w.now) })
	}
	if few, many := taken(10), taken(100); many > few+9 { // the race detector allocates a few, too
		t.Errorf("%.0f allocations with ten pods, %.0f with a hundred", few, many)
	}
}

// BenchmarkDecide measures one decision for a pool of 20 and one of 10,000 nodes: with nothing to
// do, with a rotation that begins, and with an attempt that has timed out.
func BenchmarkDecide(b *testing.B) {
	for _, nodes := range []int{20, 10_000} {
		decide := func(name string, want Act, s Snapshot, now time.Time) {
			b.Run(fmt.Sprintf("nodes=%d/%s", nodes, name), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if d := Decide(s, now); !strings.Contains(actNames(d.Plan), string(want)) || want == "" && len(d.Plan) > 0 {
						b.Fatalf("%s: %s", d.Reason, actNames(d.Plan))
					}
				}
			})
		}
		rest := poolOfNodes(b, nodes, 0, 0)
		decide("rest", "", rest.copySnapshot(), rest.now)
		begin := poolOfNodes(b, nodes, nodes, 10)
		decide("begin", ActClaimAnchor, begin.copySnapshot(), begin.now)
		fail := poolOfNodes(b, nodes, nodes, 10)
		fail.beginAttempt()
		decide("fail", ActMarkFailed, fail.copySnapshot(), fail.now.Add(time.Hour))
	}
}
