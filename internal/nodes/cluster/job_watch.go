package cluster

import (
	"hash/maphash"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// JobPods follows the pods that finishJobs can await (N-500). It keeps about 20 bytes of each, and none of a pod that has finished.
type JobPods struct {
	mu      sync.Mutex
	byNode  map[string]map[uint64]keptJob // by a hash of the UID
	round   uint8                         // of the present list
	changed func(node string)
}

type keptJob struct {
	jobs.Run
	round uint8
}

// NewJobPods listens to a watch that does not run yet.
func NewJobPods(all *PodWatch) *JobPods {
	w := &JobPods{byNode: map[string]map[uint64]keptJob{}, changed: func(string) {}}
	all.Listen(w)
	return w
}

// Report names from now on each node on which such a pod comes, starts or goes.
func (w *JobPods) Report(changed func(node string)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.changed = changed
}

// BeginList implements PodListener. The pods stay known meanwhile, or a pass would release their nodes.
func (w *JobPods) BeginList() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.round++
}

// Listed implements PodListener.
func (w *JobPods) Listed(pod *corev1.Pod) { w.Changed(pod, false, time.Time{}) }

// EndList implements PodListener.
func (w *JobPods) EndList() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for node, kept := range w.byNode {
		for id, job := range kept {
			if job.round != w.round {
				w.remove(node, id)
			}
		}
	}
}

// Changed implements PodListener.
func (w *JobPods) Changed(pod *corev1.Pod, isGone bool, _ time.Time) {
	run, isAwaited := jobs.RunOf(pod)
	node := pod.Spec.NodeName
	id := maphash.String(podSeed, string(pod.UID))
	w.mu.Lock()
	defer w.mu.Unlock()
	before, isKnown := w.byNode[node][id]
	if isGone || !isAwaited {
		if isKnown {
			w.remove(node, id)
		}
		return
	}
	if w.byNode[node] == nil {
		w.byNode[node] = map[uint64]keptJob{}
	}
	w.byNode[node][id] = keptJob{run, w.round}
	if before.Run != run {
		w.changed(node)
	}
}

func (w *JobPods) remove(node string, id uint64) {
	delete(w.byNode[node], id)
	if len(w.byNode[node]) == 0 {
		delete(w.byNode, node)
	}
	w.changed(node)
}

// addJobs adds the Jobs on the nodes of a snapshot: those of the watch, or without one those among the listed pods.
func (r *Observer) addJobs(s *rotation.Snapshot, listed []corev1.Pod, now time.Time) {
	limit := s.JobLimit(now)
	if limit == 0 {
		return
	}
	if r.Jobs != nil {
		r.Jobs.addTo(s, limit)
		return
	}
	for i := range listed {
		pod := &listed[i]
		if run, isAwaited := jobs.RunOf(pod); isAwaited && s.Nodes[pod.Spec.NodeName].Name != "" {
			s.AddJob(pod.Spec.NodeName, run.Until(limit))
		}
	}
}

func (w *JobPods) addTo(s *rotation.Snapshot, limit time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for node := range s.Nodes {
		for _, job := range w.byNode[node] {
			s.AddJob(node, job.Until(limit))
		}
	}
}
