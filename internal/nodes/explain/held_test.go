package explain

import (
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/test/poolmodel"
)

// poolWithDatabase returns due nodes. A budget protects the pod on the first one.
func poolWithDatabase(t *testing.T, nodes int) *poolmodel.World {
	w := poolmodel.NewPoolWithDueNodes(t, nodes, 1)
	w.Budgets = []pods.Budget{{Namespace: "default", Name: "db", Pods: []string{"web-0"}, Healthy: 1, Desired: 1}}
	return w
}

func TestWaitForPodsIsRecommended(t *testing.T) {
	for _, enabled := range []bool{false, true} {
		for _, claim := range []string{"", "blue-0"} {
			w := poolWithDatabase(t, 1)
			w.Governance.Policy.WaitForPods = enabled
			if x := Explain(w.Snapshot, claim, Evidence{}, w.Now); strings.Contains(x.Message, "set surge.waitForPods") == enabled {
				t.Errorf("NodeClaim %q, waitForPods %t: %s", claim, enabled, x.Message)
			}
		}
	}
}
