package exposure

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
)

// Verdict is the answer about all workloads of one NodePool, or of several. Each of them is in one of its three lists.
type Verdict struct {
	Text       string `json:"verdict"`       // the second line of a plan
	Exposed    int    `json:"interruptible"` // how many workloads a drain can interrupt outside the window, without the accepted ones
	AfterSetUp int    `json:"afterSetUp"`    // how many of them remain with a policy of tasuki init and controller.gentleDrains; on other nodes, with the chart
	OnlyBySpot int    `json:"onlyBySpot"`    // how many of the interruptible ones only a spot notice can interrupt
	Safe       int    `json:"safe"`          // how many have a proof
	Accepted   int    `json:"accepted"`      // how many have noderotation.io/accept-gaps instead, or are accepted by --accept-spot

	// How many further interruptible ones have a proof once no other workload blocks a node.
	OnlyByBlocker int `json:"onlyByBlockedNode,omitempty"`

	Scope string `json:"scope,omitempty"` // whose drains it covers

	Workloads  []Workload `json:"workloads"`            // all that are safe, exposed or accepted, by name
	NotJudged  []Workload `json:"notJudged,omitempty"`  // with one of these, the verdict is no all-clear
	NotCounted []Workload `json:"notCounted,omitempty"` // these change no exit code
	Basis
}

// Basis says what a verdict rests on, in sentences.
type Basis struct {
	Assumed   []string `json:"assumed,omitempty"`
	Unchecked []string `json:"unchecked,omitempty"` // with one of these, the verdict is no all-clear

	Namespace string `json:"namespace,omitempty"` // the verdict is only about the workloads of this one

	HeldNodes   HeldNodes     `json:"moveInWindow,omitzero"` // omitted if it keeps no node, and would keep none
	Jobs        JobTerms      `json:"finishJobs,omitzero"`   // omitted if no NodePool has a Job
	AwaitedJobs []AwaitedJobs `json:"awaitedJobs,omitempty"` // by the drains that are under way

	AssumesSetUp   bool `json:"-"` // the input has only workloads
	IsOfOtherNodes bool `json:"-"` // the verdict is only about nodes that no NodePool owns
}

// scope says whose drains a verdict covers, and what it does not cover.
func (b Basis) scope() string {
	if b.IsOfOtherNodes {
		return "A release, a crash or a preemption can still cause a gap at any hour."
	}
	return "In NodePools, this covers the drains of Karpenter and tasuki. kubectl drain, a release, a crash or a preemption can still cause a gap at any hour."
}

// NewVerdict counts workloads. One that can run in several NodePools counts once, and needs the remedies of all.
func NewVerdict(all []Workload, basis Basis) Verdict {
	v := Verdict{Workloads: make([]Workload, 0, len(all)), Scope: basis.scope(), Basis: basis}
	for _, w := range joinByName(all) {
		switch w.Outcome {
		case Safe, Exposed, Accepted:
			v.Workloads = append(v.Workloads, w)
		case NotJudged:
			v.NotJudged = append(v.NotJudged, w)
		default:
			v.NotCounted = append(v.NotCounted, w)
		}
	}
	v.Exposed = count(v.Workloads, Exposed.isOf)
	v.OnlyBySpot = count(v.Workloads, Workload.isExposedOnlyBySpot)
	v.OnlyByBlocker = count(v.Workloads, Workload.isExposedOnlyByBlocker)
	v.Safe = count(v.Workloads, Safe.isOf)
	v.Accepted = count(v.Workloads, Accepted.isOf)
	v.AfterSetUp = count(v.Workloads, func(w Workload) bool { return w.staysExposed })
	if len(v.NotJudged) > 0 {
		// Scripts that know only Unchecked must not see an all-clear.
		v.Unchecked = append(slices.Clip(v.Unchecked), "No proof was possible for "+human.Some(namesOf(v.NotJudged), 3)+".")
	}
	v.Text = strings.Join(append([]string{v.Headline()}, v.Unchecked...), " ")
	return v
}

// joinByName keeps the jobs of an owner apart from its other pods.
func joinByName(all []Workload) []Workload {
	positions := map[string][]int{}
	for i, w := range all {
		key := w.Name
		if w.Outcome == Job {
			key += " jobs"
		}
		positions[key] = append(positions[key], i)
	}
	joined := make([]Workload, len(positions))
	for n, key := range slices.Sorted(maps.Keys(positions)) {
		joined[n] = all[positions[key][0]]
		for _, i := range positions[key][1:] {
			joined[n] = joined[n].joinedWith(all[i])
		}
	}
	return joined
}

