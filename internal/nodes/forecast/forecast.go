// Package forecast plays the decisions of package rotation into the future, and says what they cost. It does no I/O and reads no clock.
package forecast

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/known"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
	"github.com/tasuki-io/tasuki/internal/window"
)

// ExpectedRotation is what a forecast says about one NodeClaim: when it is rotated, or why not.
type ExpectedRotation struct {
	NodeClaim string // a NodeClaim that does not exist yet has a name like "blue-a+2", see successorName
	Created   time.Time
	Deadline  time.Time // zero if it never expires

	Start      time.Time         // of the rotation; for a lost NodeClaim its deadline
	Occurrence window.Occurrence // in which the rotation starts
	Mode       string            // ModeSurge, ModeFallback or ModeSurgeless
	Drifted    bool              // it differs from its NodePool or from the machine image

	// Lost says what kept the NodeClaim from being rotated until it expired. It is empty for a
	// NodeClaim that is rotated.
	Lost string
}

// How returns how the NodeClaim is rotated, for tables.
func (r ExpectedRotation) How() string {
	if r.Drifted {
		return r.Mode + ", drifted"
	}
	return r.Mode
}

// Margin returns how long before its deadline the rotation starts. A rotation with a margin of at
// least t_rot ends in time. It returns 0 if there is no deadline.
func (r ExpectedRotation) Margin() time.Duration {
	if r.Deadline.IsZero() {
		return 0
	}
	return r.Deadline.Sub(r.Start)
}

// MaxForecast is the number of entries after which a forecast ends. Only nodes that live for seconds reach it.
const MaxForecast = 1_000_000

// Forecast returns the rotations and losses of one NodePool that begin between from and to, ordered by start. It ignores all
// other NodePools.
func Forecast(s rotation.Snapshot, from, to time.Time) []ExpectedRotation {
	return ForecastPools([]*rotation.Snapshot{&s}, from, to)[0]
}

// ForecastPools returns the forecast of each NodePool. They are played together, because they share the limit of rotations at
// a time (N-39).
//
// It lets the controller decide again and again while a simulated Karpenter answers: a surge and a drain
// take as long as usual (see UsualDurations), a NodeClaim is deleted at its deadline, and a
// deleted NodeClaim gets a successor from the template of the NodePool. A node that is not Ready
// yet counts as Ready when it becomes due.
func ForecastPools(pools []*rotation.Snapshot, from, to time.Time) [][]ExpectedRotation {
	return playPools(pools, from, to, func(int, ExpectedRotation) bool { return false })
}

// Foresees reports whether ForecastPools would have an entry that matches. It stops at the first one. pool is a position in pools.
func Foresees(pools []*rotation.Snapshot, from, to time.Time, matches func(pool int, r ExpectedRotation) bool) bool {
	return playPools(pools, from, to, matches) == nil
}

// playPools returns the forecasts, or nil as soon as stop returns true.
func playPools(pools []*rotation.Snapshot, from, to time.Time, stop func(int, ExpectedRotation) bool) [][]ExpectedRotation {
	forecasts, shared, down := make([]*forecast, len(pools)), newReplicas(pools, from), countRecovering(pools, from)
	for i, s := range pools {
		if s.Governance.Policy != nil {
			forecasts[i] = newForecast(withoutTemporaryProblems(*s, down, from), shared, from, to)
		}
	}
	if slices.ContainsFunc(pools, (*rotation.Snapshot).Lacks) { // the caller will ask again
		clear(forecasts)
	}
	for last, now := -1, from; ; {
		if last = nextToPlay(forecasts, last, now); last < 0 {
			break
		}
		f := forecasts[last]
		now = f.wake
		before, wasActive := rotation.RotationIn(f.pool.NodePool, "")
		f.pool.Elsewhere = rotationsBeside(f, forecasts)
		known, departures := len(f.found), shared.departures
		f.wake = f.advance(now)
		for _, r := range f.found[known:] {
			if stop(last, r) {
				return nil
			}
		}
		if after, active := rotation.RotationIn(f.pool.NodePool, ""); reflect.DeepEqual(after, before) && active == wasActive && departures == shared.departures {
			continue
		}
		for _, other := range forecasts { // another rotation may begin now
			if other != nil && other.waitsForOthers {
				other.wake = now
			}
		}
	}
	found := make([][]ExpectedRotation, len(pools))
	for i, f := range forecasts {
		if f == nil {
			continue
		}
		found[i] = f.found
		SortByStart(f.found)
	}
	return found
}

// nextToPlay returns the position of the forecast that has something to do next, or -1. Within one instant they take turns, so a pool that waits
// goes before the one that has just ended a rotation. The controller does that, too, because it pauses after a write.
func nextToPlay(forecasts []*forecast, last int, now time.Time) int {
	next := -1
	for i, f := range forecasts {
		if f == nil || f.wake.IsZero() {
			continue
		}
		if i > last && f.wake.Equal(now) {
			return i
		}
		if next < 0 || f.wake.Before(forecasts[next].wake) {
			next = i
		}
	}
	return next
}

