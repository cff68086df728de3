package report

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// census finds the workloads of each NodePool, and what a drain does to them. It comes before the forecast, which every further read would repeat.
type census struct {
	objects Objects
	now     time.Time

	podsOf  map[pods.Workload][]*corev1.Pod // on any node, or on none
	budgets map[client.ObjectKey]*policyv1.PodDisruptionBudget

	byPool   map[string][]*resident
	homeless []string // workloads of files that no NodePool takes

	idleBudgets    map[string][]string // that select no pod, by namespace
	refusedBudgets []string            // a sentence for each
	strays         []string            // budgets and autoscalers that only a missing namespace keeps from their workload
}

// resident is a workload in one NodePool.
type resident struct {
	name pods.Workload
	exposure.Replicas
	pod    *corev1.Pod // stands for all
	places []podPlace  // empty for a draft

	probeDelay    time.Duration // if its owner was read
	unknownVolume string        // a sentence, if its replicas share a volume that the plan has not seen

	isFromFile, isOwnerUnread, wantsHandOver bool
}

// podPlace is a pod on a node.
type podPlace struct {
	pod       *corev1.Pod
	claim     *rotation.NodeClaim
	isBlocked bool
}

func (o Objects) newCensus(now time.Time) *census {
	if !o.placesPods() {
		o.Pods, o.index = nil, newPodIndex(nil, o.Budgets)
	}
	c := &census{
		objects: o, now: now, byPool: map[string][]*resident{}, idleBudgets: map[string][]string{},
		podsOf: map[pods.Workload][]*corev1.Pod{}, budgets: map[client.ObjectKey]*policyv1.PodDisruptionBudget{},
	}
	for i := range o.Pods {
		if pod := &o.Pods[i]; canHaveGap(pod) {
			name := pods.WorkloadOrPod(pod)
			c.podsOf[name] = append(c.podsOf[name], pod)
		}
	}
	for i := range o.Budgets {
		b := &o.Budgets[i]
		c.budgets[client.ObjectKey{Namespace: namespaceOf(b), Name: b.Name}] = b
	}
	return c
}

// canHaveGap leaves out jobs, unless they ask for the window. The pod of a StatefulSet counts while it stops, because it has no successor yet.
func canHaveGap(pod *corev1.Pod) bool {
	stays := pod.DeletionTimestamp == nil || pods.OwnedBy(pod, "StatefulSet")
	return stays && pods.OccupiesNode(pod) && (!pods.CanEnd(pod) || pods.MovesInWindow(pod))
}

// takeCensus is about the named NodePools, or about all if there are no names.
func (o Objects) takeCensus(ctx context.Context, pools []pool, names []string, now time.Time) (*census, error) {
	c := o.newCensus(now)
	for _, p := range pools {
		if !isChosen(names, p.NodePool.Name) {
			continue
		}
		if err := p.reading.Answer(ctx, func() { c.byPool[p.NodePool.Name] = c.residentsOf(p.Snapshot) }); err != nil {
			return nil, err
		}
	}
	return c, c.complete(ctx, func(pod *corev1.Pod) (suiting []string) {
		for _, p := range pools {
			order := placeholder.Order{NodePool: p.NodePool.Name, OfPool: p.NodePool.Requirements, Taints: p.NodePool.Taints}
			if order.MayLaunchFor(pod) {
				suiting = append(suiting, p.NodePool.Name)
			}
		}
		return suiting
	})
}

func (c *census) residentsOf(s *rotation.Snapshot) (all []*resident) {
	byName := map[pods.Workload]*resident{}
	for i := range s.NodeClaims {
		claim := &s.NodeClaims[i]
		on := forecast.WhenRecovered(s.OnNode(claim.NodeName), c.now)
		for _, pod := range on.Pods {
			if !canHaveGap(pod) {
				continue
			}
			name := pods.WorkloadOrPod(pod)
			if byName[name] == nil {
				byName[name] = c.newRunning(s, claim, pod)
				all = append(all, byName[name])
			}
			r := byName[name]
			isBlocked := c.addPod(r, pod, on.Budgets, len(c.podsOf[name]))
			r.places = append(r.places, podPlace{pod, claim, isBlocked})
		}
	}
	return all
}

// showReplicas reports whether the pods of a workload show that it has several replicas, which spares a request for its owner. During a release or a
// hand-over they do not.
func showReplicas(all []*corev1.Pod) bool {
	return len(all) > 1 && !slices.ContainsFunc(all, func(pod *corev1.Pod) bool { return pods.OwnerOf(pod) != pods.OwnerOf(all[0]) })
}

