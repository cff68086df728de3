package rotation

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
)

// Examine returns all findings about a NodePool and its policy. A start checks the same things but ends
// at the first problem.
func Examine(s Snapshot, now time.Time) []Reason {
	if names := s.Governance.Conflict; len(names) > 0 {
		return []Reason{conflictFinding(names)}
	}
	p := s.Governance.Policy
	if p == nil {
		return nil
	}
	if p.Invalid != "" { // findings about the valid part of the policy would mislead
		return []Reason{{Code: "PolicyInvalid", Severity: Fatal, Message: p.Invalid, Remedy: "correct the field that the message names"}}
	}
	fs := append(stuckFindings(s.StuckNodes(now)), s.uncheckedFindings()...)
	if why := s.whyLastWorkloadsAreDown(now); why != "" && len(ActiveClaims(s.NodePool.Annotations)) == 0 {
		fs = append(fs, warning(reason.WorkloadDownAgain, "until then, each node waits for its last window, and is replaced later than a forecast shows", "%s", why))
	}
	if s.NodePool.Static && !p.Surgeless {
		fs = append(fs, StaticPool)
	}
	if err := s.NodePool.Freeze().Err; err != nil { // freezes the pool without end (N-100)
		fs = append(fs, annotationFinding("FreezeInvalid", Fatal, err))
	}
	fs = append(fs, p.Findings(s.NodePool, s.NodePool.ClaimsWithoutSurge(s.NodeClaims, now))...)
	fatal := slices.ContainsFunc(fs, func(f Reason) bool { return f.Severity == Fatal })
	if c := s.EarliestDeadline(); c != nil && len(ActiveClaims(s.NodePool.Annotations)) == 0 && !p.Surgeless {
		if f, short := s.HeadroomFinding(p, c); short {
			f.Remedy = headroomRemedy
			fs = append(fs, f)
		}
	}
	for _, stamp := range []Stamp{s.NodePool.LastRotation(), s.NodePool.LastFailure()} {
		if _, err := stamp.Past(now); err != nil {
			fs = append(fs, annotationFinding("AnnotationInvalid", Warn, err))
		}
	}
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		_, _, err := s.StandingOf(p, c, now)
		if err == nil {
			err = c.retryCountError()
		}
		if err != nil {
			f := annotationFinding("AnnotationInvalid", Warn, err)
			f.Message = "NodeClaim " + c.Name + ": " + f.Message
			fs = append(fs, f)
		}
	}
	if !fatal { // a fatal finding is about the same problem and has the better remedy
		fs = append(fs, p.ShortLeads(s.NodePool, s.NodeClaims)...)
		fs = append(fs, p.exclusionFindings(s.NodeClaims, now)...)
	}
	return fs
}

// EarliestDeadline returns the NodeClaim that expires first, without those that are being deleted.
func (s *Snapshot) EarliestDeadline() *NodeClaim {
	var first *NodeClaim
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		if c.ExpireAfter != nil && c.Deleting.IsZero() && (first == nil || CompareDeadlines(c, first) < 0) {
			first = c
		}
	}
	return first
}

func (s *Snapshot) nextDeadline() time.Time {
	if c := s.EarliestDeadline(); c != nil {
		return c.Deadline()
	}
	return time.Time{}
}

// exclusionFindings returns a warning if excluded dates leave nodes without a window before they expire (N-162).
func (p *Policy) exclusionFindings(claims []NodeClaim, now time.Time) []Reason {
	var lost []string
	var why string
	for i := range claims {
		c := &claims[i]
		from, latest := LaterOf(now, c.Created), c.Deadline().Add(-p.TermsOf(c).TRot)
		dates := p.excludedBetween(from, latest)
		if dates != "" && c.Deleting.IsZero() && len(p.Windows.Between(from, latest)) == 0 {
			lost, why = append(lost, fmt.Sprintf("%s at %s", c.Name, FormatTime(c.Deadline()))), dates
		}
	}
	if len(lost) == 0 {
		return nil
	}
	return []Reason{warning(reason.NoWindowBeforeExpiry, "replace them before that with tasuki rotate NODE --now, or let the exclusion begin later",
		"the policy excludes %s, and no window opens before these nodes expire: %s", why, listSome(lost, maxBlockersInMessage, ", "))}
}

