package placeholder

import (
	"math"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
)

// Requirement is a node requirement of a NodePool or NodeClaim. Operator is one of In,
// NotIn, Exists, DoesNotExist, Gt, Lt, Gte, Lte.
type Requirement struct {
	Key      string
	Operator string
	Values   []string
}

// copyRequirements returns node selector requirements that bring the surge to a node like the candidate's (N-46).
// keys come from matchNodeRequirements. A key is in dropped if the NodePool allows none of the candidate's values.
func copyRequirements(keys []string, o Order) (kept []corev1.NodeSelectorRequirement, dropped []string) {
	for _, key := range keys {
		like, known := requirementsLike(key, o)
		if known && len(like) == 0 {
			dropped = append(dropped, key)
		}
		kept = append(kept, like...)
	}
	return kept, dropped
}

// requirementsLike returns the requirements for one key. The value comes from the label of the Node, or else from
// the requirements of the NodeClaim. known is false if neither has the key.
func requirementsLike(key string, o Order) (like []corev1.NodeSelectorRequirement, known bool) {
	if v, ok := o.Labels[key]; ok {
		return permittedValues(key, []string{v}, o.OfPool), true
	}
	both := slices.Concat(o.OfClaim, o.OfPool)
	if values := valuesIn(key, o.OfClaim); values != nil {
		return permittedValues(key, values, both), true
	}
	if _, bounded := boundsOf(key, o.OfClaim); !bounded {
		return nil, false
	}
	if values := valuesIn(key, o.OfPool); values != nil {
		return permittedValues(key, values, both), true
	}
	if slices.ContainsFunc(o.OfPool, func(r Requirement) bool { return r.Key == key && r.Operator == "DoesNotExist" }) {
		return nil, true
	}
	b, _ := boundsOf(key, both)
	return b.asNodeSelector(key), true
}

// permittedValues returns a requirement for those of the values that rs allow, or nil if they allow none.
func permittedValues(key string, values []string, rs []Requirement) []corev1.NodeSelectorRequirement {
	permitted := slices.DeleteFunc(values, func(v string) bool { return !valueAllowed(rs, key, v) })
	if len(permitted) == 0 {
		return nil
	}
	return []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: permitted}}
}

// valuesIn returns the sorted values of the first In requirement for the key, or nil if there is none.
func valuesIn(key string, rs []Requirement) []string {
	for _, r := range rs {
		if r.Key == key && r.Operator == "In" {
			values := slices.Clone(r.Values)
			slices.Sort(values)
			return values
		}
	}
	return nil
}

// valueAllowed reports whether all requirements for the key accept the value.
func valueAllowed(rs []Requirement, key, value string) bool {
	for _, r := range rs {
		if r.Key == key && !r.acceptsValue(value) {
			return false
		}
	}
	return true
}

func (r Requirement) acceptsValue(value string) bool {
	switch r.Operator {
	case "In":
		return slices.Contains(r.Values, value)
	case "NotIn":
		return !slices.Contains(r.Values, value)
	case "Exists":
		return true
	case "DoesNotExist":
		return false
	}
	v, err := strconv.Atoi(value)
	bound, ok := r.number()
	if err != nil || !ok {
		return false
	}
	switch r.Operator {
	case "Gt":
		return v > bound
	case "Gte":
		return v >= bound
	case "Lt":
		return v < bound
	case "Lte":
		return v <= bound
	}
	return false
}

// bounds are the integers between gt and lt, without gt and lt themselves. Karpenter also knows Gte and Lte, but node
// affinity does not.
type bounds struct{ gt, lt int }

// boundsOf returns the integers that all numeric requirements for the key accept. It returns false if there is no such
// requirement. A requirement whose number cannot be read accepts nothing.
func boundsOf(key string, rs []Requirement) (b bounds, found bool) {
	b = bounds{gt: -1, lt: math.MaxInt} // Karpenter refuses negative numbers
	for _, r := range rs {
		if r.Key != key || !r.isNumeric() {
			continue
		}
		found = true
		n, ok := r.number()
		switch {
		case !ok:
			b = bounds{}
		case r.Operator == "Gt":
			b.gt = max(b.gt, n)
		case r.Operator == "Gte":
			b.gt = max(b.gt, max(n, 0)-1)
		case r.Operator == "Lt":
			b.lt = min(b.lt, n)
		case n < math.MaxInt: // Lte; n+1 would overflow
			b.lt = min(b.lt, n+1)
		}
	}
	return b, found
}

// asNodeSelector returns the bounds as node affinity, or nil if they contain no number. Bounds that contain every
// number only require that the label exists.
func (b bounds) asNodeSelector(key string) []corev1.NodeSelectorRequirement {
	if b.gt >= b.lt-1 {
		return nil
	}
	var rs []corev1.NodeSelectorRequirement
	if b.gt >= 0 {
		rs = append(rs, corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpGt, Values: []string{strconv.Itoa(b.gt)}})
	}
	if b.lt < math.MaxInt {
		rs = append(rs, corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpLt, Values: []string{strconv.Itoa(b.lt)}})
	}
	if len(rs) == 0 {
		rs = append(rs, corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpExists})
	}
	return rs
}

func (r Requirement) isNumeric() bool {
	return r.Operator == "Gt" || r.Operator == "Gte" || r.Operator == "Lt" || r.Operator == "Lte"
}

// number returns the number of a numeric requirement, and false if it cannot be read.
func (r Requirement) number() (int, bool) {
	if len(r.Values) != 1 {
		return 0, false
	}
	n, err := strconv.Atoi(r.Values[0])
	return n, err == nil
}
