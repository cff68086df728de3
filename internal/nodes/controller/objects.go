package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/awslabs/operatorpkg/status"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpapis "sigs.k8s.io/karpenter/pkg/apis"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Objects are the Kubernetes objects of a plan, read from a cluster or from files.
type Objects struct {
	Policies   []v1alpha1.RotationPolicy
	NodePools  []karpv1.NodePool
	NodeClaims []karpv1.NodeClaim
	Nodes      []corev1.Node
	Pods       []corev1.Pod // at least the placeholders
	Budgets    []policyv1.PodDisruptionBudget

	budgetsUnread bool // because of a missing right
}

// ReadCluster reads the objects of a cluster, with all pods and PodDisruptionBudgets.
func ReadCluster(ctx context.Context, from client.Reader) (Objects, error) {
	o, err := readObjects(ctx, from)
	if err != nil {
		return Objects{}, err
	}
	var budgets policyv1.PodDisruptionBudgetList
	if err = from.List(ctx, &budgets); apierrors.IsForbidden(err) {
		o.budgetsUnread, err = true, nil
	}
	o.Budgets = budgets.Items
	return o, err
}

// readObjects reads the objects of a cluster. It reads only the pods with the given labels, or all.
func readObjects(ctx context.Context, from client.Reader, which ...client.ListOption) (Objects, error) {
	var (
		policies v1alpha1.RotationPolicyList
		pools    karpv1.NodePoolList
		claims   karpv1.NodeClaimList
		nodes    corev1.NodeList
		pods     corev1.PodList
	)
	for _, read := range []struct {
		list client.ObjectList
		opts []client.ListOption
	}{{list: &policies}, {list: &pools}, {list: &claims}, {&nodes, []client.ListOption{client.HasLabels{karpv1.NodePoolLabelKey}}}} {
		if err := from.List(ctx, read.list, read.opts...); err != nil {
			return Objects{}, err
		}
	}
	err := from.List(ctx, &pods, which...)
	return Objects{Policies: policies.Items, NodePools: pools.Items, NodeClaims: claims.Items, Nodes: nodes.Items, Pods: pods.Items}, err
}

// snapshots returns a snapshot of every NodePool, in the order of their names.
func (o Objects) snapshots(now time.Time) []*rotation.Snapshot {
	claims := groupBy(o.NodeClaims, func(c *karpv1.NodeClaim) string { return c.Labels[karpv1.NodePoolLabelKey] })
	nodes := groupBy(o.Nodes, func(n *corev1.Node) string { return n.Labels[karpv1.NodePoolLabelKey] })
	placeholders := slices.DeleteFunc(slices.Clone(o.Pods), func(p corev1.Pod) bool { return p.Labels[rotation.LabelPlaceholder] != "true" })
	pods := map[string][]*corev1.Pod{}
	for i := range o.Pods {
		pods[o.Pods[i].Spec.NodeName] = append(pods[o.Pods[i].Spec.NodeName], &o.Pods[i])
	}
	var out []*rotation.Snapshot
	for i := range o.NodePools {
		pool := &o.NodePools[i]
		s := newSnapshot(pool, claims[pool.Name], nodes[pool.Name], placeholders)
		s.Governance = governingPolicy(pool.Labels, o.Policies, now, nil)
		s.Elsewhere, s.MaxRotations = rotationsElsewhere(pool.Name, o.NodePools, o.Policies), o.maxRotations()
		s.LastWriteError = o.writeError(pool)
		for name := range s.Nodes {
			if on, ok := pods[name]; ok {
				s.Pods[name] = on
			}
		}
		s.Budgets, s.BudgetsUnread = budgetsOf(o.Budgets, s.Pods), o.budgetsUnread
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b *rotation.Snapshot) int { return cmp.Compare(a.NodePool.Name, b.NodePool.Name) })
	return out
}