// FindingGroups are the findings about a policy and a NodePool. Each group has its own condition in the
// status of the policy.
type FindingGroups struct {
	Fatal      []Reason // no rotation can start
	Soundness  []Reason // rotations start, but the settings have a risk
	Throughput []Reason // more nodes become due than fit into the windows
}

// Findings returns the findings of all groups.
func (p *Policy) Findings(pool NodePool, claims []NodeClaim) []Reason {
	g := p.GroupFindings(pool, claims)
	return slices.Concat(g.Fatal, g.Soundness, g.Throughput)
}

// GroupFindings returns the findings that follow from the template of the NodePool and from the number of
// its NodeClaims. The other findings are about deadlines, which nodes that never expire do not have.
func (p *Policy) GroupFindings(pool NodePool, claims []NodeClaim) FindingGroups {
	g := FindingGroups{Fatal: p.fatalFindings(pool)}
	t := p.TermsFor(pool.ExpireAfter, pool.GracePeriod)
	if !t.Expires {
		if (t.Threshold > 0 || p.ReplaceDrifted) && pool.GracePeriod == nil { // its nodes are rotated, too
			g.Soundness = []Reason{unboundedDrain}
		}
		g.Soundness = slices.Concat(g.Soundness, closedBudgetFindings(pool), p.driftFindings(pool), builtInFindings(pool), p.budgetFindings(pool, claims))
		return g
	}
	g.Soundness = slices.Concat(p.soundnessFindings(pool, t), closedBudgetFindings(pool), p.driftFindings(pool), builtInFindings(pool), p.budgetFindings(pool, claims))
	if len(g.Fatal) == 0 { // else the age threshold may not be positive, and the formulas divide by it
		g.Throughput = p.throughputFindings(pool, t, claims)
	}
	return g
}

// driftFindings returns a warning if Karpenter would replace drifted nodes before the policy does (N-131).
func (p *Policy) driftFindings(pool NodePool) []Reason {
	if pool.AutoMode && !pool.KeepsDrifted {
		return []Reason{weeklyImages(pool)}
	}
	if !p.ReplaceDrifted || pool.KeepsDrifted {
		return nil
	}
	return []Reason{warning(reason.DriftOutsideWindows, `add {nodes: "0", reasons: [Drifted]} to spec.disruption.budgets of the NodePool, beside an entry such as {nodes: "10%"}`,
		"the policy replaces drifted nodes in its windows, but Karpenter can also replace them at any other time")}
}

// closedBudgetFindings returns a warning if a disruption budget never allows a rotation (N-38).
func closedBudgetFindings(pool NodePool) []Reason {
	i := slices.IndexFunc(pool.NoDisruption, func(b BudgetPeriod) bool { return b.Starts == nil })
	if i < 0 {
		return nil
	}
	if b := pool.NoDisruption[i]; b.Invalid != "" {
		return []Reason{warning(reason.BudgetAllowsNothing, "correct the schedule; its week runs from sun to sat, so a weekend is sat,sun",
			"the disruption budget with %s has an invalid schedule (%s), so it stops every rotation, and nodes still expire", b.Text, b.Invalid)}
	}
	return []Reason{warning(reason.BudgetAllowsNothing, "give that budget reasons, so that it stops only Karpenter, or a schedule",
		"the disruption budget with %s stops every rotation, and nodes still expire", pool.NoDisruption[i].Text)}
}

// CanStart reports whether any rotation can start in the NodePool, now or later.
func (p *Policy) CanStart(pool NodePool) bool {
	return p.Invalid == "" && (!pool.Static || p.Surgeless) && len(p.fatalFindings(pool)) == 0
}

