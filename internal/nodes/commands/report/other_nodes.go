package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// OtherNodesEntry stands in the place of a NodePool's name in JSON. No NodePool can have this name.
const OtherNodesEntry = "(other nodes)"

// OtherNodes is the answer about the nodes that no NodePool owns (N-377). They have no policy, and so no forecast.
type OtherNodes struct {
	explain.Assessment
	explain.Conclusion

	GentleDrains explain.GentleDrains // empty if they are off, or if nothing shows whether they work
	Reservation  string               // why they may not work for every pod

	Workloads exposure.Verdict // zero without LookAhead

	installation exposure.Installation
	isOfFiles    bool
}

// IsInstalled reports whether the input shows tasuki's chart.
func (n *OtherNodes) IsInstalled() bool { return n.installation.HasChart }

// findOtherNodes returns the state of their gentle drains. It returns nil if the answer does not cover these nodes: beside Karpenter, it does so
// only with controller.gentleDrains, and only if the question names no NodePool.
func (o Objects) findOtherNodes(ctx context.Context, names []string, now time.Time) *OtherNodes {
	hasOnlyNodePools := len(o.NodePools) > 0 && !slices.ContainsFunc(o.Nodes, func(n corev1.Node) bool { return cluster.NodeFrom(&n).IsOther() })
	if len(names) > 0 || hasOnlyNodePools {
		return nil
	}
	n := &OtherNodes{installation: exposure.Installation{LacksKarpenter: o.NoKarpenter != nil}, isOfFiles: o.FromFiles}
	shows := cluster.DrainsGently
	if o.NoKarpenter != nil || o.HasOnlyWorkloads() {
		shows = cluster.RunsWithoutKarpenter
	}
	chart := o.ChartPod(shows)
	if chart == nil && o.NoKarpenter == nil {
		return nil
	}
	n.installation.MovesPods, n.installation.HasWebhook = chart != nil, chart != nil
	n.installation.HasChart = chart != nil || slices.ContainsFunc(o.Pods, isOfChart)
	n.Assessment = explain.Assess()
	var doubts []explain.Doubt
	if chart != nil && !o.FromFiles {
		controller := o.findControllerOfOtherNodes(ctx, chart.Namespace, cmp.Or(o.ReadAt, now))
		if older := o.ReplicaWithout(shows); older != nil {
			controller.webhook.Reservation = fmt.Sprintf("pod %s still runs without gentle drains for these nodes", older.Name)
		}
		doubts = n.addEvidence(controller)
	}
	n.Conclusion = explain.Conclude(n.headline(), doubts)
	return n
}

// findControllerOfOtherNodes needs no policy.
func (o Objects) findControllerOfOtherNodes(ctx context.Context, namespace string, now time.Time) presence {
	found := o.findPresenceByLease(ctx, o.Live, namespace, now)
	if !found.runs {
		found.absence = cmp.Or(found.absence, "no controller runs: it has no Ready pod")
	}
	return found
}

// addEvidence notes what shows whether gentle drains work, and returns a doubt if nothing does.
func (n *OtherNodes) addEvidence(c presence) (doubts []explain.Doubt) {
	var problems []explain.Problem
	add := func(code reason.Code, text, remedy string) {
		p := explain.NewProblem(OtherNodesEntry, explain.Hindered, rotation.Reason{Code: code, Message: text})
		p.Remedy = cmp.Or(remedy, p.Remedy)
		problems = append(problems, p)
		n.GentleDrains, n.installation.IsWebhookBroken = explain.NotReached, exposure.Yes
	}
	switch {
	case c.absence != "":
		add(reason.NoController, c.absence, "")
		n.installation.IsAbsent = true
	case c.webhook.IsGone():
		add(reason.WebhookNotReached, c.webhook.WhyBroken, cluster.RestoreWebhook)
	case c.webhook.WhyBroken != "":
		add(reason.WebhookNotReached, c.webhook.WhyBroken, "")
	case c.fault != "":
		add(reason.WriteFailed, c.fault, "")
	case c.webhook.IsUnprobed:
		n.installation.IsWebhookBroken = exposure.Unknown
		doubts = []explain.Doubt{{NodePool: OtherNodesEntry, Kind: explain.UncheckedController, Text: n.headline()}}
	default:
		n.GentleDrains, n.Reservation = explain.Working, c.webhook.Reservation
	}
	if c.unguarded != "" {
		problems = append(problems, explain.NewProblem(OtherNodesEntry, explain.Hindered, rotation.Reason{Code: reason.RightWithoutPolicy, Message: c.unguarded}))
	}
	n.Assessment = explain.Assess(problems)
	return doubts
}

// headline says whether gentle drains work, and what a person has to do.
func (n *OtherNodes) headline() string {
	text := n.State()
	for _, p := range n.Problems {
		text += fmt.Sprintf(" Needs a person: %s. %s", p.Text, p.Remedy)
	}
	return text
}

// State says whether gentle drains work.
func (n *OtherNodes) State() string {
	switch {
	case !n.installation.HasChart:
		return "tasuki does not run in this cluster, so no drain waits for a new pod."
	case !n.installation.HasWebhook:
		return "Gentle drains are off, because the chart lacks " + n.installation.Value() + "."
	case n.isOfFiles:
		return "The files do not show whether gentle drains work, so the plan assumes that they do."
	case n.installation.IsWebhookBroken == exposure.Unknown:
		return "Not checked: whether gentle drains work. You may not try an eviction, and the lease of the controller has no recent result."
	case n.GentleDrains != explain.Working:
		return "Gentle drains do not work."
	case n.Reservation != "":
		return "Evictions reach the webhook of gentle drains, but " + n.Reservation + "."
	}
	return "Gentle drains work: the dry run of an eviction has reached the webhook."
}

// asPlan returns the entry for the JSON of tasuki plan.
func (n *OtherNodes) asPlan() Plan {
	p := planWithoutPool(OtherNodesEntry, n.Workloads)
	p.Assessment, p.Conclusion = n.Assessment, n.Conclusion
	return p
}

// asOverview returns the entry for the JSON of tasuki status.
func (n *OtherNodes) asOverview() explain.Overview {
	return explain.Overview{
		NodePool: OtherNodesEntry, Reason: string(reason.Ungoverned), Census: rotation.Census{}, OtherRotations: []explain.Progress{},
		OutsideWindow: n.Workloads, GentleDrains: n.GentleDrains, GentleDrainsReservation: n.Reservation, Assessment: n.Assessment, Conclusion: n.Conclusion,
	}
}

// HasOnlyOtherNodes reports whether the answer is about a cluster without NodePools.
func (a Answer) HasOnlyOtherNodes() bool { return len(a.Plans) == 0 && a.OtherNodes != nil }

// Entries returns what tasuki plan writes as JSON.
func (a Answer) Entries() []Plan {
	if a.OtherNodes == nil {
		return a.Plans
	}
	return append(slices.Clip(a.Plans), a.OtherNodes.asPlan())
}

// Entries returns what tasuki status writes as JSON.
func (s Status) Entries() []explain.Overview {
	if s.OtherNodes == nil {
		return s.Rows
	}
	return append(slices.Clip(s.Rows), s.OtherNodes.asOverview())
}

func isOfChart(pod corev1.Pod) bool { return pods.IsOfController(&pod, pod.Namespace) }
