// Package explain tells people what package rotation decides, and why. It does no I/O and reads no clock.
package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/window"
)

// Explanation says why a NodeClaim or a NodePool is not rotating now, and when it will be. The comments of
// the fields of this file are also the descriptions in the published JSON schema.
type Explanation struct {
	NodePool  string `json:"nodePool"`
	NodeClaim string `json:"nodeClaim,omitempty"` // empty if the answer is about the NodePool
	Policy    string `json:"policy,omitempty"`    // the policy that governs the NodePool

	rotation.Reason                   // the most important reason
	Also            []rotation.Reason `json:"also"` // all other reasons, the most important first

	Outlook  *Outlook  `json:"outlook"`  // of the NodeClaim, or of the next candidate of the NodePool
	Rotation *Progress `json:"rotation"` // that of the NodeClaim, or the first one under way in the NodePool

	OtherRotations []Progress `json:"otherRotations"` // under way in the NodePool at the same time

	HeldUp []HeldUpNode `json:"heldUp,omitempty"` // nodes that are not due yet or wait for a window, and that their pods would hold up

	Findings []rotation.Finding `json:"findings"`

	Problems []Problem `json:"problems,omitempty"` // those of tasuki plan that are more than advice, unless they are about other NodeClaims

	NeedsPerson bool `json:"needsPerson"` // whether the NodePool does
	Conclusion

	Advice   []Problem       `json:"-"` // the findings that are not among the problems
	Census   rotation.Census `json:"-"`
	Mentions Mentions        `json:"-"`

	Zone *time.Location `json:"-"` // of the windows; UTC if they have several, or there is no policy
}

// startsSoon is the answer if there is no reason not to start.
var startsSoon = rotation.Reason{Code: reason.Eligible, Message: "nothing is in the way: the controller begins within a minute, if it runs"}

// whenItStarts returns startsSoon, unless the cluster shows why that attempt will fail.
func whenItStarts(s *rotation.Snapshot, now time.Time) rotation.Reason {
	risks := PoolRisks(s, now)
	if len(risks) > 0 {
		return rotation.Reason{Code: reason.Eligible, Message: "the controller tries within a minute, but " + risks[0].Cause.Words()}
	}
	return startsSoon
}

// Explain answers for a NodeClaim, or for the NodePool if name is empty. It uses the same checks as Decide,
// so the first reason for a NodePool is the one that the controller reports (N-121). Unlike Decide it
// returns all reasons. It makes no forecast: package report adds the Prospect, the problems and the Conclusion.
func Explain(s rotation.Snapshot, name string, e Evidence, now time.Time) Explanation {
	s.Unswept = true // marks without an anchor do not hide the reasons
	d := finding.Decide(s, now)
	x := Explanation{NodePool: s.NodePool.Name, NodeClaim: name, Also: []rotation.Reason{}, Findings: []rotation.Finding{}, Zone: time.UTC}
	x.Census, x.Mentions = d.Gauges.Census, MentionsOf(&s)
	var why rotation.Reason // of x.Rotation
	x.Rotation, why, x.OtherRotations = activeRotations(&s, name, e, now)
	for _, f := range finding.Examine(s, now) {
		x.Findings = append(x.Findings, f.Finding())
	}
	p, c := s.Governance.Policy, s.ClaimNamed(name)
	var reasons []rotation.Reason
	switch {
	case p == nil:
		reasons = []rotation.Reason{d.Reason}
	case x.Rotation != nil && (c == nil || name == x.Rotation.NodeClaim):
		reasons = []rotation.Reason{why}
		if c == nil && len(s.WithoutStuck(s.Rotations(), now)) == 0 { // a stuck drain alone does not stop the pool
			reasons = append(reasons, reasonsForPool(&s, p, now)...)
		}
	case c != nil:
		reasons = reasonsForClaim(&s, p, c, now)
	default:
		reasons = reasonsForPool(&s, p, now)
	}
	if s.LastWriteError != "" { // nothing else can end before that does
		reasons = append([]rotation.Reason{{Code: reason.WriteFailed, Message: s.LastWriteError}}, reasons...)
	}
	if len(reasons) == 0 {
		reasons = []rotation.Reason{whenItStarts(&s, now)}
	}
	x.Reason, x.Also = reasons[0], append(x.Also, reasons[1:]...)
	if p == nil {
		return x
	}
	x.Policy, x.Zone, x.HeldUp = p.Name, p.Windows.Zone(), heldUpLater(s, name, reasons, now)
	if c == nil {
		c = nextCandidate(&s, p, now)
	}
	if c != nil {
		x.Outlook = outlook(&s, p, c, reasons, now)
	}
	return x
}