// fatalFindings returns the findings that stop every start in the NodePool (N-32).
func (p *Policy) fatalFindings(pool NodePool) []Reason {
	var fs []Reason
	fatal := func(code Code, remedy, format string, args ...any) {
		fs = append(fs, Reason{Code: code, Severity: Fatal, Message: fmt.Sprintf(format, args...), Remedy: remedy})
	}
	period := p.Measure.Period
	if period == 0 {
		fatal(reason.NoWindows, "add an entry to maintenanceWindows",
			"the maintenance windows never open in the next 400 days")
	}
	if p.MinChances < 1 {
		fatal(reason.KBelowOne, "set minRotationChances to 2 or more", "minRotationChances is %d", p.MinChances)
	}
	if p.AgeThreshold < 0 {
		fatal(reason.OverrideNonPositive, "set ageThreshold to auto or to a positive duration",
			"ageThreshold is %s", p.AgeThreshold)
	}
	t := p.TermsFor(pool.ExpireAfter, pool.GracePeriod)
	if !t.Expires || len(fs) > 0 {
		return fs
	}
	if p.AgeThreshold == 0 && t.Threshold <= 0 {
		fatal(reason.ANonPositive, p.remedyForAge(pool, t, p.MinChances),
			"ageThreshold = expireAfter %s - (%d x window period %s + t_rot %s) = %s, which is not positive",
			pool.ExpireAfter, p.MinChances, period, t.TRot, t.Threshold)
	}
	if p.AgeThreshold > 0 && t.Chances < 1 {
		fatal(reason.OverrideGBelowOne, p.remedyForAge(pool, t, p.MinChances),
			"ageThreshold %s leaves floor((expireAfter %s - t_rot %s - %s) / window period %s) = %d whole window periods before the deadline",
			p.AgeThreshold, pool.ExpireAfter, t.TRot, p.AgeThreshold, period, t.Chances)
	}
	return fs
}

// remedyForAge returns what to change so that a node gets older than one window period and then still has so many chances. It
// never advises a single chance, except if nothing would be rotated otherwise.
func (p *Policy) remedyForAge(pool NodePool, t Terms, wanted int) string {
	room := addDurations(*pool.ExpireAfter, -t.TRot) // for the age threshold and the chances
	fits := func(chances int) bool { return room >= multiplyDuration(p.Measure.Period, chances+1) }
	chances := wanted
	for chances > 2 && !fits(chances) {
		chances--
	}
	var steps []string
	if !fits(chances) {
		chances = wanted
		steps = append(steps, p.remedyForRoom(pool, t, chances))
	}
	if chances != p.MinChances {
		steps = append(steps, fmt.Sprintf("set minRotationChances to %d", chances))
	}
	if p.AgeThreshold != 0 {
		steps = append(steps, "set ageThreshold to auto")
	}
	remedy := strings.Join(steps, ", and ")
	if highest := roundDown(addDurations(room, -p.Measure.Period)); p.AgeThreshold > 0 && t.Chances < 1 && highest > 0 {
		remedy += fmt.Sprintf("; or set ageThreshold to at most %s, which leaves a node one window", highest)
	}
	switch {
	case t.Threshold <= 0 && wanted > 1 && room > p.Measure.Period:
		remedy += "; or set minRotationChances to 1, which leaves a node no second window"
	case p.MinChances == 1 && wanted > 1 && !fits(wanted):
		remedy += "; or accept that a node has one chance"
	}
	if p.Measure.Period >= 28*24*time.Hour && !pool.AutoMode {
		remedy += "; or let nodes never expire and set ageThreshold: see docs/nodes/windows.md#once-a-month"
	}
	// A common cause is a policy that is open on several whole days: they touch, so they count as one long window (N-11).
	const longestDay = 25 * time.Hour // at the end of daylight saving time
	if m := p.Measure; m.ShortestOccurrence > longestDay {
		remedy += fmt.Sprintf("; days that touch are one window, here of at least %s, and the window period %s runs from its start to that of the next: end each day before the next begins, such as at 23:00, for a window a day",
			m.ShortestOccurrence, m.Period)
	}
	return remedy
}

