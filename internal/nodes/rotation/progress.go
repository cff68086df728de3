package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Progress tells people how far a Rotation has come. The comments of the fields that are
// in the JSON output are also the descriptions in its published schema.
type Progress struct {
	NodeClaim string `json:"nodeClaim"`
	Node      string `json:"node,omitempty"`
	Surge     string `json:"-"` // the NodeClaim that takes over; empty until it is known
	Phase     Phase  `json:"phase"`
	Mode      string `json:"mode"` // surge or forceful-fallback

	// When the phase began. Empty in the phase finish.
	Since time.Time `json:"since,omitzero"`
	// When the phase ends at the latest: readyTimeout ends a surge, and the terminationGracePeriod of
	// the NodeClaim ends a drain. Empty if nothing limits the phase.
	Until   time.Time `json:"until,omitzero"`
	StuckAt time.Time `json:"stuckAt,omitzero"` // when the drain counts as stuck

	WaitsFor string    `json:"waitsFor"`
	Pods     []string  `json:"pods"` // pods that still have to leave the draining node
	Blockers []Blocker `json:"holds"`
}

// Blocker is an object that delays a rotation.
type Blocker struct {
	Kind  string `json:"kind"`
	Name  string `json:"name"` // with the namespace, if the object has one
	Why   string `json:"why"`
	Owner string `json:"owner,omitempty"` // the workload of a pod

	ends bool // a job that must not be evicted, but ends by itself
}

func (b Blocker) String() string {
	if b.Owner != "" {
		return fmt.Sprintf("%s %s of %s: %s", b.Kind, b.Name, b.Owner, b.Why)
	}
	return b.Kind + " " + b.Name + ": " + b.Why
}

// Evidence is extra data for explanations. Decide does not use it. If it is empty, a Progress shows
// fewer Blockers.
type Evidence struct {
	Conditions map[string][]Condition // conditions that are not True, by the name of the NodeClaim
}

// Condition is a condition of a NodeClaim that is not True.
type Condition struct{ Type, Status, Reason, Message string }

func (c Condition) String() string {
	text := "not " + c.Type
	if c.Status == "Unknown" {
		text = c.Type + " is not known yet"
	}
	if c.Reason != "" && c.Reason != c.Type {
		text += ", " + c.Reason
	}
	if c.Message != "" && c.Message != c.Reason {
		text += ": " + c.Message
	}
	return text
}

// describeRotation describes the rotation. The decision must be the one for this rotation and this time.
func describeRotation(r *Underway, d Decision, e Evidence, now time.Time) *Progress {
	out := &Progress{NodeClaim: r.Claim, Phase: PhaseFinish, Mode: r.Mode, Surge: r.SurgeClaim, WaitsFor: d.Reason.Message, Pods: []string{}, Blockers: []Blocker{}}
	c, p := r.Old, r.Pool.Governance.Policy
	if c == nil && d.Reason.Code == ReasonVerifying {
		out.Phase, out.Until = PhaseVerify, d.Reason.Until
		out.Since, _ = r.DrainEnded.Past(now)
		return out
	}
	if c == nil || p == nil {
		if out.WaitsFor == "" {
			out.WaitsFor = "the NodeClaim is gone; tasuki removes what the rotation has left"
		}
		return out
	}
	out.Node = c.NodeName
	switch d.Reason.Code {
	case ReasonAwaitingHooks:
		out.Phase, out.Since, out.Until = PhaseHooks, d.Reason.Since, d.Reason.Until
	case ReasonAwaitingDrain:
		out.describeDrain(r, e, now)
	case "", ReasonFinishing:
		out.WaitsFor = "the attempt has ended; tasuki removes what it has left"
	default:
		out.describeSurge(r, e, now)
	}
	return out
}

// activeRotations returns the rotation of a NodeClaim, the reason why it has not ended yet, and all other rotations under way. If the NodeClaim
// has no rotation, the first rotation of the pool is returned instead.
func (s *Snapshot) activeRotations(claim string, e Evidence, now time.Time) (first *Progress, why Reason, others []Progress) {
	others = []Progress{}
	for _, r := range s.Underway(s.Rotations(), now) {
		d := r.Decide()
		active := describeRotation(r, d, e, now)
		if first == nil || active.NodeClaim == claim {
			if first != nil {
				others = append(others, *first)
			}
			first, why = active, active.reason(d)
			continue
		}
		others = append(others, *active)
	}
	return first, why, others
}

