// Package cluster turns Kubernetes objects into the snapshots on which decisions are made. The controller and all commands use the same
// Observer, so they give the same answer for the same cluster (N-121). The package writes nothing.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Observer builds snapshots as a controller with these settings sees the cluster.
type Observer struct {
	Live  client.Reader // reads from the API server
	Cache client.Reader // costs nothing, and may be a moment old

	Namespace         string   // of the placeholders
	MaxRotations      int      // in all NodePools at the same time; 0 means no limit (N-39)
	RestartNamespaces []string // in which Deployments with one replica may be restarted (N-180)

	SequentialReads bool         // for simulations, which cannot follow goroutines, and to get the same error each time
	ReadPolicy      PolicyReader // nil is ReadPolicy

	ForCommand bool                               // reads for a person, who may have fewer rights than the controller
	Keep       func(kind string, o client.Object) // of a command; gets the workloads and volumes that are read
}

// Lists are the objects from which a snapshot begins.
type Lists struct {
	Policies   []v1alpha1.RotationPolicy
	NodePools  []karpv1.NodePool
	NodeClaims []karpv1.NodeClaim
	Nodes      []corev1.Node
	Pods       []corev1.Pod // at least the placeholders
}

// OnlyPlaceholders selects the placeholders among the pods.
var OnlyPlaceholders = client.MatchingLabels{pods.LabelPlaceholder: "true"}

// ObservePool reads a NodePool and what belongs to it, without the pods of its nodes. It returns nil if the NodePool does
// not exist.
func (r *Observer) ObservePool(ctx context.Context, from client.Reader, name string, now time.Time) (*rotation.Snapshot, error) {
	o, err := r.ReadLists(ctx, from, client.MatchingLabels{karpv1.NodePoolLabelKey: name}, client.InNamespace(r.Namespace), OnlyPlaceholders)
	if err != nil {
		return nil, fmt.Errorf("observe NodePool %s: %w", name, err)
	}
	// The NodePool must be read last. A mark is always written after the anchor that owns it. So every mark that was read
	// above has its anchor in what is read now, unless its rotation has ended.
	var pool karpv1.NodePool
	if found, err := GetObject(ctx, from, client.ObjectKey{Name: name}, &pool); err != nil || !found {
		return nil, err
	}
	return r.NewSnapshot(&pool, o, now), nil
}

// ReadLists reads all policies and NodePools, the NodeClaims and Nodes with these labels, and these pods.
func (r *Observer) ReadLists(ctx context.Context, from client.Reader, ofPool client.MatchingLabels, which ...client.ListOption) (Lists, error) {
	var (
		claims   karpv1.NodeClaimList
		nodes    corev1.NodeList
		podList  corev1.PodList
		policies v1alpha1.RotationPolicyList
		pools    karpv1.NodePoolList
	)
	err := r.readTogether(ctx,
		func(ctx context.Context) error { return from.List(ctx, &claims, ofPool) },
		func(ctx context.Context) error { return from.List(ctx, &nodes, ofPool) },
		func(ctx context.Context) error { return from.List(ctx, &podList, which...) },
		func(ctx context.Context) error { return from.List(ctx, &policies) },
		func(ctx context.Context) error { return from.List(ctx, &pools) },
	)
	return Lists{Policies: policies.Items, NodePools: pools.Items, NodeClaims: claims.Items, Nodes: nodes.Items, Pods: podList.Items}, err
}

// NewSnapshot returns what the objects say about a NodePool, without the pods on its nodes.
func (r *Observer) NewSnapshot(pool *karpv1.NodePool, o Lists, now time.Time) *rotation.Snapshot {
	s := &rotation.Snapshot{
		NodePool: NodePoolFrom(pool), NodeClaims: NodeClaimsOf(pool.Name, o.NodeClaims),
		Nodes: map[string]rotation.Node{}, Pods: map[string][]*corev1.Pod{},
	}
	for i := range o.Nodes {
		if n := &o.Nodes[i]; n.Labels[karpv1.NodePoolLabelKey] == pool.Name {
			s.Nodes[n.Name] = NodeFrom(n)
		}
	}
	for i := range o.Pods {
		if p := &o.Pods[i]; p.Spec.NodeSelector[karpv1.NodePoolLabelKey] == pool.Name && p.Labels[pods.LabelPlaceholder] == "true" {
			s.Placeholders = append(s.Placeholders, PlaceholderFrom(p))
		}
	}
	s.Governance = GoverningPolicy(pool, o.Policies, now, r.ReadPolicy)
	s.Elsewhere, s.MaxRotations = rotationsElsewhere(pool.Name, o.NodePools, o.Policies), r.MaxRotations
	s.RestartNamespaces = r.RestartNamespaces
	return s
}

