// Package drainer knows the programs that drain nodes outside of Karpenter's NodePools: how each marks a node, and when it gives up.
// The table in docs/nodes/reference/drainers.md is generated from All.
package drainer

import (
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Drainer is a program that drains nodes, with its default settings.
type Drainer struct {
	Name string

	// A node that the drainer may be draining has this taint, a cordon of this field manager, or a cordon and this label. If all three are
	// empty, the drainer leaves only a cordon.
	Taint, Manager, Label string

	// AsksAgain is the pause after a refused eviction. It is 0 if the drainer's documents do not say.
	AsksAgain time.Duration

	// GivesUp is after how long the drainer ends its drain, and Then what it does. GivesUp is 0 for one that asks for ever.
	GivesUp time.Duration
	Then    string

	// AwaitsStop is set if the pods have to stop within GivesUp. Otherwise their evictions only have to pass.
	AwaitsStop bool
}

// AtOnce is the pause of a drainer that makes none.
const AtOnce = time.Nanosecond

// ScaleDownTaint is that of cluster-autoscaler, which cordons by default only since 1.34. Its value is a Unix time.
const ScaleDownTaint = "ToBeDeletedByClusterAutoscaler"

// All lists the drainers that tasuki knows. Any other one counts as kubectl.
var All = []Drainer{
	{Name: "kubectl drain", AsksAgain: 5 * time.Second},
	{Name: "kured", AsksAgain: AtOnce},
	{Name: "Cluster API", AsksAgain: 20 * time.Second},
	{Name: "cluster-autoscaler", Taint: ScaleDownTaint, AsksAgain: 10 * time.Second, GivesUp: 2 * time.Minute, Then: "keeps the node"},
	{
		Name: "aws-node-termination-handler", Manager: "node-termination-handler",
		AsksAgain: 5 * time.Second, GivesUp: 2 * time.Minute, Then: "reports a failed drain", AwaitsStop: true,
	},
	{Name: "node groups of EKS", Label: "eks.amazonaws.com/nodegroup", GivesUp: 15 * time.Minute, Then: "fails the update", AwaitsStop: true},
	{Name: "node pools of AKS", Label: "kubernetes.azure.com/agentpool", GivesUp: 30 * time.Minute, Then: "fails the upgrade", AwaitsStop: true},
	{Name: "node pools of GKE", Label: "cloud.google.com/gke-nodepool", GivesUp: time.Hour, Then: "ends the pods", AwaitsStop: true},
}

// Marks are the fields of a Node that show who drains it.
type Marks struct {
	Labels     map[string]string
	Taints     []corev1.Taint
	CordonedBy string // the field manager of spec.unschedulable
}

// Patience returns when each drainer gives up that may be draining the node.
func (m Marks) Patience() (all []workload.Patience) {
	for _, d := range All {
		p := workload.Patience{Lasts: d.GivesUp, AwaitsStop: d.AwaitsStop}
		switch {
		case d.Taint != "" && m.hasTaint(d.Taint):
			p.Since = m.timeOfTaint(d.Taint)
		case d.Manager != "" && d.Manager == m.CordonedBy:
		case d.Label != "" && m.Labels[d.Label] != "":
		default:
			continue
		}
		all = append(all, p)
	}
	return all
}

// IsScaledDown reports whether cluster-autoscaler removes the node.
func (m Marks) IsScaledDown() bool { return m.hasTaint(ScaleDownTaint) }

// ScaledDownAt returns when cluster-autoscaler has begun to remove the node, or the zero time.
func (m Marks) ScaledDownAt() time.Time { return m.timeOfTaint(ScaleDownTaint) }

func (m Marks) hasTaint(key string) bool {
	return slices.ContainsFunc(m.Taints, func(t corev1.Taint) bool { return t.Key == key })
}

// timeOfTaint returns the zero time unless the value of the taint is a Unix time.
func (m Marks) timeOfTaint(key string) time.Time {
	for _, t := range m.Taints {
		if t.Key != key {
			continue
		}
		if seconds, err := strconv.ParseUint(t.Value, 10, 40); err == nil {
			return time.Unix(int64(seconds), 0)
		}
	}
	return time.Time{}
}
