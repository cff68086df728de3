package workload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Ledger follows the workloads of one node through its drain. All counts rest on their pods in the whole cluster, so other nodes and pools
// share a step.
type Ledger struct {
	Now time.Time

	// Read returns a workload, or nil if it does not exist. It has its pods at least if fewer are available than the count says.
	Read func(Count) *State

	Before   Counts // of this drain
	Previous Counts // of the drain before it
	Beside   Counts // of the paced drains that move pods at the same time

	Node     string   // that the pods leave
	Hosts    []string // that take over
	NewHosts []string // those of them that were launched for this drain

	// IsUnrelated reports whether a node says nothing about the replacement. It is nil while pods are on their way, to whatever node.
	IsUnrelated func(node string) bool

	// LaunchOf returns when a node was launched, or the zero time. It is nil until the drain is over: before that, every missing pod counts.
	LaunchOf func(node string) time.Time

	Began    time.Time      // when the first pods may have left
	LastStep time.Time      // when the last ones did, or when Karpenter's drain ended
	Timeout  *time.Duration // that a successor has to become ready; nil means as long as it wants
}

// entry is one workload in a Ledger.
type entry struct {
	*State
	before int // 0 if it had no ready replica
	ledger *Ledger
}

// entries yields the workloads that the drain has to bring back. One that was deleted wants no replica.
func (l *Ledger) entries(yield func(entry) bool) {
	for _, c := range l.Before {
		if s := l.Read(c); s != nil && !yield(entry{s, c.Ready, l}) {
			return
		}
	}
}

// entryOf returns false if the pod gets no successor that has to become available.
func (l *Ledger) entryOf(pod *corev1.Pod) (entry, bool) {
	w, owned := pods.WorkloadOf(pod)
	if !owned || pods.CanEnd(pod) || pods.BelongsToNode(pod) {
		return entry{}, false
	}
	before := l.Before.Of(w)
	s := l.Read(Count{Workload: w, Ready: before})
	return entry{s, before, l}, s != nil
}

// Open returns what the workloads of the pods on a node have to come back to (N-150). Replicas that paced drains have just evicted belong to that.
func (l *Ledger) Open(onNode []*corev1.Pod) (found Counts) {
	for _, pod := range onNode {
		// A pod that fails already is no loss, and its successor would show nothing about a new node.
		if !pods.OccupiesNode(pod) || PodFrom(pod).Fails(l.Now) {
			continue
		}
		if e, ok := l.entryOf(pod); ok && found.Of(e.Workload) == 0 {
			if ready := max(e.Ready, l.Beside.Of(e.Workload)); ready > 0 {
				found = append(found, Count{Workload: e.Workload, Ready: ready})
			}
		}
	}
	return found
}

// Missing describes each workload that is not back (N-150).
func (l *Ledger) Missing() []string { return l.describe(func(e entry) bool { return !e.isBack() }) }

// MissingCounts returns the counts of the workloads that Missing describes.
func (l *Ledger) MissingCounts() Counts { return l.countsOf(func(e entry) bool { return !e.isBack() }) }

// Owed returns the counts of the workloads that are not back, also if a dry run has foretold that.
func (l *Ledger) Owed() Counts {
	return slices.DeleteFunc(slices.Clone(l.Before), func(c Count) bool {
		e := entry{l.Read(c), c.Ready, l}
		return e.State == nil || (e.isBack() && e.foretold() == 0) || !e.isCausedByDrain()
	})
}

// Abandoned returns the counts of the workloads whose operator wants a pod, and has created none (N-518).
func (l *Ledger) Abandoned() Counts {
	return l.countsOf(func(e entry) bool { return e.Wanted > 0 && len(e.Pods) == 0 })
}

// Failing is Missing without the workloads whose evicted pods still shut down.
func (l *Ledger) Failing() []string {
	return l.describe(func(e entry) bool { return !e.isBack() && !e.HasTerminatingPod() })
}

func (l *Ledger) describe(isMeant func(entry) bool) (parts []string) {
	for e := range l.entries {
		if isMeant(e) {
			parts = append(parts, e.describe())
		}
	}
	return parts
}

func (l *Ledger) countsOf(isMeant func(entry) bool) (counts Counts) {
	for e := range l.entries {
		if isMeant(e) {
			counts = append(counts, Count{Workload: e.Workload, Ready: e.before})
		}
	}
	return counts
}

func (e entry) isBack() bool {
	excused := e.count(e.isBystander)
	if e.isShared() {
		excused += e.movedByOthers()
	}
	return e.available()+e.foretold() >= e.needs(excused)
}

