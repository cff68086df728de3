package exposure

import (
	"fmt"
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// OtherNodesGuide is the page that installs gentle drains for nodes that no NodePool owns.
const OtherNodesGuide = "docs/nodes/other-nodes.md"

// Some remedies depend on who owns the pods, and on what they have already.

// inOperator begins a remedy for pods whose operator would undo an edit (N-543).
const inOperator = "in the object of their operator, "

const shortenGrace = "shorten terminationGracePeriodSeconds of the pods, if they need less time to stop"

func wordAddBudget(f *Facts, r *Remedy) {
	if f.IsLateByGrace && f.WhyNoTurns == "" {
		r.Otherwise = shortenGrace
	}
	r.Budget = f.Budget.Advised
	r.Text = "add a PodDisruptionBudget with " + string(r.Budget)
	if r.Budget != OneUnavailable {
		r.Text += " for all its pods (for an owner without a scale subresource, Kubernetes can compute no other limit)"
	}
	if f.Budget.Lookalike != "" {
		r.Text += " that selects only these pods: others, such as those of " + f.Budget.Lookalike + ", have all their labels, so first give the pod template a label of its own"
		r.RestartsPods = true
	}
}

func wordNarrowBudget(f *Facts, r *Remedy) {
	r.Budget = f.Budget.Advised
	r.Text = "let a budget keep a pod: " + f.Budget.describeRepair()
}

func wordAllowEviction(f *Facts, r *Remedy) {
	var steps []string
	if f.hasClosedBudget() {
		r.Budget = f.Budget.Advised
		steps = append(steps, f.Budget.describeRepair())
	}
	if f.DoNotDisrupt != "" || f.OutlastsDrain {
		r.RestartsPods = f.Kind != "Pod"
		step := "remove karpenter.sh/do-not-disrupt from the pods"
		if f.HasOperator {
			step += ", in the object of their operator"
		}
		steps = append(steps, step)
	}
	r.Text = "allow an eviction: " + strings.Join(steps, ", and ")
	if f.HasNoPool { // no remedy there rests on Karpenter or on a policy (N-378)
		r.Text = afterNodePool(f, r.Text)
		return
	}
	if f.hasClosedBudget() && f.Budget.KeptJobs != "" {
		r.Text = "give the pods of " + f.Budget.KeptJobs + ` the annotation karpenter.sh/do-not-disrupt: "true", set surge.waitForPods.enabled in the policy, and then ` + r.Text
	}
	switch {
	case !f.isProtected(), f.HasLabel:
	case f.isAlwaysHoldable():
		putHoldFirst(f, r)
	default:
		putLabelFirst(f, r)
	}
	if f.DoNotDisrupt != "" && f.CutShort != "" {
		r.Text += ". First raise terminationGracePeriod of the NodePool or shorten that of the pods, because each drain would cut it short: " + f.CutShort
	}
}

// wordSetChart is for files that lack the chart, although their cluster may have it.
func wordSetChart(f *Facts, r *Remedy) {
	if f.IsOfFiles && !f.HasChart && f.HasPolicy {
		r.Otherwise = "add the output of helm template for that chart to the files, if the cluster has the value"
	}
}

// putHoldFirst says what replaces the protection that a remedy ends (N-360).
func putHoldFirst(f *Facts, r *Remedy) {
	if f.isGoverned() && f.isInHoldingPolicy() && !f.IsStopped {
		r.Text += ". The policy keeps the pod until the window"
		return
	}
	r.Text = "once tasuki keeps the pod until the window (moveInWindow in the policy), " + r.Text
}

func wordSetMoveInWindow(f *Facts, r *Remedy) {
	if f.IsExcepted {
		r.Text = "take the namespace out of moveInWindow.exceptNamespaces in the policy, or accept its gaps with the annotation " +
			`noderotation.io/accept-gaps: "REASON" on the Namespace`
	}
}

func wordRepairPod(f *Facts, r *Remedy) {
	if !f.HasLabel {
		r.Text = "repair the pod: while it is down, the policy does not keep its node"
	}
}

// putLabelFirst adds the replacement to a remedy that ends a protection (N-360).
func putLabelFirst(f *Facts, r *Remedy) {
	var label Remedy
	wordAddLabel(f, &label)
	if f.UnlabelledPod != "" {
		label = Remedy{Text: "label pod " + f.UnlabelledPod + " as its template says"}
	}
	r.Text = label.Text + ", which keeps the pods until the window, and then " + r.Text
	if !f.isGoverned() {
		r.Text = "once tasuki runs with a policy, " + r.Text
	}
	r.NeedsLabel = true
	r.RestartsPods = r.RestartsPods || label.RestartsPods
}

const leaveSharedBudget = "take the pods out of the PodDisruptionBudget that they share, and let one of their own have "

func (b Budget) describeRepair() string {
	switch {
	case b.Operator != "" && b.Advised == WithoutBudget:
		return "switch the PodDisruptionBudget off in the " + b.Operator + " that owns it"
	case b.Operator != "":
		return "in the " + b.Operator + " that owns the PodDisruptionBudget, let one pod go at a time, or switch that budget off and add your own with " + string(b.Advised)
	case b.Advised == WithoutBudget:
		return "let no PodDisruptionBudget select the pod"
	case b.IsShared && b.LimitOfRest != "":
		return leaveSharedBudget + string(b.Advised) + "; give the shared one " + string(b.LimitOfRest) + " in the same step, because it would otherwise close"
	case b.IsShared:
		return leaveSharedBudget + string(b.Advised)
	case b.Name != "" && b.Strangers == "" && !b.HasAdvised:
		return "change the limit of the PodDisruptionBudget to " + string(b.Advised)
	case b.HasAdvised:
		return "keep one PodDisruptionBudget, and see that it selects only these pods"
	}
	return "keep one PodDisruptionBudget with " + string(b.Advised) + " that selects only these pods"
}

func wordAddLabel(f *Facts, r *Remedy) {
	where := "the pod template"
	switch {
	case f.Kind == "Pod":
		where = "the pod, which nothing starts again after its drain in a window"
	case f.Role != "":
		where = "the pods with " + f.Role + ", in the object of their operator"
	case f.HasOperator:
		where = "the pods, in the object of their operator"
	}
	r.Text = "add the label " + pods.LabelMoveInWindow + `: "true" to ` + where
	r.Selector = f.Role
	r.RestartsPods = f.Kind != "Pod"
}

func wordLabelPods(f *Facts, r *Remedy) {
	r.Text = "the template has the label " + pods.LabelMoveInWindow + ", but pod " + f.UnlabelledPod + " does not: label or delete the pod"
}

func wordRaiseGrace(f *Facts, r *Remedy) {
	if f.HasTimeOnNewNodes {
		r.Text = "replace the older nodes of NodePool " + f.NodePool + " in a window, because they keep their shorter terminationGracePeriod (docs/nodes/images.md)"
		r.DriftsNodes = false
	}
	if f.StopsSlowly {
		r.Otherwise = "ask the owners to " + shortenGrace
	}
}

func wordAddPolicy(f *Facts, r *Remedy) {
	if f.HasChart {
		r.Text = "give the NodePool a policy with a window: tasuki init writes one"
	}
}

func wordRestartPods(f *Facts, r *Remedy) {
	if f.MayReturn {
		r.Text = "once the node groups have the taint " + AddonsOnly + ", " + r.Text
	}
}

// wordSaveNode names what costs the NodePool its nodes.
func wordSaveNode(f *Facts, r *Remedy) {
	blockers := f.Blockers
	if !f.LosesNodes {
		blockers = f.blockingNeighbour
	}
	r.restsOnOthers = f.WhyNoPolicy == ""
	switch {
	case f.WhyNoPolicy != "":
		r.Text = "see that NodePool " + f.NodePool + " can get a policy: " + f.WhyNoPolicy
	case blockers != "":
		r.Text = "see that no node stays blocked by " + blockers + ", because any pod can be there when it expires"
	case f.Rescue != "":
		r.Text = "keep the nodes of NodePool " + f.NodePool + " from expiring: " + f.Rescue
	default:
		r.Text = "let the drain of its node end in the window: tasuki explain nodepool " + f.NodePool + " says what holds it up"
	}
}

// wordAddReplica changes the budget last, because a closed one protects the only pod until then.
func wordAddReplica(f *Facts, r *Remedy) {
	replicas := "run two replicas"
	switch {
	case f.Kind == "Pod":
		replicas = "let a Deployment run two replicas"
	case f.Most > 1:
		replicas = "let the autoscaler keep at least two replicas"
	case f.Role != "":
		replicas = "run two pods with " + f.Role
	}
	if f.NoSecondPod.Code == workload.NoPlaceBeside {
		replicas = "relax its affinity or its spread until a second pod gets a node, " + replicas
	}
	if f.HasClaim {
		replicas += ", each with its own volume"
	}
	r.Budget, r.Selector = OneUnavailable, f.Role
	if f.Budget.Advised != OneUnavailable && f.Kind != "Pod" {
		r.Budget = "minAvailable: 1"
	}
	r.Text = afterNodePool(f, fmt.Sprintf("%s, and then give them one PodDisruptionBudget with %s", replicas, r.Budget))
	r.Text += `. If the program cannot run twice, accept its gaps with the annotation noderotation.io/accept-gaps: "REASON"`
	if f.hasClosedBudget() {
		r.Text += ", and allow an eviction: " + f.Budget.describeRepair()
	}
}

const afterPool = "after any remedy for its NodePool, "

// afterNodePool keeps a closed budget in place until the remedies for the NodePool have replaced that protection (N-360).
func afterNodePool(f *Facts, text string) string {
	if f.IsInNodePool && f.Budget.IsClosedOnPurpose {
		return afterPool + text
	}
	return text
}

func wordSetOtherNodes(f *Facts, r *Remedy) {
	r.Text = fmt.Sprintf("install the chart with %s (%s)", f.Value(), OtherNodesGuide)
	if f.HasChart {
		r.Text = fmt.Sprintf("set %s of the chart (%s)", f.Value(), OtherNodesGuide)
	}
}

func wordUseOnDemand(f *Facts, r *Remedy) {
	if f.HasNoPool {
		r.Text = "keep the pods off spot nodes with a nodeSelector or a node affinity, once the cluster has on-demand nodes for them"
	}
}

func (s UngatedService) advice() string {
	const wait = "set minReadySeconds to the time that a new target needs, or "
	if s.MissingLabel == "" {
		return wait + "restart the pods, so that they get their readiness gates"
	}
	return wait + "label the namespace " + s.MissingLabel + "=enabled and restart the pods"
}
