// Package placeholder describes the pod that reserves room for the pods of a node: its size, and where it may run. It does no I/O.
package placeholder

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

const placeholderPrefix = "noderotation-surge-"

// Name returns the name of the placeholder pod for the rotation of a NodeClaim. If the name would be too
// long for a pod, its end is replaced by a hash.
func Name(claim string) string {
	const longest = 253
	name := placeholderPrefix + claim
	if len(name) <= longest {
		return name
	}
	sum := sha256.Sum256([]byte(claim))
	tail := "-" + hex.EncodeToString(sum[:8])
	return strings.TrimRight(name[:longest-len(tail)], "-.") + tail
}

// Spec describes the placeholder pod to create (N-40 to N-47).
type Spec struct {
	Name     string
	NodePool string
	SurgeFor string // name of the NodeClaim that is being replaced
	ClaimUID string // of the same NodeClaim

	Requests    corev1.ResourceList
	Limits      corev1.ResourceList // only for resources for which the API server demands limits
	Tolerations []corev1.Toleration
	Required    []corev1.NodeSelectorRequirement
	Preferred   []corev1.NodeSelectorRequirement
	Apart       bool // not on a node with another placeholder

	Sizing  Sizing
	Clamps  []Clamp  // resources of which less is reserved than the pods request, by name
	Avoided []string // hostnames that the placeholder avoids if it can
	Dropped []string // keys of matchNodeRequirements whose values the NodePool no longer allows
}

// Order says for which node a placeholder is needed, and what the policy wants.
type Order struct {
	NodePool, Claim, ClaimUID string

	Pods             []*corev1.Pod       // on the old node
	Labels           map[string]string   // of the old node
	Estimate, Actual corev1.ResourceList // status.allocatable of its NodeClaim and of its Node
	OfClaim, OfPool  []Requirement
	Taints           []corev1.Taint // of the NodePool

	Required, Preferred []string // the keys of matchNodeRequirements
	WholeNode, Apart    bool
	Avoided             []string // only a preference, because Karpenter launches no node for a pod that requires something of the hostname
}

// For returns the placeholder for an order.
func For(o Order) Spec {
	z := Size(o.Estimate, o.Pods, o.WholeNode)
	spec := Spec{
		Name: Name(o.Claim), NodePool: o.NodePool, SurgeFor: o.Claim, ClaimUID: o.ClaimUID,
		Sizing: z, Requests: z.Requests, Clamps: clampsOf(z, o), Apart: o.Apart, Avoided: o.Avoided,
	}
	for _, name := range sortedNames(spec.Requests) {
		if needsLimits(name) {
			if spec.Limits == nil {
				spec.Limits = corev1.ResourceList{}
			}
			spec.Limits[name] = spec.Requests[name]
		}
	}
	for _, t := range o.Taints {
		spec.Tolerations = append(spec.Tolerations, corev1.Toleration{
			Key: t.Key, Operator: corev1.TolerationOpEqual, Value: t.Value, Effect: t.Effect,
		})
	}
	var dropped []string
	required := o.Required
	if key := karpenterCapacityType; !slices.Contains(slices.Concat(required, o.Preferred), key) && slices.ContainsFunc(o.Pods, func(pod *corev1.Pod) bool { return pods.IsEvicted(pod) && pods.AsksFor(pod, key) }) {
		required = append(slices.Clone(required), key) // else the pods might not fit on the new node (N-46)
	}
	spec.Required, spec.Dropped = copyRequirements(required, o)
	spec.Preferred, dropped = copyRequirements(o.Preferred, o)
	spec.Dropped = append(spec.Dropped, dropped...)
	if len(spec.Avoided) > 0 {
		spec.Preferred = append(spec.Preferred, corev1.NodeSelectorRequirement{
			Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpNotIn, Values: spec.Avoided,
		})
	}
	return spec
}

// karpenterCapacityType is the label that says whether a node is spot, on-demand or reserved.
const karpenterCapacityType = "karpenter.sh/capacity-type"

// needsLimits reports whether the API server demands limits equal to the requests. It does for extended resources,
// such as GPUs, and for huge pages.
func needsLimits(name corev1.ResourceName) bool {
	n := string(name)
	if strings.HasPrefix(n, corev1.ResourceHugePagesPrefix) {
		return true
	}
	return strings.Contains(n, "/") && !strings.HasPrefix(n, "kubernetes.io/") && !strings.HasPrefix(n, "requests.")
}

// Affinity returns the affinity of the pod, or nil.
func (spec *Spec) Affinity() *corev1.Affinity {
	if len(spec.Required) == 0 && len(spec.Preferred) == 0 && !spec.Apart {
		return nil
	}
	a := &corev1.NodeAffinity{}
	if len(spec.Required) > 0 {
		a.RequiredDuringSchedulingIgnoredDuringExecution = &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: spec.Required}},
		}
	}
	var preferred []corev1.PreferredSchedulingTerm
	for i, p := range spec.Preferred {
		if i > 0 && p.Key == spec.Preferred[i-1].Key { // the lower and the upper bound of one value
			last := &preferred[len(preferred)-1].Preference
			last.MatchExpressions = append(last.MatchExpressions, p)
			continue
		}
		preferred = append(preferred, corev1.PreferredSchedulingTerm{
			Weight: 100, Preference: corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{p}},
		})
	}
	a.PreferredDuringSchedulingIgnoredDuringExecution = preferred
	affinity := &corev1.Affinity{NodeAffinity: a}
	if spec.Apart {
		affinity.PodAntiAffinity = &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
			TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{pods.LabelPlaceholder: "true"}},
		}}}
	}
	return affinity
}
