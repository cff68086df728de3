package seat

import (
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

var now = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

func cpu(amount string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(amount)}
}

// roomFor returns so much CPU, and slots for 20 pods.
func roomFor(amount string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(amount), corev1.ResourcePods: resource.MustParse("20")}
}

func podOf(kind, owner, name string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: name, UID: types.UID(name), Labels: map[string]string{"app": owner}, CreationTimestamp: metav1.NewTime(now.Add(-time.Hour)),
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: owner, Controller: new(true)}},
		},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: cpu("500m")}}}},
	}
}

// ordersPod returns the pod of a StatefulSet, without a node.
func ordersPod() *corev1.Pod {
	pod := podOf("StatefulSet", "orders", "orders-0")
	pod.Labels[appsv1.StatefulSetPodNameLabel] = pod.Name
	pod.Labels[appsv1.ControllerRevisionHashLabelKey] = "r1"
	return pod
}

func replicaOf(deployment, name string) *corev1.Pod {
	pod := podOf("ReplicaSet", deployment+"-"+deployment+"-abc", name)
	pod.Labels = map[string]string{"team": deployment, appsv1.DefaultDeploymentUniqueLabelKey: deployment + "-abc"}
	return pod
}

// podOfJob returns a pod that a bar names only while it waits.
func podOfJob(job, name string) *corev1.Pod {
	pod := podOf("Job", job, name)
	pod.Labels[batchv1.ControllerUidLabel] = job
	return pod
}

// stopping lets a pod begin to stop on the node "home" now.
func stopping(pod *corev1.Pod) *corev1.Pod {
	pod.Spec.NodeName = "home"
	pod.DeletionTimestamp = new(metav1.NewTime(now.Add(time.Minute)))
	pod.DeletionGracePeriodSeconds = new(int64(60))
	return pod
}

func unschedulable(pod *corev1.Pod, since time.Time) *corev1.Pod {
	pod.Status.Conditions = []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, LastTransitionTime: metav1.NewTime(since),
	}}
	return pod
}

// scene is a restart of "orders" while a pod of "web" waits, and another node of the pool is full.
type scene struct {
	Site
	web      *corev1.Pod
	others   []*corev1.Pod
	releases []*Release
}

func newScene() *scene {
	s := &scene{web: unschedulable(podOfJob("web", "web-1"), now)}
	s.Site = Site{Node: &corev1.Node{}, Claim: &karpv1.NodeClaim{}, Pool: &karpv1.NodePool{}, IsInService: true, PoolNodes: make([]corev1.Node, 2)}
	s.Node.Name = "home"
	s.Node.Status.Allocatable = roomFor("900m")
	s.PoolNodes[0].Name = "home"
	s.PoolNodes[1].Name = "full"
	s.Claim.Status.Capacity = cpu("2")
	s.Claim.Status.Allocatable = cpu("2")
	s.PoolClaims = []karpv1.NodeClaim{*s.Claim, *s.Claim}
	for _, c := range s.Pool.StatusConditions().List() {
		s.Pool.StatusConditions().SetTrue(c.Type)
	}
	return s
}

func (s *scene) launch() {
	claim := karpv1.NodeClaim{}
	claim.StatusConditions().SetTrue(karpv1.ConditionTypeLaunched)
	s.PoolClaims = append(s.PoolClaims, claim)
}

func (s *scene) wanted() []Pod {
	l, old := listeningTracker(), stopping(ordersPod())
	for _, pod := range append(s.others, s.web, old) {
		l.Changed(pod, false, now)
	}
	for _, r := range l.restarts {
		l.Expect(r.Pod.UID, &metav1.LabelSelector{MatchLabels: r.Pod.Labels})
	}
	queue := l.Queue()
	queue.Releases = s.releases
	return Wanted(s.Site, l.RestartsOn("home", now), queue, now)
}

func kindsOf(wanted []Pod) (kinds []Kind) {
	for _, pod := range wanted {
		kinds = append(kinds, pod.Kind)
	}
	return kinds
}