// SortByStart puts entries into the order of a forecast.
func SortByStart(turns []ExpectedRotation) {
	slices.SortStableFunc(turns, func(a, b ExpectedRotation) int {
		return cmp.Or(a.Start.Compare(b.Start), strings.Compare(a.NodeClaim, b.NodeClaim))
	})
}

func rotationsBeside(f *forecast, all []*forecast) []rotation.RotationElsewhere {
	var beside []rotation.RotationElsewhere
	for _, other := range all {
		if other == nil || other == f {
			continue
		}
		if r, active := rotation.RotationIn(other.pool.NodePool, other.policy.Name); active {
			beside = append(beside, r)
		}
	}
	return beside
}

// advance plays what happens in the NodePool at a time. It returns when something happens next, or the zero time if nothing
// does before the forecast ends.
func (f *forecast) advance(now time.Time) time.Time {
	for len(f.found) < MaxForecast {
		f.letKarpenterWork(now)
		if !now.Before(f.end) && len(f.group(now)) == 0 {
			break
		}
		view, candidateChanges := f.visiblePool(now)
		d := view.Outline(now)
		if f.policy.Way().Overlaps && !now.Before(f.end) && len(d.Plan) > 0 && d.Plan[0].Act == rotation.ActClaimAnchor {
			d.Plan = nil // paced rotations overlap, so a busy pool would never be without one
		}
		for _, step := range d.Plan {
			f.applyStep(step, now)
		}
		if len(d.Plan) > 0 && d.Plan[len(d.Plan)-1].Act == rotation.ActReleaseAnchor { // another pool may take the turn
			return now
		} else if len(d.Plan) > 0 {
			continue
		}
		group := f.group(now)
		f.settled = f.settled || !slices.ContainsFunc(group, func(name string) bool { return slices.Contains(f.resumed, name) })
		reasonIsHidden := d.Active != "" && len(group) == 0 // the decision is about a stuck drain
		f.waitsForOthers = reasonIsHidden || d.Reason.Code == reason.MaxRotations || len(f.replicas.leaving) > 0
		next := times.EarlierOf(d.Wake, f.nextEvent())
		if scope := d.Reason.Code.Scope(); d.Active != "" || scope == reason.OfCandidate || scope == reason.OfPods { // another NodeClaim may go first, or join the group
			next = times.EarlierOf(next, candidateChanges)
		}
		return next
	}
	f.waitsForOthers = false
	return time.Time{}
}

// Lifetime is the life of one NodeClaim, from its creation to the end of a forecast.
type Lifetime struct {
	NodeClaim string
	Created   time.Time
	Due       time.Time     // from then on it may be rotated; zero if it never is
	Deadline  time.Time     // zero if it never expires
	Standing  rotation.Code // now; empty for a NodeClaim that does not exist yet

	Rotation *ExpectedRotation // nil if it is neither rotated nor lost in the forecast
}

// Lifetimes returns the NodeClaims of a forecast in its order, and then all other NodeClaims of the
// pool, ordered by deadline.
func Lifetimes(s rotation.Snapshot, expected []ExpectedRotation, now time.Time) []Lifetime {
	p := s.Governance.Policy
	if p == nil {
		return nil
	}
	starts := p.CanStart(s.NodePool)
	lifetimeOf := func(c *rotation.NodeClaim) Lifetime {
		l := Lifetime{NodeClaim: c.Name, Created: c.Created, Deadline: s.NodePool.EndOfLife(c)}
		if due, rotates := p.DueAfter(c.Life()); rotates && starts {
			l.Due = due
		}
		return l
	}
	existing := make(map[string]*rotation.NodeClaim, len(s.NodeClaims))
	for i := range s.NodeClaims {
		existing[s.NodeClaims[i].Name] = &s.NodeClaims[i]
	}
	lifetimes := make([]Lifetime, 0, len(expected)+len(existing))
	for i, r := range expected {
		c := existing[r.NodeClaim]
		if c == nil { // created from the template during the forecast
			c = &rotation.NodeClaim{Object: rotation.Object{Name: r.NodeClaim}, Created: r.Created, ExpireAfter: s.NodePool.ExpireAfter, GracePeriod: s.NodePool.GracePeriod}
		}
		l := lifetimeOf(c)
		l.Rotation = &expected[i]
		if existing[c.Name] != nil {
			l.Standing, _, _ = s.StandingOf(p, c, now)
			delete(existing, c.Name)
		}
		lifetimes = append(lifetimes, l)
	}
	for _, c := range slices.SortedFunc(maps.Values(existing), rotation.CompareDeadlines) {
		l := lifetimeOf(c)
		l.Standing, _, _ = s.StandingOf(p, c, now)
		lifetimes = append(lifetimes, l)
	}
	return lifetimes
}