func (c *census) newRunning(s *rotation.Snapshot, claim *rotation.NodeClaim, pod *corev1.Pod) *resident {
	name, others := pods.WorkloadOrPod(pod), c.objects.related
	count := len(c.podsOf[name])
	var owner *workload.State
	hasLittleTime := isShortGrace(claim.GracePeriod) || isShortGrace(s.NodePool.GracePeriod)
	matters := !showReplicas(c.podsOf[name]) || hasLittleTime || others.scales[name].fewest == 1 || others.ungatedService(pod) != ""
	if matters && (name.Kind == "Deployment" || name.Kind == "StatefulSet") {
		owner = s.WorkloadState(name)
	}
	r := c.newResident(pod, owner, count)
	if r.Fewest > 1 || r.NoSecondPod.Cause != workload.NoCause || owner == nil {
		return r
	}
	policy := s.Governance.Policy
	if policy == nil || !(policy.HandsOver || r.wantsHandOver) || !s.MayHandOverIn(pod.Namespace) { // so nobody makes dry runs
		r.NoSecondPod = workload.ObstacleAtBest(pod, owner, s.QuotasOf(pod.Namespace))
		return r
	}
	drain, around := s.DrainOf(policy, claim)
	if fate := drain.FateOf(around, pod, c.now); fate.IsOfCluster() {
		r.NoSecondPod = fate.Obstacle
	}
	return r
}

// newResident returns what one pod and its owner say. Without an owner, the count of the pods is that of the replicas.
func (c *census) newResident(pod *corev1.Pod, owner *workload.State, count int) *resident {
	r := &resident{name: pods.WorkloadOrPod(pod), pod: pod}
	state := cmp.Or(owner, &workload.State{Replicas: count})
	replicas := max(1, state.Replicas)
	size := cmp.Or(c.objects.related.scales[r.name], scale{fewest: replicas, most: replicas})
	r.Replicas = exposure.Replicas{
		Fewest: min(size.fewest, max(replicas, count)), Most: size.most, NoSecondPod: workload.ObstacleAtBest(pod, owner, nil),
		EndsWithNode: !pods.IsEvicted(pod), AreApart: pods.KeepsApart(pod), AreSpread: areSpread(pod, max(2, size.fewest), c.podsOf[r.name]),
	}
	r.IsPinned, r.HasLocalTraffic = isPinned(pod), c.objects.related.hasLocalTraffic(pod)
	if owner != nil {
		r.probeDelay = c.objects.probeDelayOf(owner.Workload)
		r.StartsSlowly = r.Fewest == 1 && r.probeDelay >= pods.LongestDelay
	}
	if state.MinReady == 0 {
		r.HastyBehind = c.objects.related.ungatedService(pod)
	}
	if c.objects.index.budgetsError != nil { // the verdict says that it has not checked them
		r.Budget = exposure.KeepsAPod
	}
	r.wantsHandOver = state.WantsHandOver
	r.isOwnerUnread = owner == nil && r.Fewest == 1 && r.NoSecondPod.Cause == workload.NoCause
	return r
}

// isPinned reports whether the template of a pod names its node. An operator can choose another node for the next pod.
func isPinned(pod *corev1.Pod) bool {
	hasTemplate := slices.Contains([]string{"Deployment", "StatefulSet", "ReplicaSet"}, pods.WorkloadOrPod(pod).Kind)
	selectsNode := !pods.NeedsNewNode(pod) && pod.DeletionTimestamp == nil
	return hasTemplate && (selectsNode || pod.Annotations[pods.CreatedOnNode] != "")
}

// addPod adds what can differ between replicas, and reports whether the pod may not be evicted. The budgets count so many pods of the workload.
func (c *census) addPod(r *resident, pod *corev1.Pod, budgets []pods.Budget, count int) (isBlocked bool) {
	for _, b := range budgets {
		if b.Selects(pod) {
			r.Budget = max(r.Budget, c.strengthOf(b, r, count))
		}
	}
	blockers := pods.Lasting(pods.EvictionBlockers([]*corev1.Pod{pod}, budgets, c.now))
	isBlocked = len(blockers) > 0 && pod.DeletionTimestamp == nil
	isFirst := len(r.places) == 0
	r.HasLabel = (isFirst || r.HasLabel) && pod.Labels[pods.LabelMoveInWindow] == "true"
	isTimed := pods.HasDoNotDisrupt(pod, c.now) && pod.Annotations[karpv1.DoNotDisruptAnnotationKey] != "true"
	switch {
	case !isBlocked, isTimed: // an operator's primary stays, but its other replicas leave in turns
		r.Blocker = ""
	case isFirst:
		r.Blocker = describeBlocker(blockers[0], budgets)
		r.SuccessorUnblocks = !pods.HasDoNotDisrupt(pod, c.now) && pods.SuccessorOpensBudgets(budgets, pod, c.now)
	}
	return isBlocked
}

// describeBlocker names no pod, because a draft has none.
func describeBlocker(b pods.Blocker, budgets []pods.Budget) string {
	for _, budget := range budgets {
		if b.Protects != "" && budget.WhyNotComputed != "" && b.Name == budget.Namespace+"/"+budget.Name {
			return b.Kind + " " + b.Name + " allows no eviction: " + budget.WhyNotComputed
		}
	}
	if b.Protects != "" {
		return b.Kind + " " + b.Name + " allows no eviction"
	}
	return b.Why
}

