// Package inventory finds the workloads of an input (N-341). Nothing drops out: every running pod, and every object that may make pods, is in
// exactly one entry. An entry says what its owner has declared, so a release, a scaling or a drain does not change it.
package inventory

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Inventory is all that runs, or is meant to run.
type Inventory struct {
	Workloads []*Workload // by name
	exposure.Basis

	Karpenter Karpenter
}

// Workload is the pods of one owner. If an operator gives its pods several roles, each role is a Workload, and all have one name.
type Workload struct {
	exposure.Subject
	exposure.Replicas

	// Outcome and Why are set if no proof applies, as for a job.
	Outcome exposure.Outcome
	Why     string

	Sample *corev1.Pod   // stands for all; nil if nothing says how its pods look
	Pods   []*corev1.Pod // without those that stop and have a successor

	Protection    time.Duration // for how long do-not-disrupt keeps a new pod
	Start         gentle.Start  // of a new pod
	StartsAhead   int           // for how many starts of other pods a shared budget can let it wait
	WantsHandOver bool          // whatever the policy says

	// These are of a Job.
	RunTime RunTime
	Ties    exposure.JobTies

	// Kept is nil unless a budget allows no eviction of its only pod or of its primary.
	Kept *KeptPod

	// FailedSuccessor is the pod with which the workload has gone down after a move, or nil.
	FailedSuccessor *corev1.Pod

	// AskedBudget is what the budgets do if a drain evicts the pods. It differs from Budget only if Karpenter would not evict them.
	AskedBudget exposure.Budget

	key      pods.Workload
	owner    *input.Owner    // nil if the input lacks it
	state    *workload.State // of the owner; nil if the input lacks it, or if it is of a custom kind
	size     int             // how many replicas it wants now
	allPods  int             // also those that stop
	hasScale bool

	refusesGaps bool // whatever its Namespace accepts
}

// ForEver is the Protection of do-not-disrupt: "true".
const ForEver = time.Duration(1<<63 - 1)

// NeedsProof reports whether the workload has to be judged.
func (w *Workload) NeedsProof() bool { return w.Outcome == "" }

// IsPlaced reports whether a pod has a node.
func (w *Workload) IsPlaced() bool {
	return slices.ContainsFunc(w.Pods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName != "" })
}

// hasCommonClaim reports whether a further replica would use the same PersistentVolumeClaim.
func (w *Workload) hasCommonClaim() bool {
	return w.template() != nil && len(pods.ClaimsOf(w.template())) > 0
}

// HasTemplate reports whether the input shows the template of its pods.
func (w *Workload) HasTemplate() bool { return w.template() != nil }

// IsLabelInTemplate reports whether that template has the label pods.LabelMoveInWindow.
func (w *Workload) IsLabelInTemplate() bool {
	return w.HasTemplate() && w.template().Labels[pods.LabelMoveInWindow] == "true"
}

// template returns nil if the input has none.
func (w *Workload) template() *corev1.Pod {
	if w.owner == nil {
		return nil
	}
	return w.owner.Template
}

// lister makes an Inventory, step by step.
type lister struct {
	Inventory
	objects  input.Objects
	declared input.Declarations
	now      time.Time

	owners  map[pods.Workload]*input.Owner
	budgets []*budget
	runs    map[pods.Workload]time.Duration // nil until longestRuns
}

// List finds the workloads. The objects must have all pods.
func List(objects input.Objects, declared input.Declarations, now time.Time) Inventory {
	l := lister{objects: objects, declared: declared, now: now}
	l.draftPrimaries()
	l.findWorkloads()
	l.findBudgets()
	l.splitByRole()
	for _, w := range l.Workloads {
		l.describe(w)
	}
	l.addBudgets()
	l.addOperators()
	l.addQuotas()
	l.addServices()
	l.addJobTies()
	l.addBasis()
	l.Karpenter = findKarpenter(l.Workloads)
	return l.Inventory
}

func (l *lister) needingProof() []*Workload {
	return slices.DeleteFunc(slices.Clone(l.Workloads), func(w *Workload) bool { return !w.NeedsProof() })
}