// forecast is the simulated cluster behind Forecast: one NodePool and its Karpenter. Every NodeClaim is in
// either fleet or leaving. Sorted lists keep a forecast of thousands of nodes fast, because a decision needs
// only their first entries.
type forecast struct {
	pool   rotation.Snapshot // without NodeClaims and Nodes, which are below
	policy *rotation.Policy

	begin, end time.Time
	measured   terms.Durations // before the forecast

	wake           time.Time // when something happens next; zero if nothing does
	waitsForOthers bool      // rotations in other NodePools keep it from starting one

	claims   map[string]*simulatedClaim
	fleet    []*simulatedClaim // not being deleted; the earliest deadline first
	capped   []*simulatedClaim // those of fleet that EKS Auto Mode ends before they expire; the oldest first
	leaving  []*simulatedClaim // being deleted; the first to disappear first
	starting []*simulatedClaim // surges whose node is not ready yet; not sorted
	eligible []*simulatedClaim // the next candidate first
	idle     []*simulatedClaim // not eligible yet; the first that can change first
	nodes    map[string]rotation.Node
	pods     map[rotation.PodsOn]*pods.OnNode
	emptied  map[rotation.PodsOn]bool // see drainAtOnce
	replicas *replicas                // of all pools
	groups   int                      // counts the ends of rotations

	stuck     []rotation.NodeClaim // some of leaving, see noteStuckClaims
	stuckTies map[string]bool      // their workloads and PodDisruptionBudgets

	// settled is true once a decision had nothing to write and the resumed rotations were over. Before that, any
	// object can have marks from earlier rotations, so that every decision has to see the whole pool.
	settled bool
	resumed []string // the NodeClaims that were being replaced when the forecast began

	view       int // counts the calls of visiblePool, which uses this memory again
	viewNodes  map[string]rotation.Node
	viewClaims []rotation.NodeClaim

	surges map[string]*simulatedClaim // the new node of each rotation under way, by the name of the old NodeClaim
	found  []ExpectedRotation
}

type simulatedClaim struct {
	rotation.NodeClaim
	nodes     []string        // names of its Nodes
	started   time.Time       // start of its rotation
	successor *simulatedClaim // the NodeClaim that gets its pods; nil if there is none yet
	idleUntil time.Time       // the earliest time at which it can become eligible
	readyAt   time.Time       // when the node of a surge becomes ready
	goneAt    time.Time       // when it disappears; zero if it is not being deleted
	shownIn   int             // the last view that has it
	meets     turn            // in which it has been found to meet another drain
	standing  rotation.Code   // when it was last checked
	evicted   *pods.OnNode    // have left its node, while others hold up the deletion
	ties      []string        // workloads and PodDisruptionBudgets of the pods that have not
}

// withoutTemporaryProblems returns the snapshot without what passes soon: rotations in other NodePools, and pods that have just
// become unready. Every NodeClaim that is not due yet gets a Ready node, except for the surge of a rotation under way. Without
// this, the forecast would report a node that is just starting as lost.
func withoutTemporaryProblems(s rotation.Snapshot, down recovering, now time.Time) rotation.Snapshot {
	s.Reads, s.Verdicts, s.RestartNamespaces = lastingReads(&s, down, now), nil, nil
	s.Elsewhere = nil
	s.NodeClaims, s.Nodes = slices.Clone(s.NodeClaims), maps.Clone(s.Nodes)
	s.Placeholders = slices.Clone(s.Placeholders)
	for i := range s.Placeholders {
		s.Placeholders[i].Earlier = false // Karpenter launches one node, also if they have to be replaced first
	}
	if s.Nodes == nil {
		s.Nodes = map[string]rotation.Node{}
	}
	var surges []*rotation.NodeClaim
	for _, r := range s.Underway(s.Rotations(), now) {
		if r.Old != nil {
			surges = append(surges, r.ExpectedSurge())
		}
	}
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		if standing, _, _ := s.StandingOf(s.Governance.Policy, c, now); standing != reason.NotDue || slices.Contains(surges, c) {
			continue
		}
		if c.Ready = true; c.NodeName == "" {
			c.NodeName = cmp.Or(s.FirstNodeOf(c), c.Name)
		}
		if _, exists := s.Nodes[c.NodeName]; !exists {
			s.Nodes[c.NodeName] = readyNode(c.NodeName, c.Name)
		}
	}
	return s
}

func readyNode(name, claim string) rotation.Node {
	return rotation.Node{Object: rotation.Object{Kind: rotation.KindNode, Name: name, UID: name}, Claim: claim, Ready: true}
}

