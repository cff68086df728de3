package simulation

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// This file draws databases whose budgets allow no eviction (N-510 to N-514).

var databaseHistories = flag.Int("twin.databases", 20, "how many `histories` TestDatabasesMoveInDrawnWeeks draws")

const (
	// withOverrides is LikeKarpenter in a pool with a grace period, and Always in one without.
	withOverrides   weekSetting = "overrideBudgets"
	withWaitForPods weekSetting = "waitForPods"
)

// lawOfBudgets says that tasuki deletes only a lone database whose budget never opens, one at a time, and only if its policy says so.
const lawOfBudgets weekLaw = "budgets stand"

// databaseTraits are those of a StatefulSet.
type databaseTraits struct {
	isLone bool // it has one replica, and minAvailable: 1
	// backup is when a program raises minAvailable of such a budget from 0 to 1. It is zero if the budget is always closed.
	backup span
	// hasStandby gives it the operator of Zalando, which switches over at a cordon and ignores Karpenter's taint.
	hasStandby bool
}

// weekDatabases counts what has happened to them.
type weekDatabases struct {
	deleted                []*judgedWorkload // by tasuki
	switchovers, failovers int
	// outside counts the gaps and the changes of a primary while no window is open.
	outside int
}

const roleLabel, primaryRole = "spilo-role", "master"

func isPrimary(p *corev1.Pod) bool { return p.Labels[roleLabel] == primaryRole }

func lone(name string, node int) judgedWorkload {
	traits := weekTraits{isStateful: true, isHeld: true, isFragile: true, firstNodes: []int{node}, databaseTraits: databaseTraits{isLone: true}}
	return judgedWorkload{name: name, replicas: 1, weekTraits: traits}
}

func primaryWithStandbys(name string, nodes ...int) judgedWorkload {
	return withoutBudget(name, len(nodes), weekTraits{isStateful: true, isParallel: true, firstNodes: nodes, databaseTraits: databaseTraits{hasStandby: true}})
}

// drawHistoryWithDatabases gives a history the README's installation. It closes the budgets of most held pods, and gives one workload an operator.
func drawHistoryWithDatabases(number uint64) *weekHistory {
	h := drawFullHistory(number)
	r := rand.New(rand.NewPCG(number, 138))
	h.useGentleDrains()
	h.settings = append(slices.DeleteFunc(h.settings, func(s weekSetting) bool { return s == withHeldPods }), withHeldPods, withOverrides, withWaitForPods)
	hasOperator := false
	for i := range h.workloads {
		app := &h.workloads[i]
		isPlain := app.maxUnavailable < 0 && app.volumeOn == "" && app.spare == serves && app.brokenMember == "" && !app.isBroken && !app.isForgotten
		app.isHeld = app.isStateful && app.replicas == 1
		switch {
		case !isPlain:
		case app.isHeld && r.IntN(4) > 0:
			app.isLone, app.maxUnavailable = true, 0
			if begins := h.drawMoment(r); r.IntN(4) == 0 {
				app.backup = span{begins, begins.Add(oneOf(r, 20*time.Minute, 2*time.Hour))}
			}
		case app.replicas == 2 && !app.isOrdered && !hasOperator:
			app.isStateful, app.isParallel, app.hasStandby, hasOperator = true, true, true, true
		}
	}
	return h
}

func TestDatabasesMoveInDrawnWeeks(t *testing.T) {
	tier.Declare(t, tier.CI)
	var ours, twins weekDatabases
	var expired, expiredInTwins int
	for n := range uint64(*databaseHistories) {
		t.Run(fmt.Sprint(*twinSeed+n), func(t *testing.T) {
			w, twin := judgeHistory(t, drawHistoryWithDatabases(*twinSeed+n))
			ours.add(w.weekDatabases)
			twins.add(twin.weekDatabases)
			expired, expiredInTwins = expired+len(w.expired), expiredInTwins+len(twin.expired)
		})
	}
	t.Logf("with tasuki: %s, %d expired nodes; in the twins: %s, %d expired nodes", ours, expired, twins, expiredInTwins)
	if *databaseHistories >= 20 && (len(ours.deleted) == 0 || ours.switchovers == 0 || ours.outside*2 > twins.outside) {
		t.Error("want deletions and switchovers, and less than half as many interruptions outside the window as with Karpenter alone")
	}
}

