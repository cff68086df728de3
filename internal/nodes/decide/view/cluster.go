// Package view has what rotations and gentle drains both see of the cluster. It is read only when a decision asks for it (N-250).
package view

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Cluster holds the values that have been read. A rule simply gets what it needs. If a value is not read, the rule's result is void:
// the caller of Ask reads the value, and decides again.
type Cluster struct {
	place.Reads

	Pods          known.Table[PodsOn, *pods.OnNode]
	Replicas      known.Table[ReplicasOf, []workload.Pod]
	Workloads     known.Table[WorkloadNamed, *workload.State] // nil if it does not exist
	Quotas        known.Table[QuotasIn, pods.Quotas]
	Claims        known.Table[ClaimsIn, pods.Claims]
	DryRuns       known.Table[DryRunOf, workload.Obstacle]
	Successors    known.Table[SuccessorOf, pods.Successor]
	EveryNode     known.Table[EveryNode, []Node]
	Unschedulable known.Table[UnschedulablePods, []*corev1.Pod]
	Unstarted     known.Table[UnstartedIn, []*corev1.Pod]
	Launches      known.Table[AllLaunches, pods.Launches]
	Notices       known.Table[NoticeFor, time.Time] // zero without one
	LocalTraffic  known.Table[LocalTrafficIn, []labels.Set]
	Owners        known.Table[OwnerUnder, databases.Owner]

	// Needs collects what the present decision lacks. It is nil outside of Ask.
	Needs *known.Needs
}

// The keys of the tables.
type (
	PodsOn   string // a node: its pods and their PodDisruptionBudgets
	QuotasIn string // a namespace
	ClaimsIn string // a namespace: its PersistentVolumeClaims

	// LocalTrafficIn asks for the selectors of the Services of a namespace whose pods a load balancer reaches only through their own nodes.
	LocalTrafficIn string

	EveryNode         struct{}
	UnschedulablePods struct{}
	AllLaunches       struct{} // what autoscalers say about those pods

	// NoticeFor asks when Karpenter has first written an Event with this reason about a NodeClaim.
	NoticeFor struct{ Claim, Event string }

	// OwnerUnder asks for the workload of a pod that this budget of its namespace keeps. That of an operator needs no budget.
	OwnerUnder struct {
		pods.Workload
		Budget string
	}

	// ReplicasOf asks for the pods of an owner. They all have this value of the label, unless that is "".
	ReplicasOf struct{ Namespace, Owner, Label, Value string }

	// DryRunOf asks what admission says to the hand-over of a pod.
	DryRunOf struct {
		Pod        types.NamespacedName
		Deployment string // its UID
	}

	// SuccessorOf asks what admission says to the next pod of a ReplicaSet, or to the one that would follow a pod of another owner.
	SuccessorOf struct{ Namespace, ReplicaSet, Pod string }

	// WorkloadNamed asks for a workload. The answer has its pods if fewer are available than the count says, or WithPods is set.
	WorkloadNamed struct {
		workload.Count
		WithPods bool
	}
)

// Omissions says what the reader had to leave out.
type Omissions struct {
	Unchecked  []string // what could not be read because of a missing right
	WhyUntried string   // why a successor got no dry run; empty if all got one

	// BudgetsUnread is set if the user of a command may not read PodDisruptionBudgets.
	BudgetsUnread bool
}

// AllTables returns the tables that somebody has to read.
func (c *Cluster) AllTables() []known.AnyTable {
	return []known.AnyTable{
		&c.Pods, &c.Replicas, &c.Workloads, &c.Quotas, &c.Claims, &c.DryRuns, &c.Successors, &c.EveryNode, &c.Unschedulable, &c.Launches, &c.Notices,
		&c.LocalTraffic, &c.Owners, &c.Volumes, &c.Peers, &c.AttachLimits, &c.DaemonSets, &c.Devices,
		&c.Unstarted,
	}
}

// Unread returns a Cluster of which nothing is read yet.
func Unread() *Cluster {
	c := &Cluster{}
	for _, table := range c.AllTables() {
		table.Reset()
	}
	return c
}

// Ask runs code that uses the cluster, and returns what it got without having it. Its results count only if that is nothing. Outside of
// Ask, the use of something that is not read panics.
func (c *Cluster) Ask(use func()) known.Needs {
	if c.Needs == nil {
		c.Needs = &known.Needs{}
		defer func() { c.Needs = nil }()
	}
	before := len(*c.Needs)
	use()
	return (*c.Needs)[before:]
}

// Knows is Ask for results that the caller can do without. It asks for nothing, and reports whether the results count.
func (c *Cluster) Knows(use func()) bool {
	lacking := len(c.Ask(use))
	if c.Needs != nil {
		*c.Needs = (*c.Needs)[:len(*c.Needs)-lacking]
	}
	return lacking == 0
}

// Lacks reports whether the decision so far rests on something that is not read.
func (c *Cluster) Lacks() bool { return c.Needs != nil && len(*c.Needs) > 0 }