func newForecast(s rotation.Snapshot, shared *replicas, from, to time.Time) *forecast {
	policy := *s.Governance.Policy
	if s.WhyLastWorkloadsAreDown(from) == "" { // else applyStep does this when the hold has ended
		policy.Verify = nil // the workloads always recover
	}
	policy.PullTimeout = 0 // the time of a surge includes its images
	policy.PreDrainTimeout, policy.DrainDespiteHooks = 0, true
	policy.MaxUnavailable, policy.MaxUnavailablePercent = policy.NodesAtATime(len(s.NodeClaims)), 0 // a percentage would be of the part that a forecast looks at
	s.Governance.Policy = &policy
	size, _ := s.CountForBudgets(from)
	s.NodePool.NodeBudgets = slices.Clone(s.NodePool.NodeBudgets)
	for i, b := range s.NodePool.NodeBudgets { // for the same reason
		s.NodePool.NodeBudgets[i] = rotation.NodeBudget{BudgetPeriod: b.BudgetPeriod, Nodes: b.Allows(size)}
	}
	f := &forecast{
		pool: s, policy: &policy, replicas: shared, begin: from, end: to, wake: from, surges: map[string]*simulatedClaim{}, measured: record.MeasuredDurations(s.NodePool.Annotations),
		claims: make(map[string]*simulatedClaim, len(s.NodeClaims)), nodes: maps.Clone(s.Nodes), viewNodes: map[string]rotation.Node{},
		emptied: map[rotation.PodsOn]bool{},
	}
	f.pool.NodePool.Annotations = maps.Clone(s.NodePool.Annotations)
	f.pool.NodeClaims, f.pool.Nodes, f.pods = nil, nil, make(map[rotation.PodsOn]*pods.OnNode, len(s.Nodes))
	f.pool.Reads.Pods, f.pool.Reads.Replicas = known.Complete(f.podsOn), shared.now
	nodesOf := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(f.nodes)) {
		n := f.nodes[name]
		n.Annotations, n.Allocatable = maps.Clone(n.Annotations), nil // without a size, a node has a place for every pod
		f.nodes[name] = n
		f.pods[rotation.PodsOn(name)] = s.OnNode(name)
		nodesOf[n.Claim] = append(nodesOf[n.Claim], name)
	}
	for i := range s.NodeClaims {
		c := &simulatedClaim{NodeClaim: s.NodeClaims[i], nodes: nodesOf[s.NodeClaims[i].Name]}
		c.Annotations, c.Labels = maps.Clone(c.Annotations), map[string]string{corev1.LabelTopologyZone: s.ZoneOf(&c.NodeClaim)}
		if _, exists := f.nodes[c.NodeName]; exists && !slices.Contains(c.nodes, c.NodeName) {
			c.nodes = append(c.nodes, c.NodeName)
		}
		f.addClaim(c, from)
	}
	f.pool.Placeholders, f.resumed = slices.Clone(s.Placeholders), f.active()
	for _, r := range s.Underway(s.Rotations(), from) {
		f.resumeRotation(r, from)
	}
	return f
}

// active returns the names of the NodeClaims that are being replaced.
func (f *forecast) active() []string { return record.ActiveClaims(f.pool.NodePool.Annotations) }

func (f *forecast) addClaim(c *simulatedClaim, now time.Time) {
	f.claims[c.Name] = c
	f.fleet = insertSorted(f.fleet, c, byDeadline)
	f.noteHardCap(c)
	f.drainAtOnce(c)
	f.recheckClaim(c)
	disrupted := slices.ContainsFunc(c.nodes, func(name string) bool { return f.nodes[name].DisruptionTaint() != "" })
	if !c.Deleting.IsZero() || disrupted && !slices.Contains(f.active(), c.Name) { // Karpenter deletes a NodeClaim after it has tainted the node
		f.deleteClaim(c, times.LaterOf(c.Deleting, now))
	}
}

func byDeadline(a, b *simulatedClaim) int {
	return rotation.CompareDeadlines(&a.NodeClaim, &b.NodeClaim)
}

func insertSorted(list []*simulatedClaim, c *simulatedClaim, compare func(a, b *simulatedClaim) int) []*simulatedClaim {
	i, _ := slices.BinarySearchFunc(list, c, compare)
	return slices.Insert(list, i, c)
}

func removeFromList(list []*simulatedClaim, c *simulatedClaim) []*simulatedClaim {
	if i := slices.Index(list, c); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}

// resumeRotation continues a rotation that was under way when the forecast began.
func (f *forecast) resumeRotation(r *rotation.Underway, now time.Time) {
	c := f.claims[r.Claim]
	if c == nil {
		return
	}
	if c.started = c.StartedAt(now); c.started.IsZero() {
		c.started = now
	}
	if surge := f.claims[c.SurgeClaim()]; surge != nil {
		c.successor, f.surges[c.Name] = surge, surge
	}
	if p := r.Pool.PlaceholderOf(r.Claim); p != nil { // without the first one, the set is created again
		var surge *simulatedClaim
		if expected := r.ExpectedSurge(); expected != nil {
			surge = f.claims[expected.Name]
		}
		f.launchSurge(c, surge, p.Created, now)
	}
	if !c.Deleting.IsZero() && c.RotationState() == record.StateDraining {
		f.recordRotation(c)
	}
}

