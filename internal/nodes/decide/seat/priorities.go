package seat

import (
	"hash/maphash"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// priorities knows the lowest priority in the cluster. A pod with that one can preempt nobody, whatever the number is (N-422).
type priorities struct {
	seed   maphash.Seed
	ofPod  map[uint64]int32 // by a hash of the UID
	counts map[int32]int
}

func newPriorities() priorities {
	return priorities{seed: maphash.MakeSeed(), ofPod: map[uint64]int32{}, counts: map[int32]int{}}
}

// note reports whether the pod is the first with its priority.
func (p priorities) note(pod *corev1.Pod, isGone bool) (isNews bool) {
	id, hasEnded := maphash.String(p.seed, string(pod.UID)), isGone || pods.HasFinished(pod)
	priority, isKnown := p.ofPod[id]
	switch {
	case isKnown && hasEnded:
		delete(p.ofPod, id)
		if p.counts[priority]--; p.counts[priority] == 0 {
			delete(p.counts, priority)
		}
	case !isKnown && !hasEnded:
		p.ofPod[id] = priorityOf(pod)
		p.counts[priorityOf(pod)]++
		return p.counts[priorityOf(pod)] == 1
	}
	return false
}

// lowest returns 0 without a pod.
func (p priorities) lowest() int32 {
	if len(p.counts) == 0 {
		return 0
	}
	return slices.Min(slices.Collect(maps.Keys(p.counts)))
}
