package rotation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/window"
)

// Explanation says why a NodeClaim or a NodePool is not rotating now, and when it will be. The comments of
// the fields of this file are also the descriptions in the published JSON schema.
type Explanation struct {
	NodePool  string `json:"nodePool"`
	NodeClaim string `json:"nodeClaim,omitempty"` // empty if the answer is about the NodePool
	Policy    string `json:"policy,omitempty"`    // the policy that governs the NodePool

	Reason          // the most important reason
	Also   []Reason `json:"also"` // all other reasons, the most important first

	Outlook  *Outlook  `json:"outlook"`  // of the NodeClaim, or of the next candidate of the NodePool
	Rotation *Progress `json:"rotation"` // that of the NodeClaim, or the first one under way in the NodePool

	OtherRotations []Progress `json:"otherRotations"` // under way in the NodePool at the same time

	Findings []Finding `json:"findings"`
}

// startsSoon is the answer if there is no reason not to start.
var startsSoon = Reason{Code: Eligible, Message: "nothing is in the way: the controller begins within a minute, if it runs"}

// Explain answers for a NodeClaim, or for the NodePool if name is empty. It uses the same checks as Decide,
// so the first reason for a NodePool is the one that the controller reports (N-121). Unlike Decide it
// returns all reasons.
func Explain(s Snapshot, name string, e Evidence, now time.Time) Explanation {
	s.Unswept = true // marks without an anchor do not hide the reasons
	d := Decide(s, now)
	x := Explanation{NodePool: s.NodePool.Name, NodeClaim: name, Also: []Reason{}, Findings: []Finding{}}
	var why Reason // of x.Rotation
	x.Rotation, why, x.OtherRotations = s.activeRotations(name, e, now)
	for _, f := range Examine(s, now) {
		x.Findings = append(x.Findings, f.Finding())
	}
	p, c := s.Governance.Policy, s.claimNamed(name)
	var reasons []Reason
	switch {
	case p == nil:
		reasons = []Reason{d.Reason}
	case x.Rotation != nil && (c == nil || name == x.Rotation.NodeClaim):
		reasons = []Reason{why}
	case c != nil:
		reasons = s.reasonsForClaim(p, c, x.Rotation, now)
	default:
		reasons = s.reasonsForPool(p, now)
	}
	if s.LastWriteError != "" { // nothing else can end before that does
		reasons = append([]Reason{{Code: ReasonWriteFailed, Message: s.LastWriteError}}, reasons...)
	}
	if len(reasons) == 0 {
		reasons = []Reason{startsSoon}
	}
	x.Reason, x.Also = reasons[0], append(x.Also, reasons[1:]...)
	if p == nil {
		return x
	}
	x.Policy = p.Name
	if c == nil {
		c = s.nextCandidate(p, now)
	}
	if c != nil {
		x.Outlook = s.outlook(p, c, reasons, now)
	}
	return x
}

// reasonsForPool returns why the NodePool starts no rotation, in the order of the checks (N-30).
func (s *Snapshot) reasonsForPool(p *Policy, now time.Time) []Reason {
	v := s.surveyClaims(p, now)
	var reasons []Reason
	for r := range s.allReasonsNotToStart(p, v.first(), now) {
		reasons = append(reasons, s.withNumbers(p, r, now))
		if r.Code == ReasonPolicyInvalid { // reasons from the valid part of the policy would mislead
			return reasons
		}
	}
	c := s.nextCandidate(p, now)
	if v.census[Eligible] == 0 {
		r := s.whyNoCandidate(p, v, now)
		r.Until = earlierOf(r.Until, v.next)
		if c != nil && r.Code == ReasonNoCandidate {
			r.Numbers = p.ageNumbers(c, now)
		}
		return append(reasons, r)
	}
	if first := v.first(); first != nil {
		c = first
	}
	return append(reasons, s.headroomReasons(p, c, now)...)
}