// Join returns one verdict about several NodePools.
func Join(all ...Verdict) Verdict {
	if len(all) == 1 && all[0].Text != "" {
		return all[0]
	}
	var lists [][]Workload
	basis := Basis{IsOfOtherNodes: len(all) > 0}
	for _, v := range all {
		lists = append(lists, v.Workloads, v.NotJudged, v.NotCounted)
		basis = Basis{
			Assumed: union(basis.Assumed, v.Assumed), Unchecked: union(basis.Unchecked, v.givenBasis().Unchecked), HeldNodes: basis.HeldNodes.Plus(v.HeldNodes),
			Jobs: basis.Jobs.Plus(v.Jobs), AwaitedJobs: slices.Concat(basis.AwaitedJobs, v.AwaitedJobs),
			Namespace: v.Namespace, AssumesSetUp: v.AssumesSetUp, IsOfOtherNodes: basis.IsOfOtherNodes && v.IsOfOtherNodes,
		}
	}
	return NewVerdict(slices.Concat(lists...), basis)
}

// givenBasis returns the basis as NewVerdict has got it, without its last sentence about NotJudged.
func (v Verdict) givenBasis() Basis {
	if len(v.NotJudged) > 0 {
		v.Unchecked = v.Unchecked[:len(v.Unchecked)-1]
	}
	return v.Basis
}

// In returns the verdict about the workloads of one namespace. A neighbour in another one still counts in their proofs.
func (v Verdict) In(namespace string) Verdict {
	isElsewhere := func(w Workload) bool {
		_, key, _ := strings.Cut(w.Name, " ")
		return !strings.HasPrefix(key, namespace+"/")
	}
	basis := v.givenBasis()
	basis.Namespace = namespace
	return NewVerdict(slices.DeleteFunc(slices.Concat(v.Workloads, v.NotJudged, v.NotCounted), isElsewhere), basis)
}

// IsAllClear reports whether each workload that counts is safe or accepted.
func (v Verdict) IsAllClear() bool { return !v.isEmpty() && v.Exposed == 0 && len(v.Unchecked) == 0 }

// isEmpty reports whether the input has NodePools, and nothing that runs on nodes. Then somebody has left out the workloads.
func (v Verdict) isEmpty() bool {
	found := len(v.Workloads) + len(v.NotJudged) + len(v.NotCounted) - count(v.NotCounted, UnknownKind.isOf)
	return found == 0 && !v.AssumesSetUp
}

// Unproven returns the names of the workloads that count and are not safe, and those of their ReplicaSets.
func (v Verdict) Unproven() map[string]bool {
	names := map[string]bool{}
	for _, w := range slices.Concat(v.Workloads, v.NotJudged) {
		if w.Outcome == Safe {
			continue
		}
		names[w.Name] = true
		for _, name := range w.ReplicaSets {
			names[name] = true
		}
	}
	return names
}

// ExposedTo returns the names of the workloads that a drain with one of these causes can interrupt.
func (v Verdict) ExposedTo(causes ...DrainKind) map[string]bool {
	names := map[string]bool{}
	for _, w := range v.Workloads {
		names[w.Name] = hasCause(w.Drains, causes...)
	}
	return names
}

func (o Outcome) isOf(w Workload) bool { return w.Outcome == o }

func count(all []Workload, is func(Workload) bool) (n int) {
	for _, w := range all {
		if is(w) {
			n++
		}
	}
	return n
}

func namesOf(all []Workload) (names []string) {
	for _, w := range all {
		names = append(names, w.Name)
	}
	return names
}

// Headline gives the numbers.
func (v Verdict) Headline() string {
	sentences := []string{v.Brief()}
	if len(v.NotCounted) > 0 {
		sentences = append(sentences, "Not counted: "+v.describeNotCounted()+".")
	}
	return strings.Join(sentences, " ")
}

// Doubts returns the sentences of Unchecked that are not about single workloads.
func (v Verdict) Doubts() []string { return v.givenBasis().Unchecked }

// Brief is Headline without the objects that are not counted.
func (v Verdict) Brief() string {
	sentences := append([]string{v.number()}, v.comparison()...)
	bySpot := count(v.Workloads, Workload.hasAcceptedSpot)
	if bySpot > 0 {
		sentences = append(sentences, fmt.Sprintf("A spot notice can interrupt %d, which you accept.", bySpot))
	}
	if v.Accepted > bySpot {
		sentences = append(sentences, fmt.Sprintf("Accepted: %d.", v.Accepted-bySpot))
	}
	if len(v.NotJudged) > 0 {
		sentences = append(sentences, fmt.Sprintf("Safe: %d. Not judged: %d.", v.Safe, len(v.NotJudged)))
	}
	return strings.Join(sentences, " ")
}

