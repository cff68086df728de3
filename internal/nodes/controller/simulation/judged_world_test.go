package simulation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// How long things take in a judged cluster. A launch and a drain take as long as a plan assumes without estimates.
const (
	judgedLaunch = 5 * time.Minute
	judgedDrain  = 10 * time.Minute

	judgedClosure = 80 * time.Second // for which an operator closes its budget after an eviction
)

// judged is a cluster without faults in which the real controller plays some weeks. It has what a forecast does not model: pods are evicted
// one by one as their budgets allow, successors need time to start, and the controller sees no change of a pod before its next pass.
type judged struct {
	*fleet
	judgedMoves
	judgedSurprises
	workloads []*judgedWorkload
	events    []judgedEvent
	endings   map[string]ending // by NodeClaim
	dead      []string          // Nodes that are not Ready, while their NodeClaims are
	podNumber int
	podStart  time.Duration

	week *week // nil in the clusters that judge the forecast

	meanwhile func(until time.Time) // is called while nothing happens, and may let time pass
}

// judgedWorkload is a Deployment or a Job.
type judgedWorkload struct {
	name           string
	maxUnavailable int // of its PodDisruptionBudget; negative without one
	protected      bool
	replicas       int
	closedSince    time.Time
	pools          []string // in which it has had pods

	isBroken    bool // one of its replicas is never ready
	hasOperator bool
	jobEnds     time.Time // zero for a Deployment
	closedUntil time.Time // by its operator

	isHandedOver bool
	isDeleted    bool
	revision     int

	weekTraits
}

// judgedBroken is the label of a replica that is never ready. Its successor has it, too.
const judgedBroken = "broken"

type judgedEvent struct {
	at time.Time
	do func()
}

// ending is how a NodeClaim has ended.
type ending struct {
	created, at time.Time
	lost        bool
}

func (j *judged) after(d time.Duration, do func()) {
	j.events = append(j.events, judgedEvent{j.api.now.Add(d), do})
}

func (j *judged) workloadOf(p *corev1.Pod) *judgedWorkload {
	isOwner := func(w *judgedWorkload) bool { return w.name == p.Labels["app"] }
	if i := slices.IndexFunc(j.workloads, isOwner); i >= 0 {
		return j.workloads[i]
	}
	return j.week.jobs[slices.IndexFunc(j.week.jobs, isOwner)]
}

func (j *judged) podsWhere(match func(*corev1.Pod) bool) (found []*corev1.Pod) {
	for _, o := range j.api.objects[simPods] {
		if p := o.(*corev1.Pod); !isPlaceholder(p) && !isDaemon(p) && match(p) {
			found = append(found, p)
		}
	}
	return found
}

func (j *judged) readyOf(w *judgedWorkload) int {
	return len(j.podsWhere(func(p *corev1.Pod) bool { return p.Labels["app"] == w.name && pods.IsReady(p) }))
}

// createPod adds a replica, which is not ready yet.
func (j *judged) createPod(w *judgedWorkload, node string, broken bool) *corev1.Pod {
	j.podNumber++
	pool, _, _ := strings.Cut(node, "-")
	if pool != "" && !slices.Contains(w.pools, pool) {
		w.pools = append(w.pools, pool)
	}
	p := looptest.Pod(j.nextPodName(w), node, "100m")
	p.Labels = map[string]string{"app": w.name, appsv1.DefaultDeploymentUniqueLabelKey: w.hash()}
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: w.name + "-" + w.hash(), UID: types.UID(w.name + w.hash()), Controller: new(true)}}
	if w.protected {
		p.Annotations = map[string]string{record.AnnotationDoNotDisrupt: "true"}
	}
	if broken {
		p.Labels[judgedBroken] = "true"
	}
	w.weekTraits.addTo(p)
	_ = j.api.create("workload", simPods, p)
	return p
}