// reasonsForClaim returns why a NodeClaim is not rotated while another one or none is. Reasons that only a
// change of the policy or the NodePool ends come first. The state of the NodeClaim itself comes before
// temporary reasons of the pool, because a closed window does not matter to a node that is not due.
func (s *Snapshot) reasonsForClaim(p *Policy, c *NodeClaim, active *Progress, now time.Time) []Reason {
	var reasons, temporary []Reason
	for r := range s.allReasonsNotToStart(p, c, now) {
		switch {
		case r.Code == ReasonPolicyInvalid:
			return []Reason{s.withNumbers(p, r, now)}
		case r.Code == ReasonStatic, r.Code == ReasonInfeasible:
			reasons = append(reasons, s.withNumbers(p, r, now))
		case r.Code == ReasonDisruption && active != nil: // that is the rotation under way, which has its own reason
		default:
			temporary = append(temporary, s.withNumbers(p, r, now))
		}
	}
	ahead := s.Rotations()
	standing, changes, err := s.standingOf(p, c, now, ahead...)
	if standing != Eligible {
		reasons = append(reasons, s.standingReason(p, c, standing, changes, err, now))
	}
	if active != nil {
		r := Reason{Code: ReasonOther, Message: fmt.Sprintf("NodePool %s replaces one node at a time, and NodeClaim %s is being replaced now", s.NodePool.Name, active.NodeClaim)}
		if most := p.nodesAtATime(len(s.NodeClaims)); most > 1 {
			r.Message = fmt.Sprintf("NodePool %s replaces at most %d nodes at a time, and these NodeClaims are being replaced now: %s", s.NodePool.Name, most, strings.Join(ActiveClaims(s.NodePool.Annotations), ", "))
		}
		reasons = append(reasons, r)
	}
	reasons = append(reasons, temporary...)
	if standing != Eligible {
		return reasons
	}
	first := s.surveyClaims(p, now, ahead...).first()
	if first == nil { // outside windows
		first = s.nextCandidate(p, now, ahead...)
	}
	if first != nil && compareDeadlines(first, c) < 0 {
		reasons = append(reasons, Reason{Code: ReasonNotFirst, Message: fmt.Sprintf("NodeClaim %s goes first, with %s", first.Name, first.describeDeadline())})
	}
	return append(reasons, s.headroomReasons(p, c, now)...)
}

// nextCandidate returns the eligible NodeClaim with the earliest deadline. If none is eligible, it returns
// the one with the earliest deadline of those that become eligible by themselves.
func (s *Snapshot) nextCandidate(p *Policy, now time.Time, ahead ...*Rotation) *NodeClaim {
	var eligible, waiting *NodeClaim
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		standing, changes, _ := s.standingOf(p, c, now, ahead...)
		switch {
		case standing == Eligible:
			if eligible == nil || compareDeadlines(c, eligible) < 0 {
				eligible = c
			}
		case !changes.IsZero():
			if waiting == nil || compareDeadlines(c, waiting) < 0 {
				waiting = c
			}
		}
	}
	if eligible != nil {
		return eligible
	}
	return waiting
}

// withNumbers adds the values that a reason not to start follows from.
func (s *Snapshot) withNumbers(p *Policy, r Reason, now time.Time) Reason {
	switch r.Code {
	case ReasonInfeasible:
		r.Numbers = p.Arithmetic(s.NodePool)
	case ReasonOutOfWindow:
		if next, ok := p.Windows.Next(r.Until.Add(-1)); ok && !r.Until.IsZero() {
			end := "further notice"
			if !next.End.IsZero() {
				end = formatTime(next.End)
			}
			r.Numbers = []NamedValue{{"next window", formatTime(next.Start) + " until " + end, ""}}
		}
		if r.Message == "" {
			r.Message = "no window opens in the next 400 days"
		}
	case ReasonFrozen:
		r.Message += s.urgency(p, now)
		r.Numbers = []NamedValue{{"freeze", s.NodePool.Freeze().Value, ""}}
	case ReasonCooldown:
		r.Numbers = []NamedValue{{"last-rotation-at", s.NodePool.LastRotation().Value, ""}, {"cooldownAfter", p.CooldownAfter.String(), ""}}
	case ReasonFailurePause:
		r.Numbers = []NamedValue{{"last-failure-at", s.NodePool.LastFailure().Value, ""}, {"failurePause", p.FailurePause.String(), ""}}
	}
	return r
}

