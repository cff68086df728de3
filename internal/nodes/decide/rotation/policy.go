package rotation

import (
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Policy is a RotationPolicy with its defaults applied.
type Policy struct {
	Name string

	// Invalid says why the policy cannot be used although the API server accepted it. Empty if it can
	// be used (N-113).
	Invalid string

	terms.Settings

	Surgeless bool           // drain first, because no other node can come up before (N-140)
	Verify    *time.Duration // how long the workloads may take to recover after a drain (N-150); nil: as long as they want

	WaitForPods  bool // a node whose pods may not be evicted takes no new pods until they have ended (N-170)
	KeepCordoned bool // also after the window has closed
	HandsOver    bool // the only pod of a Deployment, instead of evicting it (N-180)

	Holds      bool     // single replicas that cannot run twice, as if they had the label (N-395)
	HoldsNotIn []string // patterns of namespaces

	Overrides       Overriding // the closed budgets of held pods (N-512); empty if the policy does not
	OverrideRefused bool       // the policy asks for that, but the controller may not delete pods or has no paced drain

	JobLimit time.Duration // for how long a running Job is awaited (N-500); 0 without finishJobs
	// FinishesJobsByDefault is set if the policy has finishJobs only through moveInWindow. JobLimit is then 0 in a chart without gentle drains.
	FinishesJobsByDefault bool

	MaxUnavailable        int // nodes of a pool that are replaced at a time (N-200)
	MaxUnavailablePercent int // the same, as a share of the pool

	PaceTimeout time.Duration // how long tasuki evicts the pods of a node itself (N-280); 0 without a paced drain
	PaceRefused bool          // the policy asks for one, but the controller may not evict pods

	// These are set if the policy leaves the choice to the rights of the controller (N-116).
	HandsOverByDefault, PacesByDefault bool

	PullTimeout time.Duration // how long a drain waits for images (N-221); 0 without prePull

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

// ExemptsSingleReplicas reports whether the policy has switched hand-overs off.
func (p *Policy) ExemptsSingleReplicas() bool { return !p.HandsOver && !p.HandsOverByDefault }

// Throughput is how many rotations fit into a window. It is an estimate: findings and forecasts use it,
// but no rotation depends on it.
type Throughput struct {
	TRotEst  time.Duration // t_est: how long a rotation usually takes
	Capacity int           // C: rotations that can start in the shortest window
}

// ThroughputFor returns the throughput for new nodes of a NodePool.
func (p *Policy) ThroughputFor(pool NodePool) Throughput {
	usual := p.UsualDurations(record.MeasuredDurations(pool.Annotations), pool.GracePeriod)
	t := Throughput{TRotEst: times.AddDurations(usual.Surge, usual.Drain)}
	perRotation := max(times.AddDurations(t.TRotEst, p.CooldownAfter), time.Second)
	if shortest := p.Measure.ShortestOccurrence; shortest > 0 {
		t.Capacity = int((shortest-1)/perRotation+1) * p.UsualGroupLimit(pool, pool.NodesInUse()).Nodes // rounded up: the last rotation may end after the window
	}
	return t
}

// isLastWindow reports whether c has no later window before it expires (N-28).
func (p *Policy) isLastWindow(c *NodeClaim, now time.Time) bool {
	last, expires := p.LastChance(c.Life(), now)
	return expires && !now.Before(last)
}