// maxRotations returns the limit of the controller, as it wrote it into the status of the policies.
func (o Objects) maxRotations() int {
	for i := range o.Policies {
		if s := o.Policies[i].Status; s.ObservedGeneration > 0 {
			return int(s.MaxRotations)
		}
	}
	return DefaultMaxRotations
}

// writeError returns why the controller could not write for a NodePool, as it says in the status of the policy.
func (o Objects) writeError(pool *karpv1.NodePool) string {
	top := mostSpecificPolicies(pool.Labels, o.Policies)
	if len(top) != 1 {
		return ""
	}
	ready := apimeta.FindStatusCondition(top[0].Status.Conditions, v1alpha1.ConditionReady)
	if ready == nil || ready.Reason != v1alpha1.ReasonWriteFailed || !strings.Contains(ready.Message, "NodePool "+pool.Name+": ") {
		return ""
	}
	return ready.Message
}

func groupBy[T any](all []T, key func(*T) string) map[string][]T {
	out := map[string][]T{}
	for i := range all {
		k := key(&all[i])
		out[k] = append(out[k], all[i])
	}
	return out
}

// ManifestKinds returns the kinds that ReadManifests accepts. policyDefinition is the CustomResourceDefinition of
// RotationPolicies.
func ManifestKinds(policyDefinition []byte) []manifest.Kind {
	const karpenter = karpapis.Group + "/v1"
	return []manifest.Kind{
		{APIVersion: v1alpha1.GroupVersion.String(), Kind: "RotationPolicy", Definition: policyDefinition, New: func() any { return &v1alpha1.RotationPolicy{} }},
		{APIVersion: karpenter, Kind: "NodePool", Definition: karpapis.NodePoolCRD, New: func() any { return &karpv1.NodePool{} }},
		{APIVersion: karpenter, Kind: "NodeClaim", Definition: karpapis.NodeClaimCRD, New: func() any { return &karpv1.NodeClaim{} }},
		{APIVersion: "v1", Kind: "Node", New: func() any { return &corev1.Node{} }},
		{APIVersion: "v1", Kind: "Pod", New: func() any { return &corev1.Pod{} }},
		{APIVersion: "policy/v1", Kind: "PodDisruptionBudget", New: func() any { return &policyv1.PodDisruptionBudget{} }},
	}
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// ObjectsFromManifests returns the objects of files. What the files leave out is assumed to be well: a NodeClaim without a status
// is Ready, and if there are no Nodes at all, each NodeClaim has one. The notes say which objects are ignored.
func ObjectsFromManifests(read []manifest.Object) (o Objects, notes []string, err error) {
	unknown := map[string]bool{}
	for _, r := range read {
		for _, field := range r.Unknown {
			unknown[r.Kind+" "+listIndex.ReplaceAllString(field, "[]")] = true
		}
		switch v := r.Value.(type) {
		case *v1alpha1.RotationPolicy:
			o.Policies = append(o.Policies, *v)
		case *karpv1.NodePool:
			o.NodePools = append(o.NodePools, *v)
		case *karpv1.NodeClaim:
			if v.CreationTimestamp.IsZero() {
				return Objects{}, nil, fmt.Errorf("%s: NodeClaim %s: metadata.creationTimestamp is missing, and with it the age of the node", r.Place(), v.Name)
			}
			o.NodeClaims = append(o.NodeClaims, *v)
		case *corev1.Node:
			o.Nodes = append(o.Nodes, *v)
		case *corev1.Pod:
			o.Pods = append(o.Pods, *v)
		case *policyv1.PodDisruptionBudget:
			o.Budgets = append(o.Budgets, *v)
		}
	}
	o.fillGaps()
	ignored := map[string]int{}
	for i := range o.NodeClaims {
		pool := o.NodeClaims[i].Labels[karpv1.NodePoolLabelKey]
		if !slices.ContainsFunc(o.NodePools, func(p karpv1.NodePool) bool { return p.Name == pool }) {
			ignored[pool]++
		}
	}
	for pool, n := range ignored {
		note := fmt.Sprintf("%d NodeClaims of NodePool %s are left aside, as that is not in the input", n, pool)
		if pool == "" {
			note = fmt.Sprintf("%d NodeClaims are left aside, as they have no label %s", n, karpv1.NodePoolLabelKey)
		}
		notes = append(notes, note)
	}
	for i := range o.Policies {
		p := o.Policies[i : i+1]
		if len(o.NodePools) > 0 && !slices.ContainsFunc(o.NodePools, func(pool karpv1.NodePool) bool { return len(matchingPolicies(pool.Labels, p)) > 0 }) {
			notes = append(notes, fmt.Sprintf("RotationPolicy %s selects no NodePool of the input: spec.nodePoolSelector fits the metadata.labels of none", p[0].Name))
		}
	}
	if len(unknown) > 0 {
		fields := slices.Sorted(maps.Keys(unknown))
		notes = append(notes, "fields that this version does not know are left aside: "+strings.Join(fields, ", "))
	}
	slices.Sort(notes)
	return o, notes, nil
}

// fillGaps adds what files usually leave out.
func (o *Objects) fillGaps() {
	withoutNodes := len(o.Nodes) == 0
	for i := range o.NodeClaims {
		c := &o.NodeClaims[i]
		if c.Status.NodeName == "" && len(c.Status.Conditions) == 0 {
			c.Status.NodeName = c.Name
			c.StatusConditions().SetTrue("Ready")
		}
		if withoutNodes && c.Status.NodeName != "" {
			o.Nodes = append(o.Nodes, corev1.Node{
				ObjectMeta: metav1.ObjectMeta{Name: c.Status.NodeName, Labels: map[string]string{karpv1.NodePoolLabelKey: c.Labels[karpv1.NodePoolLabelKey]}},
				Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
			})
		}
	}
	for i := range o.NodePools {
		if p := &o.NodePools[i]; p.Status.Resources == nil {
			p.Status.Resources = o.resourcesInUse(p.Name)
		}
	}
}

// resourcesInUse returns what Karpenter would show in status.resources of the NodePool.
func (o *Objects) resourcesInUse(pool string) corev1.ResourceList {
	sum := corev1.ResourceList{}
	n := int64(0)
	for i := range o.NodeClaims {
		if o.NodeClaims[i].Labels[karpv1.NodePoolLabelKey] != pool {
			continue
		}
		n++
		for name, q := range o.NodeClaims[i].Status.Capacity {
			total := sum[name].DeepCopy()
			total.Add(q)
			sum[name] = total
		}
	}
	sum["nodes"] = *resource.NewQuantity(n, resource.DecimalSI)
	return sum
}

// ToFiles returns the policies and the other objects as two files that lead to the same plan.
func (o Objects) ToFiles() ([]manifest.File, error) {
	claims := slices.Clone(o.NodeClaims)
	for i, c := range claims {
		if len(c.Status.Conditions) == 0 { // fillGaps would make it Ready
			claims[i].Status.Conditions = []status.Condition{{Type: status.ConditionReady, Status: metav1.ConditionFalse, LastTransitionTime: c.CreationTimestamp}}
		}
	}
	byKind := map[string]any{"RotationPolicy": o.Policies, "NodePool": o.NodePools, "NodeClaim": claims, "Node": o.Nodes, "Pod": o.Pods, "PodDisruptionBudget": o.Budgets}
	files := []manifest.File{{Name: "policies.yaml"}, {Name: "cluster.yaml"}}
	for i, k := range ManifestKinds(nil) { // the policies are first
		items, err := json.Marshal(byKind[k.Kind])
		if err != nil {
			return nil, err
		}
		if f := &files[min(i, 1)]; string(items) != "null" {
			f.Text = fmt.Appendf(f.Text, `{"apiVersion": %q, "kind": "%sList", "items": %s}`+"\n---\n", k.APIVersion, k.Kind, items)
		}
	}
	return files, nil
}