// needs returns how many replicas have to be available: as many as before, or as many as the workload wants by now. A rolling update and pods
// that are down for other reasons excuse some, but never the last one.
func (e entry) needs(excused int) int {
	wants := e.wants()
	return min(e.before, wants, max(1, wants-max(e.Excused, excused)))
}

// wants returns how many replicas the workload should have.
func (e entry) wants() int {
	if e.Counted && (e.isDoubted() || !e.mayBeScaledDown()) {
		return max(e.Replicas, e.before)
	}
	return max(e.Replicas, e.Wanted)
}

// successorTime is how long an operator may take to create a pod again.
const successorTime = 2 * time.Minute

// mayBeScaledDown reports whether an operator has had its time to create the successors (N-152). A workload that gets smaller with each drain and
// has created no pod since is not being scaled down: its new pods are refused, or its operator is down.
func (e entry) mayBeScaledDown() bool {
	l, allowed := e.ledger, successorTime
	if l.Timeout != nil {
		allowed = min(allowed, *l.Timeout)
	}
	stillShutsDown := slices.ContainsFunc(e.Pods, func(p Pod) bool { return p.Terminating && p.Node.Name == l.Node })
	hasCreatedPod := !l.Began.IsZero() && !e.youngest().Before(l.Began)
	keepsShrinking := l.Previous.Of(e.Workload) > e.before && !hasCreatedPod
	return !l.Now.Before(l.LastStep.Add(allowed)) && !stillShutsDown && !keepsShrinking
}

// youngest returns when the last pod was created.
func (e entry) youngest() (created time.Time) {
	for _, p := range e.Pods {
		created = times.LaterOf(created, p.Created)
	}
	return created
}

func (e entry) available() int { return e.Ready - e.count(e.isSettling) }

// isSettling reports whether a pod is ready, but not yet for minReadySeconds.
func (e entry) isSettling(p Pod) bool {
	return p.Ready && e.MinReady > 0 && e.ledger.Now.Before(p.Since.Add(e.MinReady))
}

func (e entry) isDown(p Pod) bool { return !p.Terminating && (!p.Ready || e.isSettling(p)) }

// isBystander reports whether a pod is down, and that says nothing about the replacement: it is older than the drain, or on an unrelated node. A
// pod on a new node always says something, also if the clock of the API server makes it look older.
func (e entry) isBystander(p Pod) bool {
	l := e.ledger
	if !e.isDown(p) || slices.Contains(l.NewHosts, p.Node.Name) {
		return false
	}
	return p.Created.Before(l.Began) || l.IsUnrelated != nil && p.Node.Name != "" && l.IsUnrelated(p.Node.Name)
}

func (e entry) existing() int { return e.count(func(p Pod) bool { return !p.Terminating }) }

// uncreated returns how many pods the owner still has to create.
func (e entry) uncreated() int { return max(0, e.wants()-e.existing()) }

func (e entry) isShared() bool { return e.ledger.Beside.Of(e.Workload) > 0 }

// creationTime is how long a ReplicaSet takes to answer an eviction.
const creationTime = 2 * time.Second

// movedByOthers returns how many pods other paced drains have evicted since the last step. If a node waited for them, none would get done before
// the last one (N-282).
func (e entry) movedByOthers() int {
	l := e.ledger
	starting := e.count(func(p Pod) bool { return e.isDown(p) && p.Created.After(l.LastStep.Add(creationTime)) })
	shuttingDown := e.count(func(p Pod) bool { return p.Terminating && p.Node.Name != l.Node })
	return starting + min(e.uncreated(), shuttingDown)
}

// mostPodsNamed is how many pods a description names of each workload.
const mostPodsNamed = 2

func (e entry) describe() string {
	var details []string
	for _, p := range e.Pods {
		if p.Why != "" && !e.isBystander(p) && len(details) < mostPodsNamed {
			details = append(details, fmt.Sprintf("pod %s: %s", p.Name, p.Why))
		}
	}
	if n := e.count(e.isSettling); n > 0 {
		details = slices.Insert(details, 0, fmt.Sprintf("%d of them not yet for minReadySeconds %s", n, e.MinReady))
	}
	if e.Refusal != "" && e.uncreated() > 0 {
		why := e.Refusal
		if e.HasTerminatingPod() {
			why = "an old pod still shuts down"
		}
		details = append(details, fmt.Sprintf("%d of %d pods exist: %s", e.existing(), e.wants(), why))
	}
	text := fmt.Sprintf("ready replicas of %s: %d now, %d before the drain", e.Workload, e.Ready, e.before)
	if len(details) > 0 {
		text += " (" + strings.Join(details, "; ") + ")"
	}
	return text
}
