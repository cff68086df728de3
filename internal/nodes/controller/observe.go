package controller

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// observePool reads a NodePool and what belongs to it, without the pods of its nodes. It returns nil if the NodePool does
// not exist.
func (r *PoolReconciler) observePool(ctx context.Context, from client.Reader, name string, now time.Time) (*rotation.Snapshot, error) {
	var (
		claims       karpv1.NodeClaimList
		nodes        corev1.NodeList
		placeholders corev1.PodList
		policies     v1alpha1.RotationPolicyList
		pools        karpv1.NodePoolList
		ofPool       = client.MatchingLabels{karpv1.NodePoolLabelKey: name}
	)
	err := r.readTogether(ctx,
		func(ctx context.Context) error { return from.List(ctx, &claims, ofPool) },
		func(ctx context.Context) error { return from.List(ctx, &nodes, ofPool) },
		func(ctx context.Context) error {
			return from.List(ctx, &placeholders, client.InNamespace(r.Namespace), client.MatchingLabels{rotation.LabelPlaceholder: "true"})
		},
		func(ctx context.Context) error { return from.List(ctx, &policies) },
		func(ctx context.Context) error { return from.List(ctx, &pools) },
	)
	if err != nil {
		return nil, fmt.Errorf("observe NodePool %s: %w", name, err)
	}
	// The NodePool must be read last. A mark is always written after the anchor that owns it. So every mark that was read
	// above has its anchor in what is read now, unless its rotation has ended.
	var pool karpv1.NodePool
	if found, err := getObject(ctx, from, client.ObjectKey{Name: name}, &pool); err != nil || !found {
		return nil, err
	}
	s := newSnapshot(&pool, claims.Items, nodes.Items, placeholders.Items)
	s.Governance = governingPolicy(pool.Labels, policies.Items, now, r.readPolicy)
	s.Elsewhere, s.MaxRotations = rotationsElsewhere(name, pools.Items, policies.Items), r.MaxRotations
	s.RestartNamespaces = r.RestartNamespaces
	return s, nil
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
		if top := mostSpecificPolicies(p.Labels, policies); len(top) == 1 {
			policy = top[0].Name
		}
		if r, active := rotation.RotationIn(nodePoolFrom(p), policy); active {
			out = append(out, r)
		}
	}
	return out
}

// observePods adds the pods on which the decision depends.
func (r *PoolReconciler) observePods(ctx context.Context, s *rotation.Snapshot, now time.Time) error {
	// Somebody can have removed the label of the placeholder, so look for its name, too.
	for _, one := range s.Rotations() {
		if one.Placeholder != nil {
			continue
		}
		var pod corev1.Pod
		name := rotation.PlaceholderName(one.Claim)
		found, err := getObject(ctx, r.Live, client.ObjectKey{Namespace: r.Namespace, Name: name}, &pod)
		if err != nil {
			return err
		}
		if found && pod.Spec.NodeSelector[karpv1.NodePoolLabelKey] == s.NodePool.Name {
			s.AddPlaceholder(placeholderFrom(&pod))
		}
	}
	if r.forCommand { // people want to know it also while nothing else could start
		if err := r.observeOtherController(ctx, s); err != nil {
			return err
		}
	}
	for { // the pods on the first nodes can exclude them, so that others are asked for
		nodes := slices.DeleteFunc(rotation.NodesToInspect(*s, now), func(node string) bool { return s.Pods[node] != nil })
		if len(nodes) == 0 {
			return r.observeWorkloads(ctx, s, now)
		}
		var budgets policyv1.PodDisruptionBudgetList
		rotations := s.Rotations() // before the reads, because each of them is a copy of s
		pods := make([][]*corev1.Pod, len(nodes))
		reads := []func(context.Context) error{func(ctx context.Context) error {
			err := r.Live.List(ctx, &budgets)
			if s.BudgetsUnread = r.forCommand && apierrors.IsForbidden(err); s.BudgetsUnread {
				return nil
			}
			return err
		}, func(ctx context.Context) error { return r.observeLaunch(ctx, rotations) },
			func(ctx context.Context) error { return r.observeOtherController(ctx, s) }}
		for i, node := range nodes {
			reads = append(reads, func(ctx context.Context) (err error) { pods[i], err = listPodsOnNode(ctx, r.Live, node); return err })
		}
		if err := r.readTogether(ctx, reads...); err != nil {
			return err
		}
		for i, node := range nodes {
			s.Pods[node] = pods[i]
		}
		s.Budgets = budgetsOf(budgets.Items, s.Pods)
		if err := r.observeReplicas(ctx, s); err != nil {
			return err
		}
	}
}

