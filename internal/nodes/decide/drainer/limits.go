package drainer

import (
	"slices"
	"time"
)

// Limit says for how long a drainer lets a pod stop, and what it does then.
type Limit struct {
	Of    string
	Lasts time.Duration
	Then  string
}

// limit returns false for a drainer that gives each pod its whole grace period.
func (d Drainer) limit() (Limit, bool) {
	if d.CutsGraceTo > 0 {
		return Limit{d.Name, d.CutsGraceTo, "kills the pods"}, true
	}
	who := d.Name
	// A managed drainer has the name of its nodes, which is a plural.
	if d.Label != "" && d.Name != GroupDeletion.Name {
		who = "the drainer for " + d.Name
	}
	return Limit{who, d.GivesUp, d.Then}, d.AwaitsStop
}

// LimitOfDeletion is that of GroupDeletion.
func LimitOfDeletion() Limit {
	l, _ := GroupDeletion.limit()
	return l
}

// LimitsOf returns the limits of the drainers that can come to a node.
func LimitsOf(coming []Patience) (all []Limit) {
	for _, d := range append(slices.Clip(All), GroupDeletion) {
		isComing := slices.ContainsFunc(coming, func(p Patience) bool { return p.Of == d.Name })
		if l, hasLimit := d.limit(); hasLimit && isComing {
			all = append(all, l)
		}
	}
	return all
}