// rotationsElsewhere returns the rotations under way in all NodePools but one.
func rotationsElsewhere(except string, pools []karpv1.NodePool, policies []v1alpha1.RotationPolicy) []rotation.RotationElsewhere {
	var out []rotation.RotationElsewhere
	for i := range pools {
		p := &pools[i]
		if p.Name == except || len(rotation.ActiveClaims(p.Annotations)) == 0 {
			continue
		}
		policy := ""
		if top := MostSpecificPolicies(p, policies); len(top) == 1 {
			policy = top[0].Name
		}
		if r, active := rotation.RotationIn(NodePoolFrom(p), policy); active {
			out = append(out, r)
		}
	}
	return out
}

// ObservePods adds the pods on which the decision depends.
func (r *Observer) ObservePods(ctx context.Context, s *rotation.Snapshot, now time.Time) error {
	// Somebody can have removed the label of the placeholder, so look for its name, too.
	for _, one := range s.Rotations() {
		if s.PlaceholderOf(one.Claim) != nil {
			continue
		}
		var pod corev1.Pod
		name := placeholder.Name(one.Claim)
		found, err := GetObject(ctx, r.Live, client.ObjectKey{Namespace: r.Namespace, Name: name}, &pod)
		if err != nil && !(r.ForCommand && apierrors.IsForbidden(err)) {
			return err
		}
		if found && pod.Spec.NodeSelector[karpv1.NodePoolLabelKey] == s.NodePool.Name {
			s.Placeholders = append(s.Placeholders, PlaceholderFrom(&pod))
		}
	}
	if r.ForCommand { // people want to know it also while nothing else could start
		if err := r.observeOtherController(ctx, s); err != nil {
			return err
		}
	}
	for { // the pods on the first nodes can exclude them, so that others are asked for
		nodes := slices.DeleteFunc(rotation.NodesToInspect(*s, now), func(node string) bool { return s.Pods[node] != nil })
		if len(nodes) == 0 {
			for _, one := range s.Underway(s.Rotations(), now) {
				if err := r.observeLaunch(ctx, s, one); err != nil {
					return err
				}
			}
			return r.observeWorkloads(ctx, s, rotation.WorkloadsToInspect(*s, now))
		}
		var budgets policyv1.PodDisruptionBudgetList
		pods := make([][]*corev1.Pod, len(nodes))
		reads := []func(context.Context) error{func(ctx context.Context) error {
			err := r.Live.List(ctx, &budgets)
			if s.BudgetsUnread = r.ForCommand && apierrors.IsForbidden(err); s.BudgetsUnread {
				return nil
			}
			return err
		}, func(ctx context.Context) error { return r.observeOtherController(ctx, s) }}
		for i, node := range nodes {
			reads = append(reads, func(ctx context.Context) (err error) { pods[i], err = ListPodsOnNode(ctx, r.Live, node); return err })
		}
		if err := r.readTogether(ctx, reads...); err != nil {
			return err
		}
		for i, node := range nodes {
			s.Pods[node] = pods[i]
		}
		s.Budgets = budgetsOf(budgets.Items, s.Pods)
		if err := errors.Join(r.ObserveReplicas(ctx, s), r.observeRoom(ctx, s, now)); err != nil {
			return err
		}
	}
}