// recordRotation notes that the rotation under way replaces this NodeClaim, and returns its way.
func (f *forecast) recordRotation(c *simulatedClaim) rotation.Way {
	o, _ := f.policy.Windows.At(c.started)
	all := f.pool.Rotations()
	r := all[slices.IndexFunc(all, func(r *rotation.Rotation) bool { return r.Claim == c.Name })]
	f.found = append(f.found, ExpectedRotation{
		NodeClaim: c.Name, Created: c.Created, Deadline: f.pool.NodePool.EndOfLife(&c.NodeClaim), Start: c.started, Occurrence: o, Mode: r.Mode, Drifted: !c.Drifted.IsZero(),
	})
	return r.Way
}

// visiblePool returns the part of the pool on which a decision can depend, which keeps a forecast of
// thousands of nodes fast: the rotation under way or the next candidate, and one NodeClaim that is
// being deleted. It also returns when another NodeClaim can become eligible. The next call overwrites the result.
func (f *forecast) visiblePool(now time.Time) (s rotation.Snapshot, candidateChanges time.Time) {
	s = f.pool
	if !f.settled {
		s.Nodes = f.nodes
		for _, c := range slices.Concat(f.fleet, f.leaving) {
			s.NodeClaims = append(s.NodeClaims, c.NodeClaim)
		}
		return s, f.policy.TooLateFrom(s.SurveyClaims(f.policy, now).First(), now)
	}
	f.view++
	clear(f.viewNodes)
	s.Nodes, s.NodeClaims = f.viewNodes, f.viewClaims[:0]
	defer func() { f.viewClaims = s.NodeClaims }()
	show := func(c *simulatedClaim) {
		if c == nil || c.shownIn == f.view {
			return
		}
		c.shownIn = f.view
		s.NodeClaims = append(s.NodeClaims, c.NodeClaim)
		for _, name := range c.nodes {
			s.Nodes[name] = f.nodes[name]
		}
	}
	for _, c := range f.leaving {
		if len(s.NodeClaims) < f.policy.MaxUnavailable && !s.IsStuck(&c.NodeClaim, now) {
			show(c)
		}
	}
	s.NodeClaims = append(s.NodeClaims, f.stuck...)
	for i := range f.stuck {
		f.claims[f.stuck[i].Name].shownIn = f.view
	}
	for _, p := range s.Placeholders {
		show(f.claims[f.nodes[p.NodeName].Claim])
	}
	active := f.group(now)
	for _, name := range f.active() {
		show(f.claims[name])
		if surge := f.surges[name]; surge != nil {
			show(f.claims[surge.Name])
		}
	}
	if n := f.policy.MaxUnavailable; n > 1 && len(active) > 0 { // else the group would seem to be the whole pool, which it may not be (N-200)
		for _, c := range f.fleet[:min(len(f.fleet), n+1)] {
			show(c)
		}
	}
	if len(active) >= f.policy.MaxUnavailable {
		return s, time.Time{}
	}
	candidate, candidateChanges := f.nextCandidate(now)
	show(candidate)
	if len(active) > 0 || len(f.replicas.leaving) > 0 {
		show(f.firstThatGetsAlong(&s, now))
	}
	return s, candidateChanges
}

// standingNow returns whether a NodeClaim can be the candidate, and when that can change.
func (f *forecast) standingNow(c *simulatedClaim, now time.Time) (rotation.Code, time.Time) {
	s := f.pool
	s.Nodes, s.NodeClaims, s.Reads.Replicas = f.nodes, f.stuck, f.replicas.lasting
	standing, changes, _ := s.StandingOf(f.policy, &c.NodeClaim, now)
	return standing, changes
}

// nextCandidate returns the first eligible NodeClaim, nil if there is none, and when another one can
// become eligible.
func (f *forecast) nextCandidate(now time.Time) (first *simulatedClaim, changes time.Time) {
	for len(f.idle) > 0 && !now.Before(f.idle[0].idleUntil) {
		c := f.idle[0]
		f.idle = f.idle[1:]
		standing, next := f.standingNow(c, now)
		if c.standing = standing; standing == reason.Eligible {
			f.eligible = insertSorted(f.eligible, c, byDeadline)
		} else if !next.IsZero() {
			f.waitUntil(c, next)
		}
	}
	if len(f.eligible) > 0 {
		first = f.eligible[0]
	}
	if i := slices.IndexFunc(f.eligible, func(c *simulatedClaim) bool { return !f.policy.IsTooLate(&c.NodeClaim, now) }); i > 0 {
		first = f.eligible[i]
	}
	if len(f.idle) > 0 {
		changes = f.idle[0].idleUntil
	}
	if first != nil { // the next one can take less time
		changes = times.EarlierOf(changes, f.policy.TooLateFrom(&first.NodeClaim, now))
	}
	return first, changes
}

