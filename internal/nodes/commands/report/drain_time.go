package report

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// longestTurns limits the time in which the replicas of one workload leave a node. A large workload has only some of them there.
const longestTurns = 10 * time.Minute

// neighbours is what the pods of a pool can do to each other in a drain. Consolidation can put any of them on one node.
type neighbours struct {
	slowest    []*corev1.Pod // of each round of Karpenter's drain
	protection time.Duration // the longest time for which a pod of the first round may not be evicted
	firstRound time.Duration // how long that round takes if replicas leave one by one
}

func neighboursAmong(all []resident, isMoved func(resident) bool) (n neighbours) {
	slowest := map[pods.Round]*corev1.Pod{}
	for _, r := range all {
		if r.runsElsewhere() {
			continue
		}
		round := pods.RoundOf(r.Sample)
		isEvictedLater := len(pods.EvictedAfter(&corev1.Pod{}, []*corev1.Pod{r.Sample})) > 0
		if isEvictedLater && (slowest[round] == nil || timeToStop(r.Sample) > timeToStop(slowest[round])) {
			slowest[round] = r.Sample
		}
		if round >= pods.CriticalPods {
			continue
		}
		n.protection = max(n.protection, r.Protection)
		// Replicas without a budget count, too, because they leave in turns.
		var turns time.Duration
		if r.Most > 1 {
			turns = time.Duration(r.Most) * r.timeToStart()
		}
		n.firstRound = max(n.firstRound, min(longestTurns, turns)+timeToStop(r.Sample))
		isHandedOver := r.Budget.SuccessorOpens && r.NoSecondPod.Code == workload.NoObstacle
		if r.Budget.ForSeveral.Why != "" || (r.Budget.ForOne.Why != "" && !isHandedOver && !isMoved(r)) {
			n.protection = inventory.ForEver
		}
	}
	n.slowest = slices.Collect(maps.Values(slowest))
	return n
}

func timeToStop(sample *corev1.Pod) time.Duration { return workload.PodFrom(sample).Grace }

// addDeadline adds what the terminationGracePeriod of a node does to a workload. Karpenter deletes a pod so early that it stops by then.
func (n neighbours) addDeadline(to *exposure.Placement, r resident, ofNode time.Duration, now time.Time) {
	spare := ofNode - timeToStop(r.Sample) - r.timeToStart()
	to.LacksTimeForSeveral = spare < 0
	to.MissesTurn = r.StartsAhead > int(max(0, spare)/r.timeToStart())
	to.OutlastsDrain = r.Protection > max(0, spare)
	to.WaitsForNeighbour = pods.RoundOf(r.Sample) == pods.CriticalPods && n.protection > max(0, spare)
	ending := gentle.OnAnyNode().EndingAt(now.Add(ofNode))
	to.LacksTimeForOne = to.WhyNoHandOver == "" && r.ask(ending, n.slowest, now).WhyLate != ""
	to.LacksTimeForTurn = to.WhyLateTurn == "" && r.AskTurns(ending, n.slowest, now).WhyLate != ""
}

// delayTooLong reports whether a critical workload has no time left for its budget when Karpenter has drained all other pods.
func (n neighbours) delayTooLong(r resident, ofNode time.Duration) bool {
	return pods.RoundOf(r.Sample) == pods.CriticalPods && n.firstRound+r.timeToStart()+timeToStop(r.Sample) > ofNode
}

// timeToStart returns how long a drain has to wait for a successor that has a node.
func (r resident) timeToStart() time.Duration { return r.Start.Needs() }

// drainsTogether reports whether Karpenter may drain as many nodes at once as spread replicas have to use, while no schedule limits it.
func (f facts) drainsTogether(one exposure.Facts) bool {
	used := 2
	if one.AreApart {
		used = max(2, one.Fewest)
	}
	unscheduled := f.objects.NodePool(f.plan.NodePool).DeepCopy()
	budgets := &unscheduled.Spec.Disruption.Budgets
	if *budgets == nil {
		*budgets = []karpv1.Budget{{Nodes: "10%"}} // Karpenter's default
	}
	*budgets = slices.DeleteFunc(*budgets, func(b karpv1.Budget) bool { return b.Schedule != nil || b.Duration != nil })
	nodes := max(used, len(f.pool.NodeClaims)-len(f.pool.Rotations()))
	allowsAll := func(why karpv1.DisruptionReason) bool {
		return unscheduled.MustGetAllowedDisruptions(nil, nodes, why) >= used // only a schedule needs the clock
	}
	return (one.Consolidates && allowsAll(karpv1.DisruptionReasonUnderutilized)) || (one.Drifts && allowsAll(karpv1.DisruptionReasonDrifted))
}
