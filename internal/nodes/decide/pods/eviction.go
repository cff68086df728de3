package pods

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const doNotDisrupt = "karpenter.sh/do-not-disrupt"

// Blocker is an object that delays a rotation.
type Blocker struct {
	Kind  string `json:"kind"`
	Name  string `json:"name"` // with the namespace, if the object has one
	Why   string `json:"why"`
	Owner string `json:"owner,omitempty"` // the workload of a pod

	Protects string `json:"-"` // the first pod of a budget that allows no eviction; Why ends with its pods

	Ends bool `json:"-"` // a job that must not be evicted, but ends by itself

	// Until is when the time alone ends a blocker that is no job. It is zero for most.
	Until time.Time `json:"-"`

	// HasNoOwner marks a pod that nothing would start again.
	HasNoOwner bool `json:"-"`

	// NeverStarts marks a job that does not end because it does not start.
	NeverStarts bool `json:"-"`

	// PreventsReturn marks a pod that could leave, but would get no successor. No policy forces it.
	PreventsReturn bool `json:"-"`

	// Passes marks a blocker that lasts only until a pod is back, such as a closed budget.
	Passes bool `json:"-"`

	// CordonMayEnd marks a blocker that an operator may remove when it sees a cordon, for example by moving the primary of a database.
	// Only nodes whose blockers all have Ends or CordonMayEnd are cordoned before their rotation.
	CordonMayEnd bool `json:"-"`
}

func (b Blocker) String() string {
	if b.Owner != "" {
		return fmt.Sprintf("%s %s of %s: %s", b.Kind, b.Name, b.Owner, b.Why)
	}
	return b.Kind + " " + b.Name + ": " + b.Why
}

// Budget is a PodDisruptionBudget, as far as it matters to an eviction.
type Budget struct {
	Namespace, Name string

	Pods      []string // names of the pods that it selects
	Allowed   int      // status.disruptionsAllowed
	Healthy   int      // status.currentHealthy
	Desired   int      // status.desiredHealthy
	Unhealthy bool     // unhealthyPodEvictionPolicy is AlwaysAllow
	Stale     bool     // status.observedGeneration is not the current generation

	// SaysNever is set if its owner has asked that no pod is ever evicted.
	SaysNever bool
	// WantsEveryPod is set if it would still want all pods if it expected one more, as it does during the hand-over of a Rollout's pod.
	WantsEveryPod bool

	HasOwner  bool      // such as an operator
	SpecSince time.Time // when it got its spec; zero in a file

	WhyNotComputed string // Kubernetes cannot count its pods, so it allows nothing, however many are ready

	Expected    int       // status.expectedPods
	ClosedSince time.Time // zero if it is open, or the status does not say
	InDrain     bool      // it has closed during a drain that concerns its pods, as the budget of an operator does; only the commands find that out
}

// WhyNoLimit is the WhyNotComputed of a budget that expects no pod, and so never opens.
const WhyNoLimit = "it has neither minAvailable nor maxUnavailable"

// RecoveryTime is how long a pod may be down until it counts as broken.
const RecoveryTime = 30 * time.Minute

// IsRecovering reports whether the budget allows no eviction only for a moment: because of a drain, or because pods are missing that are about
// to come back (N-260).
func (b Budget) IsRecovering(now time.Time) bool {
	isClosed := b.Stale || b.Allowed <= 0
	isComputable := b.WhyNotComputed == "" || LacksOwnerOfPod(b.WhyNotComputed)
	canOpen := isComputable && (b.Expected > b.Desired || b.InDrain)
	isRecent := b.ClosedSince.IsZero() || now.Sub(b.ClosedSince) < RecoveryTime
	return isClosed && canOpen && isRecent
}

// LacksOwnerOfPod reports whether Kubernetes cannot compute a budget because the owner of a pod is gone. That ends with the pod: a release
// with revisionHistoryLimit: 0 deletes the old ReplicaSet while its pods still stop.
func LacksOwnerOfPod(whyNotComputed string) bool {
	return strings.Contains(whyNotComputed, "found no controllers for pod")
}

// Recovered returns the budget as it is when so many of its pods are back. It allows at least one eviction.
func (b Budget) Recovered(back int) Budget {
	if b.InDrain { // its operator has opened it again
		b.Desired = min(b.Desired, max(0, b.Expected-1))
	}
	if LacksOwnerOfPod(b.WhyNotComputed) {
		b.WhyNotComputed = ""
	}
	b.Healthy = max(min(b.Expected, b.Healthy+back), b.Healthy, b.Desired+1)
	b.Allowed, b.Stale, b.ClosedSince = max(b.Allowed, b.Healthy-b.Desired), false, time.Time{}
	return b
}

// Lasting returns the blockers without those that pass by themselves in a moment.
func Lasting(all []Blocker) []Blocker {
	return slices.DeleteFunc(slices.Clone(all), func(b Blocker) bool { return b.Passes })
}

