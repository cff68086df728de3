package seat

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func listeningTracker() *Tracker {
	l := NewTracker(func(*corev1.Pod) {})
	l.Wake = func(string) {}
	l.EndList()
	return l
}

// N-420
func TestWhichStopsAreRestarts(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*corev1.Pod)
		want   int
	}{
		"deleted":        {func(*corev1.Pod) {}, 1},
		"running":        {func(p *corev1.Pod) { p.DeletionTimestamp = nil }, 0},
		"without a node": {func(p *corev1.Pod) { p.Spec.NodeName = "" }, 0},
		"without owner":  {func(p *corev1.Pod) { p.OwnerReferences = nil }, 0},
		"of a DaemonSet": {func(p *corev1.Pod) { p.OwnerReferences[0].Kind = "DaemonSet" }, 0},
		"a job":          {func(p *corev1.Pod) { p.Spec.RestartPolicy = corev1.RestartPolicyNever }, 0},
		"evicted": {func(p *corev1.Pod) {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue}}
		}, 0},
	} {
		l, pod := listeningTracker(), stopping(ordersPod())
		c.change(pod)
		l.Changed(pod, false, now)
		if got := len(l.RestartsOn(pod.Spec.NodeName, now)); got != c.want {
			t.Errorf("%s: got %d restarts, want %d", name, got, c.want)
		}
	}
}

// N-420
func TestWhichOwnersStartASuccessor(t *testing.T) {
	deleted := metav1.ObjectMeta{DeletionTimestamp: new(metav1.NewTime(now))}
	recreate := appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{}, Strategy: appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}}
	scaledDown := recreate
	scaledDown.Replicas = new(int32(0))
	inSet := func(spec appsv1.StatefulSetSpec) *metav1.LabelSelector {
		return SuccessorInStatefulSet(ordersPod(), &appsv1.StatefulSet{Spec: spec})
	}
	ofOperator := podOf("Cluster", "db", "db-1")
	ofOperator.Labels["app.kubernetes.io/version"] = "1"
	ofOperator.Labels["service.istio.io/canonical-revision"] = "1"
	ofOperator.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "abc"
	ofOperator.Labels[appsv1.ControllerRevisionHashLabelKey] = "db-abc"
	ofOperator.Labels["cnpg.io/instanceRole"] = "primary"
	ofOperator.Labels[corev1.LabelTopologyZone] = "a"
	const none = "<none>"
	for name, c := range map[string]struct {
		got  *metav1.LabelSelector
		want string
	}{
		"StatefulSet":         {inSet(appsv1.StatefulSetSpec{}), appsv1.StatefulSetPodNameLabel + "=orders-0"},
		"scaled down":         {inSet(appsv1.StatefulSetSpec{Replicas: new(int32(0))}), none},
		"other ordinals":      {inSet(appsv1.StatefulSetSpec{Ordinals: &appsv1.StatefulSetOrdinals{Start: 1}}), none},
		"deleted StatefulSet": {SuccessorInStatefulSet(ordersPod(), &appsv1.StatefulSet{ObjectMeta: deleted}), none},
		"rolling update":      {SuccessorInDeployment(&appsv1.Deployment{}), none},
		"no replicas":         {SuccessorInDeployment(&appsv1.Deployment{Spec: scaledDown}), none},
		"deleted Deployment":  {SuccessorInDeployment(&appsv1.Deployment{ObjectMeta: deleted, Spec: recreate}), none},
		"operator":            {SuccessorOfOperator(ofOperator), "app=db"},
		"no labels":           {SuccessorOfOperator(&corev1.Pod{}), none},
	} {
		if got := metav1.FormatLabelSelector(c.got); got != c.want || (c.got == nil) != (c.want == none) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	if SuccessorInDeployment(&appsv1.Deployment{Spec: recreate}) != recreate.Selector {
		t.Error("a Deployment with the strategy Recreate gets no successor")
	}
}

// N-420
func TestPodThatPrefersAnotherNode(t *testing.T) {
	term := func(weight int32, disk string) corev1.PreferredSchedulingTerm {
		has := corev1.NodeSelectorRequirement{Key: "disk", Operator: corev1.NodeSelectorOpIn, Values: []string{disk}}
		return corev1.PreferredSchedulingTerm{Weight: weight, Preference: corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{has}}}
	}
	preferred := &corev1.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{term(10, "slow"), term(100, "fast")}}
	for disk, want := range map[string]bool{"fast": false, "slow": true, "none": true} {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"disk": disk}}}
		if got := PrefersOtherNode(&corev1.PodSpec{Affinity: &corev1.Affinity{NodeAffinity: preferred}}, node); got != want {
			t.Errorf("on a node with the disk %s: got %t, want %t", disk, got, want)
		}
		if PrefersOtherNode(&corev1.PodSpec{}, node) {
			t.Error("a pod without an affinity prefers another node")
		}
	}
}

