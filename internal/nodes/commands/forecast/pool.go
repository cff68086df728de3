package forecast

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// forecast is the simulated cluster behind Forecast: one NodePool and its Karpenter. Every NodeClaim is in
// either fleet or leaving. Sorted lists keep a forecast of thousands of nodes fast, because a decision needs
// only their first entries.
type forecast struct {
	pool   rotation.Snapshot // without NodeClaims and Nodes, which are below
	policy *rotation.Policy

	begin, end time.Time
	most       int             // entries after which it ends early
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
	pods     map[view.PodsOn]*pods.OnNode
	emptied  map[view.PodsOn]bool // see drainAtOnce
	replicas *replicas            // of all pools
	groups   int                  // counts the ends of rotations

	jobs []job             // the first to end first
	dead []*simulatedClaim // whose Nodes stay down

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
	heldUntil time.Time       // when the last job ended that held it up
	meets     turn            // in which it has been found to meet another drain
	standing  rotation.Code   // when it was last checked
	evicted   *pods.OnNode    // have left its node, while others hold up the deletion
	ties      []string        // workloads and PodDisruptionBudgets of the pods that have not
}

// withoutTemporaryProblems returns the snapshot without what passes soon: rotations in other NodePools, and pods that have just
// become unready. Every NodeClaim that is not due yet, or not broken, gets a Ready node, except for the surge of a rotation under way. Without
// this, the forecast would report a node that is just starting as lost.
func withoutTemporaryProblems(s rotation.Snapshot, down recovering, now time.Time) rotation.Snapshot {
	s.Reads, s.Memos = lastingReads(&s, down, now), nil
	s.Elsewhere = nil
	s.NodeClaims, s.Nodes = slices.Clone(s.NodeClaims), maps.Collect(maps.All(s.Nodes)) // never nil
	s.Placeholders = slices.Clone(s.Placeholders)
	for name, n := range s.Nodes {
		if n.Down && !n.IsDead(now) {
			n.Ready, n.Down = true, false
			s.Nodes[name] = n
		}
	}
	underway := s.Underway(s.Rotations(), now)
	surges := expectedSurges(underway)
	for i, r := range underway {
		if s.PlaceholderOf(r.Claim) == nil { // resumeRotation lets no node start for it
			surges[i] = nil
		}
	}
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		standing, _, _ := s.StandingOf(s.Governance.Policy, c, now)
		if passes := standing == reason.NotDue || standing == reason.NotReady && !c.IsBroken(now); !passes || slices.Contains(surges, c) {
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

// expectedSurges returns the new NodeClaim of each rotation, or nil. Two rotations that wait for a launch do not get the same one.
//
// Nobody knows yet which new node gets which pods. Nodes of the same age are paired by name, as the successors of a forecast are, so that the
// start of a group does not change the plan.
func expectedSurges(all []*rotation.Underway) []*rotation.NodeClaim {
	surges := make([]*rotation.NodeClaim, len(all))
	asking := slices.DeleteFunc(slices.Clone(all), func(r *rotation.Underway) bool { return r.Old == nil || r.Placeholder == nil })
	slices.SortFunc(asking, func(a, b *rotation.Underway) int {
		return cmp.Or(a.Placeholder.Created.Compare(b.Placeholder.Created), cmp.Compare(a.Claim, b.Claim))
	})
	for _, r := range slices.Backward(asking) { // the youngest NodeClaim is for the last rotation
		surges[slices.Index(all, r)] = r.ExpectedSurge(surges...)
	}
	return surges
}

// usualSize returns how many nodes a pool has when those that are being deleted have gone.
func usualSize(s *rotation.Snapshot, now time.Time) int {
	staying := len(slices.DeleteFunc(slices.Clone(s.NodeClaims), func(c rotation.NodeClaim) bool { return !c.Deleting.IsZero() }))
	return min(staying, s.CountNodesWithoutSurges(now))
}

func readyNode(name, claim string) rotation.Node {
	return rotation.Node{Object: rotation.Object{Kind: rotation.KindNode, Name: name, UID: name}, Claim: claim, Ready: true}
}

func newForecast(s rotation.Snapshot, shared *replicas, from, to time.Time) *forecast {
	policy := *s.Governance.Policy
	policy.Verify = nil    // the pods that a rotation moves always come back
	policy.PullTimeout = 0 // the time of a surge includes its images
	policy.PreDrainTimeout, policy.DrainDespiteHooks = 0, true
	policy.MaxUnavailable, policy.MaxUnavailablePercent = policy.NodesAtATime(usualSize(&s, from)), 0 // a percentage would be of the part that a forecast looks at
	s.Governance.Policy = &policy
	size, _ := s.CountForBudgets(from)
	size = min(size, usualSize(&s, from))
	s.NodePool.NodeBudgets = slices.Clone(s.NodePool.NodeBudgets)
	for i, b := range s.NodePool.NodeBudgets { // for the same reason
		s.NodePool.NodeBudgets[i] = terms.NodeBudget{BudgetPeriod: b.BudgetPeriod, Nodes: b.Allows(size)}
	}
	f := &forecast{
		pool: s, policy: &policy, replicas: shared, begin: from, end: to, wake: from, surges: map[string]*simulatedClaim{}, measured: record.MeasuredDurations(s.NodePool.Annotations),
		claims: make(map[string]*simulatedClaim, len(s.NodeClaims)), nodes: maps.Clone(s.Nodes), viewNodes: map[string]rotation.Node{},
		emptied: map[view.PodsOn]bool{}, most: MostRotations(&s, from, to),
	}
	f.pool.NodePool.Annotations = maps.Clone(s.NodePool.Annotations)
	f.pool.NodeClaims, f.pool.Nodes, f.pods = nil, nil, make(map[view.PodsOn]*pods.OnNode, len(s.Nodes))
	f.pool.Reads.Pods, f.pool.Reads.Replicas = known.Complete(f.podsOn), shared.now
	nodesOf := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(f.nodes)) {
		n := f.nodes[name]
		n.Annotations, n.Allocatable = maps.Clone(n.Annotations), nil // without a size, a node has a place for every pod
		f.nodes[name] = n
		f.pods[view.PodsOn(name)] = finding.AfterCordon(&s, name, from)
		nodesOf[n.Claim] = append(nodesOf[n.Claim], name)
	}
	f.noteJobs()
	isTaken := map[string]bool{}
	for i := range s.NodeClaims {
		c := &simulatedClaim{NodeClaim: s.NodeClaims[i], nodes: nodesOf[s.NodeClaims[i].Name]}
		c.Annotations, c.Labels = maps.Clone(c.Annotations), map[string]string{corev1.LabelTopologyZone: s.ZoneOf(&c.NodeClaim)}
		if len(s.NodePool.Limits) > 0 { // a fallback depends on the instance type
			c.Labels = labels.Merge(s.NodeClaims[i].Labels, c.Labels)
		}
		// Two NodeClaims can name one node. The end of the first must not take that from the second, or its rotation would never end.
		if n, exists := f.nodes[c.NodeName]; exists && !slices.Contains(c.nodes, c.NodeName) && !isTaken[n.Name] {
			c.nodes, isTaken[n.Name] = append(c.nodes, n.Name), true
		}
		if f.addClaim(c, from); f.nodes[c.NodeName].Down {
			f.dead = append(f.dead, c)
		}
	}
	f.guessSuccessors()
	f.pool.Placeholders, f.resumed = slices.Clone(s.Placeholders), f.active()
	underway := s.Underway(s.Rotations(), from)
	for i, surge := range expectedSurges(underway) {
		f.resumeRotation(underway[i], surge, from)
	}
	return f
}

// guessSuccessors gives the pods of each node that Karpenter removes by itself to the first node that it has launched since.
func (f *forecast) guessSuccessors() {
	for _, c := range f.leaving {
		for _, next := range f.fleet {
			if !next.Created.Before(c.Deleting) && !slices.Contains(f.active(), c.Name) && (c.successor == nil || next.Created.Before(c.successor.Created)) {
				c.successor = next
			}
		}
	}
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
func (f *forecast) resumeRotation(r *rotation.Underway, expected *rotation.NodeClaim, now time.Time) {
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
		if expected != nil {
			surge = f.claims[expected.Name]
		}
		f.launchSurge(c, surge, p.Created, now)
	}
	if !c.Deleting.IsZero() && c.RotationState() == record.StateDraining {
		f.recordRotation(c)
	}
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
	for _, c := range f.dead { // they use up the budgets of the NodePool
		if c.goneAt.IsZero() {
			show(c)
		}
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
	if first != nil && f.missedHandOver(first, now) {
		f.recheckClaim(first)
		return f.nextCandidate(now)
	}
	if len(f.idle) > 0 {
		changes = f.idle[0].idleUntil
	}
	if first != nil { // the next one can take less time
		changes = times.EarlierOf(changes, f.policy.TooLateFrom(&first.NodeClaim, now))
	}
	return first, changes
}

// missedHandOver reports whether a node that was eligible is held up now, because its time for a surge is over.
func (f *forecast) missedHandOver(c *simulatedClaim, now time.Time) bool {
	if f.pool.WayFor(f.policy, &c.NodeClaim, now).Surges || !f.policy.Way().Surges {
		return false
	}
	s := f.pool
	s.Nodes = f.nodes
	standing, _ := f.standingNow(c, now)
	return standing == reason.DrainBlocked && finding.MissedHandOver(&s, &c.NodeClaim, now)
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
