package exposure

// The budget of a database can allow no eviction, and a policy can move the pod all the same. The plan then judges it as a single replica that can
// leave (N-515).

// DatabaseWay says how such a pod can leave.
type DatabaseWay int

// The ways.
const (
	NoDatabase   DatabaseWay = iota
	Restarts                 // with moveInWindow.overrideBudgets
	SwitchesOver             // at the cordon of surge.waitForPods; the facts are those of the primary
)

// Database is about a workload whose budget keeps its only pod, or its primary.
type Database struct {
	Way DatabaseWay

	Hindrance string // why the pod cannot leave in that way until a person acts, or ""
	Repair    string // what ends the hindrance to a restart
	Doubt     string // why nothing shows that the pod can leave, or ""
}

// DatabaseTerms is what a NodePool and its policy do for databases.
type DatabaseTerms struct {
	WaitsForPods bool
	Overrides    bool // on all its nodes
	LacksRight   bool // the policy asks for that in vain
	NeverPaces   bool // so no pod is deleted, whatever the controller may do

	KarpenterOverrides bool // on all its nodes
}

// IsMovedByPolicy reports whether a rotation gets past the closed budget.
func (f *Facts) IsMovedByPolicy() bool {
	switch f.Database.Way {
	case SwitchesOver:
		return f.HasPolicy && f.WaitsForPods && f.Database.Hindrance == ""
	case Restarts:
		return f.HasPolicy && f.Overrides && f.MovesPods && f.MayBeHeld && f.isInHoldingPolicy() && !f.IsStopped && f.Database.Hindrance == ""
	}
	return false
}

// actionToLetGo returns the next step after which the pods no longer block their node. It asks the owner only if the platform team cannot help.
func (f *Facts) actionToLetGo() Action {
	way := f.Database.Way
	cannotRestart := way == Restarts && (!f.MayBeHeld || f.NeverPaces)
	switch {
	case way == NoDatabase, cannotRestart, f.DoNotDisrupt != "", f.OutlastsDrain:
		return AllowEviction
	case f.Database.Hindrance != "" && way == Restarts:
		return RepairDatabase
	case f.Database.Hindrance != "":
		return RepairStandby
	case !f.HasPolicy:
		return AddPolicy
	case way == SwitchesOver:
		return SetWaitForPods
	case !f.MovesPods:
		return SetMovePods
	case f.IsStopped:
		return Unfreeze
	case !f.isInHoldingPolicy():
		return SetMoveInWindow
	}
	return SetOverrideBudgets
}

// moveDatabasesAsInit sets what tasuki init writes into a new policy.
func (f *Facts) moveDatabasesAsInit() {
	f.WaitsForPods = f.Database.Way == SwitchesOver
	f.Overrides = f.KarpenterOverrides
}

func wordSetOverrideBudgets(f *Facts, r *Remedy) {
	const effect = "tasuki then deletes the pod in the window although its budget forbids that"
	r.Otherwise = "ask the owner to allow an eviction"
	switch {
	case f.LacksRight:
		r.Text = "upgrade the chart, which lets the controller delete the pod for moveInWindow.overrideBudgets"
	case f.KarpenterOverrides:
		r.Text = "set moveInWindow.overrideBudgets: LikeKarpenter in the policy. " + effect + ", which Karpenter would do at any hour"
	default:
		r.Text = "set moveInWindow.overrideBudgets: Always in the policy. " + effect + ", so tell its owner"
	}
}

func wordRepairStandby(f *Facts, r *Remedy) {
	r.Text = "let a standby on another node take over; now none can, because " + f.Database.Hindrance
}

func wordRepairDatabase(f *Facts, r *Remedy) {
	r.Text = f.Database.Repair + "; tasuki does not restart the pod now, because " + f.Database.Hindrance
}

func (f *Facts) doubtAboutDatabase() string {
	if !f.IsMovedByPolicy() || f.IsAlwaysOpen {
		return ""
	}
	return f.Database.Doubt
}