// OnlyJobs reports whether there are blockers, and all of them end by themselves.
func OnlyJobs(blockers []Blocker) bool {
	return len(blockers) > 0 && !slices.ContainsFunc(blockers, func(b Blocker) bool { return !b.Ends })
}

// CordonMayOpenBudget reports whether a cordon may end one of the blockers, and none of the others is there to stay.
func CordonMayOpenBudget(blockers []Blocker) bool {
	stays := func(b Blocker) bool { return !b.Ends && !b.CordonMayEnd }
	return len(blockers) > 0 && !OnlyJobs(blockers) && !slices.ContainsFunc(blockers, stays)
}

// HasItsPods reports whether the budget has all the healthy pods that it wants, so that one more would open it.
func (b Budget) HasItsPods() bool { return b.WhyNotComputed == "" && b.Healthy >= b.Desired }

// blockerFor returns the blocker of a budget that allows no eviction of these pods.
func (b Budget) blockerFor(names []string, now time.Time) Blocker {
	why := fmt.Sprintf("it allows no disruption (%d of %d healthy pods that it wants)", b.Healthy, b.Desired)
	if b.WhyNotComputed != "" {
		why = fmt.Sprintf("it allows no disruption because Kubernetes cannot compute it (%s)", b.WhyNotComputed)
	}
	return Blocker{
		Kind: "PodDisruptionBudget", Name: b.Namespace + "/" + b.Name, Why: why + ", and protects " + strings.Join(names, ", "), Protects: names[0],
		CordonMayEnd: b.HasItsPods(), // a cordon heals no pod
		Passes:       b.IsRecovering(now),
	}
}

// Selects reports whether the budget is about the pod.
func (b Budget) Selects(pod *corev1.Pod) bool {
	return b.Namespace == pod.Namespace && slices.Contains(b.Pods, pod.Name)
}

// blocksEviction reports whether the eviction API would refuse to evict the pod because of this budget.
func (b Budget) blocksEviction(pod *corev1.Pod) bool {
	if !IsReady(pod) && (b.Unhealthy || b.Desired > 0 && b.Healthy >= b.Desired) {
		return false
	}
	return b.Stale || b.Allowed <= 0
}

// EvictionBlockers returns why these pods do not leave their node: first the PodDisruptionBudgets, then the
// pods that have a reason of their own.
func EvictionBlockers(pods []*corev1.Pod, budgets []Budget, now time.Time) []Blocker {
	var fromPods, fromBudgets []Blocker
	protected := map[int][]string{} // pods by the position of the budget that blocks their eviction
	for _, pod := range pods {
		block := func(why string) {
			owner := ""
			if w, ok := WorkloadOf(pod); ok {
				owner = w.String()
			}
			fromPods = append(fromPods, Blocker{Kind: "Pod", Name: KeyOf(pod).String(), Why: why, Owner: owner})
		}
		var selecting []string
		blocked, last := false, 0
		for i := range budgets {
			if b := &budgets[i]; b.Selects(pod) {
				selecting = append(selecting, b.Namespace+"/"+b.Name)
				blocked, last = b.blocksEviction(pod), i
			}
		}
		switch {
		case pod.DeletionTimestamp != nil && len(pod.Finalizers) > 0:
			block("it terminates, and its finalizers hold it: " + strings.Join(pod.Finalizers, ", "))
			fromPods[len(fromPods)-1].Ends = IsShuttingDown(pod, now) // a Job has a finalizer on each of its pods
		case pod.DeletionTimestamp != nil:
			block("it terminates, and has until " + pod.DeletionTimestamp.UTC().Format(time.RFC3339))
			fromPods[len(fromPods)-1].Ends = true
		case HasDoNotDisrupt(pod, now) && NeverStarts(pod, now):
			block(fmt.Sprintf("it carries %s=%s, and has never started: %s", doNotDisrupt, pod.Annotations[doNotDisrupt], WhyNotReady(pod)))
			fromPods[len(fromPods)-1].NeverStarts = true
		case HasDoNotDisrupt(pod, now):
			block(fmt.Sprintf("it carries %s=%s, so Karpenter does not evict it", doNotDisrupt, pod.Annotations[doNotDisrupt]))
			fromPods[len(fromPods)-1].Ends = CanEnd(pod) || !ProtectedUntil(pod, now).IsZero()
		case pod.Status.Phase == corev1.PodPending: // the eviction API ignores budgets for it
		case len(selecting) > 1:
			block("PodDisruptionBudgets " + strings.Join(selecting, " and ") + " select it, and the eviction API refuses a pod of more than one")
		case blocked:
			protected[last] = append(protected[last], KeyOf(pod).String())
		}
	}
	for i := range budgets {
		if names := protected[i]; len(names) > 0 {
			fromBudgets = append(fromBudgets, budgets[i].blockerFor(names, now))
		}
	}
	slices.SortFunc(fromBudgets, func(a, b Blocker) int { return strings.Compare(a.Name, b.Name) })
	return append(fromBudgets, fromPods...)
}

// startTime is how long a pod may take to start without an error from the kubelet.
const startTime = 10 * time.Minute