// DescribeRotations describes the rotations under way.
func (s *Snapshot) DescribeRotations(e Evidence, now time.Time) []Progress {
	first, _, others := s.activeRotations("", e, now)
	if first == nil {
		return nil
	}
	return append([]Progress{*first}, others...)
}

func (r *Progress) describeSurge(of *Underway, e Evidence, now time.Time) {
	s, c := of.Pool, of.Old
	r.Phase, r.Since = PhaseSurge, cmp.Or(c.startedAt(now), now)
	r.Until = r.Since.Add(s.Governance.Policy.ReadyTimeout)
	if r.WaitsFor == "" {
		_, r.WaitsFor = of.surgeHost()
	}
	placeholder := of.Placeholder
	if placeholder == nil {
		return
	}
	if w := placeholder.Waiting; placeholder.NodeName == "" && w.Applies() {
		r.Blockers = append(r.Blockers, Blocker{Kind: "Pod", Name: placeholder.Name, Why: string(w.Code) + ": " + w.Message})
	}
	if host := s.claimOnNode(placeholder.NodeName); host != nil {
		r.Blockers = append(r.Blockers, e.startupBlockers(host)...)
		return
	}
	launched := false
	for i := range s.NodeClaims {
		if o := &s.NodeClaims[i]; o.Name != c.Name && o.createdDuring(r.Since) && o.Deleting.IsZero() {
			launched = true
			r.Blockers = append(r.Blockers, e.startupBlockers(o)...)
		}
	}
	if !launched && placeholder.NodeName == "" {
		why := "Karpenter has created no NodeClaim since " + formatTime(r.Since)
		if placeholder.Launch != "" {
			why += ": " + placeholder.Launch
		}
		r.Blockers = append(r.Blockers, Blocker{Kind: string(KindNodePool), Name: s.NodePool.Name, Why: why})
	}
}

