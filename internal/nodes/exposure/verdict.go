package exposure

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
)

// Verdict is the answer about all workloads of one NodePool, or of several.
type Verdict struct {
	Text       string     `json:"verdict"`       // the second line of a plan
	Exposed    int        `json:"interruptible"` // how many workloads a drain can interrupt outside the window
	AfterSetUp int        `json:"afterSetUp"`    // how many of them remain with a policy, controller.movePods and controller.gentleDrains
	Workloads  []Workload `json:"workloads"`     // all that were judged, by name
	Basis
}

// Basis says what a verdict rests on, in sentences.
type Basis struct {
	Assumed   []string `json:"assumed,omitempty"`
	Unchecked []string `json:"unchecked,omitempty"` // with one of these, the verdict is no all-clear

	AssumesSetUp bool `json:"-"` // the input has only workloads
}

// Scope says what no verdict covers.
const Scope = "A release, a crash or a preemption can still cause a gap at any hour."

// NewVerdict counts workloads. One that runs in several NodePools counts once, and needs the remedies of all.
func NewVerdict(judged []Workload, basis Basis) Verdict {
	v := Verdict{Workloads: []Workload{}, Basis: basis}
	for _, w := range slices.SortedStableFunc(slices.Values(judged), func(a, b Workload) int { return cmp.Compare(a.Name, b.Name) }) {
		if last := len(v.Workloads) - 1; last >= 0 && v.Workloads[last].Name == w.Name {
			v.Workloads[last].add(w)
		} else {
			v.Workloads = append(v.Workloads, w)
		}
	}
	v.Exposed = v.count(Workload.IsExposed)
	v.AfterSetUp = v.count(func(w Workload) bool { return w.staysExposed })
	v.Text = strings.Join(slices.Concat([]string{v.number()}, v.comparison(), v.Unchecked), " ")
	return v
}

// Join returns one verdict about several NodePools.
func Join(all ...Verdict) Verdict {
	var judged []Workload
	var basis Basis
	for _, v := range all {
		judged = append(judged, v.Workloads...)
		basis = Basis{union(basis.Assumed, v.Assumed), union(basis.Unchecked, v.Unchecked), v.AssumesSetUp}
	}
	return NewVerdict(judged, basis)
}

func (w *Workload) add(other Workload) {
	w.Drains, w.Remedies = union(w.Drains, other.Drains), union(w.Remedies, other.Remedies)
	w.Why, w.BlocksNode = cmp.Or(w.Why, other.Why), cmp.Or(w.BlocksNode, other.BlocksNode)
	w.hasPolicy = w.hasPolicy || other.hasPolicy
	w.hasBudgetHours = w.hasBudgetHours || other.hasBudgetHours
	w.isAlwaysOpen = w.isAlwaysOpen && other.isAlwaysOpen
	w.staysExposed = w.staysExposed || other.staysExposed
}

func union[T comparable](all, more []T) []T {
	all = slices.Clip(all)
	for _, one := range more {
		if !slices.Contains(all, one) {
			all = append(all, one)
		}
	}
	return all
}

// IsAllClear reports whether there is evidence that no drain can interrupt a workload outside the window.
func (v Verdict) IsAllClear() bool {
	return len(v.Workloads) > 0 && v.Exposed == 0 && len(v.Unchecked) == 0
}

func (v Verdict) count(is func(Workload) bool) (n int) {
	for _, w := range v.Workloads {
		if is(w) {
			n++
		}
	}
	return n
}

func (v Verdict) hasWindow() bool { return v.count(func(w Workload) bool { return w.hasPolicy }) > 0 }

func (v Verdict) number() string {
	all, when := human.Count(len(v.Workloads), "workload"), "outside the window"
	if !v.hasWindow() {
		when = "at any hour"
	}
	switch {
	case len(v.Workloads) == 0:
		return "No workload was found, so none was checked for gaps."
	case v.count(func(w Workload) bool { return !w.isAlwaysOpen }) == 0:
		return "The window never closes, so every gap lies inside it."
	case v.Exposed > 0:
		return fmt.Sprintf("Drains can interrupt %d of %s %s.", v.Exposed, all, when)
	case !v.IsAllClear():
		return fmt.Sprintf("It is not known whether drains can interrupt a workload %s.", when)
	case !v.hasWindow() && v.count(func(w Workload) bool { return w.hasBudgetHours }) > 0:
		when = "outside the hours that disruption budgets leave open"
	}
	return fmt.Sprintf("Drains can interrupt none of %s %s.", all, when)
}

// comparison tells people who have no policy yet what they would gain.
func (v Verdict) comparison() []string {
	alone := v.count(func(w Workload) bool { return w.isExposedAlone })
	switch {
	case v.AssumesSetUp && alone > v.Exposed:
		return []string{fmt.Sprintf("Without tasuki: %d.", alone)}
	case v.Exposed > 0 && !v.hasWindow():
		return []string{fmt.Sprintf("The README's set-up would leave %d.", v.AfterSetUp)}
	}
	return nil
}
