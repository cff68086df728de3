package exposure

import (
	"fmt"

	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Workload is the answer about one workload.
type Workload struct {
	Name     string   `json:"workload"`
	Drains   []Drain  `json:"drains,omitempty"`   // that can interrupt it outside the window; omitted if none can
	Why      string   `json:"why,omitempty"`      // a drain takes its last ready pod
	Remedies []Remedy `json:"remedies,omitempty"` // it needs all of them

	NeedsGentleDrains bool   `json:"needsGentleDrains,omitempty"` // only controller.gentleDrains keeps it from having gaps
	BlocksNode        string `json:"blocksNode,omitempty"`        // why its pods would hold up a rotation; only if no forecast has them
	// A Service whose load balancer has these pods as targets, while they have neither a readiness gate nor minReadySeconds.
	HastyBehind string `json:"unguardedLoadBalancer,omitempty"`

	hasPolicy, hasBudgetHours, isAlwaysOpen bool
	isExposedAlone, staysExposed            bool // without tasuki, and with the README's set-up
}

// IsExposed reports whether a drain can interrupt the workload outside the window.
func (w Workload) IsExposed() bool { return len(w.Drains) > 0 }

// Judge returns what can interrupt a workload outside the window, and all that has to change.
func Judge(f Facts) Workload {
	alone, withoutWebhook := f, f
	alone.HasPolicy, withoutWebhook.HasWebhook = false, false
	w := Workload{
		Name: f.Name.String(), Drains: f.gaps(), HastyBehind: f.HastyBehind,
		hasPolicy: f.HasPolicy, hasBudgetHours: f.HasBudgetHours, isAlwaysOpen: f.IsAlwaysOpen, isExposedAlone: len(alone.gaps()) > 0,
	}
	if f.blocksNode() && !f.IsForecast {
		w.BlocksNode = f.Blocker
	}
	if !w.IsExposed() {
		w.NeedsGentleDrains = len(withoutWebhook.gaps()) > 0
		return w
	}
	w.Why, w.staysExposed = f.why(), len(f.WithSetUp().gaps()) > 0
	w.Remedies, _ = f.cure()
	return w
}

// whyApart comes last in every list, because only a drain of several nodes takes such replicas together.
const whyApart = "no budget, but one replica on each node"

func (f Facts) why() string {
	switch {
	case f.IsPinned:
		return "pinned to a node"
	case f.SharesVolume:
		return "replicas share a volume that only one node can attach"
	case f.blocksNode():
		return "blocks its node"
	case f.EndsWithNode:
		return "tolerates Karpenter's taint"
	case f.Fewest == 1 && f.NoSecondPod.Cause != workload.NoCause:
		return "cannot run twice (" + f.whyNoSecondPod() + ")"
	case f.Fewest == 1 && f.StartsSlowly:
		return "its probes delay a new pod for longer than gentle drains wait"
	case f.HasLocalTraffic && (f.Fewest == 1 || !f.AreSpread):
		return "a drain cuts it off from its load balancer (externalTrafficPolicy: Local)"
	case f.Fewest == 1 && f.Most > 1:
		return fmt.Sprintf("scales from 1 to %d replicas", f.Most)
	case f.Fewest == 1:
		return "one replica"
	case !f.hasGapByKarpenter():
		return "replicas can share a node"
	case f.Budget == KeepsNoPod:
		return "its budget keeps no pod"
	case f.Budget == KeepsAPod:
		return "no time for its budget"
	case f.IdleBudget != "":
		return "no budget (PodDisruptionBudget " + f.IdleBudget + " selects no pod)"
	case f.AreApart:
		return whyApart
	}
	return "no budget"
}

func (f Facts) whyNoSecondPod() string {
	switch f.NoSecondPod.Cause {
	case workload.NoDeployment:
		return f.Name.Kind
	case workload.HasVolume:
		return "a volume"
	case workload.Recreates:
		return "Recreate"
	}
	return workload.Obstacle{Cause: f.NoSecondPod.Cause}.Why()
}