// startupBlockers returns at most one Blocker, with every condition that a new NodeClaim does not meet yet.
func (e Evidence) startupBlockers(c *NodeClaim) []Blocker {
	var missing []string
	for _, cond := range e.Conditions[c.Name] {
		if cond.Type == "Launched" || cond.Type == "Registered" || cond.Type == "Initialized" {
			missing = append(missing, cond.String())
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return []Blocker{{Kind: string(KindNodeClaim), Name: c.Name, Why: strings.Join(missing, "; ")}}
}

func (r *Progress) describeDrain(of *Underway, e Evidence, now time.Time) {
	s, c := of.Pool, of.Old
	r.Phase, r.Since = PhaseDrain, c.Deleting
	if c.Deleting.IsZero() {
		r.Since, _ = of.DrainBegan.Past(now)
		if r.WaitsFor == "" {
			r.WaitsFor = "the deletion of the NodeClaim is what the controller writes next"
		}
		return
	}
	r.StuckAt = c.Deleting.Add(LongestDrain(c.GracePeriod))
	if c.GracePeriod != nil {
		r.Until = c.Deleting.Add(*c.GracePeriod)
	}
	pods := s.podsToEvict(c.NodeName)
	for _, pod := range pods {
		r.Pods = append(r.Pods, pod.Namespace+"/"+pod.Name)
	}
	r.Blockers = append(r.Blockers, evictionBlockers(pods, s.Budgets, now)...)
	if s.BudgetsUnread {
		r.Blockers = append(r.Blockers, Blocker{Kind: "PodDisruptionBudget", Name: "*", Why: "you may not read PodDisruptionBudgets, so tasuki cannot say whether they are in the way"})
	}
	if len(pods) > 0 {
		return
	}
	for _, cond := range e.Conditions[c.Name] {
		if cond.Type == "Drained" || cond.Type == "VolumesDetached" || cond.Type == "InstanceTerminating" {
			r.Blockers = append(r.Blockers, Blocker{Kind: string(KindNodeClaim), Name: c.Name, Why: cond.String()})
		}
	}
}

// reason returns why the rotation has not ended yet.
func (r *Progress) reason(d Decision) Reason {
	out := Reason{Code: d.Reason.Code, Message: r.WaitsFor, Until: r.Until}
	switch {
	case !d.Reason.Applies():
		out.Code = ReasonFinishing
	case d.Reason.Code == ReasonFrozen, d.Reason.Code == ReasonDisruptionBudget:
		out.Message = fmt.Sprintf("%s; the surge is held, and given up at %s", d.Reason.Message, formatTime(r.Until))
	}
	if r.Phase == PhaseVerify && !r.Until.IsZero() {
		out.Message += "; if they do not recover by then, tasuki freezes the pool"
	}
	if len(r.Blockers) > 0 {
		out.Message += "; " + joinBlockers(r.Blockers)
	}
	return out
}

// Budget is a PodDisruptionBudget, as far as it matters to an eviction.
type Budget struct {
	Namespace, Name string

	Pods      []string // names of the pods that it selects
	Allowed   int      // status.disruptionsAllowed
	Healthy   int      // status.currentHealthy
	Desired   int      // status.desiredHealthy
	Unhealthy bool     // unhealthyPodEvictionPolicy is AlwaysAllow
	Stale     bool     // status.observedGeneration is not the current generation
}

// selects reports whether the budget is about the pod.
func (b Budget) selects(pod *corev1.Pod) bool {
	return b.Namespace == pod.Namespace && slices.Contains(b.Pods, pod.Name)
}

// blocksEviction reports whether the eviction API would refuse to evict the pod because of this budget.
func (b Budget) blocksEviction(pod *corev1.Pod) bool {
	if !IsReady(pod) && (b.Unhealthy || b.Desired > 0 && b.Healthy >= b.Desired) {
		return false
	}
	return b.Stale || b.Allowed <= 0
}

// evictionBlockers returns why these pods do not leave their node: first the PodDisruptionBudgets, then the
// pods that have a reason of their own.
func evictionBlockers(pods []*corev1.Pod, budgets []Budget, now time.Time) []Blocker {
	var fromPods, fromBudgets []Blocker
	protected := map[string][]string{} // pods by the name of the budget that blocks their eviction
	for _, pod := range pods {
		name := pod.Namespace + "/" + pod.Name
		owner := ""
		if w, ok := workloadOf(pod); ok {
			owner = w.String()
		}
		block := func(why string) {
			fromPods = append(fromPods, Blocker{Kind: "Pod", Name: name, Why: why, Owner: owner})
		}
		var selecting []string
		blocked := false
		for _, b := range budgets {
			if b.selects(pod) {
				selecting = append(selecting, b.Namespace+"/"+b.Name)
				blocked = b.blocksEviction(pod)
			}
		}
		switch {
		case pod.DeletionTimestamp != nil && len(pod.Finalizers) > 0:
			block("it terminates, and its finalizers hold it: " + strings.Join(pod.Finalizers, ", "))
		case pod.DeletionTimestamp != nil:
			block("it terminates, and has until " + formatTime(pod.DeletionTimestamp.Time))
		case hasDoNotDisrupt(pod, now):
			block(fmt.Sprintf("it carries %s=%s, so Karpenter does not evict it", AnnotationDoNotDisrupt, pod.Annotations[AnnotationDoNotDisrupt]))
			fromPods[len(fromPods)-1].ends = canEnd(pod) || !protectedUntil(pod, now).IsZero()
		case pod.Status.Phase == corev1.PodPending: // the eviction API ignores budgets for it
		case len(selecting) > 1:
			block("PodDisruptionBudgets " + strings.Join(selecting, " and ") + " select it, and the eviction API refuses a pod of more than one")
		case blocked:
			protected[selecting[0]] = append(protected[selecting[0]], name)
		}
	}
	for _, b := range budgets {
		name := b.Namespace + "/" + b.Name
		if names := protected[name]; len(names) > 0 {
			fromBudgets = append(fromBudgets, Blocker{Kind: "PodDisruptionBudget", Name: name, Why: fmt.Sprintf("it allows no disruption (%d of %d healthy pods that it wants), and protects %s", b.Healthy, b.Desired, strings.Join(names, ", "))})
		}
	}
	slices.SortFunc(fromBudgets, func(a, b Blocker) int { return strings.Compare(a.Name, b.Name) })
	return append(fromBudgets, fromPods...)
}

// hasDoNotDisrupt reports whether the pod asks Karpenter not to evict it. The value of the annotation is
// "true", or a duration that begins with the start of the pod.
func hasDoNotDisrupt(pod *corev1.Pod, now time.Time) bool {
	value := pod.Annotations[AnnotationDoNotDisrupt]
	duration, err := time.ParseDuration(value)
	return value == "true" || err == nil && duration > 0 && (pod.Status.StartTime == nil || now.Before(pod.Status.StartTime.Add(duration)))
}

// protectedUntil returns when do-not-disrupt ends on a pod, or the zero time if it does not end by itself.
func protectedUntil(pod *corev1.Pod, now time.Time) time.Time {
	duration, err := time.ParseDuration(pod.Annotations[AnnotationDoNotDisrupt])
	if err != nil || pod.Status.StartTime == nil || !hasDoNotDisrupt(pod, now) {
		return time.Time{}
	}
	return pod.Status.StartTime.Add(duration)
}
