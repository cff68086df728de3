package gaps

import (
	"cmp"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

const (
	// nodeMemory is how long the marks of a node outlast it. The watch of pods can be late.
	nodeMemory = 10 * time.Minute
	// mostLosses is how many losses the Tracker follows at a time. Each further one is a doubt.
	mostLosses = 5000
)

// Tracker counts the ready pods of each workload. One watch has the changes of all pods in their order, so the Tracker needs few reads.
type Tracker struct {
	pods      map[podID]keptPod
	workloads map[pods.Workload]*counted
	nodes     map[string]*node
	turns     map[podID]time.Time // when the eviction was last delayed
	round     uint8               // of the present list

	losses     []*loss
	unfollowed []time.Time // the seconds of the losses for which there was no room
}

// podID is a hash of the UID, which takes an eighth of its memory.
type podID uint64

func (id podID) String() string { return strconv.FormatUint(uint64(id), 36) }

func idOf(pod *corev1.Pod) podID {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(pod.UID)) // a hash does not fail
	return podID(hash.Sum64())
}

// keptPod is all that the Tracker keeps of a pod.
type keptPod struct {
	of *counted
	on *node

	readySince uint32 // Unix seconds
	state      state
	stays      bool // a drain would take it, and nobody has deleted it
	accepted   bool
	round      uint8
}

// state says what the end of a pod would cost.
type state uint8

const (
	idle    state = iota
	serving       // it is ready, and meant to keep running
	working       // it runs, and would end by itself
)

func stateOf(pod *corev1.Pod) state {
	switch {
	case pods.CanEnd(pod) && hasBegunWork(pod):
		return working
	case !pods.CanEnd(pod) && pods.IsReady(pod):
		return serving
	}
	return idle
}

// hasBegunWork also counts an init container, because its pod is still Pending then.
func hasBegunWork(pod *corev1.Pod) bool {
	runs := func(c corev1.ContainerStatus) bool { return c.State.Running != nil }
	isInitializing := pod.Status.Phase == corev1.PodPending && slices.ContainsFunc(pod.Status.InitContainerStatuses, runs)
	return pod.Status.Phase == corev1.PodRunning || isInitializing
}

type counted struct {
	name          pods.Workload
	pods, serving int32
	down          []*loss // that last; each ends when more pods serve than it has left
}

func (w *counted) add(p keptPod) {
	w.pods++
	if p.state == serving {
		w.serving++
	}
}

func (w *counted) subtract(p keptPod) {
	w.pods--
	if p.state == serving {
		w.serving--
	}
}

// lossLike returns a loss that lasts, and has left as many ready pods as the record. It is nil if there is none.
func (w *counted) lossLike(r Record) *loss {
	if i := slices.IndexFunc(w.down, func(l *loss) bool { return l.Ready == r.Ready }); i >= 0 {
		return w.down[i]
	}
	return nil
}

// endLosses ends those whose pods are back.
func (w *counted) endLosses(backAt func(*loss) time.Time) {
	var lasting []*loss
	for _, lost := range w.down {
		if w.serving > lost.Ready {
			lost.endAt(backAt(lost))
		} else {
			lasting = append(lasting, lost)
		}
	}
	w.down = lasting
}

type node struct {
	Marks
	name          string
	pods, staying int

	lastDeletion deletion
	sweptAt      time.Time // when pods of two workloads were last deleted together
}

// deletion is the end of a pod without the eviction API.
type deletion struct {
	of   *counted
	seen time.Time
}

func (n *node) noteDeletion(d deletion) {
	if n.lastDeletion.of != d.of && d.seen.Sub(n.lastDeletion.seen) <= markSlack {
		n.sweptAt = d.seen
	}
	n.lastDeletion = d
}

func (n *node) add(p keptPod) {
	n.pods++
	if p.stays {
		n.staying++
	}
}

func (n *node) subtract(p keptPod) {
	n.pods--
	if p.stays {
		n.staying--
	}
}

// NewTracker returns a Tracker that knows no pod.
func NewTracker() *Tracker {
	return &Tracker{pods: map[podID]keptPod{}, workloads: map[pods.Workload]*counted{}, nodes: map[string]*node{}, turns: map[podID]time.Time{}}
}