// N-420, N-422
func TestWhichPodsANodeGets(t *testing.T) {
	none, onlySeat, both := []Kind(nil), []Kind{KindSeat}, []Kind{KindSeat, KindBar}
	hostPort := func(s *scene) { s.web.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: 80}} }
	lowly := func(s *scene) {
		s.others = append(s.others, podOfJob("balloon", "balloon-1"))
		s.others[0].Spec.Priority = new(int32(-1))
	}
	for name, c := range map[string]struct {
		change func(*scene)
		want   []Kind
	}{
		"a pod waits":              {func(*scene) {}, both},
		"the node is drained":      {func(s *scene) { s.IsInService = false }, none},
		"the node has drifted":     {func(s *scene) { s.Claim.StatusConditions().SetTrue(karpv1.ConditionTypeDrifted) }, none},
		"the NodeClaim is deleted": {func(s *scene) { s.Claim.DeletionTimestamp = new(metav1.NewTime(now)) }, none},

		"the scheduler has not tried the pod":  {func(s *scene) { s.web.Status.Conditions = nil }, onlySeat},
		"the pod is nominated":                 {func(s *scene) { s.web.Status.NominatedNodeName = "full" }, onlySeat},
		"its labels select other templates":    {func(s *scene) { delete(s.web.Labels, batchv1.ControllerUidLabel) }, onlySeat},
		"it belongs to the restarted workload": {func(s *scene) { s.web = unschedulable(ordersPod(), now); s.web.Name, s.web.UID = "orders-1", "1" }, onlySeat},

		"it has a priority":         {func(s *scene) { s.web.Spec.Priority = new(int32(1)) }, onlySeat},
		"another pod has less":      {lowly, onlySeat},
		"that pod has finished":     {func(s *scene) { lowly(s); s.others[0].Status.Phase = corev1.PodSucceeded }, both},
		"it has the least priority": {func(s *scene) { lowly(s); s.web.Spec.Priority = new(int32(-1)) }, both},

		"it has waited in vain":        {func(s *scene) { unschedulable(s.web, now.Add(-longestLaunch)) }, onlySeat},
		"no node is large enough":      {func(s *scene) { s.web.Spec.Containers[0].Resources.Requests = cpu("3") }, onlySeat},
		"it selects one host":          {func(s *scene) { s.web.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "home"} }, onlySeat},
		"it has another scheduler":     {func(s *scene) { s.web.Spec.SchedulerName = "gang" }, onlySeat},
		"it fits beside the successor": {func(s *scene) { s.Node.Status.Allocatable = roomFor("1") }, onlySeat},
		"another pod has that room":    {func(s *scene) { s.Node.Status.Allocatable = roomFor("1"); s.Pods = append(s.Pods, replicaOf("a", "a")) }, both},
		"the limit is near":            {func(s *scene) { s.Pool.Spec.Limits = karpv1.Limits(cpu("6")) }, onlySeat},
		"the limit is far":             {func(s *scene) { s.Pool.Spec.Limits = karpv1.Limits(cpu("7")) }, both},
		"a launch has no size yet":     {func(s *scene) { s.Pool.Spec.Limits = karpv1.Limits(cpu("7")); s.launch() }, onlySeat},
		"the limit counts nodes":       {func(s *scene) { s.Pool.Spec.Limits = karpv1.Limits{"nodes": resource.MustParse("9")} }, onlySeat},
		"the pool has a fixed size":    {func(s *scene) { s.Pool.Spec.Replicas = new(int64(2)) }, onlySeat},
		"the pool is not ready":        {func(s *scene) { s.Pool.Status.Conditions = nil }, onlySeat},
		"nothing would wake it":        {func(s *scene) { s.PoolNodes = s.PoolNodes[:1] }, onlySeat},
		"the other node is cordoned":   {func(s *scene) { s.PoolNodes[1].Spec.Unschedulable = true }, onlySeat},
		"only a launch would wake it":  {func(s *scene) { s.PoolNodes = s.PoolNodes[:1]; s.launch() }, onlySeat},
		"it may lack a slot":           {func(s *scene) { s.Pods = slices.Repeat([]*corev1.Pod{replicaOf("a", "a")}, 20-freeSlots) }, none},
		"it has a host port":           {hostPort, onlySeat},
		"it has a claim": {func(s *scene) {
			s.web.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "c"}}}}
		}, onlySeat},
		"it needs a neighbour": {func(s *scene) {
			s.web.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{}}}}
		}, onlySeat},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene()
			c.change(s)
			if got := kindsOf(s.wanted()); !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func named(app, name string) *corev1.Pod {
	pod := replicaOf(app, name)
	pod.Labels["app"] = app
	pod.Spec.NodeName = "full"
	return pod
}

