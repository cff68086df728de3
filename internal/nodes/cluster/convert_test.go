package cluster

import (
	"fmt"
	"testing"

	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// A budget allows as many nodes as Karpenter says (N-210).
func TestNodeBudgetsAgreeWithKarpenter(t *testing.T) {
	for n := 1; n <= 100; n++ {
		for _, b := range []karpv1.Budget{{Nodes: fmt.Sprint(n)}, {Nodes: fmt.Sprintf("%d%%", n)}} {
			ours := nodeBudgets([]karpv1.Budget{b})[0]
			for size := 1; size <= 200; size++ {
				if want, err := b.GetAllowedDisruptions(nil, size); err != nil || ours.Allows(size) != want {
					t.Fatalf("%s of %d nodes is %d, want %d (%v)", b.Nodes, size, ours.Allows(size), want, err)
				}
			}
		}
	}
	if got := nodeBudgets([]karpv1.Budget{{Nodes: "0"}, {Nodes: "1", Reasons: []karpv1.DisruptionReason{karpv1.DisruptionReasonDrifted}}}); got != nil {
		t.Errorf("these budgets do not limit a group: %v", got)
	}
}