// startJob adds a protected pod that runs until its deadline, and gets no successor.
func (j *judged) startJob(node string, deadline time.Duration) {
	w := &judgedWorkload{name: fmt.Sprint("job", len(j.workloads)), maxUnavailable: -1, protected: true, replicas: 1, jobEnds: j.api.now.Add(deadline)}
	j.workloads = append(j.workloads, w)
	name := j.createPod(w, node, false).Name
	j.api.change("workload", simPods, j.api.get(simPods, name), func(o client.Object) {
		p := o.(*corev1.Pod)
		p.OwnerReferences[0].Kind, p.Spec.RestartPolicy = "Job", corev1.RestartPolicyNever
		p.Spec.ActiveDeadlineSeconds, p.Status.StartTime = new(int64(deadline.Seconds())), new(metav1.NewTime(j.api.now))
	})
	j.startPod(name, node)
	j.after(deadline, func() {
		if p := j.api.get(simPods, name); p != nil {
			j.api.end("kubelet", simPods, p)
		}
	})
}

func (j *judged) startPod(name, node string) {
	p := j.api.get(simPods, name)
	if p == nil {
		return
	}
	j.api.change("kubelet", simPods, p, func(o client.Object) {
		p := o.(*corev1.Pod)
		if p.Spec.NodeName, p.Status.Phase = node, corev1.PodRunning; p.Labels[judgedBroken] == "" {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}
	})
	j.noteBudgets()
}

func (j *judged) allowed(w *judgedWorkload) int {
	return max(0, j.readyOf(w)-j.desired(w))
}

func (j *judged) desired(w *judgedWorkload) int {
	if j.api.now.Before(w.closedUntil) {
		return w.replicas
	}
	if w.isOpenAt(j.api.now) {
		return 0
	}
	// Such a budget has minAvailable: 1. With maxUnavailable: 0, a second replica would be a lasting fault, whose end no plan can foresee.
	if w.isHandedOver && w.maxUnavailable == 0 {
		return min(1, w.replicas)
	}
	return max(0, w.replicas-w.maxUnavailable)
}

func (j *judged) noteBudgets() {
	for _, w := range j.workloads {
		if w.maxUnavailable < 0 || j.allowed(w) > 0 {
			w.closedSince = time.Time{}
		} else if w.closedSince.IsZero() {
			w.closedSince = j.api.now
		}
	}
}

// mayEvict is the rule of the Eviction API.
func (j *judged) mayEvict(p *corev1.Pod) bool {
	w := j.workloadOf(p)
	desired := j.desired(w)
	if isPrimary(p) {
		return false
	}
	return w.maxUnavailable < 0 || j.allowed(w) > 0 || !pods.IsReady(p) && desired > 0 && j.readyOf(w) >= desired
}

// move ends a pod. Its successor starts on the node that has taken over, when that is up.
func (j *judged) move(p *corev1.Pod) {
	if j.week != nil {
		j.week.drainPod(p)
		return
	}
	j.endPod(p)
	w := j.workloadOf(p)
	if !w.jobEnds.IsZero() || hasLeftItsSet(p) {
		j.noteBudgets()
		return
	}
	next := j.createPod(w, "", p.Labels[judgedBroken] != "")
	if w.hasOperator {
		w.closedUntil = j.api.now.Add(judgedClosure)
		j.after(judgedClosure, j.noteBudgets)
	}
	j.noteBudgets()
	j.schedule(next, p.Spec.NodeName)
}

// schedule starts a new pod on the node that has taken over from another one, when that is up.
func (j *judged) schedule(p *corev1.Pod, from string) {
	heir := j.heirs[from]
	for j.endings[heir] != (ending{}) {
		heir = j.heirs[heir]
	}
	switch stored := j.api.get(simPods, p.Name); {
	case stored == nil:
	case j.api.get(simNodes, heir) == nil:
		j.after(time.Minute, func() { j.schedule(p, from) })
	default:
		j.api.change("scheduler", simPods, stored, func(o client.Object) { o.(*corev1.Pod).Spec.NodeName = heir })
		j.after(j.podStart, func() { j.startPod(p.Name, heir) })
	}
}

// bringUp gives a NodeClaim its Node.
func (j *judged) bringUp(name string) {
	j.register(name)
	if n := j.api.get(simNodes, name); n != nil {
		j.api.change("kubelet", simNodes, n, func(o client.Object) {
			n := o.(*corev1.Node)
			n.Labels[corev1.LabelHostname], n.Status.Allocatable = name, j.api.get(simClaims, name).(*karpv1.NodeClaim).Status.Allocatable
		})
	}
}

func (j *judged) launchAfter(old *karpv1.NodeClaim, then func(name string), asked ...karpv1.NodeSelectorRequirementWithMinValues) {
	c := j.born(old, asked...)
	j.heirs[old.Name] = c.Name
	j.after(judgedLaunch, func() { j.bringUp(c.Name); then(c.Name) })
}