// ObserveOtherNodes adds what the controller reads only when it is the turn of a node. A forecast needs it for all nodes.
func (r *Observer) ObserveOtherNodes(ctx context.Context, s *rotation.Snapshot, all []corev1.Pod, budgets []policyv1.PodDisruptionBudget, now time.Time) error {
	inspected := maps.Clone(s.Pods)
	for i := range all {
		node := all[i].Spec.NodeName
		if _, ofPool := s.Nodes[node]; ofPool && inspected[node] == nil {
			s.Pods[node] = append(s.Pods[node], &all[i])
		}
	}
	s.Budgets = budgetsOf(budgets, s.Pods)
	if err := r.observeRoom(ctx, s, now); err != nil {
		return err
	}
	later := *s
	later.NodePool.Annotations = nil // after the rotations under way
	return r.observeWorkloads(ctx, s, slices.DeleteFunc(rotation.WorkloadsToInspect(later, now), func(w pods.Workload) bool {
		return slices.ContainsFunc(s.Workloads, w.Is)
	}))
}

// observeOtherController looks for node-rotation-controller, which uses the same API group.
func (r *Observer) observeOtherController(ctx context.Context, s *rotation.Snapshot) error {
	if s.OtherController != "" || len(rotation.ActiveClaims(s.NodePool.Annotations)) > 0 {
		return nil
	}
	var err error
	s.OtherController, err = podOfOtherController(ctx, r.Live, r.Namespace)
	return err
}

// karpenterSources are the names under which Karpenter writes Events (N-232).
var karpenterSources = []string{"karpenter", "eks-auto-mode/compute"}

// observeLaunch adds what Karpenter last said about a placeholder for which it launches no node. If it said something, or if a new node
// stalls, other pods may wait for a node, too.
func (r *Observer) observeLaunch(ctx context.Context, s *rotation.Snapshot, one *rotation.Underway) error {
	p := one.Placeholder
	if p == nil || p.NodeName != "" || one.Old == nil {
		return nil
	}
	var events corev1.EventList
	if err := r.Live.List(ctx, &events, client.InNamespace(r.Namespace), client.MatchingFields{"reason": "FailedScheduling"}); err != nil {
		return nil // without the Events, the attempt only waits longer
	}
	var last time.Time
	for _, e := range events.Items {
		i := slices.IndexFunc(one.Placeholders, func(p *rotation.Placeholder) bool { return p.UID == string(e.InvolvedObject.UID) && p.NodeName == "" })
		if at := e.LastTimestamp.Time; i >= 0 && slices.Contains(karpenterSources, cmp.Or(e.Source.Component, e.ReportingController)) && !at.Before(last) {
			p.Launch = ""
			p, last = one.Placeholders[i], at
			p.Launch = "Karpenter says: " + shortenRefusal(e.Message, s.NodePool.Name)
		}
	}
	if p.Launch == "" && !one.NewNodeStalls() {
		return nil
	}
	var list corev1.PodList
	err := r.Live.List(ctx, &list, client.MatchingFields{"spec.nodeName": ""})
	for i := range list.Items {
		if pod := &list.Items[i]; needsOldNode(ctx, pod, s.Nodes[one.Old.NodeName], one.Started.At) && (p.Launch != "" || one.FitsOldNode(pod)) {
			p.WaitingPod = pod.Namespace + "/" + pod.Name
		}
	}
	return err
}

// needsOldNode reports whether the pod has found no node since the rotation began, and could run on the cordoned one.
func needsOldNode(ctx context.Context, pod *corev1.Pod, old rotation.Node, began time.Time) bool {
	waits := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable && !c.LastTransitionTime.Time.Before(began)
	})
	if began.IsZero() || !waits || pod.Labels[pods.LabelPlaceholder] != "" || pod.DeletionTimestamp != nil {
		return false
	}
	matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: old.Name, Labels: old.Labels}})
	_, repelled := scheduling.FindMatchingUntoleratedTaint(log.FromContext(ctx), old.Taints, pod.Spec.Tolerations, func(t *corev1.Taint) bool {
		return t.Key != corev1.TaintNodeUnschedulable && t.Effect != corev1.TaintEffectPreferNoSchedule // the first is our cordon
	}, true)
	return err == nil && matches && !repelled
}

