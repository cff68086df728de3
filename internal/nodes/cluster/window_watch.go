package cluster

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// WindowPods follows the pods that can keep a node until a window. Most pods can, so it keeps only a few bytes of each.
type WindowPods struct {
	owners *ownerWatches
	listed chan struct{} // closed after the first list

	mu        sync.Mutex
	byNode    map[string]*keptNode
	workloads map[pods.Workload]*keptWorkload // by pods.ParentOf
	round     uint8                           // of the present list
	listeners []func(node string)
}

type keptNode struct {
	name string
	pods []*keptPod
}

type keptWorkload struct {
	name pods.Workload
	pods []*keptPod
}

type keptPod struct {
	id        uint64 // a hash of its name
	on        *keptNode
	of        *keptWorkload
	own       *pods.Workload      // if that is not its parent
	ailment   *rotation.WindowPod // nil while it serves
	hasLabel  bool
	isPrimary bool
	hasClaim  bool
	holding   workload.Holding
	round     uint8
}

func (k *keptPod) state() windowPod {
	p := windowPod{hasLabel: k.hasLabel, isPrimary: k.isPrimary, hasClaim: k.hasClaim, holding: k.holding}
	if k.ailment != nil {
		p.WindowPod = *k.ailment
	}
	return p
}

func (k *keptPod) workload() pods.Workload {
	if k.own != nil {
		return *k.own
	}
	return k.of.name
}

var podSeed = maphash.MakeSeed()

// NewWindowPods listens to two watches that do not run yet.
func NewWindowPods(all *PodWatch, namespaces *NamespaceWatch) *WindowPods {
	w := &WindowPods{listed: make(chan struct{}), byNode: map[string]*keptNode{}, workloads: map[pods.Workload]*keptWorkload{}}
	w.owners = newOwnerWatches(all.server, namespaces, w.announceOwner)
	all.Listen(w)
	return w
}

// Start returns when all pods are known. Until ctx ends, it reports each node on which such a pod comes, fails or goes. Several loops can call it.
func (w *WindowPods) Start(ctx context.Context, changed func(node string)) error {
	w.owners.allowUntil(ctx)
	select {
	case <-w.listed:
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.listeners = append(w.listeners, changed)
	return nil
}

// BeginList implements PodListener. The pods stay known meanwhile, or a pass would release their nodes.
func (w *WindowPods) BeginList() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.round++
}

// Listed implements PodListener.
func (w *WindowPods) Listed(pod *corev1.Pod) { w.Changed(pod, false, time.Time{}) }

// EndList implements PodListener.
func (w *WindowPods) EndList() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.byNode {
		for _, k := range slices.Clone(n.pods) {
			if k.round != w.round {
				w.remove(k)
			}
		}
	}
	select {
	case <-w.listed:
	default:
		close(w.listed)
	}
}

