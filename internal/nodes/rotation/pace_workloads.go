package rotation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// followed is a workload during a paced drain. All counts rest on its pods in the whole cluster, so other nodes and pools share its step.
type followed struct {
	pods.Workload
	before int // ready replicas before the pace; 0 if there were none
	of     *Underway
}

// follow returns false if the workload does not exist.
func (r *Underway) follow(w pods.Workload) (followed, bool) {
	f := followed{of: r}
	if i := slices.IndexFunc(r.workloads, w.Is); i >= 0 {
		f.before = r.workloads[i].Ready
	}
	found := r.Pool.Reads.Workloads.Get(WorkloadNamed{w.Kind, w.Namespace, w.Name, f.before, true}, r.Pool.needs)
	if found != nil {
		f.Workload = *found
	}
	return f, found != nil
}

// followPod returns false if the pod gets no successor that has to become available.
func (r *Underway) followPod(pod *corev1.Pod) (followed, bool) {
	if w, owned := pods.WorkloadOf(pod); owned && !pods.CanEnd(pod) {
		return r.follow(w)
	}
	return followed{}, false
}

// workloadsToPace returns the workloads of the old node with the replicas that they have to get back. Those that other paced drains have just
// evicted belong to them.
func (r *Underway) workloadsToPace() (found []pods.Workload) {
	if r.Pool.OnlyTimes {
		return nil
	}
	for _, pod := range r.Pool.podsThatLeave(r.node) {
		if pods.BelongsToNode(pod) { // it gets no successor
			continue
		}
		w, ok := r.followPod(pod)
		if !ok || slices.ContainsFunc(found, w.Is) {
			continue
		}
		theirs, _ := r.pacedByOthers(w.Workload)
		if ready := max(theirs, w.count(func(m pods.Member) bool { return m.Ready })); ready > 0 {
			found = append(found, pods.Workload{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name, Ready: ready})
		}
	}
	return found
}

// pacedByOthers reports whether another paced drain in any pool has the workload, and with how many ready replicas that began.
func (r *Underway) pacedByOthers(w pods.Workload) (before int, paced bool) {
	look := func(theirs []pods.Workload) {
		for _, other := range theirs {
			if other.Is(w) {
				before, paced = max(before, other.Ready), true
			}
		}
	}
	for _, o := range r.others {
		if o.Phase == PhasePace {
			look(o.workloads)
		}
	}
	for _, pool := range r.Pool.Elsewhere {
		look(pool.Moving)
	}
	return before, paced
}

// wants returns how many replicas the workload should have. The pods of an operator count until it is known to want fewer.
func (w followed) wants() int {
	if w.Counted {
		return max(w.Replicas, w.before)
	}
	return w.Replicas
}

func (w followed) count(is func(pods.Member) bool) (n int) {
	for _, m := range w.Members {
		if is(m) {
			n++
		}
	}
	return n
}

// available leaves out the pods on some nodes.
func (w followed) available(without map[string]bool) int {
	return w.count(func(m pods.Member) bool { return m.IsAvailable(w.MinReady, w.of.now) && !without[m.Node] })
}

func (w followed) isDown(m pods.Member) bool {
	return !m.Terminating && !m.IsAvailable(w.MinReady, w.of.now)
}

// isBystander reports whether a pod is down although it is no successor of this drain.
func (w followed) isBystander(m pods.Member) bool {
	return w.isDown(m) && m.Created.Before(w.of.PaceBegan.At) && m.Node != "" && !slices.Contains(w.of.hosts, m.Node)
}

// uncreated returns how many pods its owner still has to create.
func (w followed) uncreated() int {
	return max(0, w.wants()-w.count(func(m pods.Member) bool { return !m.Terminating }))
}

// spare returns how many more ready pods may be evicted now (N-281). Replicas that were missing before the pace do not use up the step, but the
// last available one never goes.
func (w followed) spare(leaving map[string]bool) int {
	r := w.of
	if w.Ordered && w.count(func(m pods.Member) bool { return m.Ready }) < w.wants() { // it would create no successor until then
		return 0
	}
	// Its pods leave one node at a time. So it never misses more than in Karpenter's drain of that node.
	old := w.count(func(m pods.Member) bool { return w.isDown(m) && r.hasPassed(m.Created.Add(pods.RecoveryTime)) })
	if _, shared := r.pacedByOthers(w.Workload); shared && w.available(nil) < w.needs(old) {
		return 0
	}
	sick := w.count(func(m pods.Member) bool {
		return !m.Ready && !m.Terminating && (m.Created.Before(r.PaceBegan.At) || r.hasPassed(m.Since.Add(pods.RecoveryTime)))
	})
	size, available := w.wants()-min(sick+w.uncreated(), max(0, w.wants()-w.before)), w.available(leaving)
	return min(pods.PaceStep(size)-max(0, size-available), available-1)
}

