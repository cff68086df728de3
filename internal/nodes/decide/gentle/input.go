package gentle

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/waiters"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Input is all that a decision knows: a node that somebody may drain, and the cluster around it.
type Input struct {
	Node view.Node
	// Owner is nil unless a NodeClaim owns the node.
	Owner *Owner
	// IsAskedByEKS is set if an eviction on the node has come from drainer.UserOfEKS.
	IsAskedByEKS bool
	// MayHandOver is set if the controller has the rights for that.
	MayHandOver bool

	// Cluster has the pods, their owners and budgets, and the other nodes. It is read on demand, so use it inside of Cluster.Ask.
	Cluster *view.Cluster
}

// Owner is the NodeClaim of a node, with its NodePool.
type Owner struct {
	Claim
	Pool NodePool

	// Jobs is what the present drain grants to Jobs.
	Jobs jobs.Wait
	// Rules may be nil in an Input for TermsOf.
	Rules PoolRules
}

// Claim is a NodeClaim. Each time is zero unless it applies.
type Claim struct {
	Name   string
	Labels map[string]string

	Created    time.Time
	Ready      bool
	ReadySince time.Time

	Disrupted time.Time // since when Karpenter means to remove it, for example to consolidate
	Deleting  time.Time
	ForcedAt  time.Time // when Karpenter deletes the pods that are left
	RebootsAt time.Time // the same for the drain before a reboot

	IsRotated bool // tasuki has deleted it

	ExpireAfter *time.Duration // nil means Never
	GracePeriod *time.Duration // terminationGracePeriod; nil is unset
}

// NodePool is a NodePool, with what its policy says about the drains of other programs.
type NodePool struct {
	Requirements []placeholder.Requirement
	Claims       []Claim
	NodeLabels   []map[string]string // of the Nodes of these NodeClaims

	IsStatic   bool // it launches no node for a pod
	IsExempt   bool // its policy hands over only the pods whose owners ask for that
	HasNoSurge bool // its policy says that no further node can come

	// LaunchTime is how long its policy expects a new node to take. It is nil without a policy.
	LaunchTime *time.Duration
	// IsLaunchTimeKnown is set if the policy names that time, or rotations have measured it.
	IsLaunchTimeKnown bool
}

// PoolRules answers for one node what gentle drains and rotations have to agree on.
type PoolRules interface {
	// StateOfRotation returns record.Anchored if the node has no rotation.
	StateOfRotation() record.State
	// Drain returns how the pods leave, and where they find a place if the NodePool launches nodes for them.
	Drain() (workload.Drain, workload.MovingCluster)
	// IsLeaving reports whether another node is being drained, or will be in a moment.
	IsLeaving(node string) bool
	// HoldsIn reports whether a policy holds the single replicas of a namespace that cannot run twice.
	HoldsIn(namespace string, now time.Time) bool
	// Waiters returns the pods for whose sake a wait for Jobs ends.
	Waiters(now time.Time) waiters.List
}

// pods returns the pods of the node.
func (in Input) pods() []*corev1.Pod { return in.Cluster.PodsOn(in.Node.Name) }

func (in Input) stateOfRotation() record.State {
	if in.Owner == nil {
		return record.Anchored
	}
	return in.Owner.Rules.StateOfRotation()
}