func (t *Tracker) node(name string) *node {
	if t.nodes[name] == nil {
		t.nodes[name] = &node{name: name}
	}
	return t.nodes[name]
}

func (t *Tracker) workload(name pods.Workload) *counted {
	if t.workloads[name] == nil {
		t.workloads[name] = &counted{name: name}
	}
	return t.workloads[name]
}

// BeginList starts a list of all pods. A list has no order, so it ends interruptions and opens none.
func (t *Tracker) BeginList() { t.round++ }

// Listed takes one pod of the list.
func (t *Tracker) Listed(pod *corev1.Pod) { t.count(pod, false) }

// EndList forgets the pods that the list has lacked.
func (t *Tracker) EndList() {
	for id, p := range t.pods {
		if p.round != t.round {
			t.remove(id)
		}
	}
	t.endUnseen()
}

// Resume follows the interruptions that another process has left without an end. Call it after a list.
func (t *Tracker) Resume(stored ...Record) {
	followed := len(t.losses)
	for _, r := range stored {
		if !r.Lasts() || slices.ContainsFunc(t.losses, func(known *loss) bool { return known.ID == r.ID }) || t.isBehind(r) {
			continue
		}
		open := &loss{Record: r, isTold: true}
		t.losses = append(t.losses, open)
		w := t.workload(r.Workload())
		if w.lossLike(r) == nil {
			w.down = append(w.down, open)
			continue
		}
		// The workload has been back, and nobody has seen when.
		open.Seconds, open.IsCut = 1, true
	}
	if len(t.losses) > followed {
		t.endUnseen()
	}
}

// isBehind reports whether the watch has not yet shown the beginning of an interruption. The watch of another replica can be faster.
func (t *Tracker) isBehind(r Record) bool {
	id, _ := strconv.ParseUint(r.ID, 36, 64) // no pod has the ID 0
	if t.pods[podID(id)].state == serving {
		return true
	}
	w := t.workloads[r.Workload()]
	return w != nil && w.lossLike(r) != nil && w.lossLike(r).Time.Before(r.Time)
}

// endUnseen ends the interruptions whose end no event has shown. The pods say since when they are ready.
func (t *Tracker) endUnseen() {
	readySince := map[*counted][]uint32{}
	for _, p := range t.pods {
		if p.state == serving && len(p.of.down) > 0 {
			readySince[p.of] = append(readySince[p.of], p.readySince)
		}
	}
	for w, all := range readySince {
		slices.Sort(all)
		w.endLosses(func(l *loss) time.Time { return time.Unix(int64(all[l.Ready]), 0) })
	}
}

// Changed takes the next event of the watch.
func (t *Tracker) Changed(pod *corev1.Pod, isGone bool, now time.Time) {
	id := idOf(pod)
	before := t.pods[id]
	t.count(pod, isGone)
	after := t.pods[id]
	if after.state == serving {
		after.of.endLosses(func(*loss) time.Time { return readySince(pod) })
	}
	if before.state == idle || after.state == before.state {
		return
	}
	end := endingOf(pod, isGone, now)
	if end.how == deleted {
		before.on.noteDeletion(deletion{before.of, now})
	}
	if lost := t.lose(id, before, end, pods.IsHandedOver(pod)); lost != nil {
		_, lost.revision = pods.RevisionOf(pod)
		lost.pod = pods.KeyOf(pod).String()
		lost.isOfReplicaSet = pods.OwnedBy(pod, "ReplicaSet")
	}
}

// Mark changes what is known of a node. When its machine stops, so do its pods, although they look ready for another minute.
func (t *Tracker) Mark(name string, now time.Time, change func(*Marks)) {
	n := t.node(name)
	ran := n.Stopped.IsZero()
	change(&n.Marks)
	if !ran || n.Stopped.IsZero() || n.pods == 0 {
		return
	}
	var running []podID
	for id, p := range t.pods {
		if p.on == n && p.state != idle {
			running = append(running, id)
		}
	}
	// In this order, each replica takes the same pod for the last one.
	slices.Sort(running)
	end := ending{moment: moment{at: n.Stopped, seen: now}, how: machineStopped}
	for _, id := range running {
		before := t.pods[id]
		after := before
		after.state = idle
		t.put(id, after)
		t.lose(id, before, end, false)
	}
}

