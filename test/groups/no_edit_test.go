package groups

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// pastOf returns when the pods of a workload were ready.
func (c cluster) pastOf(w pods.Workload) *kit.Pods {
	return kit.PodsIn(c.History.Versions(), func(pod *corev1.Pod) bool { return pods.ParentOf(pod) == w })
}

// startOnFirstNode returns when all pods of the objects have a place on node a, and so many are ready. It removes login, whose hand-over would keep them.
func (g group) startOnFirstNode(ready map[pods.Workload]int, objects ...client.Object) {
	g.user.Run(fmt.Sprintf("kubectl -n %s delete deployment login && kubectl cordon %s", g.name, g.node("b")))
	g.Apply(g.t, objects...)
	for w, want := range ready {
		g.await("the pods of "+w.Name, func() bool { return g.pastOf(w).Ready() == want })
	}
	g.user.Run("kubectl uncordon " + g.node("b"))
}

// N-390, N-466
func replicasLeaveInTurns(g group) {
	storefront := pods.Workload{Kind: "Deployment", Namespace: g.name, Name: "storefront"}
	members := pods.Workload{Kind: "StatefulSet", Namespace: g.name, Name: "members"}
	set := g.workload(members.Name, 3).StatefulSet()
	set.Spec.PodManagementPolicy, set.Spec.VolumeClaimTemplates = appsv1.ParallelPodManagement, nil
	g.startOnFirstNode(map[pods.Workload]int{storefront: 2, members: 3}, g.workload(storefront.Name, 2).Deployment(), set)
	began := time.Now()
	g.drain()
	for w, want := range map[pods.Workload]int{storefront: 1, members: 2} {
		g.await("the new pods of "+w.Name, func() bool { return g.pastOf(w).Ready() == want+1 })
		if got := g.pastOf(w).Fewest(began, time.Now()); got != want {
			g.t.Errorf("%s had only %d ready pods, want %d", w, got, want)
		}
		g.await("the turn of "+w.Name+" on record", func() bool { return g.hasTurnOnRecord(w) })
	}
}

// Only the first pod of the Deployment ever becomes ready (N-391).
func standbysAreNotAwaited(g group) {
	leader := pods.Workload{Kind: "Deployment", Namespace: g.name, Name: "leader"}
	w := g.workload(leader.Name, 3)
	w.Start = time.Hour
	g.startOnFirstNode(nil, w.Deployment())
	var all corev1.PodList
	g.await("three pods", func() bool {
		kit.Must(g.t, g.Client.List(g.t.Context(), &all, client.InNamespace(g.name), client.MatchingLabels{"app": leader.Name}))
		return len(all.Items) == 3 && all.Items[0].Spec.NodeName != ""
	})
	first := all.Items[0]
	g.user.Run(fmt.Sprintf(`kubectl -n %s patch pod %s --subresource status -p '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'`, g.name, first.Name))
	g.await("the leader", func() bool { return g.pastOf(leader).Ready() == 1 })
	if took := g.drain(); took > 90*time.Second {
		g.t.Errorf("the drain took %s", took)
	}
}

// The README's steps protect workloads that nobody edits: replicas without a budget, and single replicas of each kind (N-390, N-395).
func TestNoWorkloadIsEdited(t *testing.T) {
	tier.Declare(t, tier.Long)
	c := cluster{Cluster: kit.New(t, kit.Options{Lab: lab.Options{PodReadyDelay: 8 * time.Second}, Values: []string{kit.GentleDrains}})}
	c.Apply(t, poolWithImage("v1"))
	if *workloadsFile == "" {
		c.Apply(t, workloadsOfEachKind()...)
	} else {
		c.applyWorkloads(t)
	}
	c.awaitWorkloads(t)

	u := c.User(t)
	const tokyo = 9
	opens := (time.Now().UTC().Hour() + tokyo + 6) % 24
	u.InitWithWindow("", fmt.Sprintf("daily %02d:00-%02d:00", opens, (opens+4)%24), kit.NeedsPerson, kit.PersonNeeded)
	u.ApplyPolicy()
	isKept := func(n corev1.Node) bool { return n.Annotations[record.AnnotationKeptFor] == "window" }
	if !kit.Wait(kit.Patience, func() bool { return slices.ContainsFunc(c.poolNodes(t), isKept) }) {
		t.Fatal("the policy keeps no node")
	}
	// That is the plan's remedy for the platform team. No policy can keep a pod that lands on this node.
	u.Run("kubectl taint node " + kit.SystemNode + " CriticalAddonsOnly=true:NoSchedule")
	plan := u.Run("bin/tasuki plan --all", kit.NeedsPerson, kit.PersonNeeded)
	t.Log(plan)
	if !strings.Contains(plan, "Drains can interrupt none of") {
		t.Error("the plan gives no all-clear")
	}

	// Each node may have a held pod. So a release takes the other pods to new nodes, which Karpenter can drain.
	const ofPool = " -l " + karpv1.NodePoolLabelKey + "=" + poolName
	u.Run("kubectl cordon" + ofPool)
	peak := kit.Workload{Namespace: "default", Name: "peak", Pool: poolName, Replicas: 4, Milli: 2000}.Deployment()
	c.Apply(t, peak)
	c.releaseDeployments(t)
	began, released := time.Now(), c.poolNodes(t)
	c.Apply(t, poolWithImage("v2"))
	isLeftToKarpenter := func(n corev1.Node) bool { return n.Labels[kit.ImageLabel] != "v2" && !isKept(n) }
	if !kit.Wait(3*kit.Patience, func() bool { return !slices.ContainsFunc(c.poolNodes(t), isLeftToKarpenter) }) {
		t.Error("a node keeps the old image, although it has no held pod")
	}
	c.expectDrains(t, "the new image", released)

	drifted := c.poolNodes(t)
	u.Run("kubectl uncordon" + ofPool)
	kit.Must(t, c.Client.Delete(t.Context(), peak))
	c.WakeConsolidation(t, poolName)
	c.awaitRest(t)
	c.expectDrains(t, "consolidation", drifted)
	c.expectNoGapSince(t, began)
}

