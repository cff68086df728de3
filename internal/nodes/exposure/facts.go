// Package exposure answers one question about a workload: which drains can leave it without a ready pod outside the window, and what is the
// cheapest remedy (N-340)? Running pods and drafts from files get the same [Judge]. It does no I/O and reads no clock.
package exposure

import (
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Facts is all that the answer about one workload in one NodePool depends on.
type Facts struct {
	Name pods.Workload
	Pool
	Installation
	Replicas
	Rotations

	// Forecast has the drains of its present nodes, and of those that follow them, that end outside a window.
	Forecast   []Drain
	IsForecast bool // its pods have nodes, and a policy governs those

	outgrowsWindows bool // a remedy needs more time than the windows have
}

// Pool is what the NodePool and its policy allow.
type Pool struct {
	Consolidates, Drifts bool // outside the window
	Expires              bool
	ForcesPods           bool // it has a terminationGracePeriod
	HasBudgetHours       bool // a disruption budget has a schedule, whose open hours can count as the window

	HasPolicy    bool
	IsAlwaysOpen bool
	HandsOver    bool // single replicas
	Paces        bool
	HasNoSurge   bool // the old node goes first, so no pod is handed over
}

// Rotations is what can happen to any node of the pool. It concerns every workload, because a restart can put a pod on any node.
type Rotations struct {
	LosesNodes  bool // to their expiry
	EndsLate    bool // a rotation of the forecast does
	MustEndLate bool // even with a labelled pod, because no later window has time for its node
	IsTight     bool // with finishInWindow, a node misses its last window if it has to wait for one drain of Karpenter

	ReplacesDrifted  bool // so a rotation can start in the last minute of any window
	FinishesInWindow bool

	FitNoWindow      bool
	PacedFitNoWindow bool // the same with controller.movePods
}

// Installation is what the controller can do for the workload.
type Installation struct {
	IsAbsent        bool // no controller runs
	MovesPods       bool
	HasWebhook      bool
	IsWebhookBroken bool
}

// Replicas is what a drain does to the pods of the workload.
type Replicas struct {
	Fewest, Most int // they differ under an autoscaler

	NoSecondPod  workload.Obstacle // why a single replica cannot be handed over, whatever the installation and the policy say
	Budget       Budget
	EndsWithNode bool // Karpenter does not evict the pods, so neither a budget nor the webhook is asked
	LacksTime    bool // the terminationGracePeriod of the node ends the pod before a successor can start
	LacksNode    bool // gentle drains do not wait long enough for a launch and a start
	AreApart     bool // no node takes two of them
	AreSpread    bool // no node takes all of them
	MayUseSpot   bool

	IsPinned        bool // to a node by its name, so a gap that begins in a window does not end
	SharesVolume    bool // that only one node can attach, so no replica starts elsewhere until all have stopped
	StartsSlowly    bool // its probes keep a successor from being Ready for as long as gentle drains wait
	HasLocalTraffic bool // a load balancer reaches a pod only through its node, which leaves the load balancer when the drain begins

	IdleBudget string // a PodDisruptionBudget of its namespace that selects no pod, or ""

	Blocker           string // why no pod may be evicted, or ""
	SuccessorUnblocks bool

	HasLabel         bool
	CrashesOnDrifted bool // the label does not keep such a node (N-315)

	HastyBehind string // a Service whose load balancer can lose the old pods before it has the new ones, or ""
}

// Budget says what a PodDisruptionBudget does for several replicas.
type Budget int

// The kinds of budgets, the weakest first.
const (
	NoBudget Budget = iota
	KeepsNoPod
	KeepsAPod
)

// WithSetUp returns the facts after the commands of the README: the chart with movePods and gentleDrains, and a policy of tasuki init.
func (f Facts) WithSetUp() Facts {
	f.Installation = Installation{MovesPods: true, HasWebhook: true}
	f.addPolicy()
	return f
}

func (f *Facts) addPolicy() { f.HasPolicy, f.HandsOver, f.Paces = true, true, !f.HasNoSurge }