// reasonsForPool returns why the NodePool starts no rotation, in the order of the checks (N-30).
func reasonsForPool(s *rotation.Snapshot, p *rotation.Policy, now time.Time) []rotation.Reason {
	v := s.SurveyClaims(p, now)
	var reasons []rotation.Reason
	for r := range s.AllReasonsNotToStart(p, v.First(), now) {
		reasons = append(reasons, withNumbers(s, p, r, now))
		if r.Code == reason.PolicyInvalid { // reasons from the valid part of the policy would mislead
			return reasons
		}
	}
	c := nextCandidate(s, p, now)
	if v.Census[reason.Eligible] == 0 {
		r := s.WhyNoCandidate(p, v, now)
		r.Until = times.EarlierOf(r.Until, v.Next)
		r.Message += waitAdvice(s, p, v.FirstHeldUp(), now)
		if c != nil && r.Code == reason.NoCandidate {
			r.Numbers = ageNumbers(s, p, c, now)
		}
		return append(reasons, r)
	}
	if first := v.First(); first != nil {
		c = first
	}
	return append(reasons, headroomReasons(s, p, c, now)...)
}

// reasonsForClaim returns why a NodeClaim is not rotated while another one or none is. Reasons that only a
// change of the policy or the NodePool ends come first. The state of the NodeClaim itself comes before
// temporary reasons of the pool, because a closed window does not matter to a node that is not due.
func reasonsForClaim(s *rotation.Snapshot, p *rotation.Policy, c *rotation.NodeClaim, now time.Time) []rotation.Reason {
	ahead := s.WithoutStuck(s.Rotations(), now)
	var reasons, temporary []rotation.Reason
	for r := range s.AllReasonsNotToStart(p, c, now) {
		switch {
		case r.Code == reason.PolicyInvalid:
			return []rotation.Reason{withNumbers(s, p, r, now)}
		case r.Code.Lasts() != reason.Passes:
			reasons = append(reasons, withNumbers(s, p, r, now))
		case r.Code == reason.Disruption && len(ahead) > 0: // that is the rotation under way, which has its own reason
		default:
			temporary = append(temporary, withNumbers(s, p, r, now))
		}
	}
	standing, changes, err := s.StandingOf(p, c, now, ahead...)
	if standing != reason.Eligible {
		reasons = append(reasons, standingReason(s, p, c, standing, changes, err, now))
	}
	if len(ahead) > 0 {
		r := rotation.Reason{Code: reason.OtherInRotation, Message: fmt.Sprintf("NodePool %s replaces one node at a time, and NodeClaim %s is being replaced now", s.NodePool.Name, ahead[0].Claim)}
		limit := s.GroupLimit(p, now)
		if most := limit.Nodes; most > 1 {
			r.Message = fmt.Sprintf("NodePool %s replaces at most %d nodes at a time, and these NodeClaims are being replaced now: %s", s.NodePool.Name, most, strings.Join(record.ActiveClaims(s.NodePool.Annotations), ", "))
		}
		r.Message += limit.Cause()
		reasons = append(reasons, r)
	}
	reasons = append(reasons, temporary...)
	if standing != reason.Eligible {
		return reasons
	}
	first := s.SurveyClaims(p, now, ahead...).First()
	if first == nil { // outside windows
		first = nextCandidate(s, p, now, ahead...)
	}
	if first != nil && rotation.CompareDeadlines(first, c) < 0 {
		reasons = append(reasons, rotation.Reason{Code: reason.NotFirst, Message: fmt.Sprintf("NodeClaim %s goes first, with %s", first.Name, describeDeadline(first))})
	}
	return append(reasons, headroomReasons(s, p, c, now)...)
}

