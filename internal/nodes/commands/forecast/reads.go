package forecast

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// lastingReads asks for all that a forecast goes by: the pods of each node, which of them are stranded, and the workloads that
// hold the pool (N-153).
func lastingReads(s *rotation.Snapshot, down recovering, now time.Time) rotation.Reads {
	onNode, stranded := make(map[view.PodsOn]*pods.OnNode, len(s.Nodes)), map[view.PodsOn]rotation.Stranded{}
	for name := range s.Nodes {
		onNode[view.PodsOn(name)] = down.assumeRecovery(s.OnNode(name), now)
		askAboutDatabases(s, onNode[view.PodsOn(name)], now)
	}
	var fates workload.Fates
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		drain, cluster := s.DrainOf(s.Governance.Policy, c)
		if drain.MayLackSuccessors() { // else no owner is read, and admission is not asked
			fates = append(fates, drain.Fates(cluster, now)...)
		}
		fates = append(fates, finding.StartingSingles(s, c, now)...)
		why := s.StrandedOn(c).Why
		if len(why) > 0 {
			stranded[view.PodsOn(c.NodeName)] = rotation.Stranded{Why: why}
		}
	}
	reads := rotation.NothingElse()
	reads.Pods, reads.Stranded, reads.Foreseen = lookUpIn(onNode), lookUpIn(stranded), workload.Foresee(fates)
	reads.Owners, reads.Workloads = settledOwners(s.Reads.Owners, now), instancesIn(s)
	reads.Claims = alreadyRead(s.Reads.Claims)
	reads.Needs = s.Needs
	reads.LossesToday = s.LastingLosses(now)
	if s.Reads.OtherController.Has(rotation.OtherController{}) {
		reads.OtherController = s.Reads.OtherController
	}
	return reads
}

func lookUpIn[K comparable, V any](all map[K]V) known.Table[K, V] {
	return known.Complete(func(key K) V { return all[key] })
}

// recovers reports whether a pod is down only for a moment (N-260).
func recovers(pod *corev1.Pod, now time.Time) bool {
	return !pods.IsReady(pod) && pods.OccupiesNode(pod) && pods.OwnerOf(pod) != "" && workload.PodFrom(pod).IsOnItsWay(now)
}

// recovering counts such pods by their PodDisruptionBudget.
type recovering map[types.NamespacedName]int

func countRecovering(pools []*rotation.Snapshot, now time.Time) recovering {
	count := recovering{}
	for _, s := range pools {
		for _, on := range s.Reads.Pods.All() {
			for _, pod := range on.Pods {
				if !recovers(pod, now) {
					continue
				}
				for _, b := range on.Budgets {
					if b.Selects(pod) {
						count[types.NamespacedName{Namespace: b.Namespace, Name: b.Name}]++
					}
				}
			}
		}
	}
	return count
}

// WhenRecovered returns the pods of a node as they are when those that only start are Ready.
func WhenRecovered(on *pods.OnNode, now time.Time) *pods.OnNode {
	return recovering{}.assumeRecovery(on, now)
}

// assumeRecovery makes the pods Ready that are down only for a moment, and lets their budgets know.
func (r recovering) assumeRecovery(on *pods.OnNode, now time.Time) *pods.OnNode {
	back := func(b pods.Budget) int { return r[types.NamespacedName{Namespace: b.Namespace, Name: b.Name}] }
	// A budget that has been closed for long has a broken pod. If that has just moved, it looks like any pod that starts.
	hasBrokenPod := func(b pods.Budget) bool { return b.Allowed <= 0 && !b.IsRecovering(now) }
	comesBack := func(pod *corev1.Pod) bool {
		return recovers(pod, now) && !slices.ContainsFunc(on.Budgets, func(b pods.Budget) bool { return hasBrokenPod(b) && b.Healthy >= b.Desired && b.Selects(pod) })
	}
	if !slices.ContainsFunc(on.Pods, comesBack) && !slices.ContainsFunc(on.Budgets, func(b pods.Budget) bool { return b.IsRecovering(now) || back(b) > 0 }) {
		return on
	}
	all, budgets := slices.Clone(on.Pods), slices.Clone(on.Budgets)
	for i, pod := range all {
		if comesBack(pod) {
			all[i] = new(*pod)
			all[i].Status.Phase, all[i].Status.Conditions = corev1.PodRunning, []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}
	}
	for i, b := range budgets {
		if hasBrokenPod(b) {
			budgets[i].Healthy = max(b.Healthy, min(b.Desired, b.Healthy+back(b)))
		} else if b.IsRecovering(now) || back(b) > 0 {
			budgets[i] = b.Recovered(back(b))
		}
	}
	return pods.NewOnNode(all, budgets)
}

// askAboutDatabases asks for all that says whether the pods under closed budgets can leave, under any policy.
func askAboutDatabases(s *rotation.Snapshot, on *pods.OnNode, now time.Time) {
	for _, pod := range on.MayBlock(nil) {
		s.OverrideOf(pod, on.Budgets, now)
		if databases.IsPrimary(pod) {
			s.InstancesOf(pod)
		}
	}
}

// instancesIn keeps only the workloads of primaries. A forecast reads no other owner.
func instancesIn(s *rotation.Snapshot) known.Table[view.WorkloadNamed, *workload.State] {
	kept := map[view.WorkloadNamed]*workload.State{}
	for name := range s.Nodes {
		for _, pod := range s.OnNode(name).MayBlock(nil) {
			if of := pods.WorkloadOrPod(pod); databases.IsPrimary(pod) {
				kept[view.WorkloadNamed{Count: workload.Count{Workload: of}, WithPods: true}] = s.Workload(of, true)
			}
		}
	}
	return lookUpIn(kept)
}

// settledOwners takes a Cluster or an operator that is down for a moment to be back (N-260).
func settledOwners(read known.Table[view.OwnerUnder, databases.Owner], now time.Time) known.Table[view.OwnerUnder, databases.Owner] {
	return known.Complete(func(key view.OwnerUnder) databases.Owner {
		owner, _ := read.Peek(key)
		return owner.Settled(now)
	})
}

func alreadyRead[K comparable, V any](table known.Table[K, V]) known.Table[K, V] {
	return known.Complete(func(key K) V {
		value, _ := table.Peek(key)
		return value
	})
}
