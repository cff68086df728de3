package exposure

import (
	"cmp"
	"fmt"
	"slices"
)

// Outcome says how a verdict counts a workload.
type Outcome string

// The outcomes that are counted.
const (
	Safe      Outcome = "safe"
	Accepted  Outcome = "accepted"
	NotJudged Outcome = "notJudged"
	Exposed   Outcome = "exposed"
)

// The outcomes that change no exit code.
const (
	Job         Outcome = "job"
	DaemonSet   Outcome = "daemonSet"
	OtherNodes  Outcome = "otherNodes"
	NoReplicas  Outcome = "noReplicas"
	UnknownKind Outcome = "unknownKind"

	LeftToCluster Outcome = "leftToCluster"
)

// severity is -1 for an outcome that is not counted.
func (o Outcome) severity() int {
	return slices.Index([]Outcome{Safe, Accepted, NotJudged, Exposed}, o)
}

// Source says where the files have an object.
type Source struct {
	File     string `json:"file,omitempty"`
	Line     int    `json:"line,omitempty"`
	Template string `json:"template,omitempty"` // as Helm's comment "# Source:" names it
}

// String is empty for an object of a cluster.
func (s Source) String() string {
	switch {
	case s.File == "", s.File == "stdin" && s.Template != "":
		return s.Template
	case s.Template == "":
		return fmt.Sprintf("%s:%d", s.File, s.Line)
	}
	return fmt.Sprintf("%s:%d (%s)", s.File, s.Line, s.Template)
}

// Workload is the answer about one workload.
type Workload struct {
	Name string `json:"workload"`
	// safe, exposed, accepted or notJudged. If it is not counted: job, daemonSet, otherNodes, noReplicas, unknownKind or leftToCluster.
	Outcome     Outcome  `json:"outcome"`
	Source      Source   `json:"source,omitzero"`       // omitted in a cluster
	ReplicaSets []string `json:"replicaSets,omitempty"` // through which an owner such as a Rollout has its pods

	Proofs   []Proof  `json:"proofs,omitempty"`   // that it is safe: noDrain, handOver, budget, turns, label, hold or spread
	Drains   []Drain  `json:"drains,omitempty"`   // that can interrupt it outside the window; omitted if none can
	Why      string   `json:"why,omitempty"`      // a drain takes its last ready pod, or it has no proof
	Remedies []Remedy `json:"remedies,omitempty"` // it needs all of them

	OnlyBySpot bool `json:"onlyBySpot,omitempty"` // it has a proof against every drain but a spot notice

	// It has a proof once no other workload blocks a node of its NodePool until that node expires.
	OnlyByBlocker bool `json:"onlyByBlockedNode,omitempty"`

	PastGaps []PastGap `json:"pastGaps,omitempty"` // of a safe workload: its gaps outside the window in the last 30 days

	MissingRight    string `json:"missingRight,omitempty"`    // without which this account cannot judge it
	AcceptedBecause string `json:"acceptedBecause,omitempty"` // the value of noderotation.io/accept-gaps

	NeedsGentleDrains bool   `json:"needsGentleDrains,omitempty"` // only controller.gentleDrains keeps it from having gaps
	BlocksNode        string `json:"blocksNode,omitempty"`        // why its pods would hold up a drain; only if no forecast has them
	// A Service whose load balancer has these pods as targets, while they have neither a readiness gate nor minReadySeconds.
	HastyBehind string `json:"unguardedLoadBalancer,omitempty"`
	// The field manager with which kubectl has opted the workload out of hand-overs. Flux erases what that manager has set.
	ErasedByFlux string `json:"optOutErasedByFlux,omitempty"`
	// A Service of this single replica, which has neither a probe nor minReadySeconds.
	UnprobedBehind string `json:"serviceWithoutProbe,omitempty"`
	// Which drainers of its nodes leave its pods less than their grace period, and what happens then. That fails no check.
	CutShort string `json:"gracePeriodCutShort,omitempty"`

	// Only for a job: finishJobs lets it finish. Or why it needs longer than that waits, whether the policy has the field or not.
	Finishes      bool   `json:"finishes,omitempty"`
	OutlastsLimit string `json:"outlastsLimit,omitempty"`
	// Only for a job within that limit: for which other pod a drain can end it nevertheless.
	Yields string `json:"yields,omitempty"`

	missingGateLabel                        string
	holdsNode, runsElsewhere, isDown        bool
	hasPolicy, hasBudgetHours, isAlwaysOpen bool
	isExposedAlone, staysExposed            bool // without tasuki, and with the README's set-up
	staysExposedOnDemand                    bool // with that set-up, also if no node were a spot node
	staysExposedItself                      bool // the same, also if no other workload blocked a node

	blocker     string // the object that keeps a drain of its node from ending
	unblockedBy Action // the remedy that ends this
	stuckBudget string // the only reason why it is not judged

	// ifEdited has the remedies with an edit by the owner, if Remedies lets the platform team do without that.
	ifEdited []Remedy
}

