package cases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// tasuki deletes the pod of a database only on evidence that it returns with its data (N-516 to N-518).

// These cases have a cluster of their own, and take turns, because one operator serves all its Clusters.
func TestDatabasesNeedTheirOperator(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	c := startCluster(t, true, withGentleDrains, func(o *kit.Options) { o.Lab.PodDeleteDelay = time.Second })
	c.ExpectNoDeniedReads(t)
	t.Run("silent", func(t *testing.T) { silentOperatorCostsOneDatabase(c.newPool(t, "silent")) })
	t.Run("down", func(t *testing.T) { databasesAwaitTheirOperator(c.newPool(t, "down")) })
	t.Run("standby", func(t *testing.T) { standbyLeavesFirst(c.newPool(t, "standby")) })
}

func (p *pool) status(u *kit.User) string {
	return strings.Join(strings.Fields(u.Run("bin/tasuki status --all "+p.name, kit.NeedsPerson, kit.PersonNeeded)), " ")
}

// driftAndOpenWindow returns when the only node has drifted between two windows, and the next one is open.
func (p *pool) driftAndOpenWindow() {
	p.await("the mark for the window", func() bool { return p.countNodes(isKeptFor("window")) == 1 })
	p.drift("")
	p.await("the drift", func() bool { return p.oldClaims()[0].StatusConditions().IsTrue("Drifted") })
	p.setWindow(time.Minute, 4*time.Hour)
}

func isKeptFor(purpose string) func(corev1.Node) bool {
	return func(n corev1.Node) bool { return n.Annotations[record.AnnotationKeptFor] == purpose }
}

// expectDatabasesStay checks for longer than Karpenter needs to take a node, or a rotation to reach a pod.
func (p *pool) expectDatabasesStay(some ...corev1.Pod) {
	p.t.Helper()
	isGone := func(pod corev1.Pod) bool { return p.firstDeleted(&pod) != nil }
	isGivenAway := func() bool { return slices.ContainsFunc(some, isGone) || p.oldClaims()[0].DeletionTimestamp != nil }
	if kit.Wait(100*time.Second, isGivenAway) {
		p.t.Fatal("a pod or its node is deleted")
	}
	if p.countNodes(isKeptFor("database")) != 1 {
		p.t.Fatal("the node is not kept for its database")
	}
}

func deletedClaimKeepsItsPod(p *pool) {
	p.deployWithGrace(24*time.Hour, p.chartDatabase("orders", nil)...)
	p.awaitPods(1)
	u := p.governLater()
	u.Run("kubectl delete pvc data-orders-0 --wait=false -n " + p.name)
	p.driftAndOpenWindow()
	p.expectDatabasesStay(p.podOf("orders"))
	if status := p.status(u); !strings.Contains(status, "can erase its data (data-orders-0)") || strings.Contains(status, "can interrupt none") {
		p.t.Errorf("the status does not name the claim:\n%s", status)
	}
	kit.Must(p.t, p.Client.Get(p.t.Context(), client.ObjectKey{Namespace: p.name, Name: "data-orders-0"}, &corev1.PersistentVolumeClaim{}))
}

func databaseMovesAfterItsBackup(p *pool) {
	p.deployWithGrace(12*time.Hour, p.chartDatabase("ledger", nil)...)
	p.awaitPods(1)
	p.governLater()
	database := p.podOf("ledger")
	dump := p.workload("dump", 1)
	dump.Change = func(t *corev1.PodTemplateSpec) {
		beside := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: p.workload("ledger", 1).Selector()}
		t.Labels[lab.EndlessLabel], t.Spec.Volumes = "true", database.Spec.Volumes[:1]
		t.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{beside}}}
	}
	p.Apply(p.t, dump.Job())
	p.awaitPods(2)
	backup := p.podOf("dump")
	p.driftAndOpenWindow()
	p.expectDatabasesStay(database, backup)
	p.finishJob(backup)
	p.awaitReplacement()
	p.expectOneAtATime("ledger")
}

func (p *pool) deployPostgres(instances map[string]int, pods int) (*postgres, *kit.User) {
	p.deployWithGrace(24 * time.Hour)
	operator := p.startPostgres(instances)
	p.awaitPods(pods)
	return operator, p.governLater()
}

func databasesAwaitTheirOperator(p *pool) {
	operator, u := p.deployPostgres(map[string]int{"billing": 1, "users": 1}, 2)
	operator.stop()
	p.driftAndOpenWindow()
	p.expectDatabasesStay(p.pods()...)
	if status := p.status(u); !strings.Contains(status, "CloudNativePG has no ready pod") {
		p.t.Errorf("the status does not name the operator:\n%s", status)
	}
	operator.start()
	p.awaitReplacement()
	p.expectOneAtATime("billing", "users")
}

// The operator has a ready pod, and its Clusters are Ready. But it creates no pod.
func silentOperatorCostsOneDatabase(p *pool) {
	const timeout = 3 * time.Minute
	operator, u := p.deployPostgres(map[string]int{"billing": 1, "users": 1}, 2)
	p.patch(&p.policies()[0], `{"spec": {"surge": {"verify": {"timeout": %q}}}}`, timeout)
	operator.isSilent.Store(true)
	p.driftAndOpenWindow()
	isFrozen := func() bool { return p.nodePool().Annotations[record.AnnotationNotRecovered] != "" }
	if !kit.Wait(kit.Patience+timeout, func() bool { return isFrozen() || len(p.pods()) == 0 }) || len(p.pods()) != 1 {
		p.t.Fatalf("%d of two databases are left, and the pool is frozen: %t", len(p.pods()), isFrozen())
	}
	operator.isSilent.Store(false)

	var gaps string
	hasLength := func() bool {
		h, err := p.inspector().History(p.t.Context(), []string{p.name})
		kit.Must(p.t, err)
		gaps = fmt.Sprintf("%+v", h.Entries)
		if len(h.Entries) != 1 || len(h.Entries[0].Gaps) != 1 {
			return false
		}
		gap := h.Entries[0].Gaps[0]
		length, _ := time.ParseDuration(gap.Duration)
		return !gap.IsOpen && length >= timeout
	}
	if !kit.Wait(2*time.Minute, hasLength) {
		p.t.Errorf("the history lacks a gap of over %s: %s", timeout, gaps)
	}
	if out := u.Run("bin/tasuki history " + p.name); !strings.Contains(out, "in spite of budget "+p.name+"/billing-primary") {
		p.t.Errorf("the history does not name the budget:\n%s", out)
	}
}

func standbyLeavesFirst(p *pool) {
	p.deployWithGrace(24 * time.Hour)
	operator := p.startPostgres(nil)
	operator.run(operator.create("runs", 3, mayShareNode))
	p.awaitPods(3)
	if len(p.claims()) != 1 {
		p.t.Fatal("the instances do not share a node")
	}
	p.governLater()
	p.driftAndOpenWindow()
	p.awaitReplacement()
	if n := operator.switchovers.Load(); n != 1 || operator.failovers.Load() > 0 {
		p.t.Errorf("%d switchovers and %d failovers, want one switchover", n, operator.failovers.Load())
	}
	p.expectFewest(map[string]int{"runs": 2})
}