// bars reports whether the bar keeps a pod off the node.
func (s *scene) bars(pod *corev1.Pod) bool {
	return slices.ContainsFunc(s.wanted(), func(w Pod) bool { return refuses(&corev1.Pod{Spec: corev1.PodSpec{Affinity: w.Affinity}}, pod) })
}

func awayFromNodePools() *corev1.Affinity {
	away := corev1.NodeSelectorRequirement{Key: karpv1.NodePoolLabelKey, Operator: corev1.NodeSelectorOpDoesNotExist}
	term := corev1.PreferredSchedulingTerm{Weight: 1, Preference: corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{away}}}
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{term}}}
}

// ofCloneSet gives the pod an owner that is no Deployment, and labels its revisions like one.
func ofCloneSet(pod *corev1.Pod) *corev1.Pod {
	pod.OwnerReferences[0].Kind, pod.OwnerReferences[0].Name = "CloneSet", "api"
	return pod
}

// N-425: "api" runs, and is about to get another pod.
func TestWhichNewPodsAreBarred(t *testing.T) {
	type release struct {
		*scene
		running, next *corev1.Pod
	}
	add := func(r release, app string) *corev1.Pod {
		pod := named(app, "added")
		r.others = append(r.others, pod)
		return pod
	}
	previous := func(app string) *corev1.Pod {
		pod := named(app, "previous")
		pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey], pod.OwnerReferences[0].Name = "old", app+"-old"
		return pod
	}
	addWaiting := func(r release, since time.Time) { unschedulable(add(r, "api"), since).Spec.NodeName = "" }
	for name, c := range map[string]struct {
		change func(release)
		want   bool
	}{
		"an ordinary Deployment":    {func(release) {}, true},
		"a new revision":            {func(r release) { r.next.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "new" }, false},
		"another namespace":         {func(r release) { r.next.Namespace = "other" }, false},
		"a job with its name":       {func(r release) { delete(r.next.Labels, appsv1.DefaultDeploymentUniqueLabelKey) }, false},
		"it has a priority":         {func(r release) { r.running.Spec.Priority = new(int32(1)) }, false},
		"another pod has less":      {func(r release) { add(r, "balloon").Spec.Priority = new(int32(-1)) }, false},
		"it has the least priority": {func(r release) { r.running.Spec.Priority = new(int32(-1)) }, true},
		"it has a host port":        {func(r release) { r.running.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: 80}} }, false},
		"it selects one host":       {func(r release) { r.running.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "home"} }, false},
		"the pool has no other":     {func(r release) { r.PoolNodes = r.PoolNodes[:1] }, false},
		"the other node has a seat": {func(r release) { stopping(add(r, "db")).Spec.NodeName = "full" }, false},
		"the limit is near":         {func(r release) { r.Pool.Spec.Limits = karpv1.Limits(cpu("5")) }, false},
		"it restarts here, too":     {func(r release) { stopping(r.running) }, false},
		"it is the successor":       {func(r release) { r.others = append(r.others, stopping(previous("api"))) }, false},
		"another one restarts":      {func(r release) { r.others = append(r.others, stopping(previous("shop"))) }, true},
		"new nodes do not join": {func(r release) {
			r.Pool.StatusConditions().SetFalse(karpv1.ConditionTypeNodeRegistrationHealthy, "Failed", "")
		}, false},
		"Karpenter ignores it": {func(r release) { r.running.Spec.Affinity = awayFromNodePools() }, false},
		"it follows in a CloneSet": {func(r release) {
			r.others = append(r.others, ofCloneSet(stopping(previous("api"))))
			ofCloneSet(r.running)
		}, false},
		"one of its pods waits":     {func(r release) { addWaiting(r, now) }, true},
		"that has waited in vain":   {func(r release) { addWaiting(r, now.Add(-longestLaunch)) }, false},
		"that fits on the node":     {func(r release) { addWaiting(r, now); r.Node.Status.Allocatable = roomFor("1") }, false},
		"one of its pods is urgent": {func(r release) { add(r, "api").Spec.Priority = new(int32(1)) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := release{newScene(), named("api", "running"), named("api", "next")}
			r.web.Status.Conditions = nil
			r.others = append(r.others, r.running)
			c.change(r)
			if got := r.bars(r.next); got != c.want {
				t.Errorf("the new pod is barred: got %t, want %t", got, c.want)
			}
		})
	}
}