// shortenRefusal leaves out what Karpenter says about all other NodePools, in which the placeholder may not run.
func shortenRefusal(message, pool string) string {
	parts := strings.Split(message, "; ")
	first, _, _ := strings.Cut(parts[0], ", ")
	parts[0] = strings.TrimPrefix(parts[0], first+", ")
	parts = slices.DeleteFunc(parts, func(part string) bool { return strings.Contains(part, "key "+karpv1.NodePoolLabelKey) })
	if len(parts) == 0 {
		return fmt.Sprintf("%s, as it does not use NodePool %s now: see the Events and conditions of the NodePool", first, pool)
	}
	return first + ", " + strings.Join(parts, "; ")
}

// budgetsOf returns the budgets that select at least one of the pods.
func budgetsOf(all []policyv1.PodDisruptionBudget, byNode map[string][]*corev1.Pod) []pods.Budget {
	byNamespace := map[string][]*corev1.Pod{}
	for _, onNode := range byNode {
		for _, pod := range onNode {
			byNamespace[pod.Namespace] = append(byNamespace[pod.Namespace], pod)
		}
	}
	var out []pods.Budget
	for i := range all {
		b := &all[i]
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		if err != nil { // the API server accepts no such budget
			continue
		}
		budget := pods.Budget{
			Namespace: b.Namespace, Name: b.Name,
			Allowed: int(b.Status.DisruptionsAllowed), Healthy: int(b.Status.CurrentHealthy), Desired: int(b.Status.DesiredHealthy),
			Unhealthy: b.Spec.UnhealthyPodEvictionPolicy != nil && *b.Spec.UnhealthyPodEvictionPolicy == policyv1.AlwaysAllow,
			Stale:     b.Status.ObservedGeneration < b.Generation,
		}
		for _, pod := range byNamespace[b.Namespace] {
			if selector.Matches(labels.Set(pod.Labels)) {
				budget.Pods = append(budget.Pods, pod.Name)
			}
		}
		if slices.Sort(budget.Pods); len(budget.Pods) > 0 {
			out = append(out, budget)
		}
	}
	return out
}

// readTogether does all reads at the same time. The API server can let each list wait up to 100 ms until its own cache is
// current.
func (r *Observer) readTogether(ctx context.Context, reads ...func(context.Context) error) error {
	if r.SequentialReads {
		for _, read := range reads {
			if err := read(ctx); err != nil {
				return err
			}
		}
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(8) // each answer is in memory whole
	for _, read := range reads {
		group.Go(func() error { return read(ctx) })
	}
	return group.Wait()
}

// pageSize is how many objects of a long list are in memory at a time.
const pageSize = 250

// eachPod reads pods page by page. use must copy what it keeps, or the whole page stays in memory.
func (r *Observer) eachPod(ctx context.Context, use func(*corev1.Pod), which ...client.ListOption) error {
	for next := ""; ; {
		var page corev1.PodList
		err := r.Live.List(ctx, &page, append(which, client.Limit(pageSize), client.Continue(next))...)
		for i := range page.Items {
			use(&page.Items[i])
		}
		if next = page.Continue; next == "" || err != nil {
			return err
		}
	}
}

// ListPodsOnNode returns the pods that are bound to a node.
func ListPodsOnNode(ctx context.Context, from client.Reader, node string) ([]*corev1.Pod, error) {
	var list corev1.PodList
	if err := from.List(ctx, &list, client.MatchingFields{"spec.nodeName": node}); err != nil {
		return nil, fmt.Errorf("list the pods on Node %s: %w", node, err)
	}
	pods := make([]*corev1.Pod, len(list.Items))
	for i := range list.Items {
		pod := &list.Items[i]
		pod.ManagedFields, pod.Spec.Containers = nil, slices.Clone(pod.Spec.Containers) // with the environment, most of its size
		for j := range pod.Spec.Containers {
			pod.Spec.Containers[j].Env = nil
		}
		pods[i] = pod
	}
	return pods, nil
}

// GetObject reads one object and reports whether it exists.
func GetObject(ctx context.Context, from client.Reader, key client.ObjectKey, into client.Object) (found bool, err error) {
	if len(content.IsPathSegmentName(key.Name)) > 0 {
		return false, nil // somebody wrote this name into an annotation; no object can have it
	}
	err = from.Get(ctx, key, into)
	// While the definition of a kind is replaced, the API server answers "page not found". The object still exists.
	if apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read %s: %w", key.Name, err)
	}
	return true, nil
}