// N-421
func TestWhenARestartEnds(t *testing.T) {
	old := stopping(replicaOf("orders", "old"))
	next := func(node string) *corev1.Pod {
		pod := replicaOf("orders", "next")
		pod.CreationTimestamp = metav1.NewTime(now)
		pod.Spec.NodeName = node
		return pod
	}
	hear := func(pod *corev1.Pod) func(*Tracker) { return func(l *Tracker) { l.Changed(pod, false, now) } }
	goes := func(l *Tracker) { l.Changed(old, true, now) }
	sibling := replicaOf("orders", "sibling")
	sibling.Spec.NodeName = "other"
	type events []func(*Tracker)
	for name, c := range map[string]struct {
		events events
		after  time.Duration
		goesOn bool
	}{
		"the successor has a node":       {events{goes, hear(next("other"))}, 0, false},
		"it has a node before":           {events{hear(next("other")), hear(old)}, 0, false},
		"it is created":                  {events{goes, hear(next(""))}, 0, true},
		"it is refused":                  {events{goes, hear(unschedulable(next(""), now))}, 0, false},
		"it is refused beside the old":   {events{hear(unschedulable(next(""), now))}, 0, true},
		"an older replica changes":       {events{hear(sibling)}, 0, true},
		"it may still come":              {events{goes}, longestAbsence, true},
		"it never comes":                 {events{goes}, longestAbsence + time.Second, false},
		"the old pod takes its time":     {nil, time.Minute + longestAbsence, true},
		"the old pod never ends":         {nil, time.Minute + longestAbsence + time.Second, false},
		"the watch lists all pods again": {events{(*Tracker).BeginList, func(l *Tracker) { l.Listed(old) }, (*Tracker).EndList}, 0, false},
	} {
		l := listeningTracker()
		l.Changed(old, false, now)
		for _, event := range c.events {
			event(l)
		}
		if got := len(l.RestartsOn("home", now.Add(c.after))) > 0; got != c.goesOn {
			t.Errorf("%s: the restart goes on: got %t, want %t", name, got, c.goesOn)
		}
	}
}

// Drawn pods wait, run, stop and go. The queue always has exactly those that wait, and the Tracker keeps nothing of a pod that is gone.
func TestTrackerFollowsDrawnPods(t *testing.T) {
	for seed := range uint64(200) {
		draw, l := rand.New(rand.NewPCG(seed, 0)), listeningTracker()
		all := map[int]*corev1.Pod{}
		for step := range 200 {
			n := draw.IntN(12)
			pod := all[n]
			switch {
			case pod == nil:
				pod = unschedulable(replicaOf(fmt.Sprint("app", n%3), fmt.Sprint("pod", step)), now)
				pod.CreationTimestamp = metav1.NewTime(now)
				pod.Spec.Priority = new(int32(1 - n%5))
				all[n] = pod
			case pod.DeletionTimestamp != nil || draw.IntN(5) == 0:
				delete(all, n)
			case pod.Spec.NodeName == "":
				pod.Spec.NodeName = "home"
			default:
				stopping(pod)
			}
			l.Changed(pod, all[n] == nil, now)
			if draw.IntN(3) == 0 {
				l.Expect(pod.UID, nil)
			}
			checkQueue(t, l.Queue(), all)
		}
		for _, pod := range all {
			l.Changed(pod, true, now)
		}
		l.RestartsOn("home", now.Add(longestAbsence+time.Second))
		w, r := l.waiting, l.revisions
		if kept := len(l.restarts) + len(l.ended) + len(l.priorities.ofPod) + len(l.priorities.counts) + len(w.groups) + len(w.groupOf) + len(w.unknown) + len(r.all) + len(r.ofPod) + len(r.barrable); kept > 0 {
			t.Fatalf("seed %d: the tracker still has %+v", seed, l)
		}
	}
}

func checkQueue(t *testing.T, q Queue, all map[int]*corev1.Pod) {
	t.Helper()
	waiting, lowest := 0, int32(0)
	for i, pod := range slices.Collect(maps.Values(all)) {
		if i == 0 || *pod.Spec.Priority < lowest {
			lowest = *pod.Spec.Priority
		}
		if pod.Spec.NodeName == "" {
			waiting++
		}
	}
	for _, w := range q.Groups {
		waiting -= w.count
	}
	if waiting != 0 || q.LowestPriority != lowest {
		t.Fatalf("the queue lacks %d pods, and has the lowest priority %d instead of %d", waiting, q.LowestPriority, lowest)
	}
}

// N-420
func TestReplicaThatMaySpreadGetsNoSeat(t *testing.T) {
	own, sibling := ordersPod(), podOf("StatefulSet", "orders", "orders-1")
	spreading := func(when corev1.UnsatisfiableConstraintAction) *appsv1.StatefulSet {
		set := &appsv1.StatefulSet{}
		set.Spec.Template.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{WhenUnsatisfiable: when}}
		return set
	}
	for name, c := range map[string]struct {
		set       *appsv1.StatefulSet
		neighbour *corev1.Pod
		want      bool
	}{
		"beside another workload": {&appsv1.StatefulSet{}, podOf("StatefulSet", "cache", "cache-0"), false},
		"beside a sibling":        {&appsv1.StatefulSet{}, sibling, true},
		"with a soft spread":      {spreading(corev1.ScheduleAnyway), own, true},
		"with a hard spread":      {spreading(corev1.DoNotSchedule), own, false},
	} {
		if got := MaySpread(own, c.set, []*corev1.Pod{own, c.neighbour}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