func (all *weekDatabases) add(one weekDatabases) {
	all.deleted = append(all.deleted, one.deleted...)
	all.switchovers += one.switchovers
	all.failovers += one.failovers
	all.outside += one.outside
}

func (all weekDatabases) String() string {
	return fmt.Sprintf("%d deletions, %d switchovers, %d failovers, %d interruptions outside the window", len(all.deleted), all.switchovers, all.failovers, all.outside)
}

func (h *weekHistory) overrideBudgets() v1alpha1.BudgetOverride {
	switch {
	case !h.has(withOverrides):
		return ""
	case h.gracePeriod() > 0:
		return "LikeKarpenter"
	}
	return "Always"
}

// isOpenAt reports whether the budget of a lone database is open, because it closes only for a backup.
func (t databaseTraits) isOpenAt(now time.Time) bool {
	return !t.backup.from.IsZero() && (now.Before(t.backup.from) || !now.Before(t.backup.to))
}

// runOperators gives each database with a standby one primary. It moves that role away from a cordoned node if a standby can take it.
func (w *week) runOperators() {
	for _, app := range w.workloads {
		if !app.hasStandby {
			continue
		}
		members := w.podsOf(app)
		primary := slices.IndexFunc(members, isPrimary)
		if primary >= 0 && !w.isOnCordonedNode(members[primary]) {
			continue
		}
		next := slices.IndexFunc(members, func(p *corev1.Pod) bool { return pods.IsReady(p) && (primary < 0 || !w.isOnCordonedNode(p)) })
		if next < 0 {
			continue
		}
		if primary >= 0 {
			w.editPod("operator", members[primary], func(p *corev1.Pod) { p.Labels[roleLabel] = "replica" })
			w.switchovers++
			w.noteDatabaseStop(app, members[primary].Spec.NodeName)
		}
		w.editPod("operator", members[next], func(p *corev1.Pod) { p.Labels[roleLabel] = primaryRole })
		for _, step := range w.parked {
			w.after(0, step)
		}
	}
}

// lacksStandby reports whether a pod is a primary that no cordon would move. A standby on its node can leave first.
func (w *week) lacksStandby(p *corev1.Pod) bool {
	canTakeOver := func(other *corev1.Pod) bool {
		return pods.IsReady(other) && other.UID != p.UID && (other.Spec.NodeName == p.Spec.NodeName || !w.isOnCordonedNode(other))
	}
	return isPrimary(p) && !slices.ContainsFunc(w.podsOf(w.workloadOf(p)), canTakeOver)
}

// hasBudgetThatStands reports whether a workload may keep its node from every rotation.
func (w *week) hasBudgetThatStands(app *judgedWorkload) bool {
	isOverridden := app.isLone && app.backup.from.IsZero() && w.history.has(withOverrides)
	return app.maxUnavailable == 0 && !isOverridden
}

func (w *week) isOnCordonedNode(p *corev1.Pod) bool {
	n, _ := w.api.get(simNodes, p.Spec.NodeName).(*corev1.Node)
	return n != nil && n.Spec.Unschedulable
}

// noteDatabaseEnd sees each pod that a drain ends.
func (w *week) noteDatabaseEnd(p *corev1.Pod) {
	app := w.workloadOf(p)
	if isPrimary(p) {
		w.failovers++
	}
	if pods.IsReady(p) && (app.isLone || isPrimary(p)) {
		w.noteDatabaseStop(app, p.Spec.NodeName)
	}
}

func (w *week) noteDatabaseStop(app *judgedWorkload, node string) {
	w.logf("%s takes no writes for a moment, because it leaves %s", app.name, node)
	if !w.history.isOpen(w.api.now) {
		w.outside++
	}
}