func (v Verdict) hasWindow() bool {
	hasPolicy := func(w Workload) bool { return w.hasPolicy }
	return v.AssumesSetUp || slices.ContainsFunc(v.Workloads, hasPolicy) || slices.ContainsFunc(v.NotJudged, hasPolicy)
}

func (v Verdict) number() string {
	proven := v.Safe + count(v.Workloads, Workload.hasAcceptedSpot)
	all := human.Count(proven+v.Exposed, "workload")
	if v.Namespace != "" {
		all += " in namespace " + v.Namespace
	}
	drains, when := "Drains", " outside the window"
	switch {
	case v.IsOfOtherNodes:
		drains, when = "The drain of one node", ""
	case !v.hasWindow():
		when = " at any hour"
	}
	switch {
	case v.isEmpty():
		return "No workload was found, so none was checked for gaps."
	case v.Exposed > 0:
		return v.describeThreats(drains, all+when)
	case !v.IsAllClear():
		return fmt.Sprintf("It is not known whether %s can interrupt a workload%s.", strings.ToLower(drains), when)
	case len(v.Workloads) == 0 && count(v.NotCounted, UnknownKind.isOf)+count(v.NotCounted, LeftToCluster.isOf) > 0:
		return "The files show no pods to judge, but their custom objects may make some."
	case len(v.Workloads) == 0:
		return "There is no workload to judge."
	case proven == 0:
		return fmt.Sprintf("%s can interrupt only accepted workloads%s.", drains, when)
	case count(v.Workloads, func(w Workload) bool { return !w.isAlwaysOpen }) == 0:
		return "The window never closes, so every gap lies inside it."
	case !v.hasWindow() && count(v.Workloads, func(w Workload) bool { return w.hasBudgetHours }) > 0:
		when = " outside the hours that disruption budgets leave open"
	}
	return fmt.Sprintf("%s can interrupt none of %s%s.", drains, all, when)
}

// describeThreats has a sentence for each kind of risk. The first one says of how many workloads.
func (v Verdict) describeThreats(drains, ofAll string) string {
	var sentences []string
	add := func(threat string, n int) {
		switch {
		case n == 0:
		case len(sentences) == 0:
			sentences = append(sentences, fmt.Sprintf("%s can interrupt %d of %s.", threat, n, ofAll))
		default:
			sentences = append(sentences, fmt.Sprintf("%s can interrupt %d more.", threat, n))
		}
	}
	add(drains, v.Exposed-v.OnlyBySpot-v.OnlyByBlocker)
	add("Only the expiry of a blocked node", v.OnlyByBlocker)
	add("Only a spot notice", v.OnlyBySpot)
	return strings.Join(sentences, " ")
}

// comparison tells people who have no policy yet what they would gain.
func (v Verdict) comparison() []string {
	alone := count(v.Workloads, func(w Workload) bool { return w.isExposedAlone })
	switch {
	case v.IsOfOtherNodes:
	case v.AssumesSetUp && alone > v.Exposed:
		return []string{fmt.Sprintf("Without tasuki: %d.", alone)}
	case v.Exposed > v.OnlyBySpot && !v.hasWindow():
		return []string{v.describeSetUp()}
	}
	return nil
}

func (v Verdict) describeNotCounted() string {
	var parts []string
	add := func(n int, noun, rest string) {
		if n > 0 {
			parts = append(parts, human.Count(n, noun)+rest)
		}
	}
	unprotected := count(v.NotCounted, Workload.isUnprotectedJob)
	add(unprotected, "running job", " that a drain can end")
	finishing := count(v.NotCounted, func(w Workload) bool { return w.Finishes })
	add(finishing, "job", " that may finish")
	jobs := "job"
	if unprotected+finishing > 0 {
		jobs = "other job"
	}
	add(count(v.NotCounted, Job.isOf)-unprotected-finishing, jobs, "")
	add(count(v.NotCounted, DaemonSet.isOf), "DaemonSet", "")
	add(count(v.NotCounted, OtherNodes.isOf), "workload", " that no NodePool takes")
	add(count(v.NotCounted, NoReplicas.isOf), "workload", " without replicas")
	add(count(v.NotCounted, UnknownKind.isOf), "custom object", "")
	add(count(v.NotCounted, LeftToCluster.isOf), "object", " left to the check of the cluster")
	return strings.Join(parts, ", ")
}

func (w Workload) isUnprotectedJob() bool { return w.Outcome == Job && len(w.Remedies) > 0 }