// strengthOf judges a budget at the fewest replicas that need one. It may also select the pods of other workloads.
func (c *census) strengthOf(b pods.Budget, r *resident, count int) exposure.Budget {
	replicas, expected := max(2, r.Fewest), max(b.Expected, b.Healthy)
	allowed := expected - b.Desired
	if r.Fewest < r.Most {
		key := client.ObjectKey{Namespace: cmp.Or(b.Namespace, metav1.NamespaceDefault), Name: b.Name}
		allowed = evictionsAllowed(c.budgets[key], max(0, expected-count)+replicas)
	}
	if allowed < replicas {
		return exposure.KeepsAPod
	}
	return exposure.KeepsNoPod
}

// complete adds the drafts, and then the facts that they have in common with running pods.
func (c *census) complete(ctx context.Context, poolsFor func(*corev1.Pod) []string) error {
	if err := c.addDrafts(ctx, poolsFor); err != nil {
		return err
	}
	c.addSharedVolumes(ctx)
	for _, residents := range c.byPool {
		for _, r := range residents {
			if idle := c.idleBudgets[namespaceOf(r.pod)]; len(idle) > 0 {
				r.IdleBudget = human.Some(idle, maxNamesInNote)
			}
		}
	}
	return nil
}

// addDrafts adds each workload without a node to all NodePools that may take it.
func (c *census) addDrafts(ctx context.Context, poolsFor func(*corev1.Pod) []string) error {
	drafts := slices.Concat(c.objects.drafts, c.waiting())
	c.addBudgets(drafts)
	c.noteStrayAutoscalers()
	quotas := c.objects.quotasOfDrafts()
	observer := c.objects.observer(cluster.DefaultNamespace)
	for _, d := range drafts {
		owner, err := observer.ReadWorkload(ctx, rotation.WorkloadNamed{Count: workload.Count{Workload: cmp.Or(d.inFile, pods.WorkloadOrPod(d.pod))}})
		if err != nil {
			return err
		}
		r := c.newResident(d.pod, owner, d.replicas)
		r.isFromFile = d.inFile != pods.Workload{}
		r.IsPinned = r.IsPinned || d.pod.Spec.NodeName != ""
		r.NoSecondPod = workload.ObstacleAtBest(d.pod, owner, quotas[d.pod.Namespace])
		c.addPod(r, d.pod, d.budgets, d.replicas)
		names := poolsFor(d.pod)
		for _, name := range names {
			c.byPool[name] = append(c.byPool[name], r)
		}
		if len(names) == 0 && r.isFromFile {
			c.homeless = append(c.homeless, r.name.String())
		}
	}
	return nil
}

// waiting returns the workloads that are between two nodes. Without them, a gap would lower the count.
func (c *census) waiting() (all []draft) {
	hasNode := func(pod *corev1.Pod) bool { return pod.Spec.NodeName != "" }
	for _, pod := range c.objects.index.byNode[""] {
		own := c.podsOf[pods.WorkloadOrPod(pod)]
		if len(own) > 0 && own[0] == pod && pods.OwnerOf(pod) != "" && !slices.ContainsFunc(own, hasNode) {
			all = append(all, draft{pod: pod, replicas: len(own)})
		}
	}
	return all
}

// basisOf says what the census of a NodePool has assumed, and what it could not read.
func (c *census) basisOf(pool string) (b exposure.Basis) {
	others, residents := c.objects.related, c.byPool[pool]
	if len(c.homeless) > 0 {
		b.Unchecked = append(b.Unchecked, "No NodePool of the input takes "+human.Some(slices.Sorted(slices.Values(c.homeless)), maxNamesInNote)+".")
	}
	if len(residents) == 0 {
		return b
	}
	b.Unchecked = slices.Concat(b.Unchecked, c.refusedBudgets, c.doubtAboutStrays(), others.doubtAbout(ofAutoscalers), others.doubtAbout(ofBystanders), others.doubtAbout(ofVolumes))
	if i := slices.IndexFunc(residents, func(r *resident) bool { return r.unknownVolume != "" }); i >= 0 {
		b.Unchecked = append(b.Unchecked, residents[i].unknownVolume)
	}
	if len(c.podsOf) == 0 {
		b.Unchecked = slices.Concat(b.Unchecked, others.doubtAboutUndrafted(), others.blockingDaemons)
	}
	if c.objects.index.budgetsError != nil {
		b.Unchecked = append(b.Unchecked, notChecked+"PodDisruptionBudgets, because you may not list them.")
	}
	if slices.ContainsFunc(residents, func(r *resident) bool { return r.isOwnerUnread }) {
		b.Unchecked = append(b.Unchecked, notChecked+"whether single replicas can run twice, because the plan has not seen all their Deployments.")
	}
	if slices.ContainsFunc(residents, func(r *resident) bool { return r.isFromFile }) {
		b.Assumed = append(b.Assumed, "Assumed: pods are as their templates say, no quota or webhook refuses them, and the input has all their budgets and autoscalers. No operator adds pods.")
	}
	if len(others.selectors) == 0 && others.unread[ofLoadBalancers] == "" {
		b.Assumed = append(b.Assumed, notChecked+"load balancers, because the plan has seen no Service.")
	}
	b.Assumed = slices.Concat(b.Assumed, others.doubtAbout(ofLoadBalancers), others.doubtAbout(ofImages))
	return b
}