// Delete judges the deletion of a workload's pod, which no budget stops.
func (c weekClient) Delete(ctx context.Context, o client.Object, opts ...client.DeleteOption) error {
	p, _ := c.api.get(simPods, o.GetName()).(*corev1.Pod)
	if _, isPod := o.(*corev1.Pod); !isPod || p == nil || isPlaceholder(p) {
		return c.judgedClient.Delete(ctx, o, opts...)
	}
	w, app := c.w, c.w.workloadOf(p)
	asked := (&client.DeleteOptions{}).ApplyOptions(opts)
	isDown := func(other *judgedWorkload) bool { return w.readyOf(other) == 0 && other.pool == app.pool }
	switch last := w.deleted[max(0, len(w.deleted)-1):]; {
	case !w.history.has(withOverrides), !app.isLone, !app.backup.from.IsZero(), !pods.IsReady(p), w.showsNoReturn(app):
		w.breaks(lawOfBudgets, "tasuki deletes %s", p.Name)
	case asked.GracePeriodSeconds != nil, asked.Preconditions == nil, *asked.Preconditions.UID != p.UID:
		w.breaks(lawOfBudgets, "tasuki deletes %s with %+v", p.Name, asked)
	case slices.ContainsFunc(last, isDown) && w.askedFor[p.Spec.NodeName] != record.RequestNow:
		w.breaks(lawOfBudgets, "tasuki deletes %s while %s is not back", p.Name, last[0].name)
	}
	w.deleted = append(w.deleted, app)
	w.move(p)
	return nil
}

// withDatabases gives the budgets of lone databases their real specs, and adds those of the operator.
func (w *week) withDatabases(all []policyv1.PodDisruptionBudget) []policyv1.PodDisruptionBudget {
	for _, app := range w.workloads {
		if app.hasStandby {
			all = append(all, w.budgetOfPrimary(app))
		}
		i := slices.IndexFunc(all, func(b policyv1.PodDisruptionBudget) bool { return b.Name == app.name })
		if !app.isLone {
			continue
		}
		b := &all[i]
		b.CreationTimestamp = metav1.NewTime(w.history.start.Add(-weekLife))
		b.Spec.MaxUnavailable, b.Spec.MinAvailable = nil, new(intstr.FromInt(w.desired(app)))
		if from := app.backup.from; !from.IsZero() && !w.api.now.Before(from) {
			b.Generation, b.Status.ObservedGeneration = 2, 2
			b.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "backup", Time: &metav1.Time{Time: from}, FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:minAvailable":{}}}`)}}
		}
	}
	return all
}

func (w *week) budgetOfPrimary(app *judgedWorkload) policyv1.PodDisruptionBudget {
	b := policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: app.name}}
	b.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": app.name, roleLabel: primaryRole}}
	b.Spec.MinAvailable, b.Status.DesiredHealthy = new(intstr.FromInt(1)), 1
	for _, p := range slices.DeleteFunc(w.podsOf(app), func(p *corev1.Pod) bool { return !isPrimary(p) }) {
		b.Status.ExpectedPods++
		if pods.IsReady(p) {
			b.Status.CurrentHealthy++
		}
	}
	return b
}

// listOwners reports whether it has answered a list of StatefulSets or Deployments.
func (c weekClient) listOwners(into client.ObjectList) bool {
	sets, isSets := into.(*appsv1.StatefulSetList)
	deployments, isDeployments := into.(*appsv1.DeploymentList)
	for _, app := range c.w.workloads {
		var set appsv1.StatefulSet
		var deployment appsv1.Deployment
		key := client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: app.name}
		switch {
		case isSets && app.isStateful && !app.isOfOperator && c.readOwner(key, &set) == nil:
			sets.Items = append(sets.Items, set)
		case isDeployments && !app.isStateful && c.readOwner(key, &deployment) == nil:
			deployments.Items = append(deployments.Items, deployment)
		}
	}
	return isSets || isDeployments
}
