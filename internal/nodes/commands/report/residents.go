package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// residents says in which NodePools each workload runs, or may run.
type residents struct {
	exposure.Basis
	byPool map[string][]resident
	others []exposure.Workload // are in no NodePool, so the plan of each one has them

	all     []*inventory.Workload
	hasPool map[*inventory.Workload]bool

	karpenter inventory.Karpenter

	stuck map[string]stuckPods // by NodePool; only of those that have no forecast

	ownerOf map[string]string // by the key of a pod; nil until nameOf needs it
}

// nameOf returns a blocker as the verdict about workloads names it: a budget, or the workload of a pod.
func (r *residents) nameOf(b pods.Blocker) string {
	name := b.Kind + " " + b.Name
	if b.Kind != "Pod" {
		return name
	}
	if r.ownerOf == nil {
		r.ownerOf = map[string]string{}
		for _, w := range r.all {
			for _, pod := range w.Pods {
				r.ownerOf[pods.KeyOf(pod).String()] = w.Name
			}
		}
	}
	return cmp.Or(r.ownerOf[b.Name], name)
}

// resident is a workload in one NodePool.
type resident struct {
	*inventory.Workload
	places []podPlace // empty if only its next pod may come here

	database exposure.Database
	isMoved  bool // by the policy, in spite of its budget
}

// podPlace is a pod on a node.
type podPlace struct {
	pod   *corev1.Pod
	claim *rotation.NodeClaim
}

func (o Objects) listWorkloads(ctx context.Context, now time.Time) (inventory.Inventory, error) {
	declared, err := o.ReadDeclarations(ctx)
	if err != nil {
		return inventory.Inventory{}, err
	}
	return inventory.List(o.Objects, declared, now), nil
}

// findResidents comes before the forecast, which every further read would repeat.
func (o Objects) findResidents(ctx context.Context, pools []pool, q question) (*residents, error) {
	all, err := o.listWorkloads(ctx, q.from)
	if err != nil {
		return nil, err
	}
	hasPool := map[*inventory.Workload]bool{}
	found := &residents{Basis: all.Basis, byPool: map[string][]resident{}, all: all.Workloads, hasPool: hasPool, stuck: map[string]stuckPods{}}
	found.karpenter = all.Karpenter
	if !q.isOnlyAboutNodes {
		o.doubtLabels(ctx, all.Workloads)
	}
	for _, p := range pools {
		own := residentsOf(p.Snapshot, all.Workloads)
		if !q.isOnlyAboutNodes {
			found.stuck[p.NodePool.Name], err = addObstacles(ctx, p, own, q.from)
			if err != nil {
				return nil, err
			}
		}
		for _, r := range own {
			hasPool[r.Workload] = true
		}
		found.byPool[p.NodePool.Name] = own
	}
	if q.otherNodes != nil {
		o.newOtherView(q.otherNodes.installation, all.Workloads, q.from).addDrainerLimits(all.Workloads, hasPool)
	}
	for _, w := range all.Workloads {
		isJudgedOnOtherNodes := q.otherNodes != nil && w.NeedsProof()
		if !hasPool[w] && !isJudgedOnOtherNodes {
			found.others = append(found.others, exposure.WithoutProof(w.Subject, cmp.Or(w.Outcome, exposure.OtherNodes), cmp.Or(w.Why, "no NodePool of the input takes its pods")))
		}
	}
	return found, nil
}

// residentsOf counts a Node of the pool also if the files lack its NodeClaim.
func residentsOf(s *rotation.Snapshot, all []*inventory.Workload) (found []resident) {
	claimOf := map[string]*rotation.NodeClaim{}
	for i, c := range s.NodeClaims {
		if c.NodeName != "" {
			claimOf[c.NodeName] = &s.NodeClaims[i]
		}
	}
	mayTake := inventory.TakenBy(s.NodePool)
	for _, w := range all {
		r := resident{Workload: w}
		isHere := false
		for _, pod := range w.Pods {
			if c := claimOf[pod.Spec.NodeName]; c != nil {
				r.places = append(r.places, podPlace{pod, c})
			}
			isHere = isHere || len(r.places) > 0 || s.Nodes[pod.Spec.NodeName].Labels[karpv1.NodePoolLabelKey] == s.NodePool.Name
		}
		if isHere || mayTake(w) {
			found = append(found, r)
		}
	}
	return found
}

