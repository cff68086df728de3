package rotation

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// ProtectedNode is a node on which tasuki has set karpenter.sh/do-not-disrupt.
type ProtectedNode struct {
	Node string  `json:"node"`
	For  Purpose `json:"for"` // rotation, turn, pods, halfEmpty, replicas, image, window or jobs
	// When the protection ends at the latest, usually with the window. Empty if no time ends it.
	Until time.Time `json:"until,omitzero"`
	// The protection has no purpose any more. It stays only if no controller runs.
	IsOver bool `json:"over,omitempty"`

	// Only for halfEmpty: how the attempt has ended, and the command that releases the node.
	Why     string `json:"why,omitempty"`
	Release string `json:"release,omitempty"`
	// Only for window: the workloads with the label noderotation.io/move-in-window.
	Workloads []string `json:"workloads,omitempty"`
}

// Nodes returns the nodes that are protected now, ordered by name.
func (p *Protection) Nodes() (all []ProtectedNode) {
	for _, n := range p.pool.Nodes {
		if !n.IsProtected() {
			continue
		}
		f := p.factsOf(n, otherNodes{someWait: len(p.waiting) > 0})
		all = append(all, p.describe(n, whyProtected(f)))
	}
	slices.SortFunc(all, func(a, b ProtectedNode) int { return strings.Compare(a.Node, b.Node) })
	return all
}

func (p *Protection) describe(n Node, why Purpose) ProtectedNode {
	one := ProtectedNode{Node: n.Name, For: cmp.Or(why, p.pool.storedPurpose(n), ForRotation), IsOver: why == ""}
	if why == ForHalfEmpty {
		one.Why, one.Release = p.whyHalfEmpty(n), releaseCommand(n)
	}
	if why == ForWindow {
		for _, w := range p.pool.WindowWorkloads[n.Name] {
			one.Workloads = append(one.Workloads, w.String())
		}
		one.Until = n.keptUntil()
		slices.Sort(one.Workloads)
		one.Workloads = slices.Compact(one.Workloads)
	}
	if why == ForImage {
		one.Until = p.awaitsImage[n.Name]
	}
	if why == ForJobs {
		one.Until = p.awaitsJobs[n.Name]
	}
	if why.rule().endsWithWindow {
		one.Until = p.endOfRotations()
	}
	return one
}

// endOfRotations returns until when rotations can go on at the latest, or the zero time.
func (p *Protection) endOfRotations() (end time.Time) {
	o, isOpen := p.pool.Governance.Policy.Windows.At(p.now)
	if isOpen {
		end = o.End
	}
	if p.hasFrozen() {
		end = times.EarlierOf(end, p.pauseEnd())
	}
	return end
}

func (p *Protection) whyHalfEmpty(n Node) string {
	c := p.pool.ClaimOnNode(n.Name)
	if c == nil || c.LastError() == "" {
		return "an attempt began to move its pods, and was taken back"
	}
	return "an attempt began to move its pods, and failed"
}