// urgency says which node expires first, and when its last window opens. People who have frozen a pool want to know it.
func (s *Snapshot) urgency(p *Policy, now time.Time) string {
	c := s.earliestDeadline()
	if p == nil || c == nil {
		return ""
	}
	text := fmt.Sprintf("; Karpenter deletes NodeClaim %s at %s", c.Name, formatTime(c.deadline()))
	if last, _ := p.lastChance(c, now); now.Before(last) {
		return text + ": to replace it before, unfreeze by " + formatTime(last)
	}
	return text + ", and no window opens before that"
}

// standingReason returns why a NodeClaim is not eligible. The last arguments are the results of standingOf.
func (s *Snapshot) standingReason(p *Policy, c *NodeClaim, standing Code, changes time.Time, err error, now time.Time) Reason {
	r := Reason{Code: standing, Until: changes}
	switch standing {
	case NotDue:
		r.Message = fmt.Sprintf("it is %s old, and due past %s", now.Sub(c.Created).Truncate(time.Second), p.termsOf(c).Threshold)
		r.Numbers = p.ageNumbers(c, now)
	case Backoff:
		failed, _ := c.FailedAt().Past(now) // with an error the standing would be Unreadable
		r.Message = fmt.Sprintf("attempt %d failed at %s, and the next one may start at %s", c.retryCount(), formatTime(failed), formatTime(changes))
		if why := c.LastError(); why != "" {
			r.Message += "; it failed because " + why
		}
		r.Numbers = []NamedValue{
			{"failed-at", formatTime(failed), ""}, {"retry-count", strconv.Itoa(c.retryCount()), ""},
			{"backoff", changes.Sub(failed).String(), fmt.Sprintf("retryBackoff %s, doubled with each failure to at most %d times, within the window", p.RetryBackoff, 1<<(backoffSteps-1))},
		}
	case Never:
		r.Message = "its expireAfter is Never, and the policy has no ageThreshold"
	case NotReady:
		r.Message = "it is not Ready, and left to Karpenter's repair or expiry"
		if _, registered := s.Nodes[c.NodeName]; !registered {
			r.Message = "its Node has not registered"
		}
	case OptedOut:
		r.Message = fmt.Sprintf("Node %s carries %s=true, which somebody has put there", c.NodeName, AnnotationDoNotDisrupt)
	case Deleting:
		r.Message = "it is being deleted since " + formatTime(c.Deleting)
	case InFlight:
		r.Message = "it is in state " + c.rotationState() + " without a rotation that owns it: the controller's next pass fails the attempt"
	case Expired:
		r.Message = "Karpenter's expiry took it before its surge was ready"
	case DrainBlocked, WorkloadAtRisk:
		r.Message = s.whyNotDrain(p, c, now, s.Rotations()...).Message
	case Unreadable:
		r.Message = err.Error()
	}
	return r
}

// ageNumbers returns the age of a NodeClaim and the age from which it is due.
func (p *Policy) ageNumbers(c *NodeClaim, now time.Time) []NamedValue {
	due, rotates := p.dueAfter(c)
	if !rotates {
		return nil
	}
	t := p.termsOf(c)
	return []NamedValue{
		{"age of " + c.Name, now.Sub(c.Created).Truncate(time.Second).String(), ""},
		{"ageThreshold (A)", t.Threshold.String(), p.thresholdFormula(c.ExpireAfter, t)},
		{"due past", formatTime(due), ""},
	}
}

// headroomReasons returns one reason if the limits of the NodePool leave no room for the surge, else none.
func (s *Snapshot) headroomReasons(p *Policy, c *NodeClaim, now time.Time) []Reason {
	f, short := s.headroomFinding(p, c)
	if !short || p.mustSkipSurge(c, now) {
		return nil
	}
	return []Reason{{Code: ReasonInsufficientHeadroom, Message: f.String(), Numbers: f.Numbers}}
}

