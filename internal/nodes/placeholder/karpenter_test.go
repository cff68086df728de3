package placeholder

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/karpenter/pkg/scheduling"
)

// TestRequirementsAgreeWithKarpenter compares every pair of requirements with Karpenter's own package, which a core cannot import: it logs, and
// draws random numbers.
func TestRequirementsAgreeWithKarpenter(t *testing.T) {
	all := parseRequirements("In 2; In 2,4,a; NotIn 4; NotIn a,3; Gt 0; Gt 3; Gte 0; Gte 3; Lt 1; Lt 4; Lte 0; Lte 4")
	all = append(all, Requirement{Key: "k", Operator: "Exists"}, Requirement{Key: "k", Operator: "DoesNotExist"})
	convert := func(r Requirement) *scheduling.Requirement {
		return scheduling.NewRequirement(r.Key, corev1.NodeSelectorOperator(r.Operator), r.Values...)
	}
	for _, a := range all {
		for _, b := range all {
			theirs := convert(a).Intersection(convert(b))
			for _, value := range []string{"0", "1", "2", "3", "4", "5", "a", "b", ""} {
				if got := valueAllowed([]Requirement{a, b}, "k", value); got != theirs.Has(value) {
					t.Errorf("%v and %v allow %q: %t, and Karpenter says the opposite", a, b, value, got)
				}
			}
		}
	}
}