// IsExposed reports whether a drain can interrupt the workload outside the window. Its owner may have accepted that.
func (w Workload) IsExposed() bool { return len(w.Drains) > 0 }

// WithoutProof returns the answer about something to which no proof applies.
func WithoutProof(s Subject, outcome Outcome, why string) Workload {
	w := Workload{Name: s.Name, Source: s.Source, Outcome: outcome, Why: why}
	return w.accept(s.Acceptance)
}

func (w Workload) accept(reason string) Workload {
	if reason == "" || w.Outcome.severity() < Accepted.severity() {
		return w
	}
	w.Outcome = Accepted
	w.AcceptedBecause = reason
	w.MissingRight = ""
	w.Remedies = nil
	w.OnlyByBlocker = false
	w.isExposedAlone, w.staysExposed = false, false
	return w
}

// joinedWith returns one answer about a workload that has two NodePools or two roles. The worse outcome counts.
func (w Workload) joinedWith(other Workload) Workload {
	isNearer := other.Outcome == w.Outcome && w.runsElsewhere && !other.runsElsewhere
	if other.Outcome.severity() > w.Outcome.severity() || isNearer || (w.Finishes && !other.Finishes) {
		w, other = other, w
	}
	if w.Outcome == other.Outcome {
		w.Proofs = union(w.Proofs, other.Proofs)
		w.Drains = union(w.Drains, other.Drains)
		w.Remedies, w.ifEdited = joinRemedies(w, other)
		w.NeedsGentleDrains = w.NeedsGentleDrains || other.NeedsGentleDrains
	}
	w.OnlyByBlocker = (w.OnlyByBlocker || other.OnlyByBlocker) && !w.hasOwnRisk() && !other.hasOwnRisk()
	w.staysExposedItself = w.staysExposedItself || other.staysExposedItself
	if w.unblockedBy == noRemedy {
		w.blocker, w.unblockedBy = other.blocker, other.unblockedBy
	}
	w.OnlyBySpot = w.OnlyBySpot && (other.OnlyBySpot || other.Outcome.severity() <= Safe.severity())
	w.staysExposedOnDemand = w.staysExposedOnDemand || other.staysExposedOnDemand
	w.Finishes, w.OutlastsLimit = w.Finishes && other.Finishes, cmp.Or(w.OutlastsLimit, other.OutlastsLimit)
	w.Yields = cmp.Or(w.Yields, other.Yields)
	w.CutShort = cmp.Or(w.CutShort, other.CutShort)
	w.BlocksNode = cmp.Or(w.BlocksNode, other.BlocksNode)
	w.holdsNode = w.holdsNode || other.holdsNode
	w.hasPolicy = w.hasPolicy || other.hasPolicy
	w.hasBudgetHours = w.hasBudgetHours || other.hasBudgetHours
	w.isAlwaysOpen = w.isAlwaysOpen && other.isAlwaysOpen
	w.staysExposed = w.staysExposed || other.staysExposed
	return w
}

// joinRemedies leaves out what the platform team would do only to spare the owner an edit, if another NodePool needs that edit anyway.
func joinRemedies(a, b Workload) (remedies, ifEdited []Remedy) {
	remedies = union(a.Remedies, b.Remedies)
	if a.ifEdited == nil && b.ifEdited == nil {
		return remedies, nil
	}
	ifEdited = union(a.remediesIfEdited(), b.remediesIfEdited())
	isFurtherEdit := func(r Remedy) bool { return r.isEdit() && !slices.Contains(remedies, r) }
	if slices.ContainsFunc(ifEdited, isFurtherEdit) {
		return remedies, ifEdited
	}
	return ifEdited, nil
}

func (w Workload) remediesIfEdited() []Remedy {
	if w.ifEdited == nil || len(w.Remedies) == 0 {
		return w.Remedies
	}
	return w.ifEdited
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
