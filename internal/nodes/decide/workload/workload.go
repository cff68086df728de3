// Package workload answers two questions about the workloads of a node: which pods may leave now, and are they back? Karpenter's drain is one
// step with all pods, a paced drain is many steps, and a hand-over is a step that adds a pod first.
//
// A [Drain] says what happens to each pod. A [Departure] says whether the pods of a node may begin to leave. From then on, a [Ledger] follows them.
// All get what they need as values.
package workload

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// State is what is known of a workload now.
type State struct {
	pods.Workload

	Replicas int           // that it wants
	Excused  int           // how many of them a rolling update under way may take away
	Ready    int           // ready replicas
	MinReady time.Duration // how long a pod has to be ready until it is available
	Ordered  bool          // a StatefulSet that creates a pod only when those before it are ready

	// Counted is set if the owner itself was not read. Replicas is then the number of its pods.
	Counted bool
	// Wanted is how many pods such an owner has said that it wants. It is asked only while pods are missing, and need not answer (N-152).
	Wanted int

	// Pods can be empty outside of a paced drain, if the status of the owner shows that nothing is missing.
	Pods    []Pod
	Refusal string // why the owner does not create a pod, or where to look; only with Pods

	UID       string // of a Deployment or a ReplicaSet
	IsDeleted bool   // it only waits for its finalizers
	Revision  string // of a ReplicaSet, as kubectl rollout history shows it

	WantsHandOver bool         // the owner of a Deployment asks for that, whatever the policy says (N-180)
	NoSecondPod   ObstacleCode // why two of its pods must not run together

	ReleaseStopsFirst bool // the rolling update of a Deployment with one replica may end the old pod before the new one is ready

	LabelMistake string // why the label pods.LabelMoveInWindow has no effect, if somebody has meant it; only findings depend on it

	// UnavailableSince is when the condition Available of a Deployment has turned false. New pods do not change that time.
	UnavailableSince time.Time
	// IsInRelease is set while the pods of a new template have not all become available.
	IsInRelease bool
	// ReleasedAt is when the last rollout of a Deployment was completed.
	ReleasedAt time.Time
	// AcceptsGaps is set if the workload, its pod template or its Namespace has the annotation accept-gaps.
	AcceptsGaps bool

	// Revisions are those that a Rollout still wants to serve. The list is empty for other kinds, and while the status names none.
	Revisions []string

	RestartedAt time.Time // of a Deployment, as its pod template says

	Refused pods.Successor // of a ReplicaSet or a Deployment: what a quota or admission says to its new pod
}

// hasDropped reports whether a Rollout has aborted the revision of the pod, or has promoted another one.
func (s *State) hasDropped(pod *corev1.Pod) bool {
	return len(s.Revisions) > 0 && !slices.Contains(s.Revisions, pod.Labels[pods.LabelRolloutHash])
}

// SetPods replaces what the status of the owner says, which shows a change only a moment later.
func (s *State) SetPods(all []Pod) {
	s.Pods = all
	s.Ready = s.count(func(p Pod) bool { return p.Ready })
}

func (s *State) count(is func(Pod) bool) (n int) {
	for _, p := range s.Pods {
		if is(p) {
			n++
		}
	}
	return n
}

// HasTerminatingPod reports whether one of the pods shuts down. s may be nil.
func (s *State) HasTerminatingPod() bool {
	return s != nil && slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.Terminating })
}

// AvailableBy returns when a pod is available that takes the whole timeout to become ready.
func (s *State) AvailableBy(created time.Time, timeout time.Duration) time.Time {
	return created.Add(timeout).Add(s.MinReady)
}

// Pod is one pod of a workload.
type Pod struct {
	Name        string
	Node        Node
	Created     time.Time
	Since       time.Time     // when Ready last changed; for a terminating pod, when its grace period ends
	Grace       time.Duration // how long it may take to shut down
	Why         string        // it is not ready
	Requests    string        // for people; only while it has no node
	Ready       bool          // and not terminating
	Terminating bool
	IsNominated bool        // the scheduler preempts other pods for it
	IsRunning   bool        // as its phase says
	Health      pods.Health // while it is not ready

	// HasStartError is set if the kubelet names an error for a container that it cannot start.
	HasStartError bool
	HasRestarted  bool // one of its containers

	IsHandedOver bool
	Revision     string
}

// Node is enough to tell whether the node of a pod is leaving. A Pod keeps no more, because each pool has its own copy of the pods of its workloads.
type Node struct {
	Name, Claim string // empty if the pod has no node yet
	Leaving     bool   // it is being deleted, or Karpenter has tainted it
}

// PodFrom returns what this package needs to know of a pod. Of its node, that is only the name.
func PodFrom(pod *corev1.Pod) Pod {
	p := Pod{Name: pod.Name, Node: Node{Name: pod.Spec.NodeName}, Created: pod.CreationTimestamp.Time, Since: pods.ReadyChangedAt(pod), Terminating: pod.DeletionTimestamp != nil}
	_, p.Revision = pods.RevisionOf(pod)
	p.IsHandedOver = pods.IsHandedOver(pod)
	if pod.Spec.NodeName == "" {
		p.Requests = pods.DescribeRequests(pod)
		p.IsNominated = pod.Status.NominatedNodeName != ""
	}
	if seconds := pod.Spec.TerminationGracePeriodSeconds; seconds != nil {
		p.Grace = time.Duration(min(*seconds, math.MaxInt32)) * time.Second
	}
	if p.Terminating {
		p.Since = pod.DeletionTimestamp.Time
	}
	p.HasRestarted = slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.RestartCount > 0 })
	p.IsRunning = pod.Status.Phase == corev1.PodRunning
	p.Ready = !p.Terminating && pods.IsReady(pod)
	if !p.Ready && !p.Terminating {
		p.Why = pods.WhyNotReady(pod)
		p.Health = pods.HealthOf(pod)
		p.HasStartError = pods.HasStartError(pod)
	}
	return p
}

// Fails reports whether the pod crashes, or is known to have been unready for too long (N-155).
func (p Pod) Fails(now time.Time) bool {
	isLate := !p.Since.IsZero() && now.Sub(p.Since) >= p.Health.FailsAfter()
	return !p.Ready && !p.Terminating && (p.Health == pods.Crashing || isLate)
}

// IsOnItsWay reports whether the pod is down only for a moment (N-260).
func (p Pod) IsOnItsWay(now time.Time) bool {
	return !p.Ready && !p.Terminating && !p.Fails(now)
}

// Settled returns the workload as it is when the pods on their way are back, and those that shut down have their successors. s may be nil.
func (s *State) Settled(now time.Time) *State {
	if s == nil {
		return nil
	}
	settled := *s
	settled.MinReady, settled.Pods = 0, slices.DeleteFunc(slices.Clone(s.Pods), func(p Pod) bool { return p.IsOnItsWay(now) })
	terminating := s.count(func(p Pod) bool { return p.Terminating })
	uncreated := max(0, s.Replicas-(len(s.Pods)-terminating))
	settled.Ready += len(s.Pods) - len(settled.Pods) + min(uncreated, terminating)
	return &settled
}

// Count says how many replicas of a workload were ready before a drain.
type Count struct {
	pods.Workload
	Ready int

	IsDoubted bool // its pods leave although a dry run says that they would not come back (N-323)
}

// Counts lists workloads that lose pods in a drain. One without a ready replica is not among them.
type Counts []Count

// Of returns the highest count of a workload, or 0.
func (all Counts) Of(w pods.Workload) (ready int) {
	for _, c := range all {
		if c.Workload == w {
			ready = max(ready, c.Ready)
		}
	}
	return ready
}