// recheckClaim makes the next decision check again whether a NodeClaim is eligible. Call it after every change
// of the NodeClaim or its Node.
func (f *forecast) recheckClaim(c *simulatedClaim) {
	if c.goneAt.IsZero() {
		f.idle, f.eligible = removeFromList(f.idle, c), removeFromList(f.eligible, c)
		f.waitUntil(c, time.Time{})
	}
}

func (f *forecast) waitUntil(c *simulatedClaim, at time.Time) {
	c.idleUntil = at
	f.idle = insertSorted(f.idle, c, func(a, b *simulatedClaim) int { return a.idleUntil.Compare(b.idleUntil) })
}

// nextEvent returns the next time at which Karpenter changes something, zero if there is none.
func (f *forecast) nextEvent() time.Time {
	next := f.nextHardCap()
	for _, c := range f.starting {
		next = times.EarlierOf(next, c.readyAt)
	}
	if len(f.leaving) > 0 && f.leaving[0].goneAt.Before(never) {
		next = times.EarlierOf(next, f.leaving[0].goneAt)
	}
	if len(f.fleet) > 0 && f.fleet[0].ExpireAfter != nil {
		next = times.EarlierOf(next, f.fleet[0].Created.Add(*f.fleet[0].ExpireAfter))
	}
	return next
}

// letKarpenterWork applies everything that Karpenter has done until now. First surges become ready and
// drained NodeClaims disappear, in the order of their times. Then NodeClaims expire.
func (f *forecast) letKarpenterWork(now time.Time) {
	for {
		var surge, drained *simulatedClaim
		for _, c := range f.starting {
			if !now.Before(c.readyAt) && (surge == nil || c.readyAt.Before(surge.readyAt)) {
				surge = c
			}
		}
		if len(f.leaving) > 0 && !now.Before(f.leaving[0].goneAt) {
			drained = f.leaving[0]
		}
		if surge == nil && drained == nil {
			break
		}
		if surge != nil && (drained == nil || cmp.Or(surge.readyAt.Compare(drained.goneAt), strings.Compare(surge.Name, drained.Name)) < 0) {
			f.starting = removeFromList(f.starting, surge)
			if surge.Deleting.IsZero() {
				f.makeNodeReady(surge)
			}
			continue
		}
		f.removeClaim(drained)
	}
	f.noteStuckClaims(now)
	f.enforceHardCap(now)
	for len(f.fleet) > 0 && f.fleet[0].ExpireAfter != nil && !now.Before(f.fleet[0].Created.Add(*f.fleet[0].ExpireAfter)) {
		f.expireClaim(f.fleet[0], f.whyNotRotated(f.fleet[0], now), now)
	}
}

// expireClaim deletes a NodeClaim at its deadline. Karpenter launches a successor for its pods.
func (f *forecast) expireClaim(c *simulatedClaim, why string, now time.Time) {
	if deadline := f.pool.NodePool.EndOfLife(&c.NodeClaim); deadline.Before(f.end) {
		f.found = append(f.found, ExpectedRotation{NodeClaim: c.Name, Created: c.Created, Deadline: deadline, Start: deadline, Lost: why})
	}
	f.deleteClaim(c, now)
	if e := f.pool.NodePool.ExpireAfter; e != nil && *e <= 0 { // its successors would expire at once, without end
		return
	}
	if !slices.Contains(f.active(), c.Name) { // else the surge is its successor
		c.successor = f.newSuccessor(c, now)
		f.makeNodeReady(c.successor)
		f.addClaim(c.successor, now)
		f.moveEvicted(c)
	}
}

// whyNotRotated returns the code of the reason why a NodeClaim was not rotated before its deadline.
func (f *forecast) whyNotRotated(c *simulatedClaim, now time.Time) string {
	if standing, _ := f.standingNow(c, now); standing != reason.Eligible {
		return string(standing)
	}
	view, _ := f.visiblePool(now)
	return reasonForLoss(&view, view.Outline(now), &c.NodeClaim, f.begin, now)
}

