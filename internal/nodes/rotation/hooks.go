package rotation

import (
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// A program that has to move something off a node before its drain, such as the primary of a database, puts a hook on the Node: an
// annotation with AnnotationHookPrefix. tasuki announces the drain, waits until no hook is left, and then drains the node.
// docs/nodes/hooks.md explains this to the owners of such programs.

// continueHooks announces the drain if the programs with hooks do not know it yet.
func (r *Underway) continueHooks(d Decision) Decision {
	d, n := r.keepRoom(d), r.Pool.Nodes[r.node]
	d.Warnings = r.pullWarnings()
	f := Facts{NodeClaim: r.Claim, Node: r.node, Hooks: n.listHooks(), Timeout: r.policy.PreDrainTimeout}
	d.Plan = append(d.Plan, stepIf(announceDrain(n, f, r.now), r.hooksEnd().IsZero())...)
	return d
}

// hooksAreLeft waits for the hooks (N-190). After the timeout the policy says whether the attempt fails (N-192).
func hooksAreLeft(r *Underway) (verdict, Reason) {
	hooks, end := r.Pool.Nodes[r.node].listHooks(), r.hooksEnd()
	switch {
	case hooks == "", r.hasPassed(end) && (r.policy.DrainDespiteHooks || r.Mode == record.ModeFallback):
		return goOn, Reason{}
	case r.hasPassed(end):
		return fail, Reason{Message: fmt.Sprintf("these hooks were left on node %s after %s: %s", r.node, r.policy.PreDrainTimeout, hooks)}
	}
	since, _ := r.announced.Past(r.now)
	return wait, Reason{Code: reason.AwaitingHooks, Since: since, Until: end, Message: fmt.Sprintf("node %s is leaving, and these hooks are left on it: %s", r.node, hooks)}
}

// hooksEnd returns until when the drain waits for hooks. It returns the zero time if the drain was not announced, or if
// nobody can tell when: then it is announced again.
func (r *Underway) hooksEnd() time.Time {
	if announced, _ := r.announced.Past(r.now); !announced.IsZero() {
		return announced.Add(r.policy.PreDrainTimeout)
	}
	return time.Time{}
}
