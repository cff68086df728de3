package cases

import (
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// poolWithClosedBudget has one node, and a budget of zero with these reasons.
func (c *cluster) poolWithClosedBudget(t *testing.T, name, reasons string) *pool {
	p := c.newPool(t, name)
	p.deploy(1, p.workload("web", 1).Deployment())
	p.adopt()
	p.setSurge(`{"cooldownAfter": "0s"}`)
	p.closeBudget(reasons)
	return p
}

func (p *pool) closeBudget(reasons string) {
	p.patch(p.nodePool(), `{"spec": {"disruption": {"budgets": [{"nodes": "0", "reasons": %s}]}}}`, reasons)
}

// requestRotation does not mind that the pool is stopped.
func (p *pool) requestRotation() {
	p.beginChange()
	p.User(p.t).Run("bin/tasuki rotate nodepool "+p.name, kit.NeedsPerson, kit.PersonNeeded)
}

// The definitions of Karpenter 1.16 give reasons to the budgets of existing NodePools (N-38).
func TestUpgradeOfKarpenterLiftsNoStop(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	c := startCluster(t, false, func(o *kit.Options) { o.Lab.KarpenterVersion = "v1.14.1" })
	stopped := c.poolWithClosedBudget(t, "stopped", "null")
	advised := c.poolWithClosedBudget(t, "advised", `["Drifted", "Empty", "Underutilized"]`)
	written := c.poolWithClosedBudget(t, "written", `["Empty", "Drifted", "Underutilized"]`)
	u := c.User(t)
	u.Run("bin/tasuki plan written")
	stopped.requestRotation()
	written.requestRotation()
	written.awaitReplacement()

	kit.Must(t, c.Lab.UpgradeKarpenterDefinitions(t.Context(), "v1.16.0"))
	stopped.await("the default", func() bool { return len(stopped.nodePool().Spec.Disruption.Budgets[0].Reasons) == 3 })
	for _, p := range []*pool{stopped, written} {
		p.await("the controller's warning", func() bool {
			return strings.Contains(u.Run("kubectl get rotationpolicy -o json "+p.name), "Karpenter 1.16 fills in")
		})
		p.expectPerson(u)
	}
	advised.requestRotation()
	advised.awaitReplacement()
	c.History.ForgetGap() // a new definition ends the watches of its kind
	stopped.expectMoves(0)

	stopped.closeBudget(`["Drifted", "Underutilized"]`)
	stopped.awaitReplacement()
}