// drain is what Karpenter does with a NodeClaim that is being deleted.
func (j *judged) drain(c *karpv1.NodeClaim) {
	began := j.api.now
	if n := j.api.get(simNodes, c.Name); n != nil {
		j.api.change("karpenter", simNodes, n, func(o client.Object) { n := o.(*corev1.Node); n.Spec.Taints = append(n.Spec.Taints, simDisrupted) })
	}
	end := began.Add(judgedDrain)
	for _, pool := range poolPerRotation(j.pool(poolOf(c))) { // the pace is part of that time
		if paced, err := time.Parse(time.RFC3339, annotation(pool, record.AnnotationPacedAt)); err == nil && annotation(pool, record.AnnotationActive) == c.Name {
			end = paced.Add(judgedDrain)
		}
	}
	if moved := j.firstMove[c.Name].Add(judgedDrain); moved.After(began) { // and so are the hand-overs
		end = times.EarlierOf(end, moved)
	}
	var step func()
	step = func() {
		grace := c.Spec.TerminationGracePeriod
		left, waits := 0, false
		var next time.Time // at which a protected pod ends
		if grace != nil {
			next = began.Add(grace.Duration)
		}
		for _, p := range j.podsWhere(func(p *corev1.Pod) bool { return p.Spec.NodeName == c.Name }) {
			if w := j.workloadOf(p); grace != nil && !j.api.now.Before(began.Add(grace.Duration)) || !w.protected && !j.week.delaysEviction(p) && j.mayEvict(p) {
				j.move(p)
			} else {
				left, waits = left+1, waits || !w.protected && j.api.now.Sub(began) < time.Hour
				next = times.EarlierOf(next, w.jobEnds)
			}
		}
		switch {
		case left == 0:
			j.after(max(0, end.Sub(j.api.now)), func() { j.end(c.Name) })
		case waits:
			j.after(21*time.Second, step)
		case j.week != nil: // a repair can open a budget at any time
			j.week.afterNextStart(next, step)
		case !next.IsZero():
			j.after(next.Sub(j.api.now), step)
		}
	}
	step()
}

// heard lets Karpenter answer a write of the controller.
func (j *judged) heard(w simWrite) {
	if w.By != "controller" {
		return
	}
	j.noteOutcome(w)
	switch o := w.After.(type) {
	case *karpv1.NodePool:
		for _, claim := range record.ActiveClaims(o.Annotations) {
			if !isAnchored(w.Before, claim) {
				j.started[claim] = j.api.now
				j.surged[claim] = false // the surge of a failed attempt is not that of this one
			}
		}
	case *corev1.Pod:
		if !isPlaceholder(o) {
			j.ownersChanged(o)
		}
		if old, _ := j.api.get(simClaims, o.Annotations[record.AnnotationSurgeFor]).(*karpv1.NodeClaim); old != nil && starts(o) {
			j.surged[old.Name] = true
			marker := karpv1.NodeSelectorRequirementWithMinValues{Key: placeholder.Marker, Operator: corev1.NodeSelectorOpDoesNotExist}
			j.after(0, func() { j.launchForPlaceholder(old, func(name string) { j.surge(name, o.UID) }, marker) })
		}
	case *karpv1.NodeClaim:
		if o.DeletionTimestamp == nil || w.Before.GetDeletionTimestamp() != nil {
			return
		}
		if o.Annotations[record.AnnotationState] == record.StateDraining {
			j.endings[o.Name] = ending{created: o.CreationTimestamp.Time, at: j.started[o.Name]}
			j.after(0, func() { j.replaceIfNeeded(o) })
		}
		j.after(0, func() { j.drain(o) })
	}
}

// replaceIfNeeded launches a node for the pods of one that goes without a surge.
func (j *judged) replaceIfNeeded(c *karpv1.NodeClaim) {
	if j.week != nil { // it launches nodes for Pending pods
		return
	}
	if heir := j.api.get(simClaims, j.heirs[c.Name]); heir == nil || heir.GetDeletionTimestamp() != nil {
		j.launchAfter(c, func(string) {})
	}
}