// remedyForRoom returns how to make expireAfter longer or the window period shorter, for so many chances.
func (p *Policy) remedyForRoom(pool NodePool, t Terms, chances int) string {
	var changes []string
	life := roundUp(addDurations(multiplyDuration(p.Measure.Period, chances+1), t.TRot))
	if !pool.AutoMode || !pool.isBuiltIn() && addDurations(life, gracePeriodOrDefault(pool.GracePeriod)) <= maxNodeAge {
		changes = append(changes, fmt.Sprintf("raise expireAfter to %s (%s)", life, DriftWarning))
	}
	if apart := roundDown(addDurations(*pool.ExpireAfter, -t.TRot) / time.Duration(chances+1)); apart > 0 {
		changes = append(changes, fmt.Sprintf("let windows start at most %s apart", apart))
	}
	if lower := p.remedyForGracePeriod(pool, t, chances); lower != "" {
		changes = append(changes, lower)
	}
	if len(changes) == 0 {
		return "let windows start more often"
	}
	return strings.Join(changes, " or ")
}

// remedyForGracePeriod returns a lower terminationGracePeriod if it is the reason why so many chances do not fit, or "".
func (p *Policy) remedyForGracePeriod(pool NodePool, t Terms, chances int) string {
	if pool.GracePeriod == nil || pool.isBuiltIn() {
		return ""
	}
	room := addDurations(*pool.ExpireAfter, *pool.GracePeriod-t.TRot) // if a drain took no time
	if most := roundDown(addDurations(room, -multiplyDuration(p.Measure.Period, chances+1))); most >= time.Hour {
		return fmt.Sprintf("lower terminationGracePeriod to at most %s (%s)", most, DriftWarning)
	}
	if share := roundDown(room / time.Duration(chances+2)); share > 0 && t.TRot >= *pool.ExpireAfter { // no windows alone would do
		return fmt.Sprintf("lower terminationGracePeriod to %s (%s) and let windows start at most %[1]s apart", share, DriftWarning)
	}
	return ""
}

// DriftWarning belongs to each advice to change the template of a NodePool.
const DriftWarning = "existing nodes then drift: see docs/nodes/images.md first"

// roundUp returns a duration that is easy to read and not shorter.
func roundUp(d time.Duration) time.Duration {
	if down := roundDown(d); down < d {
		return addDurations(down, readableUnit(d))
	}
	return d
}

// roundDown returns a duration that is easy to read and not longer.
func roundDown(d time.Duration) time.Duration { return d.Truncate(readableUnit(d)) }

func readableUnit(d time.Duration) time.Duration {
	if d < 10*time.Hour {
		return time.Minute
	}
	return time.Hour
}

var unboundedDrain = warning(reason.TGPUnset, "set terminationGracePeriod in the NodePool's template, longer than your longest job ("+DriftWarning+")",
	"terminationGracePeriod is not set: nothing bounds a drain, and it is counted as %s", unsetGracePeriod)

// maxNodeAge is how old a node of EKS Auto Mode can get, including its drain.
const maxNodeAge = 21 * 24 * time.Hour