// reasonForLoss returns why an eligible NodeClaim expires, given the decision at its deadline. It returns
// "eligible" if nothing prevents a rotation any more, but the deadline comes first. If no window is open at the deadline, the last
// one since the start of the forecast says why.
func reasonForLoss(s *rotation.Snapshot, d rotation.Decision, c *rotation.NodeClaim, start, deadline time.Time) string {
	switch {
	case !d.Reason.Applies() || len(d.Plan) > 0 && d.Plan[0].Act == rotation.ActClaimAnchor:
		return string(reason.Eligible)
	case d.Reason.Code != reason.OutOfWindow:
		return string(d.Reason.Code)
	}
	p := s.Governance.Policy
	due, _ := p.DueAfter(c.Life())
	windows := p.Windows.Between(times.LaterOf(due, start), deadline)
	if len(windows) == 0 {
		return string(reason.ExpiresBeforeWindow)
	}
	lastMoment := times.EarlierOf(windows[len(windows)-1].End, deadline).Add(-1)
	why := reason.OutOfWindow
	if _, short := s.HeadroomFinding(p, c); short && p.Way().Surges {
		why = reason.InsufficientHeadroom
	}
	return string(cmp.Or(s.WhyOnHold(p, lastMoment).Code, why))
}

// drainAtOnce takes the place of the steps of a paced drain, whose time is a part of the usual drain. The node looks empty until its NodeClaim is
// deleted, and then its pods move as in any drain.
func (f *forecast) drainAtOnce(c *simulatedClaim) {
	if node := rotation.PodsOn(c.NodeName); c.IsPaced() && c.Deleting.IsZero() {
		f.emptied[node] = true
	} else {
		delete(f.emptied, node)
	}
}

func (f *forecast) podsOn(node rotation.PodsOn) *pods.OnNode {
	if f.emptied[node] {
		return nil
	}
	return f.pods[node]
}

// deleteClaim begins to delete a NodeClaim, which disappears when its node is drained.
func (f *forecast) deleteClaim(c *simulatedClaim, now time.Time) {
	if !c.goneAt.IsZero() {
		return
	}
	if c.Deleting.IsZero() {
		c.Deleting = now
	}
	f.drainAtOnce(c)
	d := expectDeletion(&f.pool, &c.NodeClaim, f.policy.UsualDurations(f.measured, c.GracePeriod).Drain, now)
	c.goneAt, c.evicted, f.pods[rotation.PodsOn(c.NodeName)] = d.ends, d.evicted, d.staying
	f.replicas.beginLeaving(c.NodeName, d.staying)
	f.moveEvicted(c)
	if c.goneAt.After(f.policy.StuckFrom(&c.NodeClaim)) {
		c.ties = f.pool.TiesOf(c.NodeName)
	}
	f.fleet, f.idle, f.eligible = removeFromList(f.fleet, c), removeFromList(f.idle, c), removeFromList(f.eligible, c)
	f.capped = removeFromList(f.capped, c)
	f.leaving = insertSorted(f.leaving, c, func(a, b *simulatedClaim) int {
		return cmp.Or(a.goneAt.Compare(b.goneAt), strings.Compare(a.Name, b.Name))
	})
}

// removeClaim removes a drained NodeClaim. Its pods move to its successor.
func (f *forecast) removeClaim(c *simulatedClaim) {
	for _, name := range c.nodes {
		f.replicas.endLeaving(name, f.pool.OnNode(name))
		f.movePods(c, name, f.pool.OnNode(name).With(c.evicted))
		delete(f.nodes, name)
		delete(f.pods, rotation.PodsOn(name))
	}
	delete(f.claims, c.Name)
	f.leaving = removeFromList(f.leaving, c)
}

// successorName returns a name that no real NodeClaim can have: the name of the predecessor and the
// number of generations since then, such as "blue-a+2".
func successorName(of string, exists func(string) bool) string {
	base, generation, _ := strings.Cut(of, "+")
	n, _ := strconv.Atoi(generation)
	for {
		n++
		if name := fmt.Sprintf("%s+%d", base, n); !exists(name) {
			return name
		}
	}
}

// newSuccessor returns a NodeClaim from the template of the pool, as large as its predecessor.
func (f *forecast) newSuccessor(of *simulatedClaim, now time.Time) *simulatedClaim {
	name, pool := successorName(of.Name, func(name string) bool { return f.claims[name] != nil }), f.pool.NodePool
	return &simulatedClaim{NodeClaim: rotation.NodeClaim{
		Object: rotation.Object{Kind: rotation.KindNodeClaim, Name: name, UID: name}, Created: now.Truncate(time.Second),
		ExpireAfter: pool.ExpireAfter, GracePeriod: pool.GracePeriod, Requirements: pool.Requirements, Allocatable: of.Allocatable, Labels: of.Labels,
	}}
}

