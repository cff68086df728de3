package exposure

import (
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Action names a remedy.
type Action string

// The actions.
const (
	Unpin           Action = "unpin"
	SeparateVolumes Action = "separateVolumes"
	AllowEviction   Action = "allowEviction"
	AddBudget       Action = "addBudget"
	NarrowBudget    Action = "narrowBudget"
	RaiseGrace      Action = "raiseGracePeriod"
	AddPolicy       Action = "addPolicy"
	StartController Action = "startController"
	SetMovePods     Action = "setMovePods"
	SetGentleDrains Action = "setGentleDrains"
	RepairWebhook   Action = "repairWebhook"
	SetHandOver     Action = "setRestartSingleReplicas"
	RepairPod       Action = "repairPod"
	LeaveImages     Action = "leaveImages"
	FinishInWindow  Action = "setFinishInWindow"
	AddLabel        Action = "addLabel"
	SaveNode        Action = "saveNode"
	WidenWindows    Action = "widenWindows"
	AwaitDrain      Action = "awaitDrain"
	UseOnDemand     Action = "useOnDemand"
	SpreadReplicas  Action = "spreadReplicas"
)

// Actor says who has to act.
type Actor string

// The actors.
const (
	Platform Actor = "platform"
	Owner    Actor = "owner"
)

// Remedy is one change that a workload needs.
type Remedy struct {
	Action Action `json:"action"` // docs/nodes/gaps.md lists them
	Who    Actor  `json:"who"`    // platform or owner
	Text   string `json:"detail"`

	RestartsPods bool `json:"restartsPods,omitempty"` // of the workload
	DriftsNodes  bool `json:"driftsNodes,omitempty"`
}

func (r Remedy) String() string {
	text := strings.ToUpper(r.Text[:1]) + r.Text[1:] + "."
	switch {
	case r.RestartsPods:
		return text + " That restarts the pods."
	case r.DriftsNodes:
		return text + " That drifts all its nodes."
	}
	return text
}

// ImageSettings are the two settings of docs/nodes/images.md.
const ImageSettings = `set reasons: [Age, Drift] in the policy, and add {nodes: "0", reasons: [Drifted]} to spec.disruption.budgets of the NodePool, beside an entry such as {nodes: "10%"}`

// rule says when a remedy helps a workload that still has gaps, and what it changes.
type rule struct {
	Remedy
	helps func(Facts) bool
	apply func(*Facts)
}

// rules has every remedy. Each rule sees the facts as the earlier ones have left them, so one run finds all that a workload needs. Of two that
// close the same gap, the cheaper one comes first.
var rules = []rule{
	{
		Remedy{Action: Unpin, Who: Owner, Text: "select nodes by a label that new nodes have, too, instead of nodeName or kubernetes.io/hostname: the pods cannot come back once their node is gone", RestartsPods: true},
		func(f Facts) bool { return f.IsPinned && len(f.gaps()) > 0 },
		(*Facts).unpin,
	},
	{
		Remedy{Action: SeparateVolumes, Who: Owner, Text: "give each replica its own volume, as a StatefulSet does, or share one that is ReadWriteMany", RestartsPods: true},
		func(f Facts) bool { return f.SharesVolume && len(f.gaps()) > 0 },
		func(f *Facts) { f.SharesVolume = false },
	},
	{
		Remedy{Action: AllowEviction, Who: Owner, Text: "allow an eviction: keep one PodDisruptionBudget with maxUnavailable: 1 that selects only these pods, and remove karpenter.sh/do-not-disrupt if the pods have it (a change of the pod template restarts the pods)"},
		func(f Facts) bool { return f.blocksNode() && f.hasGapByKarpenter() },
		func(f *Facts) { f.Blocker, f.LosesNodes = "", false; f.forget(Drift, Expiry, GracePeriod) },
	},
	{
		Remedy{Action: AddBudget, Who: Owner, Text: "add a PodDisruptionBudget with maxUnavailable: 1"},
		func(f Facts) bool { return f.Budget == NoBudget && f.needsBudget() },
		func(f *Facts) { f.Budget = KeepsAPod },
	},
	{
		Remedy{Action: NarrowBudget, Who: Owner, Text: "let the PodDisruptionBudget keep a pod: set maxUnavailable: 1, and select only these pods"},
		func(f Facts) bool { return f.Budget == KeepsNoPod && f.needsBudget() },
		func(f *Facts) { f.Budget = KeepsAPod },
	},
	{
		Remedy{Action: SpreadReplicas, Who: Owner, Text: "spread the replicas over nodes with a required anti-affinity, or a required topology spread with maxSkew: 1 and minDomains: 2 (against spot notices, on-demand nodes help, too)", RestartsPods: true},
		func(f Facts) bool {
			return f.Fewest > 1 && !f.AreSpread && (f.hasGapBy(Spot) || f.HasLocalTraffic && f.hasGapByKarpenter())
		},
		func(f *Facts) { f.AreSpread = true },
	},
	{
		Remedy{Action: RaiseGrace, Who: Platform, Text: "raise terminationGracePeriod of the NodePool to 15m more than the pods need to start and to stop", DriftsNodes: true},
		func(f Facts) bool { return f.LacksTime && (f.needsHandOver() || f.Fewest > 1 && f.needsBudget()) },
		func(f *Facts) { f.LacksTime = false },
	},
	{
		Remedy{Action: AddPolicy, Who: Platform, Text: "give the NodePool a policy: tasuki init writes one, once the chart is installed"},
		func(f Facts) bool { return !f.HasPolicy && f.hasGapByKarpenter() },
		(*Facts).addPolicy,
	},
	{
		Remedy{Action: StartController, Who: Platform, Text: "start the controller"},
		func(f Facts) bool { return f.IsAbsent && f.hasGapByKarpenter() },
		func(f *Facts) { f.IsAbsent, f.IsWebhookBroken, f.LosesNodes = false, false, false; f.forget(Expiry) },
	},
	{
		Remedy{Action: SetMovePods, Who: Platform, Text: "set controller.movePods and controller.gentleDrains of the chart"},
		func(f Facts) bool { return !f.MovesPods && f.needsHandOver() },
		func(f *Facts) { f.MovesPods, f.HasWebhook, f.outgrowsWindows = true, true, f.PacedFitNoWindow },
	},
	{
		Remedy{Action: SetGentleDrains, Who: Platform, Text: "set controller.gentleDrains of the chart"},
		func(f Facts) bool { return !f.HasWebhook && f.needsHandOver() },
		func(f *Facts) { f.HasWebhook = true },
	},
	{
		Remedy{Action: RepairWebhook, Who: Platform, Text: "repair gentle drains: tasuki status says what they lack"},
		func(f Facts) bool { return f.IsWebhookBroken && f.needsHandOver() },
		func(f *Facts) { f.IsWebhookBroken = false },
	},
	{
		Remedy{Action: SetHandOver, Who: Platform, Text: "set surge.restartSingleReplicas.enabled in the policy"},
		func(f Facts) bool { return !f.HandsOver && f.needsHandOver() },
		func(f *Facts) { f.HandsOver = true },
	},
	{
		Remedy{Action: RepairPod, Who: Owner, Text: "repair the pod: while it crashes, its label does not keep a drifted node"},
		func(f Facts) bool { return f.HasLabel && f.CrashesOnDrifted && f.hasGapBy(Drift) },
		func(f *Facts) { f.CrashesOnDrifted = false },
	},
	{
		Remedy{Action: LeaveImages, Who: Platform, Text: "leave new images to tasuki: " + ImageSettings},
		func(f Facts) bool { return f.hasGapBy(Drift) && !f.hasGapBy(Consolidation) },
		func(f *Facts) { f.Drifts, f.ReplacesDrifted = false, true; f.forget(Drift) },
	},
	{
		Remedy{Action: FinishInWindow, Who: Platform, Text: "set surge.finishInWindow.enabled in the policy, because a new image can arrive in the last minutes of a window"},
		func(f Facts) bool { return f.ReplacesDrifted && f.isLateByChoice() && !f.hasGapBy(Consolidation) },
		func(f *Facts) {
			f.FinishesInWindow = true
			f.outgrowsWindows = f.PacedFitNoWindow || f.MustEndLate
		},
	},
	{
		Remedy{Action: AddLabel, Who: Owner, Text: "add the label " + pods.LabelMoveInWindow + `: "true" to the pod template`, RestartsPods: true},
		func(f Facts) bool { return !f.HasLabel && f.hasGapBy(Consolidation) || f.isLateByChoice() },
		func(f *Facts) { f.HasLabel, f.CrashesOnDrifted = true, false; f.forget(Drift) },
	},
	{
		Remedy{Action: WidenWindows, Who: Platform, Text: "make the windows longer"},
		func(f Facts) bool {
			return f.hasGapBy(LateRotation) || f.IsTight && f.hasGapBy(Expiry) || f.outgrowsWindows
		},
		func(f *Facts) { f.FitNoWindow, f.MustEndLate, f.IsTight = false, false, false; f.forget(LateRotation) },
	},
	{
		Remedy{Action: SaveNode, Who: Platform, Text: "solve the problems of the NodePool, so that tasuki replaces the node in time"},
		func(f Facts) bool { return f.hasGapBy(Expiry, GracePeriod) },
		func(f *Facts) { f.LosesNodes = false; f.forget(Expiry, GracePeriod) },
	},
	{
		Remedy{Action: AwaitDrain, Who: Owner, Text: "expect one gap: it is too late to stop this drain"},
		func(f Facts) bool { return f.hasGapBy(Deletion) },
		func(f *Facts) { f.forget(Deletion) },
	},
	{
		Remedy{Action: UseOnDemand, Who: Owner, Text: "add the nodeSelector karpenter.sh/capacity-type: on-demand, once a NodePool offers that", RestartsPods: true},
		func(f Facts) bool { return f.Fewest == 1 && f.hasGapBy(Spot) },
		func(f *Facts) { f.MayUseSpot = false },
	},
}

func (f Facts) hasGapBy(causes ...Cause) bool { return hasCause(f.gaps(), causes...) }

func (f Facts) hasGapByKarpenter() bool {
	return slices.ContainsFunc(f.gaps(), func(d Drain) bool { return d.Cause != Spot })
}

// isLateByChoice reports whether a late rotation causes a gap, and neither the pod nor the policy has asked to avoid that.
func (f Facts) isLateByChoice() bool {
	return !f.HasLabel && !f.FinishesInWindow && f.hasGapBy(LateRotation)
}

func (f Facts) needsBudget() bool {
	return !f.EndsWithNode && slices.ContainsFunc(f.drains(), func(d Drain) bool { return d.Cause != Spot && f.stopsSeveral(d.Cause) })
}

// needsHandOver is also true if a hand-over only opens the budget of the pod.
func (f Facts) needsHandOver() bool {
	return f.canRunTwice() && (!f.isHandOverInVain() || f.Blocker != "") && f.hasGapByKarpenter()
}

// unpin also frees the node, which such a pod holds up until it expires.
func (f *Facts) unpin() {
	f.IsPinned, f.LosesNodes = false, false
	f.forget(Expiry)
	if f.NoSecondPod.Cause == workload.NoPlaceBeside {
		f.NoSecondPod = workload.Obstacle{}
	}
}

func (f *Facts) forget(causes ...Cause) {
	f.Forecast = slices.DeleteFunc(slices.Clone(f.Forecast), func(d Drain) bool { return slices.Contains(causes, d.Cause) })
}

// cure returns the remedies, and the facts after all of them.
func (f Facts) cure() (remedies []Remedy, cured Facts) {
	for _, r := range rules {
		if r.helps(f) {
			remedies = append(remedies, r.Remedy)
			r.apply(&f)
		}
	}
	return remedies, f
}