// nextCandidate returns the eligible NodeClaim with the earliest deadline. If none is eligible, it returns
// the one with the earliest deadline of those that become eligible by themselves.
func nextCandidate(s *rotation.Snapshot, p *rotation.Policy, now time.Time, ahead ...*rotation.Rotation) *rotation.NodeClaim {
	var eligible, waiting *rotation.NodeClaim
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		standing, changes, _ := s.StandingOf(p, c, now, ahead...)
		switch {
		case standing == reason.Eligible:
			if eligible == nil || rotation.CompareDeadlines(c, eligible) < 0 {
				eligible = c
			}
		case !changes.IsZero():
			if waiting == nil || rotation.CompareDeadlines(c, waiting) < 0 {
				waiting = c
			}
		}
	}
	return cmp.Or(eligible, waiting)
}

// withNumbers adds the values that a reason not to start follows from.
func withNumbers(s *rotation.Snapshot, p *rotation.Policy, r rotation.Reason, now time.Time) rotation.Reason {
	switch r.Code {
	case reason.Infeasible:
		r = finding.WithAdvice(s, r)
		r.Numbers = finding.Arithmetic(p, s.NodePool)
	case reason.OutOfWindow:
		if next, ok := p.Windows.Next(r.Until.Add(-1)); ok && !r.Until.IsZero() {
			end := "further notice"
			if !next.End.IsZero() {
				end = times.FormatTime(next.End)
			}
			r.Numbers = []rotation.NamedValue{{Name: "next window", Value: times.FormatTime(next.Start) + " until " + end}}
		}
		if r.Message == "" {
			r.Message = "no window opens in the next 400 days"
		}
	case reason.Frozen:
		r.Message += urgency(s, p, now)
		r.Numbers = []rotation.NamedValue{{Name: "freeze", Value: s.NodePool.Freeze().Value}}
	case reason.Disruption:
		r.Message += deletionBlockers(s, p, s.ClaimNamed(r.On.Name), now)
	case reason.Cooldown:
		r.Numbers = []rotation.NamedValue{{Name: "last-rotation-at", Value: s.NodePool.LastRotation().Value}, {Name: "cooldownAfter", Value: p.CooldownAfter.String()}}
	case reason.FailurePause:
		r.Numbers = []rotation.NamedValue{{Name: "last-failure-at", Value: s.NodePool.LastFailure().Value}, {Name: "failurePause", Value: p.FailurePause.String()}}
	}
	return r
}

// urgency says which node expires first, and when its last window opens. People who have frozen a pool want to know it.
func urgency(s *rotation.Snapshot, p *rotation.Policy, now time.Time) string {
	c := s.EarliestDeadline()
	if p == nil || c == nil {
		return ""
	}
	text := fmt.Sprintf("; Karpenter deletes NodeClaim %s at %s", c.Name, times.FormatTime(c.Deadline()))
	if last, _ := p.LastChance(c.Life(), now); now.Before(last) {
		return text + ": to replace it before, unfreeze by " + times.FormatTime(last)
	}
	return text + ", and no window opens before that"
}

