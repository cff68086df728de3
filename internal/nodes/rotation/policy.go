package rotation

import (
	"math"
	"time"

	"github.com/tasuki-io/tasuki/internal/window"
)

// Policy is a RotationPolicy with its defaults applied.
type Policy struct {
	Name string

	// Invalid says why the policy cannot be used although the API server accepted it. Empty if it can
	// be used (N-113).
	Invalid string

	Windows window.Schedule
	Measure window.Measure // of Windows, over the next 400 days (N-14)

	AgeThreshold time.Duration // 0 means "auto"
	MinChances   int           // K, minRotationChances

	ReadyTimeout  time.Duration
	CooldownAfter time.Duration
	FailurePause  time.Duration
	RetryBackoff  time.Duration

	DrainEstimate        *time.Duration // nil: forecasts use what was measured; without that, and for finishInWindow, 10m
	ProvisioningEstimate *time.Duration // nil: the same, with 5m

	ReplaceDrifted bool           // also replace nodes that Karpenter has marked as Drifted (N-130)
	Surgeless      bool           // drain first, because no other node can come up before (N-140)
	Verify         *time.Duration // how long the workloads may take to recover after a drain (N-150); nil: as long as they want

	WaitForPods           bool // a node whose pods may not be evicted takes no new pods until they have ended (N-170)
	KeepCordoned          bool // also after the window has closed
	RestartSingleReplicas bool // instead of evicting their only pod (N-180)

	MaxUnavailable        int // nodes of a pool that are replaced at a time (N-200)
	MaxUnavailablePercent int // the same, as a share of the pool

	PaceTimeout time.Duration // how long tasuki evicts the pods of a node itself (N-280); 0 without a paced drain
	PaceRefused bool          // the policy asks for one, but the controller may not evict pods

	PullTimeout  time.Duration // how long a drain waits for images (N-221); 0 without prePull
	PullEstimate time.Duration // how long that is expected to take

	PreDrainTimeout   time.Duration // how long a drain waits for the hooks on its Node (N-192)
	DrainDespiteHooks bool          // drain after this time; otherwise the attempt fails

	MaxRotations         int  // rotations at a time in all NodePools of the policy; 0 means no limit (N-39)
	FinishInWindow       bool // start nothing that would end after the window (N-66)
	ForceBlockedNodes    bool // drain a node in its last window even if a pod may not be evicted (N-28)
	ForcefulFallback     bool // drain without a surge if there is no time for one (N-81)
	WholeNodeReservation bool // reserve a whole node instead of the sum of the pods (N-44)

	Required  []string // matchNodeRequirements.required
	Preferred []string // matchNodeRequirements.preferred
}

const (
	// DeadlineBuffer is the reserve for the controller's own work in a rotation.
	DeadlineBuffer = 2 * time.Minute
	// UnsetGracePeriod is used in formulas if a NodeClaim has no terminationGracePeriod.
	UnsetGracePeriod = time.Hour
	// BackoffSteps limits the wait after a failure to retryBackoff x 1, 2, 4, 8 (N-75).
	BackoffSteps = 4

	defaultDrainEstimate        = 10 * time.Minute
	defaultProvisioningEstimate = 5 * time.Minute
)

// Terms are the values that a policy gives for one expireAfter and terminationGracePeriod. The formulas
// are in docs/nodes/design.md.
type Terms struct {
	Expires   bool          // false for expireAfter Never; then Threshold and TRot are set only if the policy has an ageThreshold
	TRot      time.Duration // t_rot: the longest time that a rotation can take
	LeadTime  time.Duration // E - A: how long before its deadline a node becomes due
	Threshold time.Duration // A: the age from which a node is due; can be negative
	Chances   int           // G: whole window periods between A and the last start that is in time
}

