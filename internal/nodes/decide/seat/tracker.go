package seat

import (
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// These limit the memory for pods that stop. A pod beyond them gets no seat, so it restarts as it does without tasuki.
const (
	mostRestarts     = 500
	mostRestartBytes = 16 << 10 // of a trimmed pod
)

// Tracker hears of every pod, and keeps a few bytes of each. It keeps more only of a limited number of restarts, waiting workloads and
// revisions, so the pods of others do not decide its memory (N-427). It is not safe for concurrent use.
type Tracker struct {
	// Wake is called with each node whose seats or bar may have to change. While it is nil, the Tracker notes no restart.
	Wake func(node string)

	trim       func(*corev1.Pod)
	restarts   map[types.UID]*Restart
	ended      map[types.UID]bool   // pods that still stop, and get no more seat
	yields     map[string]time.Time // by node: until when it gets no seat, because its kubelet has ended one
	priorities priorities
	waiting    waitingPods
	revisions  revisions
	isListed   bool
}

// NewTracker returns a Tracker that knows no pod. trim removes the fields of a pod that no decision reads, and must change no slice or map.
func NewTracker(trim func(*corev1.Pod)) *Tracker {
	t := &Tracker{trim: trim}
	t.BeginList()
	return t
}

// BeginList forgets all pods. The watch may have missed a successor, so all restarts end.
func (t *Tracker) BeginList() {
	t.wakeAll()
	*t = Tracker{
		Wake: t.Wake, trim: t.trim, restarts: map[types.UID]*Restart{}, ended: map[types.UID]bool{},
		yields: map[string]time.Time{}, priorities: newPriorities(), waiting: newWaitingPods(), revisions: newRevisions(),
	}
}

// Listed notes a pod of the list.
func (t *Tracker) Listed(pod *corev1.Pod) { t.Changed(pod, false, time.Time{}) }

// EndList says that all pods are known.
func (t *Tracker) EndList() { t.isListed = true }

// Changed notes a new version of a pod.
func (t *Tracker) Changed(pod *corev1.Pod, isGone bool, now time.Time) {
	if isSeatOrBar(pod) {
		return
	}
	if t.priorities.note(pod, isGone) {
		t.wakeAll()
	}
	if t.waiting.note(pod, isGone) {
		t.wakeAll()
	}
	if t.revisions.note(pod, isGone) {
		t.wakeAll()
	}
	if t.Wake != nil && t.isListed {
		t.noteStop(pod, isGone, now)
	}
}

func (t *Tracker) noteStop(pod *corev1.Pod, isGone bool, now time.Time) {
	for uid, r := range t.restarts {
		if r.isEndedBy(pod) {
			t.End(uid)
			t.Wake(r.Pod.Spec.NodeName)
		}
	}
	if t.restarts[pod.UID] == nil && !t.ended[pod.UID] && mayRestart(pod) {
		t.beginRestart(pod)
	}
	if !isGone {
		return
	}
	delete(t.ended, pod.UID)
	if r := t.restarts[pod.UID]; r != nil {
		r.goneAt = now
	}
}

func (t *Tracker) beginRestart(pod *corev1.Pod) {
	trimmed := *pod
	t.trim(&trimmed)
	if len(t.restarts) < mostRestarts && trimmed.Size() <= mostRestartBytes {
		t.restarts[pod.UID] = &Restart{Pod: trimmed.DeepCopy()}
		t.Wake(pod.Spec.NodeName)
	}
}

func (t *Tracker) wakeAll() {
	for _, r := range t.restarts {
		t.Wake(r.Pod.Spec.NodeName)
	}
}

// End forgets the restart of a pod.
func (t *Tracker) End(pod types.UID) {
	if r := t.restarts[pod]; r != nil && r.goneAt.IsZero() {
		t.ended[pod] = true
	}
	delete(t.restarts, pod)
}

// Expect notes the successor of a pod. With nil, the restart ends.
func (t *Tracker) Expect(pod types.UID, successor *metav1.LabelSelector) {
	if r := t.restarts[pod]; r != nil && successor != nil {
		r.Successor = successor
		return
	}
	t.End(pod)
}

// pressureDelay is longer than a Node needs to show a pressure condition.
const pressureDelay = 30 * time.Second

// MaySeat reports whether the restarts of a node get seats. It remembers a seat that the kubelet has ended, because the next pod can begin to
// stop when that seat is gone, and the Node shows no pressure yet (N-428).
func (t *Tracker) MaySeat(site Site, now time.Time) bool {
	maps.DeleteFunc(t.yields, func(_ string, until time.Time) bool { return !now.Before(until) })
	if site.Node == nil {
		return false
	}
	if slices.ContainsFunc(site.Seats, isEvictedOrRefused) {
		t.yields[site.Node.Name] = now.Add(pressureDelay)
	}
	_, yields := t.yields[site.Node.Name]
	return !yields && site.TakesPodsBack()
}

// RestartsOn returns those of a node, by the names of their pods. It ends those that have waited too long.
func (t *Tracker) RestartsOn(node string, now time.Time) (found []Restart) {
	for uid, r := range t.restarts {
		switch {
		case r.Pod.Spec.NodeName != node:
		case r.hasExpired(now):
			t.End(uid)
		default:
			found = append(found, *r)
		}
	}
	slices.SortFunc(found, func(a, b Restart) int { return strings.Compare(a.Pod.Name, b.Pod.Name) })
	return found
}

// Queue returns what a bar depends on. Its groups have a fixed order.
func (t *Tracker) Queue() Queue {
	q := Queue{
		Groups: t.waiting.list(), hasUnknownPods: len(t.waiting.unknown) > 0,
		barrable: maps.Clone(t.revisions.barrable), SeatedNodes: sets.New[string](), LowestPriority: t.priorities.lowest(),
	}
	for _, r := range t.restarts {
		if r.Successor != nil {
			q.SeatedNodes.Insert(r.Pod.Spec.NodeName)
		}
	}
	for _, r := range t.revisions.all {
		q.Revisions = append(q.Revisions, *r)
	}
	return q
}
