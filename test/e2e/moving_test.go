package e2e

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

func (p *pool) requestRotations(claims ...string) {
	p.t.Helper()
	for _, claim := range claims {
		p.annotate(p.getClaim(claim), map[string]any{"noderotation.io/rotate-requested": "true"})
	}
}

// The policy and the PodDisruptionBudget allow several nodes at a time, but the NodePool allows one (N-210, N-211).
func TestBudgetOfOneNodeLimitsAGroup(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := newPool(t, useSharedCluster(t), "budget-of-one", func(np *karpv1.NodePool) { np.Spec.Disruption.Budgets = []karpv1.Budget{{Nodes: "1"}} })
	p.createBudget(p.deploy("web", 3, cpu("3")), 3)
	p.waitSettled(3, 3)
	p.requestRotations(p.claimNames()[:2]...)
	p.applyPolicy(onlyDrift, func(policy *v1alpha1.RotationPolicy) { policy.Spec.Surge.MaxUnavailable = intstr.FromInt(3) })
	p.waitEvent("BudgetLimitsGroup")
	p.waitRotations(2)
	if most, second := p.mostLeaving(), p.valuesOf(p.name, activeRotation+"-2"); most != 1 || len(second) > 0 {
		t.Errorf("%d nodes left at the same time, and %v joined a group", most, second)
	}
}

// The test is the operator of a database: it opens the budget when it sees the cordon (N-212).
func TestNodeIsReplacedWhenACordonOpensItsBudget(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := newPool(t, useSharedCluster(t), "cordon-opens")
	db := p.deploy("db", 1, cpu("3"))
	p.createBudget(db, 0)
	p.waitSettled(1, 1)
	p.applyPolicy()
	claim := p.initialClaims[0]
	p.waitExplanation(claim, "drainBlocked", db.Name, "set surge.waitForPods.enabled")
	p.patch(&v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: p.name}}, `{"spec": {"surge": {"waitForPods": {"enabled": true}}}}`)
	p.waitEvent("WaitingForPods")
	if n := p.getNode(p.getClaim(claim).Status.NodeName); !n.Spec.Unschedulable || p.rotations() != nil {
		t.Fatalf("cordoned %t, rotations %v", n.Spec.Unschedulable, p.rotations())
	}
	p.changeBudget(db, 1)
	p.waitRotated()
	p.waitSettled(1, 1)
	p.checkNoMarks()
}

// Somebody deletes a node whose budget never allows the drain. Another node is replaced all the same (N-214, N-215).
func TestPoolGoesOnBesideAStuckNode(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := newPool(t, useSharedCluster(t), "beside-stuck", withGracePeriod(nil))
	db := p.deploy("db", 1, cpu("3"))
	p.createBudget(db, 0)
	p.waitSettled(1, 1)
	p.deploy("web", 1, cpu("3"))
	p.waitSettled(2, 2)
	p.applyPolicy(onlyDrift)
	stuck, other := p.initialClaims[0], p.initialClaims[1]
	pod, budget := p.podsOn(p.getClaim(stuck).Status.NodeName)[0], "PodDisruptionBudget "+workloads+"/"+db.Name
	p.delete(p.getClaim(stuck))
	p.requestRotations(other)
	p.waitExplanation(other, "disruptionInProgress", budget, pod)
	asked := time.Now()
	x, err := p.explainWithForecast(other)
	if err != nil {
		t.Fatal(err)
	}
	if x.Outlook.Start.Sub(asked) < 11*time.Minute {
		t.Errorf("the forecast starts at %s, before the node counts as stuck", x.Outlook.Start)
	}

	p.moveDeletion(stuck, -15*time.Minute)
	if first := p.waitRotations(1)[0]; first.claim != other || !p.claimExists(stuck) {
		t.Errorf("NodeClaim %s was rotated, want %s while %s still exists", first.claim, other, stuck)
	}
	p.waitEvent("DeletionStuck")
	p.checkMetrics(map[string]float64{fmt.Sprintf("deletion_stuck{blocker=%q,nodeclaim=%q}", budget, stuck): 1})
	p.changeBudget(db, 1)
}
