package seat

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

var (
	firstSeed = flag.Uint64("seats.seed", 1, "the seed of the first history")
	histories = flag.Int("seats.histories", 300, "how many histories the simulation plays")
)

// N-420 to N-428: held pods restart, while Deployments grow and get releases. A release can raise the priority of its pod, or tie it to a node.
// Some kubelets come under pressure.
func TestSimulation(t *testing.T) {
	for name, v := range map[string]variant{
		"plain":                            {},
		"with replicas":                    {hasReplicas: true},
		"with a busy scheduler":            {hasReplicas: true, recreates: true},
		"with selectors that overlap":      {overlaps: true},
		"with a default class":             {hasReplicas: true, defaultPriority: 50},
		"with pods from before that class": {defaultPriority: 50, hasOlderPods: true},
	} {
		t.Run(name, func(t *testing.T) { simulate(t, v) })
	}
}

// variant is what all histories of a run have.
type variant struct {
	hasReplicas     bool // more pods restart, also several on one node
	defaultPriority int32
	overlaps        bool // the selector of a Deployment also selects the pods of a more urgent one, as in charts that forget a label
	hasOlderPods    bool // some of the first pods have the priority 0
	recreates       bool // held pods are of Deployments, and the scheduler sees their successors up to two seconds late
}

func simulate(t *testing.T, v variant) {
	var returns, returnsAlone int
	for seed := *firstSeed; seed < *firstSeed+uint64(*histories); seed++ {
		with, alone := drawHistory(seed, v), drawHistory(seed, v)
		with.play(true)
		alone.play(false)
		with.checkEvictions(&alone.world)
		for _, harm := range with.harms {
			t.Errorf("seed %d: %s", seed, harm)
		}
		returns += with.countReturns()
		returnsAlone += alone.countReturns()
	}
	t.Logf("%d pods have returned, against %d without seats", returns, returnsAlone)
	if *histories >= 100 && returns <= returnsAlone {
		t.Error("seats do not help")
	}
}

// history is a drawn world with what will happen in it.
type history struct {
	world
	variant
	changes  map[int][]func() // by second
	homes    map[string]string
	releases map[string]*Release // by Deployment
	created  int
}

// app is the pod template of a workload.
type app struct {
	name, revision, host string
	label                string // its value of "app", if that is not its name
	milli                int
	priority             int32
	isHeld               bool
}

// deployment returns one whose template has no pod yet.
func (a app) deployment() *appsv1.Deployment {
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: a.name}}
	d.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": cmp.Or(a.label, a.name)}}
	if a.host != "" {
		d.Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: a.host}
	}
	if a.priority != 0 {
		d.Spec.Template.Spec.PriorityClassName = "other"
	}
	return d
}

func (h *history) newPod(a app) *simPod {
	h.created++
	pod := named(a.name, fmt.Sprint(a.name, "-", h.created))
	pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = a.name + "-" + a.revision
	pod.Labels["app"] = cmp.Or(a.label, a.name)
	pod.OwnerReferences[0].Name = a.name + "-" + a.name + "-" + a.revision
	if a.isHeld && !h.recreates {
		pod = podOf("StatefulSet", a.name, a.name+"-0")
		pod.Labels[appsv1.StatefulSetPodNameLabel] = pod.Name
		pod.UID = types.UID(fmt.Sprint(h.created))
	}
	pod.Spec.NodeName, pod.Spec.Priority = "", new(cmp.Or(a.priority, h.defaultPriority))
	pod.Spec.Containers[0].Resources.Requests = cpu(fmt.Sprint(a.milli, "m"))
	if a.host != "" {
		pod.Spec.NodeSelector = map[string]string{corev1.LabelHostname: a.host}
	}
	return &simPod{Pod: pod, milli: a.milli}
}

func drawHistory(seed uint64, v variant) *history {
	r := rand.New(rand.NewPCG(seed, 0))
	h := &history{variant: v, changes: map[int][]func(){}, homes: map[string]string{}, releases: map[string]*Release{}}
	h.world = world{now: now, tracker: listeningTracker(), forgets: r.IntN(2) == 0}
	var apps []app
	for n := range 1 + r.IntN(4) {
		node := &simNode{name: fmt.Sprint("node", n)}
		h.nodes = append(h.nodes, node)
		for isFirst := true; h.free(node) >= 900 || h.free(node) >= 300 && r.IntN(4) > 0; isFirst = false {
			a := app{name: fmt.Sprint("app", h.created), revision: "1", milli: min(h.free(node), 100+r.IntN(9)*100), isHeld: isFirst && (n == 0 || r.IntN(3) == 0)}
			a.isHeld = a.isHeld || v.hasReplicas && len(apps) > 0 && r.IntN(3) == 0
			if !a.isHeld && r.IntN(12) == 0 {
				a.priority = []int32{-1, 100}[r.IntN(2)]
			}
			if v.overlaps && !a.isHeld && len(apps) > 0 && r.IntN(2) == 0 {
				a.label, a.priority = apps[len(apps)-1].name, 100
			}
			p := h.newPod(a)
			p.Spec.NodeName = node.name
			if v.hasOlderPods && a.priority == 0 && r.IntN(4) == 0 {
				p.Spec.Priority = new(int32(0))
			}
			h.add(p)
			if a.isHeld {
				h.drawRestart(r, a, p)
			} else {
				apps = append(apps, a)
			}
		}
	}
	if r.IntN(4) == 0 {
		h.mostNodes = len(h.nodes) + r.IntN(3)
	}
	// N-426 assumes that a template gets its first pod before it changes again.
	nextChange := map[string]int{}
	for n := range r.IntN(6) {
		a := apps[r.IntN(len(apps))]
		second := max(r.IntN(30), nextChange[a.name])
		nextChange[a.name] = h.drawNewPod(r, a, fmt.Sprint(2+n), second) + 1
	}
	for _, n := range h.nodes {
		if r.IntN(5) == 0 {
			n.pressure = drawPressure(r)
		}
	}
	return h
}