// releaseDeployments restarts those that a release takes to another node.
func (c cluster) releaseDeployments(t *testing.T) {
	var all appsv1.DeploymentList
	kit.Must(t, c.Client.List(t.Context(), &all))
	isReleased := func(d appsv1.Deployment) bool {
		hasClaim := slices.ContainsFunc(d.Spec.Template.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
		return d.Spec.Template.Labels[lab.SlowLabel] != "" && d.Spec.Strategy.RollingUpdate != nil && !hasClaim
	}
	restart := client.RawPatch(types.MergePatchType, []byte(`{"spec": {"template": {"metadata": {"annotations": {"example.com/release": "2"}}}}}`))
	for _, d := range all.Items {
		if isReleased(d) {
			kit.Must(t, c.Client.Patch(t.Context(), &d, restart))
		}
	}
	rollsOut := func(d appsv1.Deployment) bool {
		return isReleased(d) && (d.Status.ObservedGeneration < d.Generation || d.Status.Replicas != d.Status.UpdatedReplicas)
	}
	if !kit.Wait(kit.Patience, func() bool {
		kit.Must(t, c.Client.List(t.Context(), &all))
		return !slices.ContainsFunc(all.Items, rollsOut)
	}) {
		t.Fatal("the release does not end")
	}
	c.awaitWorkloads(t)
}

func (c cluster) expectDrains(t *testing.T, cause string, before []corev1.Node) {
	gone := c.countGone(t, before)
	t.Logf("%s has removed %d of %d nodes", cause, gone, len(before))
	if gone == 0 {
		t.Errorf("%s has drained no node, so the test shows nothing", cause)
	}
}

func workloadsOfEachKind() (all []client.Object) {
	for n := range 12 {
		all = append(all, kit.Workload{Namespace: "default", Name: fmt.Sprint("app", n), Pool: poolName, Replicas: 1 + n%3, Milli: 300}.Deployment())
	}
	sync := kit.Workload{Namespace: "default", Name: "dns-sync", Pool: poolName, Replicas: 1, Milli: 100}.Deployment()
	sync.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	accounts := kit.Workload{Namespace: "default", Name: "accounts", Pool: poolName, Replicas: 1, Milli: 100}
	return append(append(all, sync, accounts.StatefulSet()), accounts.Volume(0, kit.ZoneA)...)
}

func (c cluster) poolNodes(t *testing.T) []corev1.Node {
	var all corev1.NodeList
	kit.Must(t, c.Client.List(t.Context(), &all, client.MatchingLabels{karpv1.NodePoolLabelKey: poolName}))
	return all.Items
}

func (c cluster) countGone(t *testing.T, earlier []corev1.Node) int {
	present := c.poolNodes(t)
	return len(slices.DeleteFunc(slices.Clone(earlier), func(old corev1.Node) bool {
		return slices.ContainsFunc(present, func(n corev1.Node) bool { return n.UID == old.UID })
	}))
}

// awaitRest returns when Karpenter finds nothing to disrupt, and drains no node.
func (c cluster) awaitRest(t *testing.T) {
	isDrained := func(n corev1.Node) bool {
		return n.DeletionTimestamp != nil || len(n.Spec.Taints) > 0 && n.Spec.Taints[0].Key == karpv1.DisruptedTaintKey
	}
	hasRested := kit.Wait(4*kit.Patience, func() bool {
		before := c.poolNodes(t)
		c.AwaitKarpenter(t)
		return c.countGone(t, before) == 0 && !slices.ContainsFunc(c.poolNodes(t), isDrained)
	})
	if !hasRested {
		t.Fatal("Karpenter goes on disrupting nodes")
	}
	c.awaitWorkloads(t)
}

// expectNoGapSince asks the pods themselves, and the record.
func (c cluster) expectNoGapSince(t *testing.T, began time.Time) {
	var all corev1.PodList
	kit.Must(t, c.Client.List(t.Context(), &all))
	gaps := map[pods.Workload][]kit.Gap{}
	for i := range all.Items {
		pod := &all.Items[i]
		if w := pods.ParentOf(pod); pod.Labels[lab.SlowLabel] != "" && w.Kind != "DaemonSet" {
			gaps[w] = c.pastOf(w).Gaps(began)
		}
	}
	withGap := 0
	for w, found := range gaps {
		if len(found) > 0 {
			withGap++
			t.Errorf("%s had the gaps %+v", w, found)
		}
	}
	t.Logf("%d of %d workloads have had a gap", withGap, len(gaps))
	var recorded []history.Entry
	kit.Must(t, json.Unmarshal([]byte(c.User(t).Run("bin/tasuki history -o json")), &recorded))
	for _, e := range recorded {
		if slices.ContainsFunc(e.Gaps, func(gap history.Gap) bool { return gap.Time.After(began) }) {
			t.Errorf("the record has %+v", e)
		}
	}
	t.Log(c.User(t).Run("bin/tasuki history"))
}