// observeOtherController looks for node-rotation-controller, which uses the same API group. Its chart labels the pods.
func (r *PoolReconciler) observeOtherController(ctx context.Context, s *rotation.Snapshot) error {
	if s.OtherController != "" || len(rotation.ActiveClaims(s.NodePool.Annotations)) > 0 {
		return nil
	}
	var pods corev1.PodList
	err := r.Live.List(ctx, &pods, client.MatchingLabels{"app.kubernetes.io/name": "node-rotation-controller"})
	for _, pod := range pods.Items {
		if pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed {
			s.OtherController = pod.Namespace + "/" + pod.Name
		}
	}
	return err
}

// observeLaunch adds what Karpenter last said about a placeholder for which it launches no node. If it said something, other pods
// may wait for a node, too.
func (r *PoolReconciler) observeLaunch(ctx context.Context, rotations []rotation.Rotation) error {
	for _, one := range rotations {
		if err := r.observeLaunchFor(ctx, one); err != nil {
			return err
		}
	}
	return nil
}

func (r *PoolReconciler) observeLaunchFor(ctx context.Context, s rotation.Rotation) error {
	p := s.Placeholder
	if p == nil || p.NodeName != "" {
		return nil
	}
	var events corev1.EventList
	if err := r.Live.List(ctx, &events, client.InNamespace(r.Namespace), client.MatchingFields{"involvedObject.name": p.Name}); err != nil {
		return nil // the Events explain, but nothing depends on them alone
	}
	var last time.Time
	for _, e := range events.Items {
		at := e.LastTimestamp.Time
		if e.Source.Component == "karpenter" && e.Type == corev1.EventTypeWarning && string(e.InvolvedObject.UID) == p.UID && !at.Before(last) {
			p.Launch, last = "Karpenter says: "+shortenRefusal(e.Message, s.NodePool.Name), at
		}
	}
	if p.Launch == "" {
		return nil
	}
	var pods corev1.PodList
	err := r.Live.List(ctx, &pods, client.MatchingFields{"spec.nodeName": ""})
	for i := range pods.Items {
		if pod := &pods.Items[i]; needsOldNode(ctx, pod, s) {
			p.WaitingPod = pod.Namespace + "/" + pod.Name
		}
	}
	return err
}

// needsOldNode reports whether the pod has found no node since the rotation began, and could run on the cordoned one.
func needsOldNode(ctx context.Context, pod *corev1.Pod, s rotation.Rotation) bool {
	i := slices.IndexFunc(s.NodeClaims, func(c rotation.NodeClaim) bool { return c.Name == s.Claim })
	if i < 0 || pod.Labels[rotation.LabelPlaceholder] != "" || pod.DeletionTimestamp != nil {
		return false
	}
	began, err := time.Parse(time.RFC3339, s.NodeClaims[i].Annotations[rotation.AnnotationStartedAt])
	waits := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable && !c.LastTransitionTime.Time.Before(began)
	})
	if err != nil || !waits {
		return false
	}
	old := s.Nodes[s.NodeClaims[i].NodeName]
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