// work does all that is due. It returns when something is due next.
func (j *judged) work() (next time.Time) {
	for _, o := range j.api.objects[simClaims] {
		c := o.(*karpv1.NodeClaim)
		if deadline, expires := deadlineOf(c); expires && c.DeletionTimestamp == nil && !j.api.now.Before(deadline) {
			j.endings[c.Name] = ending{created: c.CreationTimestamp.Time, at: deadline, lost: true}
			j.api.remove("karpenter", simClaims, c, false)
			j.replaceIfNeeded(c)
			j.drain(c)
		}
	}
	for {
		i := slices.IndexFunc(j.events, func(e judgedEvent) bool { return !e.at.After(j.api.now) })
		if i < 0 {
			break
		}
		do := j.events[i].do
		j.events = slices.Delete(j.events, i, i+1)
		do()
	}
	for _, e := range j.events {
		next = times.EarlierOf(next, e.at)
	}
	for _, o := range j.api.objects[simClaims] {
		if deadline, expires := deadlineOf(o.(*karpv1.NodeClaim)); expires && o.GetDeletionTimestamp() == nil {
			next = times.EarlierOf(next, deadline)
		}
	}
	return next
}

// watchedVersion changes with each object that the controller watches, but not with the pods of workloads.
func (j *judged) watchedVersion() int {
	return len(j.api.history[simPools]) + len(j.api.history[simClaims]) + len(j.api.history[simNodes])
}

// play lets the controller work until a time. It passes when it has asked to, after a change that it watches, and a minute after any other.
func (j *judged) play(t *testing.T, to time.Time) {
	t.Helper()
	var r *looptest.Leader
	ctx := log.IntoContext(context.Background(), logr.Discard())
	wake, seen, seenAll := map[string]time.Time{}, -1, 0
	for round := 0; j.api.now.Before(to); round++ {
		if round > 200_000 {
			t.Fatalf("no end at %s:\n%s", j.api.now, j)
		}
		next := j.work()
		if r == nil || j.hasCrashed {
			r, j.hasCrashed, seen = j.controller(), false, -1
			if r.Client, r.Live, r.Cache = j.client(), j.client(), j.client(); j.handsOver {
				r.MayHandOver = true
			}
		}
		changed, written := seen != j.watchedVersion(), j.api.rv
		seen = j.watchedVersion()
		for _, o := range j.api.objects[simPools] {
			name := o.GetName()
			if changed || !wake[name].IsZero() && !wake[name].After(j.api.now) {
				wake[name] = j.pass(ctx, t, r, name)
			} else if seenAll != written {
				wake[name] = times.EarlierOf(wake[name], j.api.now.Add(loop.IdleInterval))
			}
			next = times.EarlierOf(next, wake[name])
		}
		if seenAll = j.api.rv; j.api.rv != written {
			seen = -1
			continue
		}
		j.meanwhile(times.EarlierOf(next, to))
		j.api.now = times.EarlierOf(next, to)
	}
}

// pass reconciles a pool, and returns when its decision can change without an event.
func (j *judged) pass(ctx context.Context, t *testing.T, r *looptest.Leader, pool string) time.Time {
	t.Helper()
	written := j.api.rv
	result, err := r.Reconcile(ctx, reconcile.Request{NamespacedName: types.NamespacedName{Name: pool}})
	if err != nil {
		t.Fatalf("%s at %s: %v", pool, j.api.now, err)
	}
	if j.api.rv != written || result.RequeueAfter < loop.IdleInterval {
		return j.api.now.Add(result.RequeueAfter)
	}
	return j.nextDecision(ctx, t, r, pool)
}

// nextDecision returns when the decision about an idle pool changes by itself, or the zero time.
func (j *judged) nextDecision(ctx context.Context, t *testing.T, r *looptest.Leader, pool string) time.Time {
	t.Helper()
	s, err := r.ObservePool(ctx, r.Live, pool, j.api.now)
	if err != nil {
		t.Fatal(err)
	}
	d, err := r.NewReading(s, j.api.now).Decide(ctx, finding.Decide)
	if err != nil {
		t.Fatal(err)
	}
	return d.Wake // the idle passes until then would find nothing
}

// judgedClient adds the Deployments and PodDisruptionBudgets to the client of a fleet.
type judgedClient struct {
	fleetClient
	j *judged
}

func (j *judged) client() judgedClient { return judgedClient{fleetClient{fleet: j.fleet}, j} }