// launchSurge launches a node for the placeholder, which was created at the time asked. It uses the
// NodeClaim surge if that can still take over from c, and else creates one.
func (f *forecast) launchSurge(c, surge *simulatedClaim, asked, now time.Time) {
	if surge == nil || surge == c || !surge.Deleting.IsZero() {
		surge = f.newSuccessor(c, times.LaterOf(asked, c.StartedAt(now)))
		f.addClaim(surge, now)
	}
	c.successor, f.surges[c.Name] = surge, surge
	readyAt := times.LaterOf(now, asked.Add(f.policy.UsualDurations(f.measured, c.GracePeriod).Surge))
	// An estimate as long as readyTimeout means that the surge is just in time.
	if start := c.StartedAt(now); !start.IsZero() {
		readyAt = times.LaterOf(now, times.EarlierOf(readyAt, start.Add(f.policy.ReadyTimeout-time.Second)))
	}
	if !slices.Contains(f.starting, surge) {
		f.starting = append(f.starting, surge)
		surge.readyAt = readyAt
	}
	surge.readyAt = times.EarlierOf(surge.readyAt, readyAt)
}

// makeNodeReady gives a NodeClaim a Ready node, on which a waiting placeholder starts.
func (f *forecast) makeNodeReady(c *simulatedClaim) {
	if len(c.nodes) == 0 {
		c.NodeName, c.nodes = c.Name, []string{c.Name}
		n := readyNode(c.Name, c.Name)
		if f.pool.NodePool.OptsOut {
			n.Annotations = map[string]string{record.AnnotationDoNotDisrupt: "true"}
		}
		f.nodes[c.Name] = n
	}
	c.Ready = true
	f.recheckClaim(c)
	n := f.nodes[c.nodes[0]]
	n.Ready = true
	f.nodes[n.Name] = n
	for _, r := range f.pool.Rotations() {
		if p := r.Placeholder; p == nil || p.NodeName != "" && !slices.ContainsFunc(r.Placeholders, func(p *rotation.Placeholder) bool { return p.NodeName == n.Name }) || f.surges[r.Claim] != c {
			continue
		}
		for _, p := range r.Placeholders {
			p.NodeName, p.Phase, p.Waiting = cmp.Or(p.NodeName, n.Name), corev1.PodRunning, rotation.Reason{}
		}
	}
}

// applyStep changes the simulated cluster as the API server would, and starts the work of Karpenter that
// follows from the step.
func (f *forecast) applyStep(st rotation.Step, now time.Time) {
	switch c := f.claims[st.On.Name]; {
	case st.Act == rotation.ActCreatePlaceholder:
		f.pool.Placeholders = append(f.pool.Placeholders, rotation.Placeholder{
			Object: rotation.Object{Kind: rotation.KindPlaceholder, Name: st.On.Name}, SurgeFor: st.Create.SurgeFor,
			NodePool: st.Create.NodePool, Created: now.Truncate(time.Second), Phase: corev1.PodPending,
		})
		c := f.claims[st.Create.SurgeFor]
		f.launchSurge(c, f.claims[c.SurgeClaim()], now, now)
	case st.Act == rotation.ActDeletePlaceholder:
		f.pool.Placeholders = slices.DeleteFunc(slices.Clone(f.pool.Placeholders), func(p rotation.Placeholder) bool {
			return p.Name == st.On.Name || slices.Contains(st.Further, p.Object)
		})
	case st.Act == rotation.ActDeleteNodeClaim:
		way := f.recordRotation(c)
		if f.deleteClaim(c, now); !way.Surges { // Karpenter launches a node for the pods when they are evicted
			c.successor = f.newSuccessor(c, now)
			f.surges[c.Name] = c.successor
			f.addClaim(c.successor, now)
			c.successor.readyAt = now.Add(f.policy.UsualDurations(f.measured, c.GracePeriod).Surge)
			f.starting = append(f.starting, c.successor)
		}
	case st.Act == rotation.ActDeleteSurge:
		f.deleteClaim(c, now)
	case st.On.Kind == rotation.KindNodePool:
		applyAnnotations(&f.pool.NodePool.Annotations, st)
		if st.Act == rotation.ActClaimAnchor {
			f.claims[st.Facts.NodeClaim].started = now
		}
		if st.Act == rotation.ActReleaseAnchor {
			delete(f.surges, st.Facts.NodeClaim)
			f.groups++
			f.endHold(now)
		}
	case st.On.Kind == rotation.KindNodeClaim:
		applyAnnotations(&c.Annotations, st)
		f.drainAtOnce(c)
		f.recheckClaim(c)
	case st.On.Kind == rotation.KindNode:
		n := f.nodes[st.On.Name]
		applyAnnotations(&n.Annotations, st)
		if st.Unschedulable != nil {
			n.Unschedulable = *st.Unschedulable
		}
		f.nodes[n.Name] = n
		if owner := f.claims[n.Claim]; owner != nil {
			f.recheckClaim(owner)
		}
	}
}

func applyAnnotations(annotations *map[string]string, st rotation.Step) {
	if *annotations == nil {
		*annotations = make(map[string]string, len(st.Set))
	}
	maps.Copy(*annotations, st.Set)
	for _, key := range st.Clear {
		delete(*annotations, key)
	}
}