// IsDrained reports whether a drain is under way on a node.
func (t *Tracker) IsDrained(name string, now time.Time) bool {
	n := t.nodes[name]
	return n != nil && n.drainAt(moment{now, now}) != noDrain
}

// lose follows the end of a pod that has served or worked. It returns nil if no record can come of that.
func (t *Tracker) lose(id podID, p keptPod, end ending, isHandedOver bool) *loss {
	w := p.of.name
	_, hasWaited := t.turns[id]
	lost := &loss{ending: end, on: p.on, hasWaited: hasWaited && end.how == evicted, wasAwaited: hasWaited && p.state == working, Record: Record{
		ID: id.String(), Kind: w.Kind, Namespace: w.Namespace, Name: w.Name, Node: p.on.name,
		Time: end.at.UTC().Truncate(time.Second), IsAccepted: p.accepted,
	}}
	switch {
	case lost.wasAwaited && end.how == finished:
		lost.Event = FinishedJob
	case p.state == working && (end.how == turnedUnready || end.how == finished): // it has ended by itself
		return nil
	case p.state == working:
		lost.Event = EndedJob
	case p.of.serving == 0:
		lost.Event = Gap
	case isHandedOver:
		lost.Event = HandOver
	case w.Kind == "StatefulSet":
		lost.Event, lost.lacksSize = LostMajority, true
		lost.Ready, lost.Replicas = p.of.serving, max(p.of.pods, p.of.serving+1)
	case lost.hasWaited:
		lost.becomeTurn()
	default:
		return nil
	}
	if len(t.losses) >= mostLosses {
		t.noteUnfollowed(lost.Time)
		return nil
	}
	t.losses = append(t.losses, lost)
	if lost.Lasts() {
		owner := t.workload(w)
		owner.down = append(owner.down, lost)
	}
	return lost
}

func (t *Tracker) noteUnfollowed(second time.Time) {
	if !slices.ContainsFunc(t.unfollowed, second.Equal) {
		t.unfollowed = append(t.unfollowed, second)
	}
}

func (t *Tracker) count(pod *corev1.Pod, isGone bool) {
	id := idOf(pod)
	if isGone || !pods.OccupiesNode(pod) {
		t.remove(id)
		return
	}
	_, isKnown := t.pods[id]
	w := t.workload(cmp.Or(pods.ParentOf(pod), pods.WorkloadOrPod(pod)))
	on := t.node(pod.Spec.NodeName)
	// The name of a Node can come back, so a stop concerns only the pods that were there before.
	hasStopped := !on.Stopped.IsZero() && !pod.CreationTimestamp.After(on.Stopped)
	lives := pod.DeletionTimestamp == nil && !hasStopped
	p := keptPod{
		of: w, on: on, round: t.round,
		readySince: uint32(max(0, readySince(pod).Unix())),
		stays:      lives && !pods.ToleratesCordon(pod),
		accepted:   record.AcceptanceIn(pod.Annotations) != "",
	}
	if lives {
		p.state = stateOf(pod)
	}
	t.put(id, p)
	for _, lost := range w.down {
		follows := !isKnown || w.serving > lost.Ready
		if follows && !lost.next.exists {
			_, revision := pods.RevisionOf(pod)
			lost.next = successor{exists: true, revision: revision, created: pod.CreationTimestamp.Time}
		}
	}
}

// put adds or replaces a pod. It counts the new state first, so that a workload with one pod is not forgotten in between.
func (t *Tracker) put(id podID, p keptPod) {
	p.of.add(p)
	p.on.add(p)
	t.remove(id)
	t.pods[id] = p
}

func (t *Tracker) remove(id podID) {
	p, isKnown := t.pods[id]
	if !isKnown {
		return
	}
	delete(t.pods, id)
	p.of.subtract(p)
	p.on.subtract(p)
	t.forgetIfEmpty(p.of)
}

func (t *Tracker) forgetIfEmpty(w *counted) {
	if w.pods == 0 && len(w.down) == 0 {
		delete(t.workloads, w.name)
	}
}