// Outlook says when a NodeClaim is due, when it expires, and when it is expected to be rotated.
type Outlook struct {
	NodeClaim string    `json:"nodeClaim"`
	Node      string    `json:"node,omitempty"`
	Created   time.Time `json:"created"`
	Due       time.Time `json:"due,omitzero"`      // from then on it may be rotated
	Drifted   time.Time `json:"drifted,omitzero"`  // since when it differs from its NodePool or from the machine image
	Deadline  time.Time `json:"deadline,omitzero"` // when Karpenter expires it
	Latest    time.Time `json:"latest,omitzero"`   // a rotation that starts by then ends before the deadline

	// How many windows are left for its rotation. Windows that open before a known reason ends do not count.
	Chances int      `json:"chances"`
	Windows []Window `json:"windows"` // the first of these windows

	Start time.Time `json:"start,omitzero"` // when the forecast starts its rotation
	Mode  string    `json:"mode,omitempty"` // of that rotation
	Lost  string    `json:"lost,omitempty"` // the reason, if the forecast does not rotate it before it expires
}

// Window is one opening of a maintenance window. A start or end that is not known is omitted.
type Window struct {
	Start time.Time `json:"start,omitzero"`
	End   time.Time `json:"end,omitzero"`
}

const maxWindowsInOutlook = 3

func (s *Snapshot) outlook(p *Policy, c *NodeClaim, reasons []Reason, now time.Time) *Outlook {
	o := &Outlook{NodeClaim: c.Name, Node: c.NodeName, Created: c.Created, Drifted: c.Drifted, Windows: []Window{}}
	t := p.termsOf(c)
	starts := p.canStart(s.NodePool)
	if due, rotates := p.dueAfter(c); rotates && starts {
		o.Due = due
	}
	if !t.Expires {
		return o
	}
	o.Deadline = c.deadline()
	o.Latest = o.Deadline.Add(-t.TRot)
	from := laterOf(now, o.Due)
	for _, r := range reasons {
		if r.Code != ReasonOutOfWindow {
			from = laterOf(from, r.Until.Truncate(time.Second)) // NotDue ends a nanosecond after Due
		}
	}
	if c.Deleting.IsZero() && starts {
		for _, w := range p.Windows.Between(from, o.Latest) {
			if o.Chances++; o.Chances <= maxWindowsInOutlook {
				o.Windows = append(o.Windows, Window(w))
			}
		}
		if p.Measure.Continuous { // the window period of a window without end is one tick (N-14)
			o.Chances = max(0, floorDiv(o.Latest.Sub(from), window.Tick))
		}
	}
	for _, r := range Forecast(*s, now, laterOf(now, o.Deadline).Add(time.Second)) {
		if r.NodeClaim != c.Name {
			continue
		}
		if o.Lost = r.Lost; r.Lost == "" {
			o.Start, o.Mode = r.Start, r.Mode
		}
		break
	}
	return o
}

// HeldUpNode is a node whose drain would be held up by its pods now.
type HeldUpNode struct {
	NodeClaim string    `json:"nodeClaim"`
	Node      string    `json:"node"`
	Due       time.Time `json:"due,omitzero"` // from then on it may be rotated
	Blockers  []Blocker `json:"holds"`
}

// HeldUpNodes returns the nodes that are due before a time, and that their pods would hold up now. Their owners can be asked
// early.
func HeldUpNodes(s Snapshot, now, to time.Time) []HeldUpNode {
	held := []HeldUpNode{}
	for _, c := range slices.SortedFunc(slices.Values(s.NodeClaims), func(a, b NodeClaim) int { return compareDeadlines(&a, &b) }) {
		due, rotates := s.Governance.Policy.dueAfter(&c)
		if !rotates || due.After(to) || !c.Deleting.IsZero() {
			continue
		}
		if blockers := s.blockersOf(s.Governance.Policy, &c, now); len(blockers) > 0 {
			held = append(held, HeldUpNode{c.Name, c.NodeName, due, blockers})
		}
	}
	return held
}