// standingReason returns why a NodeClaim is not eligible. The last arguments are the results of StandingOf.
func standingReason(s *rotation.Snapshot, p *rotation.Policy, c *rotation.NodeClaim, standing rotation.Code, changes time.Time, err error, now time.Time) rotation.Reason {
	r := rotation.Reason{Code: standing, Until: changes}
	switch standing {
	case reason.NotDue:
		r.Message = whyNotDue(p, s.LifeOf(c), now)
		r.Numbers = ageNumbers(s, p, c, now)
	case reason.Backoff:
		failed, _ := c.FailedAt().Past(now) // with an error the standing would be Unreadable
		r.Message = fmt.Sprintf("attempt %d failed at %s, and the next one may start at %s", c.RetryCount(), times.FormatTime(failed), times.FormatTime(changes))
		if why := c.LastError(); why != "" {
			r.Message += "; it failed because " + why
		}
		r.Numbers = []rotation.NamedValue{
			{Name: "failed-at", Value: times.FormatTime(failed)}, {Name: "retry-count", Value: strconv.Itoa(c.RetryCount())},
			{Name: "backoff", Value: changes.Sub(failed).String(), Formula: fmt.Sprintf("retryBackoff %s, doubled with each failure to at most %d times, within the window", p.RetryBackoff, 1<<(terms.BackoffSteps-1))},
		}
	case reason.Never, reason.Expired:
		r.Message = rotation.NeverRotated[standing]
	case reason.NotReady:
		r.Message = "it is not Ready, and left to Karpenter's repair or expiry"
		if _, registered := s.Nodes[c.NodeName]; !registered {
			r.Message = "its Node has not registered"
		}
	case reason.OptedOut:
		r.Message = fmt.Sprintf("Node %s carries %s=true, which somebody has put there", c.NodeName, record.AnnotationDoNotDisrupt)
	case reason.Deleting:
		r.Message = "it is being deleted since " + times.FormatTime(c.Deleting) + deletionBlockers(s, p, c, now)
	case reason.InFlight:
		r.Message = "it is in state " + c.RotationState() + " without a rotation that owns it: the controller's next pass fails the attempt"
	case reason.DrainBlocked, reason.WorkloadAtRisk:
		r.Message = s.WhyHeldUp(p, c, now, s.WithoutStuck(s.Rotations(), now)...).Message + waitAdvice(s, p, c, now)
	case reason.Unreadable:
		r.Message = err.Error()
	}
	return r
}

// deletionBlockers returns a remark that names what holds up the deletion of c, which may be nil, or "".
func deletionBlockers(s *rotation.Snapshot, p *rotation.Policy, c *rotation.NodeClaim, now time.Time) string {
	if c == nil {
		return ""
	}
	blockers := pods.EvictionBlockers(s.OnNode(c.NodeName).HoldingDeletion(now), s.BudgetsOn(c.NodeName), now)
	if len(blockers) == 0 {
		return ""
	}
	return fmt.Sprintf("; %s; from %s on, it holds up only nodes that share a workload or a budget with it", rotation.JoinBlockers(blockers), times.FormatTime(p.StuckFrom(c)))
}

// waitAdvice recommends waitForPods if a cordon may free the node of c, which may be nil (N-212).
func waitAdvice(s *rotation.Snapshot, p *rotation.Policy, c *rotation.NodeClaim, now time.Time) string {
	if c == nil || p.WaitForPods || !pods.CordonMayOpenBudget(s.BlockersOf(p, c, now)) {
		return ""
	}
	return "; if an operator moves the pod when its node is cordoned, as for the primary of a database, set surge.waitForPods.enabled in the policy"
}

func whyNotDue(p *rotation.Policy, c terms.Life, now time.Time) string {
	if p.IsDueToDrift(c) {
		return "it has drifted, but a node that was launched or has drifted in this window waits for the next one"
	}
	return fmt.Sprintf("it is %s old, and due past %s", now.Sub(c.Created).Truncate(time.Second), p.TermsOf(c).Threshold)
}

