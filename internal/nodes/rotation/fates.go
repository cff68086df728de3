package rotation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/place"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Package workload says what happens to a pod. This file tells it what a snapshot knows.

// AllNamespaces stands for every namespace in HandOverNamespaces.
const AllNamespaces = "*"

// MayHandOverIn reports whether the controller may hand over pods in the namespace.
func (s *Snapshot) MayHandOverIn(namespace string) bool {
	return slices.Contains(s.HandOverNamespaces, namespace) || slices.Contains(s.HandOverNamespaces, AllNamespaces)
}

// SituationOn returns what decides about the pods on the node of c, if it has enough time.
func (s *Snapshot) SituationOn(p *Policy, c *NodeClaim, now time.Time) *workload.Situation {
	on := s.OnNode(c.NodeName)
	sharesDisk := pods.SharesDisk(on.Pods, s.places().VolumesFor)
	return &workload.Situation{
		On: on, Now: now, Surges: p.Way().Surges, Paces: p.Way().Paced || c.IsPaced(), HandsOver: p.HandsOver, MayHandOverIn: s.MayHandOverIn,
		Forbidden: record.ReadAttempt(c.Annotations[record.AnnotationAttempt]).Forbidden,
		Read:      s.reader(false), ReplicasOf: s.ReplicasOf,
		QuotasIn: func(namespace string) pods.Quotas { return s.Reads.Quotas.Get(QuotasIn(namespace), s.needs) },
		DryRun: func(pod *corev1.Pod, w *workload.State) workload.Obstacle {
			return s.Reads.DryRuns.Get(DryRunOf{pods.KeyOf(pod), w.UID}, s.needs)
		},
		FitsBeside: func(pod *corev1.Pod) bool { return !s.StrandedOn(c).Has(pod) && s.fitsBeside(c, pod) },
		Stays:      func(pod *corev1.Pod) bool { return s.StrandedOn(c).Has(pod) || sharesDisk(pod) },
	}
}

// fitsBeside reports whether a new node or another one takes the successor of a pod, although the pod counts for its affinity and its spread.
func (s *Snapshot) fitsBeside(c *NodeClaim, pod *corev1.Pod) bool {
	if len(pods.WithTopology([]*corev1.Pod{pod})) == 0 || !pods.CanJudge(pod) {
		return true
	}
	successor, order := new(*pod), s.orderFor(c)
	successor.Name += "/successor"
	order.Pods = []*corev1.Pod{successor}
	s.addHosts(&order, c.NodeName)
	order.Hosts = append(order.Hosts, s.places().DrainedHost(order.Pods, c.NodeName)...)
	return len(order.WithoutNewNode()) == 0 || len(place.Search{Cluster: s.places(), Old: c.NodeName, Moving: order.Pods}.Stranded()) == 0
}

// SinglesOn returns the single replicas on the node of c whose hand-over somebody wants, with their fates.
func (s *Snapshot) SinglesOn(p *Policy, c *NodeClaim, now time.Time) []workload.Single {
	if singles, isKnown := s.Reads.Singles.Peek(PodsOn(c.NodeName)); isKnown || len(s.HandOverNamespaces) == 0 {
		return singles
	}
	return s.SituationOn(p, c, now).Singles()
}

func isToBeHandedOver(s workload.Single) bool { return s.Route == workload.HandedOver }

// withHeldSingles adds to the blockers of a node why a hand-over does not help.
func withHeldSingles(blockers []pods.Blocker, singles []workload.Single, budgets []pods.Budget) []pods.Blocker {
	for _, s := range singles {
		w, _ := pods.WorkloadOf(s.Pod)
		if s.Cause == workload.PodRefused {
			blockers = append(blockers, pods.Blocker{Kind: "Pod", Name: pods.KeyOf(s.Pod).String(), Owner: w.String(), Why: s.Why()})
			continue
		}
		for i, b := range blockers {
			isItsBudget := func(of pods.Budget) bool { return b.Name == of.Namespace+"/"+of.Name && of.Selects(s.Pod) }
			if s.Route == workload.HeldUp && b.Kind == "PodDisruptionBudget" && slices.ContainsFunc(budgets, isItsBudget) {
				blockers[i].Why += fmt.Sprintf("; %s cannot start its new pod first: %s", w, s.Why())
			}
		}
	}
	return blockers
}

// evictionWarnings names each single replica that is evicted although somebody wants it handed over. Without the right, that is not worth
// reads that nothing else needs.
func (r *Underway) evictionWarnings() (warnings []Reason) {
	if r.policy.Verify == nil && len(r.Pool.HandOverNamespaces) == 0 {
		return nil
	}
	s := r.Pool.SituationOn(r.policy, r.Old, r.now)
	for _, pod := range s.On.Pods {
		if !s.IsAskedFor(pod) {
			continue
		}
		if f := s.FateOf(pod); f.Route != workload.HandedOver && f.Cause != workload.GivenUp { // that had its own Event
			w, _ := pods.WorkloadOf(pod)
			warnings = append(warnings, Reason{Code: "SingleReplicaEvicted", On: r.Old.Object, Remedy: f.Remedy(), Message: fmt.Sprintf(
				"%s is interrupted while its only pod moves, because tasuki cannot start the new pod first: %s", w, f.Why())})
		}
	}
	return warnings
}
