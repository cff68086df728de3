package seat

import (
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Ledger hears of every pod, and keeps those that stop or wait for a node. Of the others, it keeps a few bytes. It is not safe for concurrent use.
type Ledger struct {
	// Wake is called with each node whose seats or bar may have to change. While it is nil, the Ledger notes no restart.
	Wake func(node string)

	restarts map[types.UID]*Restart
	ended    map[types.UID]bool // pods that still stop, and get no more seat
	groups   map[string]*group  // by namespace and labels
	groupOf  map[types.UID]string
	lowly    map[types.UID]int32 // the negative priorities
	regulars regulars
	isListed bool
}

// group is a Waiting with its members.
type group struct {
	pod   *corev1.Pod
	since map[types.UID]time.Time
}

// NewLedger returns a Ledger that knows no pod.
func NewLedger() *Ledger {
	l := &Ledger{}
	l.BeginList()
	return l
}

// BeginList forgets all pods. The watch may have missed a successor, so all restarts end.
func (l *Ledger) BeginList() {
	l.wakeAll()
	*l = Ledger{
		Wake: l.Wake, restarts: map[types.UID]*Restart{}, ended: map[types.UID]bool{},
		groups: map[string]*group{}, groupOf: map[types.UID]string{}, lowly: map[types.UID]int32{}, regulars: newRegulars(),
	}
}

// Listed notes a pod of the list.
func (l *Ledger) Listed(pod *corev1.Pod) { l.Changed(pod, false, time.Time{}) }

// EndList says that all pods are known.
func (l *Ledger) EndList() { l.isListed = true }

// Changed notes a new version of a pod.
func (l *Ledger) Changed(pod *corev1.Pod, isGone bool, now time.Time) {
	if isSeatOrBar(pod) {
		return
	}
	l.notePriority(pod, isGone)
	l.noteWait(pod, isGone)
	if l.regulars.note(pod, isGone) {
		l.wakeAll()
	}
	if l.Wake != nil && l.isListed {
		l.noteStop(pod, isGone, now)
	}
}

func (l *Ledger) notePriority(pod *corev1.Pod, isGone bool) {
	_, isKnown := l.lowly[pod.UID]
	switch {
	case isGone || pods.HasFinished(pod):
		delete(l.lowly, pod.UID)
	case priorityOf(pod) < 0 && !isKnown:
		l.lowly[pod.UID] = priorityOf(pod)
		l.wakeAll()
	}
}

func (l *Ledger) noteWait(pod *corev1.Pod, isGone bool) {
	since := pods.UnschedulableSince(pod)
	waits := !isGone && !since.IsZero() && pods.OccupiesNode(pod)
	key, hasWaited := l.groupOf[pod.UID]
	switch {
	case hasWaited && !waits:
		delete(l.groupOf, pod.UID)
		delete(l.groups[key].since, pod.UID)
		if len(l.groups[key].since) == 0 {
			delete(l.groups, key)
			l.wakeAll()
		}
	case waits && !hasWaited:
		common := withoutLabels(pod.Labels, appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, batchv1.JobCompletionIndexAnnotation)
		key = pod.Namespace + " " + labels.Set(common).String()
		if l.groups[key] == nil {
			l.groups[key] = &group{pod: copyOf(pod), since: map[types.UID]time.Time{}}
			l.groups[key].pod.Labels = common
		}
		l.groupOf[pod.UID] = key
		l.groups[key].since[pod.UID] = since
		l.wakeAll()
	}
}

func (l *Ledger) noteStop(pod *corev1.Pod, isGone bool, now time.Time) {
	for uid, r := range l.restarts {
		if r.isEndedBy(pod) {
			l.End(uid)
			l.Wake(r.Pod.Spec.NodeName)
		}
	}
	if l.restarts[pod.UID] == nil && !l.ended[pod.UID] && mayRestart(pod) {
		l.restarts[pod.UID] = &Restart{Pod: copyOf(pod)}
		l.Wake(pod.Spec.NodeName)
	}
	if !isGone {
		return
	}
	delete(l.ended, pod.UID)
	if r := l.restarts[pod.UID]; r != nil {
		r.goneAt = now
	}
}

// copyOf leaves out the largest fields.
func copyOf(pod *corev1.Pod) *corev1.Pod {
	slim := *pod
	slim.ManagedFields = nil
	return slim.DeepCopy()
}

func (l *Ledger) wakeAll() {
	for _, r := range l.restarts {
		l.Wake(r.Pod.Spec.NodeName)
	}
}

// End forgets the restart of a pod.
func (l *Ledger) End(pod types.UID) {
	if r := l.restarts[pod]; r != nil && r.goneAt.IsZero() {
		l.ended[pod] = true
	}
	delete(l.restarts, pod)
}

// Expect notes the successor of a pod. With nil, the restart ends.
func (l *Ledger) Expect(pod types.UID, successor *metav1.LabelSelector) {
	if r := l.restarts[pod]; r != nil && successor != nil {
		r.Successor = successor
		return
	}
	l.End(pod)
}

// RestartsOn returns those of a node, by the names of their pods. It ends those that have waited too long.
func (l *Ledger) RestartsOn(node string, now time.Time) (found []Restart) {
	for uid, r := range l.restarts {
		switch {
		case r.Pod.Spec.NodeName != node:
		case r.hasExpired(now):
			l.End(uid)
		default:
			found = append(found, *r)
		}
	}
	slices.SortFunc(found, func(a, b Restart) int { return strings.Compare(a.Pod.Name, b.Pod.Name) })
	return found
}

// Queue returns what a bar depends on. Its groups have a fixed order.
func (l *Ledger) Queue() Queue {
	q := Queue{SeatedNodes: sets.New[string]()}
	for _, r := range l.restarts {
		if r.Successor != nil {
			q.SeatedNodes.Insert(r.Pod.Spec.NodeName)
		}
	}
	for r := range l.regulars.counts {
		q.Regulars = append(q.Regulars, r.Value())
	}
	for _, priority := range l.lowly {
		q.LowestPriority = min(q.LowestPriority, priority)
	}
	for _, key := range slices.Sorted(maps.Keys(l.groups)) {
		w := Waiting{Pod: l.groups[key].pod, Count: len(l.groups[key].since)}
		for _, since := range l.groups[key].since {
			w.Since = times.EarlierOf(w.Since, since)
		}
		q.Groups = append(q.Groups, w)
	}
	return q
}