// soundnessFindings returns warnings about settings that work, but with a risk.
func (p *Policy) soundnessFindings(pool NodePool, t Terms) []Reason {
	var fs []Reason
	warnIf := func(applies bool, code Code, remedy, format string, args ...any) {
		if applies {
			fs = append(fs, warning(code, remedy, format, args...))
		}
	}
	period := p.Measure.Period
	warnIf(p.MinChances == 1, reason.KBelowTwo, p.remedyForAge(pool, t, 2),
		"minRotationChances is 1: a node that misses its window has no second one before its deadline")
	warnIf(0 < t.Threshold && t.Threshold < period, reason.AVeryAggressive, p.remedyForAge(pool, t, p.MinChances),
		"ageThreshold %s is below the window period %s: a new node can be due again in the very next window", t.Threshold, period)
	warnIf(p.AgeThreshold > 0 && 1 <= t.Chances && t.Chances < p.MinChances, reason.OverrideGBelowK, p.remedyForAge(pool, t, p.MinChances),
		"ageThreshold %s leaves floor((expireAfter %s - t_rot %s - %s) / window period %s) = %d whole window periods before the deadline, fewer than minRotationChances %d",
		p.AgeThreshold, pool.ExpireAfter, t.TRot, p.AgeThreshold, period, t.Chances, p.MinChances)
	if pool.GracePeriod == nil {
		fs = append(fs, unboundedDrain)
	}
	gracePeriod := gracePeriodOrDefault(pool.GracePeriod)
	age := addDurations(*pool.ExpireAfter, gracePeriod)
	warnIf(pool.AutoMode && age > maxNodeAge, reason.HardCapExceeded, fmt.Sprintf("keep the sum at %s or less", time.Duration(maxNodeAge)),
		"expireAfter %s + terminationGracePeriod %s = %s, beyond the %s after which EKS Auto Mode ends a node by force",
		pool.ExpireAfter, gracePeriod, age, time.Duration(maxNodeAge))
	warnIf(p.RetryBackoff < p.ReadyTimeout, reason.RetryBackoffShort, "set retryBackoff to readyTimeout or more",
		"retryBackoff %s is below readyTimeout %s: a node is tried again sooner than an attempt takes to fail", p.RetryBackoff, p.ReadyTimeout)
	if d := p.DrainEstimate; d != nil && pool.GracePeriod != nil {
		warnIf(*d > *pool.GracePeriod, reason.DrainEstimateAboveTGP, "lower drainEstimate",
			"drainEstimate %s is above terminationGracePeriod %s, at which Karpenter ends the drain: it is taken as %s", d, pool.GracePeriod, pool.GracePeriod)
	}
	if d := p.ProvisioningEstimate; d != nil {
		warnIf(*d > p.ReadyTimeout, reason.ProvisioningEstimateAboveReadyTimeout, "lower provisioningEstimate or raise readyTimeout",
			"provisioningEstimate %s is above readyTimeout %s, at which the attempt ends: it is taken as %s", d, p.ReadyTimeout, p.ReadyTimeout)
	}
	estimate := addDurations(p.surgeTime(), p.drainTime(pool.GracePeriod))
	warnIf(p.FinishInWindow && !p.Measure.Continuous && p.Measure.ShortestOccurrence < estimate, reason.WindowTooShort, "make the windows longer, lower drainEstimate, or switch finishInWindow off",
		"the shortest window is open for %s, and provisioningEstimate + drainEstimate = %s: with finishInWindow none starts in it", p.Measure.ShortestOccurrence, estimate)
	warnIf(!slices.Contains(p.Required, corev1.LabelTopologyZone), reason.ZoneNotRequired, "add "+corev1.LabelTopologyZone+" to matchNodeRequirements.required",
		"matchNodeRequirements.required is without %s: the replacement may come up in another zone than the volumes of the pods", corev1.LabelTopologyZone)
	return fs
}