// Overview is the state of a NodePool in one row of a table.
type Overview struct {
	NodePool string `json:"nodePool"`
	Policy   string `json:"policy,omitempty"`

	Reason string `json:"reason"` // why no rotation starts, or what the rotation under way waits for
	Detail string `json:"detail,omitempty"`

	WindowOpen bool      `json:"windowOpen"`
	Window     Window    `json:"window"` // the open window, or else the next one
	Frozen     time.Time `json:"frozenUntil,omitzero"`

	Census   Census    `json:"census"`   // the number of NodeClaims by their reason
	Rotation *Progress `json:"rotation"` // the first one under way
	Last     *Result   `json:"last"`

	OtherRotations []Progress `json:"otherRotations"` // under way at the same time

	// Whether the reason stays until somebody changes something.
	NeedsPerson bool `json:"needsPerson"`

	Wake time.Time `json:"wake,omitzero"` // when this answer can change by itself
}

// Result is how the last rotation of a NodePool ended.
type Result struct {
	Outcome Outcome   `json:"outcome"` // success, failure or notRecovered
	At      time.Time `json:"at"`
}

// needsPerson are the reasons that do not end by themselves.
var needsPerson = []Code{
	ReasonWriteFailed, ReasonOtherController, ReasonPolicyConflict, ReasonPolicyInvalid, ReasonInfeasible, ReasonInsufficientHeadroom, DrainBlocked,
}

// Summarize returns the overview of a NodePool.
func Summarize(s Snapshot, e Evidence, now time.Time) Overview {
	s.Unswept = true // as in Explain
	d := Decide(s, now)
	o := Overview{
		NodePool: s.NodePool.Name, Reason: string(d.Reason.Code), Detail: d.Reason.Message, WindowOpen: d.Gauges.WindowOpen, Frozen: d.Gauges.FreezeUntil,
		Census: d.Gauges.Census, Last: s.lastResult(now), Wake: d.Wake,
	}
	var why Reason
	o.Rotation, why, o.OtherRotations = s.activeRotations("", e, now)
	if o.Census == nil {
		o.Census = Census{}
	}
	switch {
	case o.Rotation != nil:
		o.Reason, o.Detail = string(why.Code), why.Message
	case d.Reason.Code == ReasonAwaitingSurge, d.Reason.Code == ReasonAwaitingHooks, d.Reason.Code == ReasonAwaitingDrain: // the next pass begins this rotation
		o.Reason, o.Detail = string(startsSoon.Code), startsSoon.Message
	}
	if d.Reason.Code == ReasonFrozen && o.Rotation == nil {
		o.Detail += s.urgency(s.Governance.Policy, now)
	}
	if s.LastWriteError != "" {
		o.Reason, o.Detail = string(ReasonWriteFailed), s.LastWriteError
	}
	o.NeedsPerson = d.Stuck.Applies() || d.Gauges.NotRecovered || slices.Contains(needsPerson, Code(o.Reason))
	if p := s.Governance.Policy; p != nil {
		o.Policy = p.Name
		w, open := p.Windows.At(now)
		if !open {
			w, _ = p.Windows.Next(now)
		}
		o.Window = Window(w)
	}
	return o
}

// lastResult returns the later of the last success and the last failure, nil if there was neither.
func (s *Snapshot) lastResult(now time.Time) *Result {
	succeeded, _ := s.NodePool.LastRotation().Past(now) // Examine reports the errors
	failed, _ := s.NodePool.LastFailure().Past(now)
	switch {
	case succeeded.IsZero() && failed.IsZero():
		return nil
	case failed.After(succeeded):
		return &Result{Failure, failed}
	}
	if s.NodePool.NotRecovered() != "" {
		return &Result{NotRecovered, succeeded}
	}
	return &Result{Success, succeeded}
}
