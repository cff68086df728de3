package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// findBudgets gives each budget the pods of the input.
func (l *lister) findBudgets() {
	for i := range l.objects.Budgets {
		b := &budget{PodDisruptionBudget: &l.objects.Budgets[i], podsOf: map[*Workload]int{}}
		if why := input.WhyRefused(b.PodDisruptionBudget); why != "" {
			l.Unchecked = append(l.Unchecked, "Kubernetes refuses PodDisruptionBudget "+b.name()+": "+why+".")
			continue
		}
		b.selectFrom(l.objects.Index)
		if b.Namespace == "" {
			b.selected = append(b.selected, l.objects.Index.SelectedBy(b.PodDisruptionBudget)...)
		}
		l.budgets = append(l.budgets, b)
	}
}

func (b *budget) selectFrom(index *input.PodIndex) {
	applied := *b.PodDisruptionBudget
	applied.Namespace = input.NamespaceOf(b)
	b.selected = append(b.selected, index.SelectedBy(&applied)...)
}

// addBudgets tells each workload what its budgets do.
func (l *lister) addBudgets() {
	budgetsOf := l.matchBudgets()
	idle := map[string][]string{}
	for _, b := range l.budgets {
		if len(b.selected) == 0 {
			idle[input.NamespaceOf(b)] = append(idle[input.NamespaceOf(b)], b.name())
		}
	}
	podsOfOwner := map[pods.Workload]int{}
	for _, w := range l.needingProof() {
		podsOfOwner[w.key] += w.Fewest
	}
	for _, w := range l.needingProof() {
		w.Budget.Advised = w.advisedLimit(podsOfOwner[w.key])
		w.Budget.Idle = human.Some(idle[w.key.Namespace], mostNames)
		unasked := w.Replicas
		l.applyBudgets(w, budgetsOf[w])
		w.AskedBudget = w.Budget
		w.Kept = keptPodOf(w, budgetsOf[w])
		// Karpenter asks no budget about a pod that it does not evict.
		if w.EndsWithNode {
			w.Replicas, w.StartsAhead = unasked, 0
		}
	}
	l.findLookalikes()
}

// matchBudgets drafts a pod for each workload that has none.
func (l *lister) matchBudgets() map[*Workload][]*budget {
	needsNoDraft := func(w *Workload) bool { return len(w.Pods) > 0 || w.Sample == nil || w.owner.IsDeletedSoon }
	drafts, workloadOf := indexSamples(slices.DeleteFunc(slices.Clone(l.Workloads), needsNoDraft))
	for _, w := range l.Workloads {
		for _, pod := range w.Pods {
			workloadOf[pod] = w
		}
	}
	budgetsOf := map[*Workload][]*budget{}
	for _, b := range l.budgets {
		b.selectFrom(drafts)
		b.dropHooks(workloadOf)
		for _, pod := range b.selected {
			w := workloadOf[pod]
			if w == nil || w.Outcome == exposure.NoReplicas {
				continue
			}
			if b.podsOf[w] == 0 {
				b.members = append(b.members, w)
				budgetsOf[w] = append(budgetsOf[w], b)
			}
			b.podsOf[w]++
		}
		b.sumUp(l.now)
		if b.isStuck(l.now) {
			b.doubt = "PodDisruptionBudget " + b.name() + " has allowed no eviction for over 30 minutes, because pods are down"
		}
	}
	return budgetsOf
}

// advisedLimit lets one pod go. Without a scale subresource, Kubernetes can compute only a minAvailable that is a number.
func (w *Workload) advisedLimit(podsOfOwner int) exposure.Limit {
	switch {
	case w.hasScale:
		return exposure.OneUnavailable
	case podsOfOwner < 2:
		return exposure.WithoutBudget
	}
	return exposure.Limit(fmt.Sprint("minAvailable: ", podsOfOwner-1))
}

func (l *lister) applyBudgets(w *Workload, all []*budget) {
	own := &w.Budget
	var names []string
	for _, b := range all {
		names = append(names, b.name())
		own.HasAdvised = own.HasAdvised || b.limit() == own.Advised
		own.IsClosedOnPurpose = own.IsClosedOnPurpose || b.wantsAllPods()
		own.IsShared = own.IsShared || slices.ContainsFunc(b.members, func(other *Workload) bool { return other.NeedsProof() && other.key != w.key })
	}
	partial := slices.IndexFunc(all, func(b *budget) bool { return b.selectsPartOf(w) })
	own.Exists, own.KeepsAPod = true, true
	switch {
	case l.objects.Index.BudgetsError != nil:
		own.Doubt = "you may not list PodDisruptionBudgets"
		w.MissingRight = "list poddisruptionbudgets"
	case len(all) == 0:
		own.Exists, own.KeepsAPod = false, false
	case partial >= 0:
		own.Doubt = "PodDisruptionBudget " + names[partial] + " selects only some of its pods, such as a primary"
		own.MayNeverOpen = len(w.Pods) == 0 // no forecast shows whether it does
	case len(all) > 1:
		why := "PodDisruptionBudgets " + strings.Join(names, " and ") + " select it, and the eviction API refuses a pod of more than one"
		own.ForOne = exposure.Refusal{Why: why, IsNow: true, IsAlways: true}
		own.ForSeveral = own.ForOne
	default:
		l.applyBudget(w, all[0])
	}
}

func (l *lister) applyBudget(w *Workload, b *budget) {
	own := &w.Budget
	own.Name, own.Operator = "PodDisruptionBudget "+b.name(), input.OperatorOf(b)
	own.Doubt = cmp.Or(b.doubt, own.Doubt)
	own.MayNeverOpen, own.IsStuck = b.doubt != "", b.isStuck(l.now)
	own.Strangers = b.closedBy
	own.KeptJobs = b.keptJobs()
	own.LimitOfRest = b.limitWithout(w)
	if w.Fewest == 1 {
		// An autoscaler opens such a budget at times, but the only pod is protected all the same.
		own.IsClosedOnPurpose = own.IsClosedOnPurpose || (b.whyNever == "" && b.allows(b.fewest) == 0 && w.NoSecondPod.Code != workload.NoObstacle)
		own.ForOne = b.refusalFor(w, 1, 1)
		own.SuccessorOpens = b.whyNever == "" && b.allows(b.fewest) >= 0
		// Kubernetes expects one pod more during the hand-over of a Rollout (N-376).
		if w.Kind == pods.KindRollout && cluster.WantsEveryPod(b.PodDisruptionBudget, b.fewest.expected+1) {
			own.SuccessorOpens = false
		}
	}
	if w.Most == 1 {
		own.HasStandIn = w.NoSecondPod.Code != workload.NoObstacle && b.keepsAStandInFor(w)
		return
	}
	own.KeepsAPod = b.keepsAPodOf(w)
	if !own.KeepsAPod && own.Strangers == "" {
		own.Strangers = b.openersFor(w)
	}
	doubtBudget(w, b)
	w.StartsAhead = b.startsAhead(w)
	if !b.isClosedByOperator(l.now) {
		own.ForSeveral = b.refusalFor(w, max(2, w.Fewest), w.Most)
	}
}