// Changed implements PodListener.
func (w *WindowPods) Changed(pod *corev1.Pod, isGone bool, _ time.Time) {
	p, id := windowPodFrom(pod), maphash.Comparable(podSeed, types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name})
	if isGone {
		p = windowPod{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	known := w.find(pod.Spec.NodeName, id)
	if known != nil && known.state() == p {
		known.round = w.round
		return
	}
	if known != nil {
		w.remove(known)
	}
	if p.mayKeepNode() {
		w.add(pod, id, p)
	}
}

func (w *WindowPods) find(node string, id uint64) *keptPod {
	n := w.byNode[node]
	if n == nil {
		return nil
	}
	if i := slices.IndexFunc(n.pods, func(k *keptPod) bool { return k.id == id }); i >= 0 {
		return n.pods[i]
	}
	return nil
}

func (w *WindowPods) add(pod *corev1.Pod, id uint64, p windowPod) {
	node, own := pod.Spec.NodeName, pods.WorkloadOrPod(pod)
	parent := own
	if pods.IsOfRollout(pod) {
		parent = pods.ParentOf(pod)
	}
	if w.byNode[node] == nil {
		w.byNode[node] = &keptNode{name: node}
	}
	if w.workloads[parent] == nil {
		w.workloads[parent] = &keptWorkload{name: parent}
	}
	k := &keptPod{id: id, on: w.byNode[node], of: w.workloads[parent], hasLabel: p.hasLabel, isPrimary: p.isPrimary, hasClaim: p.hasClaim, holding: p.holding, round: w.round}
	if own != parent {
		k.own = new(own)
	}
	if p.WindowPod != (rotation.WindowPod{}) {
		k.ailment = new(p.WindowPod)
	}
	k.on.pods = append(k.on.pods, k)
	k.of.pods = append(k.of.pods, k)
	w.announce(k)
}

func (w *WindowPods) remove(k *keptPod) {
	w.announce(k)
	isIt := func(other *keptPod) bool { return other == k }
	k.on.pods = slices.DeleteFunc(k.on.pods, isIt)
	k.of.pods = slices.DeleteFunc(k.of.pods, isIt)
	if len(k.on.pods) == 0 {
		delete(w.byNode, k.on.name)
	}
	if len(k.of.pods) == 0 {
		delete(w.workloads, k.of.name)
	}
}

// announce reports the node of a pod that comes or goes, if it can keep that node. In an operator's workload, that can leave another pod single.
func (w *WindowPods) announce(k *keptPod) {
	const mostOfSingle = 3 // one that stops, its successor, and one that comes or goes
	if k.isPrimary {
		w.tell(k.on.name)
	}
	switch owner, isKnown := w.owners.known(k.of.name); {
	case k.hasLabel, isKnown && owner.exists && k.holding.IsHeldWith(owner.holding):
		w.tell(k.on.name)
	case isKnown && !owner.exists && isCounted(k.of.name) && len(k.of.pods) <= mostOfSingle:
		w.announcePodsOf(k.of)
	}
}

// announceOwner reports the nodes of a workload that says something new. A name that is empty stands for all workloads of the namespace, and so on.
func (w *WindowPods) announceOwner(changed pods.Workload) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if changed.Name != "" {
		w.announcePodsOf(w.workloads[changed])
		return
	}
	for name, of := range w.workloads {
		if changed.Namespace == "" || changed.Namespace == name.Namespace {
			w.announcePodsOf(of)
		}
	}
}

func (w *WindowPods) announcePodsOf(of *keptWorkload) {
	if of == nil {
		return
	}
	for _, k := range of.pods {
		w.tell(k.on.name)
	}
}

func (w *WindowPods) tell(node string) {
	for _, changed := range w.listeners {
		changed(node)
	}
}

// addTo adds the pods on the nodes of a snapshot.
func (w *WindowPods) addTo(s *rotation.Snapshot, now time.Time) {
	holds := s.Holds(now)
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, node := range s.Nodes {
		if w.byNode[name] == nil {
			continue
		}
		for _, k := range w.byNode[name].pods {
			p := k.state()
			if k.hasLabel || (holds && p.dependsOnOwner(s, k.of.name.Namespace, now) && w.isHeld(k, s, node, now)) {
				p.addTo(s, name, k.workload())
			}
		}
	}
}

// isHeld leaves a node as it is while the owner is not known yet, as after the start of a new leader.
func (w *WindowPods) isHeld(k *keptPod, s *rotation.Snapshot, on rotation.Node, now time.Time) bool {
	w.owners.start(k.of.name.Kind)
	owner, isKnown := w.owners.known(k.of.name)
	switch {
	case !isKnown:
		return on.IsProtected()
	case !owner.exists && isCounted(k.of.name):
		owner.holding = workload.HoldingOfOwner(countedOwner(k.of.running()))
	}
	return k.state().isHeldWith(owner.holding, s, k.of.name.Namespace, now)
}

func (of *keptWorkload) running() (n int) {
	for _, k := range of.pods {
		if k.state().StopsBy.IsZero() {
			n++
		}
	}
	return n
}