// observeReplicas adds the other pods of the workloads that no PodDisruptionBudget protects. The pods of a ReplicaSet and of a
// StatefulSet have a label in common.
func (r *PoolReconciler) observeReplicas(ctx context.Context, s *rotation.Snapshot) error {
	type group struct{ namespace, label string }
	values := map[group][]string{}
	for _, pod := range s.UnguardedPods() {
		for _, label := range []string{appsv1.DefaultDeploymentUniqueLabelKey, appsv1.ControllerRevisionHashLabelKey} {
			if v := pod.Labels[label]; v != "" {
				g := group{pod.Namespace, label}
				values[g] = append(values[g], v)
			}
		}
	}
	var nodes client.Reader = r.Live
	if r.Client != nil {
		nodes = r.Client
	}
	s.Replicas = nil
	for _, g := range slices.SortedFunc(maps.Keys(values), func(a, b group) int {
		return cmp.Or(strings.Compare(a.namespace, b.namespace), strings.Compare(a.label, b.label))
	}) {
		same, err := labels.NewRequirement(g.label, selection.In, values[g])
		if err != nil {
			return err
		}
		var pods corev1.PodList
		if err := r.Live.List(ctx, &pods, client.InNamespace(g.namespace), client.MatchingLabelsSelector{Selector: labels.NewSelector().Add(*same)}); err != nil {
			return err
		}
		for i := range pods.Items {
			pod := &pods.Items[i]
			owner := metav1.GetControllerOf(pod)
			if owner == nil || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
				continue
			}
			replica := rotation.Replica{Owner: string(owner.UID), Ready: pod.DeletionTimestamp == nil && rotation.IsReady(pod)}
			if pod.Spec.NodeName == "" {
				s.Replicas = append(s.Replicas, replica)
				continue
			}
			var node corev1.Node
			found, err := getObject(ctx, nodes, client.ObjectKey{Name: pod.Spec.NodeName}, &node)
			if err != nil {
				return err
			}
			if replica.Node.Name = pod.Spec.NodeName; found {
				replica.Node = nodeFrom(&node)
			}
			s.Replicas = append(s.Replicas, replica)
		}
	}
	return nil
}