// ageNumbers returns the age of a NodeClaim and the age from which it is due.
func ageNumbers(s *rotation.Snapshot, p *rotation.Policy, c *rotation.NodeClaim, now time.Time) []rotation.NamedValue {
	life := s.LifeOf(c)
	switch {
	case life.IsHalfEmpty:
		return []rotation.NamedValue{{Name: "due because", Value: "an attempt has half drained it, and tasuki protects it"}}
	case life.IsKeptFromDrift && p.IsDueToDrift(life):
		return []rotation.NamedValue{{Name: "due because", Value: "it has drifted, and tasuki protects it from Karpenter"}}
	}
	due, rotates := p.DueAfter(c.Life())
	if !rotates {
		return nil
	}
	t := p.TermsOf(c.Life())
	numbers := []rotation.NamedValue{{Name: "age of " + c.Name, Value: now.Sub(c.Created).Truncate(time.Second).String()}}
	if t.Expires || t.Threshold > 0 { // otherwise only a drift makes it due
		numbers = append(numbers, rotation.NamedValue{Name: "ageThreshold", Value: t.Threshold.String(), Formula: finding.ThresholdFormula(p, c.ExpireAfter, t)})
	}
	return append(numbers, rotation.NamedValue{Name: "due past", Value: times.FormatTime(due)})
}

// headroomReasons returns one reason if the limits of the NodePool leave no room for the surge, else none.
func headroomReasons(s *rotation.Snapshot, p *rotation.Policy, c *rotation.NodeClaim, now time.Time) []rotation.Reason {
	f, short := s.HeadroomFinding(p, c)
	if !short || !s.WayFor(p, c, now).Surges {
		return nil
	}
	return []rotation.Reason{{Code: reason.InsufficientHeadroom, Message: f.String(), Numbers: f.Numbers}}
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

	Prospect
}

// Prospect is what the plan of the whole cluster expects of one NodeClaim.
type Prospect struct {
	Start time.Time `json:"start,omitzero"` // when the forecast starts its rotation
	Mode  string    `json:"mode,omitempty"` // of that rotation
	Lost  string    `json:"lost,omitempty"` // the reason, if the forecast does not rotate it before it expires

	AtRisk string `json:"atRisk,omitempty"` // why that rotation may not happen
}

// Window is one opening of a maintenance window. A start or end that is not known is omitted.
type Window struct {
	Start time.Time `json:"start,omitzero"`
	End   time.Time `json:"end,omitzero"`
}

const maxWindowsInOutlook = 3

func outlook(s *rotation.Snapshot, p *rotation.Policy, c *rotation.NodeClaim, reasons []rotation.Reason, now time.Time) *Outlook {
	o := &Outlook{NodeClaim: c.Name, Node: c.NodeName, Created: c.Created, Drifted: c.Drifted, Windows: []Window{}}
	t := p.TermsOf(c.Life())
	starts := p.CanStart(s.NodePool)
	if due, rotates := p.DueAfter(s.LifeOf(c)); rotates && starts {
		o.Due = due
	}
	if !t.Expires {
		return o
	}
	o.Deadline = c.Deadline()
	o.Latest = o.Deadline.Add(-t.TRot)
	from := times.LaterOf(now, o.Due)
	for _, r := range reasons {
		if r.Code != reason.OutOfWindow {
			from = times.LaterOf(from, r.Until.Truncate(time.Second)) // NotDue ends a nanosecond after Due
		}
	}
	if c.Deleting.IsZero() && starts {
		for _, w := range p.Windows.Between(from, o.Latest) {
			if o.Chances++; o.Chances <= maxWindowsInOutlook {
				o.Windows = append(o.Windows, Window(w))
			}
		}
		if p.Measure.Continuous { // the window period of a window without end is one tick (N-14)
			o.Chances = max(0, int(o.Latest.Sub(from)/window.Tick))
		}
	}
	return o
}

// HeldUpNode is a node whose drain would be held up by its pods now.
type HeldUpNode struct {
	NodeClaim string         `json:"nodeClaim"`
	Node      string         `json:"node"`
	Due       time.Time      `json:"due,omitzero"` // from then on it may be rotated
	Blockers  []pods.Blocker `json:"holds"`
}