// NeverStarts reports whether no container of a pod on a node runs, and the kubelet reports an error or has had enough time.
func NeverStarts(pod *corev1.Pod, now time.Time) bool {
	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	if pod.Status.Phase != corev1.PodPending || slices.ContainsFunc(statuses, func(c corev1.ContainerStatus) bool { return c.State.Running != nil }) {
		return false
	}
	fails := slices.ContainsFunc(statuses, func(c corev1.ContainerStatus) bool {
		w := c.State.Waiting
		return w != nil && (slices.Contains(failedPull, w.Reason) && !strings.Contains(w.Message, pullThrottled) || slices.Contains(afterPull, w.Reason))
	})
	since := cmp.Or(pod.Status.StartTime, &pod.CreationTimestamp).Time
	return fails || !since.IsZero() && now.Sub(since) >= startTime
}

// IsShuttingDown reports whether the pod was deleted and its containers may still run. As in Karpenter, they have a minute more than their
// grace period.
func IsShuttingDown(pod *corev1.Pod, now time.Time) bool {
	return pod.DeletionTimestamp != nil && !HasFinished(pod) && now.Before(pod.DeletionTimestamp.Add(time.Minute))
}

// HasDoNotDisrupt reports whether the pod asks Karpenter not to evict it. The value of the annotation is
// "true", or a duration that begins with the start of the pod. The timed mark of a hand-over is no wish of the pod.
func HasDoNotDisrupt(pod *corev1.Pod, now time.Time) bool {
	value := pod.Annotations[doNotDisrupt]
	if value == "" || HasTimedMark(pod) {
		return false
	}
	duration, err := time.ParseDuration(value)
	return value == "true" || err == nil && duration > 0 && (pod.Status.StartTime == nil || now.Before(pod.Status.StartTime.Add(duration)))
}

// NamesDoNotDisrupt reports whether the pod has that annotation with any value, also "false".
func NamesDoNotDisrupt(pod *corev1.Pod) bool { return pod.Annotations[doNotDisrupt] != "" }

// ProtectedUntil returns when do-not-disrupt ends on a pod, or the zero time if it does not end by itself.
func ProtectedUntil(pod *corev1.Pod, now time.Time) time.Time {
	if pod.Status.StartTime == nil || !HasDoNotDisrupt(pod, now) {
		return time.Time{}
	}
	duration, err := time.ParseDuration(pod.Annotations[doNotDisrupt])
	if err != nil {
		return time.Time{}
	}
	return pod.Status.StartTime.Add(duration)
}

// BypassedBudgets returns the PodDisruptionBudgets that a drain would break. Karpenter deletes a pod at once, without an eviction, if its grace
// period is at least as long as that of the node (N-57).
func BypassedBudgets(onNode []*corev1.Pod, budgets []Budget, ofNode *time.Duration) (found []Blocker) {
	for _, b := range budgets {
		var deleted []*corev1.Pod
		for _, pod := range onNode {
			if own := pod.Spec.TerminationGracePeriodSeconds; ofNode != nil && own != nil && float64(*own) >= ofNode.Seconds() && IsReady(pod) && b.Selects(pod) {
				deleted = append(deleted, pod)
			}
		}
		if len(deleted) > max(1, b.Allowed) { // EvictionBlockers has the budgets that allow nothing
			found = append(found, Blocker{Kind: "PodDisruptionBudget", Name: b.Namespace + "/" + b.Name, Why: fmt.Sprintf(
				"it allows %d evictions, but Karpenter would delete %d pods at once, such as %s, because their terminationGracePeriodSeconds (%d) is not below the terminationGracePeriod of the node (%s)",
				b.Allowed, len(deleted), deleted[0].Name, *deleted[0].Spec.TerminationGracePeriodSeconds, ofNode)})
		}
	}
	return found
}

// KeepsAPod reports whether a workload keeps one of its replicas under a budget that lets so many pods go at once. All of these evictions
// can hit one workload, whatever else the budget selects.
func KeepsAPod(evictions, replicas int) bool { return evictions < replicas }

// EvictionsAtOnce returns how many healthy pods the budgets of a pod let go together. It is math.MaxInt if none of them wants a pod.
func EvictionsAtOnce(budgets []Budget, pod *corev1.Pod) int {
	evictions := math.MaxInt
	for _, b := range budgets {
		if b.Selects(pod) && b.Desired > 0 {
			evictions = min(evictions, b.Healthy-b.Desired)
		}
	}
	return evictions
}

// SuccessorOpensBudgets reports whether the pod may be evicted when its workload has one more ready pod, and those that are on their way are back.
func SuccessorOpensBudgets(budgets []Budget, pod *corev1.Pod, now time.Time) bool {
	own := slices.DeleteFunc(slices.Clone(budgets), func(b Budget) bool { return !b.Selects(pod) })
	if len(own) != 1 {
		return len(own) == 0
	}
	if own[0].WantsEveryPod && IsOfRollout(pod) {
		return false
	}
	return own[0].HasItsPods() || own[0].IsRecovering(now)
}