// addObstacles adds what only a dry run or the other pods of a node show. Without a policy, it also returns the pods that no drain can evict.
func addObstacles(ctx context.Context, p pool, all []resident, now time.Time) (stuck stuckPods, err error) {
	obstacles := make([]workload.Obstacle, len(all))
	successors := make([]pods.Successor, len(all))
	nodePool := cluster.GentlePool(p.Snapshot)
	err = p.reading.Answer(ctx, func() {
		stuck = stuckPods{}
		for i, r := range all {
			all[i].database = databaseOf(p.Snapshot, r.Workload, now)
			if len(r.places) == 0 || !r.NeedsProof() {
				continue
			}
			obstacles[i] = r.obstacleAround(cluster.GentleInput(p.Snapshot, nodePool, r.places[0].pod.Spec.NodeName), r.places[0].pod, now)
			if r.HasTemplate() && !r.IsLabelInTemplate() && pods.MovesInWindow(r.places[0].pod) {
				successors[i] = p.SuccessorOf(r.places[0].pod)
			}
			if p.Governance.Policy == nil {
				stuck.add(r.Workload, p.Nodes, &p.Cluster, now)
			}
		}
	})
	for i, r := range all {
		r.NoSecondPod = cmp.Or(r.NoSecondPod, obstacles[i])
		r.judgeLabelBy(successors[i])
	}
	return stuck, err
}

// ask returns what a drain with these terms does to the workload while it has one replica.
func (r resident) ask(terms gentle.Terms, neighbours []*corev1.Pod, now time.Time) gentle.Effect {
	return gentle.Ask(gentle.Question{Pod: r.Sample, Node: terms, Neighbours: neighbours, Start: r.Start}, now)
}

// obstacleAround returns what admission and the other pods have against the hand-over of a pod, unless that passes.
func (r resident) obstacleAround(in gentle.Input, pod *corev1.Pod, now time.Time) (none workload.Obstacle) {
	mayRunTwice := r.Fewest == 1 && r.NoSecondPod == none && !r.IsPinned
	if !mayRunTwice { // so it needs no dry run
		return none
	}
	owner := &workload.State{WantsHandOver: r.WantsHandOver}
	found := gentle.Ask(gentle.Question{Pod: pod, Owner: owner, Node: gentle.TermsOf(in), Around: &in}, now).Obstacle
	isPassing := found.Code == workload.QuotaFull && in.Cluster.QuotasIn(r.Sample.Namespace).FullFor(r.Sample) != "" // the inventory has found room
	if !found.IsOfCluster() || isPassing {
		return none
	}
	return found
}

func (r resident) runsElsewhere() bool { return len(r.places) == 0 && r.IsPlaced() }

// isBlocked reports whether Karpenter may not evict its present pods.
func (r resident) isBlocked() bool {
	return r.Protection == inventory.ForEver || r.Budget.ForOne.IsNow || r.Budget.ForSeveral.IsNow
}

// factsOf returns what a workload declares, and what gentle drains do to it on nodes with any of these terms. It is the same for every kind of node.
func factsOf(r resident, installed exposure.Installation, nodes []gentle.Terms, now time.Time) exposure.Facts {
	f := exposure.Facts{Subject: r.Subject, Replicas: r.Replicas, Installation: installed}
	f.DownBecause = r.downBecause(installed)
	for _, terms := range nodes {
		effect := r.ask(terms, nil, now)
		f.MayUseSpot = f.MayUseSpot || effect.IsInterruptible
		f.WhyNoHandOver = cmp.Or(f.WhyNoHandOver, effect.WhyLate)
		f.WhyLateTurn = cmp.Or(f.WhyLateTurn, r.AskTurns(terms, nil, now).WhyLate)
	}
	f.StopsSlowly = ptr.Deref(r.Sample.Spec.TerminationGracePeriodSeconds, 0) > corev1.DefaultTerminationGracePeriodSeconds
	f.IsLateByGrace = f.WhyLateTurn != "" && f.StopsSlowly && r.hasTurnsWithUsualGrace(nodes, now)
	return f
}

func (r resident) hasTurnsWithUsualGrace(nodes []gentle.Terms, now time.Time) bool {
	quick := *r.Workload
	quick.Sample = new(*r.Sample)
	quick.Sample.Spec.TerminationGracePeriodSeconds = nil
	return !slices.ContainsFunc(nodes, func(terms gentle.Terms) bool { return quick.AskTurns(terms, nil, now).WhyLate != "" })
}

// whyKarpenterSpares returns a reason if do-not-disrupt keeps the pods for the whole life of a node. That may be nil.
func (r resident) whyKarpenterSpares(life *time.Duration) string {
	if r.Protection <= 0 || r.Protection < ptr.Deref(life, inventory.ForEver) {
		return ""
	}
	return fmt.Sprintf("it carries %s=%s, so Karpenter does not evict it", record.AnnotationDoNotDisrupt, r.Sample.Annotations[record.AnnotationDoNotDisrupt])
}