func (c judgedClient) SubResource(string) client.SubResourceClient {
	return evictions{evict: func(_ context.Context, name string, _ *policyv1.Eviction) error {
		p := c.j.api.get(simPods, name).(*corev1.Pod)
		if !c.j.mayEvict(p) {
			return errBudgetClosed
		}
		c.j.move(p)
		return nil
	}}
}

func (c judgedClient) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	switch into := into.(type) {
	case *coordinationv1.Lease:
		into.Spec.RenewTime = &metav1.MicroTime{Time: c.j.api.now}
		return nil
	case *corev1.ConfigMap: // an empty history
		return nil
	case *appsv1.Deployment, *appsv1.ReplicaSet:
		return c.j.getOwner(key, into)
	}
	return c.fleetClient.Get(ctx, key, into, opts...)
}

// getOwner reads a Deployment or a ReplicaSet. Neither counts a pod that is handed over.
func (j *judged) getOwner(key client.ObjectKey, into client.Object) error {
	name, hash, _ := strings.Cut(key.Name, "-")
	labels := map[string]string{"app": name}
	w := j.workloadOf(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Labels: labels}})
	if w.isDeleted {
		return apierrors.NewNotFound(appsv1.Resource("deployments"), name)
	}
	meta, selector := metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name, UID: types.UID(name + hash)}, &metav1.LabelSelector{MatchLabels: labels}
	switch o := into.(type) {
	case *appsv1.Deployment:
		o.ObjectMeta, o.Spec = meta, appsv1.DeploymentSpec{Replicas: new(int32(w.replicas)), Selector: selector}
		o.Status.ReadyReplicas = int32(len(j.podsWhere(func(p *corev1.Pod) bool { return p.Labels["app"] == name && pods.IsReady(p) && !hasLeftItsSet(p) })))
	case *appsv1.ReplicaSet:
		if o.ObjectMeta, o.Spec = meta, (appsv1.ReplicaSetSpec{Replicas: new(int32(0)), Selector: selector}); hash == w.hash() {
			*o.Spec.Replicas = int32(w.replicas)
		}
	}
	return nil
}

func (c judgedClient) List(ctx context.Context, into client.ObjectList, opts ...client.ListOption) error {
	if quotas, ok := into.(*corev1.ResourceQuotaList); ok && c.j.isQuotaFull {
		all := corev1.ResourceList{corev1.ResourcePods: resource.MustParse("100")}
		quotas.Items = []corev1.ResourceQuota{{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "full"}, Spec: corev1.ResourceQuotaSpec{Hard: all}, Status: corev1.ResourceQuotaStatus{Used: all}}}
	}
	budgets, ofBudgets := into.(*policyv1.PodDisruptionBudgetList)
	if !ofBudgets {
		return c.fleetClient.List(ctx, into, opts...)
	}
	for _, w := range c.j.workloads {
		if w.maxUnavailable < 0 {
			continue
		}
		b := policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: w.name}}
		if b.Generation, b.CreationTimestamp = 1, c.j.api.objects[simPools][0].GetCreationTimestamp(); !w.closedUntil.IsZero() {
			b.Generation++ // by its operator
		}
		b.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": w.name}}
		b.Spec.MaxUnavailable = new(intstr.FromInt(w.maxUnavailable))
		b.Status = policyv1.PodDisruptionBudgetStatus{
			ObservedGeneration: b.Generation,
			DisruptionsAllowed: int32(c.j.allowed(w)), CurrentHealthy: int32(c.j.readyOf(w)), DesiredHealthy: int32(c.j.desired(w)), ExpectedPods: int32(w.replicas),
		}
		if !w.closedSince.IsZero() {
			b.Status.Conditions = []metav1.Condition{{Type: policyv1.DisruptionAllowedCondition, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(w.closedSince)}}
		}
		budgets.Items = append(budgets.Items, b)
	}
	return nil
}

// story returns the endings of all NodeClaims, for people.
func (j *judged) story() (lines []string) {
	for _, name := range slices.SortedFunc(maps.Keys(j.endings), func(a, b string) int { return j.endings[a].at.Compare(j.endings[b].at) }) {
		lines = append(lines, fmt.Sprintf("%s %s lost=%t", j.endings[name].at.UTC().Format(time.DateTime), name, j.endings[name].lost))
	}
	return lines
}