// TermsFor returns the terms of a node with this expireAfter and terminationGracePeriod.
func (p *Policy) TermsFor(expireAfter, gracePeriod *time.Duration) Terms {
	if expireAfter == nil && p.AgeThreshold <= 0 {
		return Terms{}
	}
	t := Terms{Expires: expireAfter != nil, TRot: AddDurations(p.ReadyTimeout, AddDurations(GracePeriodOrDefault(gracePeriod), DeadlineBuffer))}
	if !t.Expires {
		t.Threshold = p.AgeThreshold
		return t
	}
	t.Threshold = p.AgeThreshold
	if t.Threshold == 0 {
		t.Threshold = p.derivedThreshold(*expireAfter, t.TRot)
	}
	t.LeadTime = AddDurations(*expireAfter, -t.Threshold)
	if p.Measure.Period > 0 {
		t.Chances = floorDiv(AddDurations(AddDurations(*expireAfter, -t.TRot), -t.Threshold), p.Measure.Period)
	}
	return t
}

// derivedThreshold returns the age threshold for "auto": A = E - (K x P + t_rot).
func (p *Policy) derivedThreshold(expireAfter, tRot time.Duration) time.Duration {
	return AddDurations(expireAfter, -AddDurations(MultiplyDuration(p.Measure.Period, p.MinChances), tRot))
}

// TermsOf returns the terms of a NodeClaim. An explicit ageThreshold can leave no chance to a NodeClaim
// that lives shorter than the template says. Then the derived threshold counts if it is lower (N-25).
func (p *Policy) TermsOf(c *NodeClaim) Terms {
	t := p.TermsFor(c.ExpireAfter, c.GracePeriod)
	if t.Expires && p.AgeThreshold != 0 && t.Chances < 1 {
		t.Threshold = min(t.Threshold, p.derivedThreshold(*c.ExpireAfter, t.TRot))
		t.LeadTime = AddDurations(*c.ExpireAfter, -t.Threshold)
	}
	return t
}

// Throughput is how many rotations fit into a window. It is an estimate: findings and forecasts use it,
// but no rotation depends on it.
type Throughput struct {
	TRotEst  time.Duration // t_est: how long a rotation usually takes
	Capacity int           // C: rotations that can start in the shortest window
}

// ThroughputFor returns the throughput for new nodes of a NodePool.
func (p *Policy) ThroughputFor(pool NodePool) Throughput {
	usual := p.UsualDurations(MeasuredDurations(pool.Annotations), pool.GracePeriod)
	t := Throughput{TRotEst: AddDurations(usual.Surge, usual.Drain)}
	perRotation := max(AddDurations(t.TRotEst, p.CooldownAfter), time.Second)
	if shortest := p.Measure.ShortestOccurrence; shortest > 0 {
		t.Capacity = int((shortest-1)/perRotation+1) * p.UsualGroupLimit(pool, pool.NodesInUse()).Nodes // rounded up: the last rotation may end after the window
	}
	return t
}

// provisioningTime returns how long a new node usually takes. After readyTimeout the attempt would fail.
func (p *Policy) provisioningTime() time.Duration {
	if d := p.ProvisioningEstimate; d != nil {
		return min(*d, p.ReadyTimeout)
	}
	return min(defaultProvisioningEstimate, p.ReadyTimeout)
}

// SurgeTime returns how long a new node and its images usually take (N-222).
func (p *Policy) SurgeTime() time.Duration {
	return min(AddDurations(p.provisioningTime(), p.PullEstimate), p.ReadyTimeout)
}

// latestStart returns when a rotation of c has to start so that it is expected to end inside the window.
func (p *Policy) latestStart(o window.Occurrence, c *NodeClaim) time.Time {
	needed := AddDurations(p.SurgeTime(), p.DrainTime(c.GracePeriod))
	if p.PaceTimeout > 0 { // else the last node would leave no time to the pace (N-283)
		needed = AddDurations(needed, min(p.PaceTimeout, p.DrainTime(c.GracePeriod)))
	}
	return o.End.Add(-needed)
}

// IsTooLate reports whether the rotation of c is expected to end after the open window although the policy does not want that
// (N-66).
func (p *Policy) IsTooLate(c *NodeClaim, now time.Time) bool {
	if !p.FinishInWindow || c.requestedRotation() == RequestNow {
		return false
	}
	o, open := p.Windows.At(now)
	return open && !o.End.IsZero() && now.After(p.latestStart(o, c))
}