// throughputFindings returns warnings if more nodes become due than fit into the windows.
func (p *Policy) throughputFindings(pool NodePool, terms Terms, claims []NodeClaim) []Reason {
	remedy := "widen the windows or add some"
	if p.usualGroupLimit(pool, pool.nodesInUse()).Nodes < MostRotations && !p.Surgeless {
		remedy = "raise " + p.limitsToRaise(pool) + ", " + remedy
	}
	if p.CooldownAfter > 0 {
		remedy += ", or lower surge.cooldownAfter"
	}
	var fs []Reason
	t, m := p.ThroughputFor(pool), p.Measure
	n, burst := countDeadlines(claims, m.Period)
	if arrivals := math.Round(10*float64(n)*float64(m.Period)/float64(terms.Threshold)) / 10; float64(t.Capacity) < arrivals {
		fs = append(fs, warning(reason.ThroughputBelowArrival, remedy,
			"C = %s = %d rotations per window, but %d nodes x window period %s / ageThreshold %s = %.1f become due in that time",
			p.capacityFormula(pool, t), t.Capacity, n, m.Period, terms.Threshold, arrivals))
	}
	if possible := p.MinChances * t.Capacity; possible < burst {
		more := ""
		chances := (burst + t.Capacity - 1) / t.Capacity
		if m.Continuous && p.AgeThreshold == 0 {
			more = ", or set ageThreshold some days below expireAfter"
		} else if p.AgeThreshold == 0 && addDurations(*pool.ExpireAfter, -terms.TRot) >= multiplyDuration(m.Period, chances+1) {
			more = fmt.Sprintf(", or set minRotationChances to %d", chances)
		}
		fs = append(fs, warning(reason.ThroughputBurstShortfall, remedy+more,
			"%d nodes have their deadlines within one window period %s, but minRotationChances %d x C %d = %d rotations fit before it (C = %s)",
			burst, m.Period, p.MinChances, t.Capacity, possible, p.capacityFormula(pool, t)))
	}
	if perRotation := addDurations(t.TRotEst, p.CooldownAfter); m.ShortestGap > 0 && perRotation > m.ShortestGap {
		fs = append(fs, warning(reason.RotationSpansNextWindow, "move the windows apart, or lower surge.cooldownAfter",
			"t_rot_est %s + cooldownAfter %s = %s is longer than the shortest gap between windows %s: a rotation that starts late takes from the next window, which then does not hold %d",
			t.TRotEst, p.CooldownAfter, perRotation, m.ShortestGap, t.Capacity))
	}
	return fs
}

// countDeadlines returns how many NodeClaims expire, and the largest number of deadlines within one
// window period. Nodes that were created together have to be rotated in the same few windows.
func countDeadlines(claims []NodeClaim, period time.Duration) (all, burst int) {
	var deadlines []time.Time
	for i := range claims {
		if c := &claims[i]; c.ExpireAfter != nil && c.Deleting.IsZero() {
			deadlines = append(deadlines, c.Created.Add(*c.ExpireAfter))
		}
	}
	slices.SortFunc(deadlines, time.Time.Compare)
	first := 0
	for last := range deadlines {
		for deadlines[last].Sub(deadlines[first]) >= period {
			first++
		}
		burst = max(burst, last-first+1)
	}
	return len(deadlines), burst
}

// ClaimsWithoutSurge returns the NodeClaims without the surges of the rotations under way. The pool has more
// nodes until the candidates are deleted, and a finding about that number would disappear again.
func (p *NodePool) ClaimsWithoutSurge(claims []NodeClaim, now time.Time) []NodeClaim {
	active := ActiveClaims(p.Annotations)
	var start time.Time // of the first attempt
	for i := range claims {
		if c := &claims[i]; slices.Contains(active, c.Name) && c.Deleting.IsZero() {
			start = EarlierOf(start, c.StartedAt(now))
		}
	}
	if start.IsZero() {
		return claims
	}
	return slices.DeleteFunc(slices.Clone(claims), func(c NodeClaim) bool { return !slices.Contains(active, c.Name) && c.CreatedDuring(start) })
}

// ShortLeads returns a warning for every NodeClaim whose own expireAfter is too short for the policy. The
// messages name the NodeClaim.
func (p *Policy) ShortLeads(pool NodePool, claims []NodeClaim) []Reason {
	fs := p.shortLeads(pool, claims)
	for i := range fs {
		fs[i].Message = "NodeClaim " + fs[i].On.Name + ": " + fs[i].Message
	}
	return fs
}

// shortLeads returns the warnings of ShortLeads for Events, which are attached to the NodeClaim and do not
// have to name it.
func (p *Policy) shortLeads(pool NodePool, claims []NodeClaim) []Reason {
	remedy := "new nodes live long enough; if tasuki plan shows this one as lost, replace it with tasuki rotate NODE --now"
	if p.whyLeadIsShort(pool.ExpireAfter, p.TermsFor(pool.ExpireAfter, pool.GracePeriod)) != "" {
		remedy = "raise expireAfter in the NodePool's template (" + DriftWarning + ")"
	}
	var fs []Reason
	for i := range claims {
		c := &claims[i]
		if why := p.whyLeadIsShort(c.ExpireAfter, p.TermsOf(c)); why != "" && c.Deleting.IsZero() {
			f := warning("ShortLead", remedy,
				"%s: whether the node is rotated before its deadline %s is not sure", why, FormatTime(c.Created.Add(*c.ExpireAfter)))
			f.On = c.Object
			fs = append(fs, f)
		}
	}
	return fs
}