// HeldUpNodes returns the nodes that are due before a time or requested, and that their pods would hold up now. Their owners can be asked
// early. It leaves out nodes that are not read.
func HeldUpNodes(s rotation.Snapshot, now, to time.Time) []HeldUpNode {
	held := []HeldUpNode{}
	for _, c := range slices.SortedFunc(slices.Values(s.NodeClaims), func(a, b rotation.NodeClaim) int { return rotation.CompareDeadlines(&a, &b) }) {
		due, rotates := s.Governance.Policy.DueAfter(s.LifeOf(&c))
		if (!rotates || due.After(to)) && c.RequestedRotation() == "" || finding.IsLeaving(&s, &c) {
			continue
		}
		var blockers []pods.Blocker
		isRead := s.Knows(func() {
			for _, h := range finding.HoldsOn(&s, &c, now) {
				blockers = append(blockers, h.Blocker)
			}
		})
		if isRead && len(blockers) > 0 {
			held = append(held, HeldUpNode{c.Name, c.NodeName, cmp.Or(due, now), blockers})
		}
	}
	return held
}

// heldUpLater returns those of HeldUpNodes in the next 30 days that the reasons do not cover. If name is not empty, it looks only at that NodeClaim.
func heldUpLater(s rotation.Snapshot, name string, reasons []rotation.Reason, now time.Time) (held []HeldUpNode) {
	covered := slices.ContainsFunc(reasons, func(r rotation.Reason) bool { return r.Code == reason.DrainBlocked })
	for _, n := range HeldUpNodes(s, now, now.AddDate(0, 0, 30)) {
		if (name == "" || n.NodeClaim == name) && (!covered || name == "" && n.Due.After(now)) {
			held = append(held, n)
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
	Freezes    []string  `json:"freezes,omitempty"` // each freeze in words, also one without an end

	Census   rotation.Census `json:"census"`   // the number of NodeClaims by their reason
	Rotation *Progress       `json:"rotation"` // the first one under way
	Last     *Result         `json:"last"`
	Oldest   *OldestNode     `json:"oldest"` // null if the pool has no NodeClaim

	OtherRotations []Progress `json:"otherRotations"` // under way at the same time

	HeldUp []HeldUpNode `json:"heldUp,omitempty"` // nodes that are not due yet or wait for a window, and that their pods would hold up

	Protected []rotation.ProtectedNode `json:"protected,omitempty"` // from consolidation, by tasuki

	// The verdict about workloads: which workloads a drain can interrupt outside the window, and their remedies.
	OutsideWindow exposure.Verdict `json:"outsideWindow,omitzero"`

	GentleDrains GentleDrains `json:"gentleDrains,omitempty"` // only with controller.gentleDrains: working, notReached or notInPolicy

	GentleDrainsReservation string `json:"gentleDrainsReservation,omitempty"` // why they may not work for every pod

	Assessment // that of a plan of 30 days
	Conclusion

	Wake time.Time `json:"wake,omitzero"` // when this answer can change by itself

	Trials   record.Trials  `json:"-"` // of a new image
	Mentions Mentions       `json:"-"`
	Zone     *time.Location `json:"-"` // of the windows; UTC if they have several, or there is no policy
}

// Rotations returns all rotations under way.
func (o Overview) Rotations() []Progress {
	if o.Rotation == nil {
		return nil
	}
	return append([]Progress{*o.Rotation}, o.OtherRotations...)
}

// Brief returns the detail. Of a rotation that needs nobody, it only says how far it has come.
func (o Overview) Brief() string {
	if r := o.Rotation; r != nil && !reason.Code(o.Reason).NeedsPerson() && !r.Fault().Applies() && len(o.LeadingTo(WorkloadDown, Stuck)) == 0 {
		return r.Summary
	}
	if o.Reason == string(reason.NoCandidate) && o.Detail == o.Census.String() {
		return InWords(o.Census)
	}
	return o.Detail
}

// OldestNode is the oldest node of a NodePool, also if it is being deleted.
type OldestNode struct {
	NodeClaim  string    `json:"nodeClaim"`
	Created    time.Time `json:"created"`
	AgeSeconds int64     `json:"ageSeconds"`
}

// Result is how the last rotation of a NodePool ended, or its last expiry if that is later.
type Result struct {
	Outcome rotation.Outcome `json:"outcome"` // success, failure, notRecovered or expired
	At      time.Time        `json:"at"`
}

// Summarize returns the overview of a NodePool. It makes no forecast, so its problems are only the Faults.
func Summarize(s rotation.Snapshot, e Evidence, now time.Time) Overview {
	s.Unswept = true // as in Explain
	d := finding.Decide(s, now)
	o := Overview{
		NodePool: s.NodePool.Name, Reason: string(d.Reason.Code), Detail: d.Reason.Message, WindowOpen: d.Gauges.WindowOpen, Frozen: d.Gauges.FreezeUntil,
		Census: d.Gauges.Census, Last: lastResult(&s, now), Wake: d.Wake, Zone: time.UTC, Protected: s.Protection(now).Nodes(),
		Trials: s.StoredTrials(now),
	}
	var why rotation.Reason
	o.Rotation, why, o.OtherRotations = activeRotations(&s, "", e, now)
	if c := s.Oldest(); c != nil {
		o.Oldest = &OldestNode{c.Name, c.Created, int64(max(0, now.Sub(c.Created)).Seconds())}
	}
	if o.Census == nil {
		o.Census = rotation.Census{}
	}
	switch {
	case o.Rotation != nil:
		o.Reason, o.Detail = string(why.Code), why.Message
	case d.Active != "" && d.Reason.Code.Scope() == reason.OfRotation: // the next pass begins this rotation
		o.Reason, o.Detail = string(reason.Eligible), whenItStarts(&s, now).Message
	}
	if d.Reason.Code == reason.Frozen && o.Rotation == nil {
		o.Detail += urgency(&s, s.Governance.Policy, now)
	}
	if s.LastWriteError != "" {
		o.Reason, o.Detail = string(reason.WriteFailed), s.LastWriteError
	}
	for _, n := range d.Gauges.StuckNodes {
		if o.Rotation == nil || o.Rotation.NodeClaim != n.NodeClaim { // else the detail is about it already
			o.Detail = strings.TrimSuffix(n.Finding.Message+"; "+o.Detail, "; ")
			break
		}
	}
	o.Assessment, o.Freezes = Assess(Faults(&s, d, o.Rotations(), now)), describeFreezes(s.NodePool, now)
	o.Mentions = MentionsOf(&s)
	if p := s.Governance.Policy; p != nil {
		o.Policy, o.Zone, o.HeldUp = p.Name, p.Windows.Zone(), heldUpLater(s, "", []rotation.Reason{d.Reason}, now)
		w, open := p.Windows.At(now)
		if !open {
			w, _ = p.Windows.Next(now)
		}
		o.Window = Window(w)
	}
	return o
}

func describeFreezes(pool rotation.NodePool, now time.Time) (all []string) {
	if pool.NotRecovered() != "" {
		all = append(all, "frozen by tasuki, because workloads did not recover")
	}
	if freeze := pool.Freeze(); freeze.Err != nil {
		all = append(all, fmt.Sprintf("frozen without an end, because the time %q cannot be read", freeze.Value))
	} else if now.Before(freeze.At) {
		all = append(all, "frozen until "+times.FormatTime(freeze.At))
	}
	return all
}

// lastResult returns the later of the last success and the last failure, nil if there was neither.
func lastResult(s *rotation.Snapshot, now time.Time) *Result {
	succeeded, _ := s.NodePool.LastRotation().Past(now) // Examine reports the errors
	failed, _ := s.NodePool.LastFailure().Past(now)
	switch {
	case succeeded.IsZero() && failed.IsZero():
		return nil
	case failed.After(succeeded):
		return &Result{rotation.Failure, failed}
	case s.NodePool.NotRecovered() != "":
		return &Result{rotation.NotRecovered, succeeded}
	}
	return &Result{rotation.Success, succeeded}
}

// describeDeadline returns the deadline for messages.
func describeDeadline(c *rotation.NodeClaim) string {
	if c.ExpireAfter == nil {
		return "no deadline"
	}
	return "the deadline " + times.FormatTime(c.Deadline())
}