func TestBarChangesOnlyWithTheWaitingWorkloads(t *testing.T) {
	s := newScene()
	first := s.wanted()[1]
	s.others = append(s.others, unschedulable(podOfJob("web", "web-2"), now))
	if got := s.wanted()[1]; got.Name != first.Name {
		t.Errorf("a second replica has changed the bar to %v", got.Affinity)
	}
	for n := range 2 * mostTerms {
		s.others = append(s.others, unschedulable(podOfJob(fmt.Sprint("app", n), fmt.Sprint("pod", n)), now))
	}
	got := s.wanted()[1]
	if terms := got.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution; got.Name == first.Name || len(terms) != mostTerms {
		t.Errorf("bar %s has %d terms, want a new one with %d", got.Name, len(terms), mostTerms)
	}
}

// N-427: "api" runs, and a bar would name it. But the Tracker does not know all pods that wait.
func TestUnknownPodsOpenTheBar(t *testing.T) {
	jobs := func(count int) (all []*corev1.Pod) {
		for n := range count {
			all = append(all, unschedulable(podOfJob(fmt.Sprint("job", n), fmt.Sprint("pod", n)), now))
		}
		return all
	}
	large := unschedulable(named("api", "large"), now)
	large.Spec.NodeName = ""
	large.Spec.Tolerations = slices.Repeat([]corev1.Toleration{{Key: "a", Operator: corev1.TolerationOpExists}}, mostFactBytes)
	for name, c := range map[string]struct {
		waiting []*corev1.Pod
		want    []Kind
	}{
		"all are known":    {jobs(mostGroups - 1), []Kind{KindSeat, KindBar}},
		"one is too many":  {jobs(mostGroups), []Kind{KindSeat}},
		"one is too large": {[]*corev1.Pod{large}, []Kind{KindSeat}},
	} {
		s := newScene()
		s.others = append(c.waiting, named("api", "running"))
		if got := kindsOf(s.wanted()); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// N-427
func TestQueueIsKnownAgainWhenItHasShrunk(t *testing.T) {
	tracker := listeningTracker()
	job := func(n int) *corev1.Pod {
		return unschedulable(podOfJob(fmt.Sprint("job", n), fmt.Sprint("pod", n)), now)
	}
	for n := range mostGroups + 2 {
		tracker.Changed(job(n), false, now)
	}
	tracker.Changed(job(mostGroups), true, now)
	tracker.Changed(job(0), true, now)
	if !tracker.Queue().hasUnknownPods {
		t.Error("the last pod counts as known, although it is in no group")
	}
	tracker.Changed(job(mostGroups+1), false, now)
	if q := tracker.Queue(); q.hasUnknownPods || len(q.Groups) != mostGroups {
		t.Errorf("the queue has %d groups, and unknown pods is %t", len(q.Groups), q.hasUnknownPods)
	}
}

// N-423
func TestSomeSlotsStayFree(t *testing.T) {
	node := &corev1.Node{Status: corev1.NodeStatus{Allocatable: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("7")}}}
	running, finished := &corev1.Pod{}, &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodFailed}}
	for count, want := range []int{2, 1, 0, 0} {
		if got := SpareSlots(node, append(slices.Repeat([]*corev1.Pod{running}, count), finished)); got != want {
			t.Errorf("beside %d pods: got %d slots, want %d", count, got, want)
		}
	}
}

// N-424: the kubelet ends a bar, although the held pod still stops.
func TestBarAfterItsDeadlineGoes(t *testing.T) {
	wanted := newScene().wanted()
	bar := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: wanted[1].Name}}
	for phase, want := range map[corev1.PodPhase]int{corev1.PodPending: 0, corev1.PodFailed: 1} {
		bar.Status.Phase = phase
		if got := Unwanted(wanted, []*corev1.Pod{bar}); len(got) != want {
			t.Errorf("in the phase %s, %d bars go, want %d", phase, len(got), want)
		}
	}
}