func (h *history) at(second int, change func()) {
	h.changes[second] = append(h.changes[second], change)
}

// drawRestart lets one successor in eight never come.
func (h *history) drawRestart(r *rand.Rand, a app, old *simPod) {
	begins := 5 + r.IntN(5)
	ends := begins + 2 + r.IntN(15)
	h.homes[a.name] = old.Spec.NodeName
	// The pod may have been preempted before, and a watch shows each deletion only once.
	h.at(begins, func() {
		if slices.Contains(h.pods, old) {
			old.DeletionTimestamp, old.DeletionGracePeriodSeconds = new(metav1.NewTime(h.now.Add(time.Minute))), new(int64(60))
			h.tracker.Changed(old.Pod, false, h.now)
		}
	})
	h.at(ends, func() {
		if slices.Contains(h.pods, old) {
			h.remove(old)
		}
	})
	if r.IntN(8) == 0 {
		return
	}
	var lag time.Duration
	if h.recreates {
		a.revision, lag = "next", time.Duration(r.IntN(3))*time.Second
	}
	h.at(ends+r.IntN(3), func() {
		successor := h.newPod(a)
		successor.CreationTimestamp, successor.sleepsUntil = metav1.NewTime(h.now), h.now.Add(lag)
		h.add(successor)
	})
}

// drawNewPod lets the pod come up to three seconds after the change of its Deployment, and returns that second.
func (h *history) drawNewPod(r *rand.Rand, a app, revision string, changes int) int {
	switch r.IntN(6) {
	case 0:
		a.revision, a.host = revision, "node0"
	case 1:
		a.revision, a.priority = revision, 1000
	case 2, 3:
		a.revision = revision
	}
	comes := changes + r.IntN(4)
	h.at(changes, func() { h.releases[a.name] = ReleaseOf(a.deployment()) })
	h.at(comes, func() {
		delete(h.releases, a.name)
		h.add(h.newPod(a))
	})
	return comes
}

// play checks the law: no bar keeps a pod from a free place for longer than a launch. preemptFor checks the other half.
func (h *history) play(withSeats bool) {
	const margin = 5 * time.Second
	for second := range 150 {
		for _, change := range h.changes[second] {
			change()
		}
		h.runKubelets()
		h.schedule()
		if withSeats {
			h.writeSeats()
		}
		h.launch()
		for _, p := range h.waiting() {
			if len(h.placesFor(p)) == 0 {
				continue
			}
			if p.barredFor += time.Second; p.barredFor == launchTime+margin {
				h.harms = append(h.harms, fmt.Sprintf("%s has waited for %s beside a free place", p.Name, p.barredFor))
			}
		}
		h.now = h.now.Add(time.Second)
	}
	if slices.ContainsFunc(h.nodes, func(n *simNode) bool { return len(n.seats) > 0 }) {
		h.harms = append(h.harms, "a seat or a bar is left")
	}
}

func (h *history) writeSeats() {
	for uid, r := range h.tracker.restarts {
		successor := SuccessorInStatefulSet(r.Pod, &appsv1.StatefulSet{})
		if h.recreates {
			successor = app{name: pods.ParentOf(r.Pod).Name}.deployment().Spec.Selector
		}
		h.tracker.Expect(uid, successor)
	}
	for _, n := range h.nodes {
		restarts := h.tracker.RestartsOn(n.name, h.now)
		if len(restarts) == 0 && len(n.seats) == 0 {
			continue
		}
		site := h.siteOf(n)
		if !h.tracker.MaySeat(site, h.now) {
			for _, r := range restarts {
				h.tracker.End(r.Pod.UID)
			}
			restarts = nil
		}
		queue := h.tracker.Queue()
		queue.Releases = slices.DeleteFunc(slices.Collect(maps.Values(h.releases)), func(r *Release) bool { return r == nil })
		wanted := Wanted(site, restarts, queue, h.now)
		for _, gone := range Unwanted(wanted, n.seats) {
			n.seats = slices.DeleteFunc(n.seats, func(s *corev1.Pod) bool { return s == gone })
			h.wakeAfterDeletion()
		}
		isRefused := func(s Pod) bool { return s.IsBar() && s.Priority != h.defaultPriority }
		for _, s := range slices.DeleteFunc(Missing(wanted, n.seats), isRefused) {
			h.admit(n, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: s.Name}, Spec: corev1.PodSpec{NodeName: n.name, Affinity: s.Affinity}})
		}
		h.checkSuccessorsPass(n, restarts)
	}
}

// checkSuccessorsPass has the law that no bar keeps out the pod for which it keeps the room.
func (h *history) checkSuccessorsPass(n *simNode, restarts []Restart) {
	for _, p := range h.waiting() {
		if n.bars(p) && slices.ContainsFunc(restarts, func(r Restart) bool { return r.isSucceededBy(p.Pod) }) {
			h.harms = append(h.harms, fmt.Sprintf("the bar of %s keeps out %s, which should return", n.name, p.Name))
		}
	}
}

func (h *history) countReturns() (n int) {
	for _, p := range h.pods {
		if home, isHeld := h.homes[pods.ParentOf(p.Pod).Name]; isHeld && p.Spec.NodeName == home {
			n++
		}
	}
	return n
}