// needs returns how many replicas have to be available if so many are down for other reasons. As in verify, they never excuse the last one.
func (w followed) needs(excused int) int {
	all := w.Workload
	all.Replicas = w.wants()
	return min(all.Needs(w.before), max(1, all.Replicas-excused))
}

// creationTime is how long a ReplicaSet takes to answer an eviction.
const creationTime = 2 * time.Second

// lacksSuccessors reports whether pods that this drain has evicted are not back yet. Younger pods are left to the other paced drains of the
// workload, or no node would get done before the last one.
func (w followed) lacksSuccessors() bool {
	r, excused := w.of, w.count(w.isBystander)
	if _, shared := r.pacedByOthers(w.Workload); shared {
		excused += w.count(func(m pods.Member) bool { return w.isDown(m) && m.Created.After(r.lastStep.At.Add(creationTime)) })
		excused += min(w.uncreated(), w.count(func(m pods.Member) bool { return m.Terminating && m.Node != r.node }))
	}
	if w.Counted && !w.isChanging(successorTime) { // its operator has scaled it down
		w.before = min(w.before, w.Replicas)
	}
	return w.available(nil) < w.needs(excused)
}

// isChanging reports whether a pod terminates, or one was evicted or created in the last time.
func (w followed) isChanging(last time.Duration) bool {
	return !w.of.hasPassed(w.of.lastStep.At.Add(last)) ||
		slices.ContainsFunc(w.Members, func(m pods.Member) bool { return m.Terminating || !w.of.hasPassed(m.Created.Add(last)) })
}

// isLate reports whether the workload stays short of replicas even if all pods come up that still have time.
func (w followed) isLate(timeout time.Duration) bool {
	// A successor that fails again and again is always young. Then the time since the last step decides.
	r, allowed := w.of, timeout+w.MinReady+w.shutdownTime()
	fails := slices.ContainsFunc(w.Members, func(m pods.Member) bool { return w.isDown(m) && slices.Contains(r.hosts, m.Node) })
	if fails && r.hasPassed(r.lastStep.At.Add(allowed)) && w.lacksSuccessors() {
		return true
	}
	coming := w.count(func(m pods.Member) bool {
		return w.isDown(m) && !w.isBystander(m) && (m.Ready || !w.of.hasPassed(m.Since.Add(timeout)))
	})
	if w.Counted || w.isChanging(timeout) {
		coming += w.uncreated()
	}
	return w.available(nil)+coming < w.needs(w.count(w.isBystander))
}

// shutdownTime returns how long the owner may wait for an evicted pod before it creates the successor.
func (w followed) shutdownTime() (longest time.Duration) {
	for _, m := range w.Members {
		if w.Kind != "Deployment" && w.Kind != "ReplicaSet" {
			longest = max(longest, m.Grace)
		}
	}
	return longest
}

func (w followed) describe() string {
	text := fmt.Sprintf("available replicas of %s: %d now, %d before the drain", w, w.available(nil), w.before)
	if i := slices.IndexFunc(w.Members, func(m pods.Member) bool { return m.Why != "" && !w.isBystander(m) }); i >= 0 {
		return fmt.Sprintf("%s (pod %s: %s)", text, w.Members[i].Name, w.Members[i].Why)
	}
	if n := w.uncreated(); n > 0 {
		return fmt.Sprintf("%s (pods that are not created yet: %d)", text, n)
	}
	return text
}

// describeWorkloads describes those of the recorded workloads that have a problem, or returns "".
func (r *Underway) describeWorkloads(has func(followed) bool) string {
	var parts []string
	for _, recorded := range r.workloads {
		if w, exists := r.follow(recorded); exists && has(w) {
			parts = append(parts, w.describe())
		}
	}
	return ListSome(parts, MaxBlockersInMessage, "; ")
}

// missingSuccessors says which successors the pace waits for, or returns "".
func (r *Underway) missingSuccessors() string {
	if r.lastEvicted() == "" {
		return ""
	}
	return r.describeWorkloads(followed.lacksSuccessors)
}

// failingSuccessors is missingSuccessors without the workloads whose evicted pods still shut down.
func (r *Underway) failingSuccessors() string {
	return r.describeWorkloads(func(w followed) bool {
		return r.lastEvicted() != "" && w.lacksSuccessors() && !slices.ContainsFunc(w.Members, func(m pods.Member) bool { return m.Terminating })
	})
}

// lateSuccessors says which successors have not become ready within the timeout of verify, or returns "" (N-282).
func (r *Underway) lateSuccessors() string {
	if r.Phase != PhasePace || r.policy.Verify == nil || r.Pool.OnlyTimes || r.lastEvicted() == "" || r.lastStep.Err != nil {
		return ""
	}
	return r.describeWorkloads(func(w followed) bool { return w.isLate(*r.policy.Verify) })
}