// budgetsOf returns the budgets that select at least one of the pods.
func budgetsOf(all []policyv1.PodDisruptionBudget, pods map[string][]*corev1.Pod) []rotation.Budget {
	var out []rotation.Budget
	for i := range all {
		b := &all[i]
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		if err != nil { // the API server accepts no such budget
			continue
		}
		budget := rotation.Budget{
			Namespace: b.Namespace, Name: b.Name,
			Allowed: int(b.Status.DisruptionsAllowed), Healthy: int(b.Status.CurrentHealthy), Desired: int(b.Status.DesiredHealthy),
			Unhealthy: b.Spec.UnhealthyPodEvictionPolicy != nil && *b.Spec.UnhealthyPodEvictionPolicy == policyv1.AlwaysAllow,
			Stale:     b.Status.ObservedGeneration < b.Generation,
		}
		for _, onNode := range pods {
			for _, pod := range onNode {
				if pod.Namespace == b.Namespace && selector.Matches(labels.Set(pod.Labels)) {
					budget.Pods = append(budget.Pods, pod.Name)
				}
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
func (r *PoolReconciler) readTogether(ctx context.Context, reads ...func(context.Context) error) error {
	if r.sequentialReads {
		for _, read := range reads {
			if err := read(ctx); err != nil {
				return err
			}
		}
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, read := range reads {
		group.Go(func() error { return read(ctx) })
	}
	return group.Wait()
}

func listPodsOnNode(ctx context.Context, from client.Reader, node string) ([]*corev1.Pod, error) {
	var list corev1.PodList
	if err := from.List(ctx, &list, client.MatchingFields{"spec.nodeName": node}); err != nil {
		return nil, fmt.Errorf("list the pods on Node %s: %w", node, err)
	}
	pods := make([]*corev1.Pod, len(list.Items))
	for i := range list.Items {
		pods[i] = &list.Items[i]
	}
	return pods, nil
}

// getObject reads one object and reports whether it exists.
func getObject(ctx context.Context, from client.Reader, key client.ObjectKey, into client.Object) (found bool, err error) {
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

// newSnapshot returns what is known of a NodePool, without its policy and the pods on its nodes. The NodeClaims and Nodes
// must be those of the NodePool; the placeholders can be those of all.
func newSnapshot(pool *karpv1.NodePool, claims []karpv1.NodeClaim, nodes []corev1.Node, placeholders []corev1.Pod) *rotation.Snapshot {
	s := &rotation.Snapshot{
		NodePool: nodePoolFrom(pool), NodeClaims: make([]rotation.NodeClaim, len(claims)),
		Nodes: make(map[string]rotation.Node, len(nodes)), Pods: map[string][]*corev1.Pod{},
	}
	for i := range claims {
		s.NodeClaims[i] = nodeClaimFrom(&claims[i])
	}
	for i := range nodes {
		s.Nodes[nodes[i].Name] = nodeFrom(&nodes[i])
	}
	for i := range placeholders {
		if placeholders[i].Spec.NodeSelector[karpv1.NodePoolLabelKey] == pool.Name {
			s.AddPlaceholder(placeholderFrom(&placeholders[i]))
		}
	}
	return s
}

func identify(kind rotation.Kind, o client.Object) rotation.Object {
	return rotation.Object{Kind: kind, Name: o.GetName(), UID: string(o.GetUID()), Version: o.GetResourceVersion()}
}

// ownAnnotations returns the annotations on which decisions depend.
func ownAnnotations(annotations map[string]string) map[string]string {
	out := map[string]string{}
	for k, v := range annotations {
		if k == karpv1.DoNotDisruptAnnotationKey || strings.HasPrefix(k, "noderotation.io/") || strings.HasPrefix(k, rotation.AnnotationHookPrefix) {
			out[k] = v
		}
	}
	return out
}

func nodePoolFrom(p *karpv1.NodePool) rotation.NodePool {
	t := p.Spec.Template.Spec
	out := rotation.NodePool{
		Object:       identify(rotation.KindNodePool, p),
		Annotations:  ownAnnotations(p.Annotations),
		Static:       p.Spec.Replicas != nil,
		AutoMode:     t.NodeClassRef != nil && t.NodeClassRef.Group == "eks.amazonaws.com",
		ExpireAfter:  t.ExpireAfter.Duration,
		Requirements: requirementsFrom(t.Requirements),
		Taints:       t.Taints,
		Limits:       corev1.ResourceList(p.Spec.Limits),
		InUse:        p.Status.Resources,
		NoDisruption: closedPeriods(p.Spec.Disruption.Budgets),
		KeepsDrifted: slices.ContainsFunc(p.Spec.Disruption.Budgets, func(b karpv1.Budget) bool {
			return allowsNothing(b) && b.Schedule == nil && (len(b.Reasons) == 0 || slices.Contains(b.Reasons, karpv1.DisruptionReasonDrifted))
		}),
	}
	if t.TerminationGracePeriod != nil {
		out.GracePeriod = &t.TerminationGracePeriod.Duration
	}
	return out
}

// allowsNothing reports whether a budget allows no disruption. A percentage above 0 always allows one node, because Karpenter
// rounds up.
func allowsNothing(b karpv1.Budget) bool { return b.Nodes == "0" || b.Nodes == "0%" }

// closedPeriods returns the budgets that allow no disruption for any reason (N-38). A budget with reasons is about
// Karpenter's own work.
func closedPeriods(budgets []karpv1.Budget) []rotation.ClosedPeriod {
	var out []rotation.ClosedPeriod
	for _, b := range budgets {
		if len(b.Reasons) > 0 || !allowsNothing(b) {
			continue
		}
		p := rotation.ClosedPeriod{Text: fmt.Sprintf("nodes %q", b.Nodes)}
		if b.Schedule != nil && b.Duration != nil {
			schedule, err := cron.ParseStandard("TZ=UTC " + *b.Schedule)
			if err == nil { // else Karpenter allows nothing at any time, too
				p.Starts, p.Lasts = schedule, b.Duration.Duration
			}
			p.Text += fmt.Sprintf(", schedule %q, duration %s", *b.Schedule, b.Duration.Duration)
		}
		out = append(out, p)
	}
	return out
}

func nodeClaimFrom(c *karpv1.NodeClaim) rotation.NodeClaim {
	out := rotation.NodeClaim{
		Object:       identify(rotation.KindNodeClaim, c),
		Annotations:  ownAnnotations(c.Annotations),
		Created:      c.CreationTimestamp.Time,
		Drifted:      driftedSince(c),
		ExpireAfter:  c.Spec.ExpireAfter.Duration,
		Requirements: requirementsFrom(c.Spec.Requirements),
		NodeName:     c.Status.NodeName,
		Allocatable:  c.Status.Allocatable,
	}
	if c.DeletionTimestamp != nil {
		out.Deleting = c.DeletionTimestamp.Time
	}
	if g := c.Spec.TerminationGracePeriod; g != nil {
		out.GracePeriod = &g.Duration
	}
	for _, cond := range c.Status.Conditions {
		if cond.Type == "Ready" {
			out.Ready = cond.Status == "True"
		}
	}
	return out
}

// driftedSince returns when Karpenter found that the NodeClaim differs from its NodePool or from the machine image, or the zero time.
func driftedSince(c *karpv1.NodeClaim) time.Time {
	for _, cond := range c.Status.Conditions {
		if cond.Type == karpv1.ConditionTypeDrifted && cond.Status == metav1.ConditionTrue {
			return laterTime(cond.LastTransitionTime.Time, c.CreationTimestamp.Time)
		}
	}
	return time.Time{}
}

func laterTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

func requirementsFrom(in []karpv1.NodeSelectorRequirementWithMinValues) []rotation.Requirement {
	out := make([]rotation.Requirement, 0, len(in))
	for _, r := range in {
		out = append(out, rotation.Requirement{Key: r.Key, Operator: string(r.Operator), Values: r.Values})
	}
	return out
}

func nodeFrom(n *corev1.Node) rotation.Node {
	out := rotation.Node{
		Object:        identify(rotation.KindNode, n),
		Labels:        n.Labels,
		Annotations:   ownAnnotations(n.Annotations),
		Taints:        n.Spec.Taints,
		Allocatable:   n.Status.Allocatable,
		Unschedulable: n.Spec.Unschedulable,
		Deleting:      n.DeletionTimestamp != nil,
	}
	for _, o := range n.OwnerReferences {
		if o.Kind == "NodeClaim" {
			out.Claim = o.Name
		}
	}
	for _, cond := range n.Status.Conditions {
		if cond.Type == corev1.NodeReady {
			out.Ready = cond.Status == corev1.ConditionTrue
		}
	}
	return out
}

func placeholderFrom(p *corev1.Pod) rotation.Placeholder {
	out := rotation.Placeholder{
		Object:   identify(rotation.KindPlaceholder, p),
		NodePool: p.Spec.NodeSelector[karpv1.NodePoolLabelKey],
		SurgeFor: p.Annotations[rotation.AnnotationSurgeFor],
		Created:  p.CreationTimestamp.Time,
		NodeName: p.Spec.NodeName,
		Phase:    p.Status.Phase,
		Deleting: p.DeletionTimestamp != nil,
	}
	for _, cond := range p.Status.Conditions {
		if cond.Type == corev1.PodScheduled && cond.Status == corev1.ConditionFalse {
			out.Waiting = rotation.Reason{Code: rotation.Code(cond.Reason), Message: cond.Message}
		}
	}
	return out
}
