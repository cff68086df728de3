package kit

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// ImageLabel stands for the machine image of a node. A new value in the NodePool makes its nodes drift.
const ImageLabel = "example.com/image"

// The zones that the lab's instance types are offered in.
const (
	ZoneA = "test-zone-a"
	ZoneB = "test-zone-b"
)

// PoolChange is a way in which a NodePool differs from the default.
type PoolChange func(*karpv1.NodePool)

// Pool returns a NodePool of on-demand nodes in zone A, with Karpenter's defaults for consolidation, budgets and expiry.
func Pool(name string, changes ...PoolChange) *karpv1.NodePool {
	np := &karpv1.NodePool{ObjectMeta: metav1.ObjectMeta{Name: name}}
	np.Spec.Template.Spec.ExpireAfter = karpv1.MustParseNillableDuration("720h") // the zero value would say Never
	defaults := []PoolChange{
		WithImage("v1"), WithNodeClass("default"), WithConsolidation(karpv1.ConsolidationPolicyWhenEmptyOrUnderutilized, "0s"),
		Require(corev1.LabelTopologyZone, ZoneA), Require(karpv1.CapacityTypeLabelKey, karpv1.CapacityTypeOnDemand),
	}
	for _, change := range slices.Concat(defaults, changes) {
		change(np)
	}
	return np
}

// Require limits a label of the nodes to these values. Without values, the label only has to exist.
func Require(key string, values ...string) PoolChange {
	return func(np *karpv1.NodePool) {
		r := karpv1.NodeSelectorRequirementWithMinValues{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values}
		if len(values) == 0 {
			r.Operator = corev1.NodeSelectorOpExists
		}
		all := &np.Spec.Template.Spec.Requirements
		if i := slices.IndexFunc(*all, func(old karpv1.NodeSelectorRequirementWithMinValues) bool { return old.Key == key }); i >= 0 {
			r.MinValues = (*all)[i].MinValues
			(*all)[i] = r
		} else {
			*all = append(*all, r)
		}
	}
}

// WithImage sets ImageLabel.
func WithImage(image string) PoolChange {
	return func(np *karpv1.NodePool) {
		if np.Spec.Template.Labels == nil {
			np.Spec.Template.Labels = map[string]string{}
		}
		np.Spec.Template.Labels[ImageLabel] = image
	}
}

// WithNodeClass names a class of SetBootTime.
func WithNodeClass(name string) PoolChange {
	return func(np *karpv1.NodePool) {
		np.Spec.Template.Spec.NodeClassRef = &karpv1.NodeClassReference{Group: "karpenter.kwok.sh", Kind: "KWOKNodeClass", Name: name}
	}
}

// WithConsolidation replaces Karpenter's default consolidation.
func WithConsolidation(policy karpv1.ConsolidationPolicy, after string) PoolChange {
	return func(np *karpv1.NodePool) {
		np.Spec.Disruption.ConsolidationPolicy, np.Spec.Disruption.ConsolidateAfter = policy, karpv1.MustParseNillableDuration(after)
	}
}

// WithBudget says how many nodes may be disrupted at a time. If tasuki replaces drifted nodes, Karpenter must not.
func WithBudget(nodes string, karpenterReplacesDrift bool) PoolChange {
	return func(np *karpv1.NodePool) {
		np.Spec.Disruption.Budgets = []karpv1.Budget{{Nodes: nodes}}
		if !karpenterReplacesDrift {
			np.Spec.Disruption.Budgets = append(np.Spec.Disruption.Budgets, karpv1.Budget{Nodes: "0", Reasons: []karpv1.DisruptionReason{karpv1.DisruptionReasonDrifted}})
		}
	}
}

// SetBootTime makes the next nodes of a node class register this long after their launch. It creates the class if necessary.
func (c *Cluster) SetBootTime(t testing.TB, class string, delay time.Duration) {
	t.Helper()
	const manifest = "apiVersion: karpenter.kwok.sh/v1alpha1\nkind: KWOKNodeClass\nmetadata: {name: %s}\nspec: {nodeRegistrationDelay: %s}"
	Must(t, c.Lab.Apply(t.Context(), fmt.Appendf(nil, manifest, class, delay)))
}

// WakeConsolidation makes Karpenter look at all nodes again, by giving a NodePool a weight. Otherwise it can take five minutes to notice that a node
// has lost its protection. It works once for each pool.
func (c *Cluster) WakeConsolidation(t testing.TB, pool string) {
	t.Helper()
	Must(t, c.Client.Patch(t.Context(), Pool(pool), client.RawPatch(types.MergePatchType, []byte(`{"spec": {"weight": 1}}`))))
}