// whyLeadIsShort returns why this expireAfter is too short for the policy (N-26), or "" if it is not.
func (p *Policy) whyLeadIsShort(expireAfter *time.Duration, t Terms) string {
	switch {
	case !t.Expires:
		return ""
	case p.AgeThreshold == 0 && t.Threshold <= 0:
		return fmt.Sprintf("expireAfter %s is not longer than %d x window period %s + t_rot %s", expireAfter, p.MinChances, p.Measure.Period, t.TRot)
	case p.AgeThreshold != 0 && t.Chances < 1:
		return fmt.Sprintf("expireAfter %s - ageThreshold %s is shorter than one window period %s + t_rot %s", expireAfter, p.AgeThreshold, p.Measure.Period, t.TRot)
	}
	return ""
}

// StaticPool is the finding about a NodePool with a fixed number of nodes (N-31).
var StaticPool = Reason{
	Code: reason.StaticNodePool, Severity: Fatal,
	Message: "spec.replicas is set: Karpenter keeps the number of nodes fixed, so no surge can come up in this NodePool, and its nodes are left to expire",
	Remedy:  "set surge.mode to Never in the RotationPolicy, so that the old node goes first, or take this NodePool out of its selector",
}

// blockedRemedy is what to do about pods that hold up the drain of a node.
const blockedRemedy = "ask the owner of the pod, or see docs/nodes/runbook.md#drainblocked"

// conflictFinding returns the finding about a NodePool that several policies select with the same number of
// label constraints (N-111).
func conflictFinding(policies []string) Reason {
	return Reason{
		Code: "PolicyConflict", Severity: Fatal, Remedy: "narrow one of their selectors",
		Message: fmt.Sprintf("RotationPolicies %v select this NodePool with equal specificity", policies),
	}
}

// HeadroomFinding returns a finding if the limits of the NodePool leave no room for the surge of this
// NodeClaim (N-35).
func (s *Snapshot) HeadroomFinding(p *Policy, c *NodeClaim, group ...*Rotation) (f Reason, short bool) {
	if len(s.NodePool.Limits) == 0 {
		return Reason{}, false
	}
	inUse := s.inUseWithSurges(group)
	lack, fits := placeholder.CheckLimits(s.NodePool.Limits, inUse, placeholder.Size(c.Allocatable, s.PodsOn(c.NodeName), p.WholeNodeReservation))
	if fits {
		return Reason{}, false
	}
	f = warning(reason.NoHeadroom, "raise the limit",
		"the surge for NodeClaim %s wants %s of %s, of which spec.limits of NodePool %s (%s) leaves %s",
		c.Name, lack.Want.String(), lack.Resource, s.NodePool.Name, lack.Limit.String(), lack.Remaining.String())
	used := inUse[lack.Resource]
	f.Numbers = []NamedValue{
		{"resource", string(lack.Resource), ""}, {"wanted for " + c.Name, lack.Want.String(), ""},
		{"remaining", lack.Remaining.String(), fmt.Sprintf("limit %s - in use %s", lack.Limit.String(), used.String())},
	}
	return f, true
}

// annotationFinding returns the finding about an annotation that cannot be read.
func annotationFinding(code Code, severity Severity, err error) Reason {
	e, _ := errors.AsType[annotationError](err)
	return Reason{Code: code, Severity: severity, Message: e.message(), Remedy: e.remedy}
}

func warning(code Code, remedy, format string, args ...any) Reason {
	return Reason{Code: code, Severity: Warn, Message: fmt.Sprintf(format, args...), Remedy: remedy}
}