// TooLateFrom returns when IsTooLate becomes true for c in the open window, or the zero time.
func (p *Policy) TooLateFrom(c *NodeClaim, now time.Time) time.Time {
	o, open := p.Windows.At(now)
	if c == nil || !p.FinishInWindow || !open || o.End.IsZero() || now.After(p.latestStart(o, c)) {
		return time.Time{}
	}
	return p.latestStart(o, c).Add(1)
}

// mustDrainBy returns when the drain of c has to begin so that it ends inside the window in which the attempt started. It
// returns the zero time if the policy does not ask for that.
func (p *Policy) mustDrainBy(c *NodeClaim, start time.Time) time.Time {
	o, open := p.Windows.At(start)
	if !p.FinishInWindow || !open || o.End.IsZero() || c.requestedRotation() == RequestNow {
		return time.Time{}
	}
	return o.End.Add(-p.DrainTime(c.GracePeriod))
}

// DrainTime returns how long a drain usually takes. After the grace period Karpenter ends it by force.
func (p *Policy) DrainTime(gracePeriod *time.Duration) time.Duration {
	drain := defaultDrainEstimate
	if p.DrainEstimate != nil {
		drain = *p.DrainEstimate
	}
	if gracePeriod != nil {
		drain = min(drain, *gracePeriod)
	}
	return drain
}

// NamedValue is a value that explains a reason or a policy to people, with the formula it comes from.
type NamedValue struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Formula string `json:"how,omitempty"` // the formula with its values; empty if the value was not calculated
}

const longestDuration = time.Duration(math.MaxInt64)

// AddDurations returns a + b. A sum that would overflow becomes the longest duration, because a policy
// may contain any duration.
func AddDurations(a, b time.Duration) time.Duration {
	switch {
	case b > 0 && a > longestDuration-b:
		return longestDuration
	case b < 0 && a < -longestDuration-b:
		return -longestDuration
	}
	return a + b
}

// MultiplyDuration returns d x n for a d that is not negative, or the longest duration if that overflows.
func MultiplyDuration(d time.Duration, n int) time.Duration {
	if d > 0 && n > 0 && time.Duration(n) > longestDuration/d {
		return longestDuration
	}
	return d * time.Duration(n)
}

func GracePeriodOrDefault(d *time.Duration) time.Duration {
	if d == nil {
		return UnsetGracePeriod
	}
	return *d
}

// LongestDrain returns after which time a drain counts as stuck (N-63).
func LongestDrain(gracePeriod *time.Duration) time.Duration {
	return AddDurations(GracePeriodOrDefault(gracePeriod), DeadlineBuffer)
}

// floorDiv returns a / b, rounded down also if a is negative.
func floorDiv(a, b time.Duration) int {
	q := a / b
	if a%b < 0 {
		q--
	}
	return int(q)
}

// MustSkipSurge reports whether c has to be drained without a surge, because the policy says so (N-140) or because its
// deadline is too close (N-81).
func (p *Policy) MustSkipSurge(c *NodeClaim, now time.Time) bool {
	return p.Surgeless || p.ForcefulFallback && c.ExpireAfter != nil && c.Deadline().Sub(now) < p.fallbackLead(c)
}

// fallbackLead is t_rot with at most one hour for the drain. With a grace period of a day, a surge still has time on the last day.
func (p *Policy) fallbackLead(c *NodeClaim) time.Duration {
	return AddDurations(p.ReadyTimeout, min(LongestDrain(c.GracePeriod), LongestDrain(nil)))
}

// Paces reports whether a rotation of c that starts now has a paced drain.
func (p *Policy) Paces(c *NodeClaim, now time.Time) bool {
	return p.PaceTimeout > 0 && !p.MustSkipSurge(c, now)
}

// WithoutPace returns a copy of the policy that leaves the whole drain to Karpenter.
func (p *Policy) WithoutPace() *Policy {
	plain := *p
	plain.PaceTimeout = 0
	return &plain
}
