package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// This file draws workloads that nobody has edited for tasuki: they have no label and no budget.

const (
	// withHeldPods lets the policy keep the single replicas that cannot run twice (N-395).
	withHeldPods weekSetting = "moveInWindow"
	// withReplicasTogether puts all replicas of a workload without a budget on one node.
	withReplicasTogether weekSetting = "replicas on one node"
)

// lawOfTurns says that no drain takes the last ready replica of a healthy workload while another one starts, unless it has waited for that one.
const lawOfTurns weekLaw = "replicas in turns"

// drawUnedited adds to a history from a source of its own.
func (h *weekHistory) drawUnedited() {
	r := rand.New(rand.NewPCG(h.number, 125))
	if r.IntN(3) == 0 {
		h.drawHeldPods(r)
	}
	if r.IntN(3) == 0 {
		h.putReplicasTogether()
	}
}

// drawHeldPods leaves a few of the labels, because both can meet on one node.
func (h *weekHistory) drawHeldPods(r *rand.Rand) {
	h.settings = append(h.settings, withHeldPods)
	for i := range h.workloads {
		app := &h.workloads[i]
		app.isHeld = app.isStateful && app.replicas == 1
		app.hasLabel = app.hasLabel && r.IntN(4) == 0
	}
}

// drawUrgentImage lets a person publish an image by day, and ask for one node at once.
func (h *weekHistory) drawUrgentImage(r *rand.Rand) {
	published := h.opening(r.IntN(2)).Add(-time.Duration(1+r.IntN(10)) * time.Hour)
	h.acts = append(h.acts,
		timed[weekAct]{what: actNewImage, at: published},
		timed[weekAct]{what: actRotateNow, at: published.Add(10 * time.Minute), target: r.IntN(60)})
}

// putReplicasTogether uses the second node, because the odd workload may have the first.
func (h *weekHistory) putReplicasTogether() {
	i := slices.IndexFunc(h.workloads, func(app judgedWorkload) bool {
		fitsOnNode := app.replicas > 1 && app.replicas <= podsPerNode
		return fitsOnNode && app.maxUnavailable < 0 && app.firstNodes == nil && app.pool != secondPool
	})
	if i >= 0 {
		h.settings = append(h.settings, withReplicasTogether)
		h.workloads[i].firstNodes = slices.Repeat([]int{1}, h.workloads[i].replicas)
	}
}

// movesInWindow reports whether the manual promises the workload its node until a window.
func (t weekTraits) movesInWindow() bool { return t.hasLabel || t.isHeld }

func (h *weekHistory) keepsNodesForWindow() bool { return h.has(withLabel) || h.has(withHeldPods) }

// isWatched stands for the watch of all pods. It leaves out those that could keep no node, because their owners would be read in every pass.
func (w *week) isWatched(p *corev1.Pod) bool {
	if isPlaceholder(p) || isDaemon(p) {
		return false
	}
	app := w.workloadOf(p)
	if app.isJob() {
		return w.history.has(withFinishJobs)
	}
	return app.hasLabel || (w.history.has(withHeldPods) && (app.replicas == 1 || app.hasStandby))
}

// judgeTurn sees each serving pod that the drain of another program ends.
func (w *week) judgeTurn(p *corev1.Pod) {
	const longestWait = 4 * time.Minute // of five, because a drain asks only now and then
	h, app := w.history, w.workloadOf(p)
	isPromised := h.has(withGentleDrains) && len(h.faults) == 0
	if !isPromised || app.replicas < 2 || app.maxUnavailable >= 0 || w.readyOf(app) > 1 {
		return
	}
	starts := func(other *corev1.Pod) bool {
		return other.Spec.NodeName != "" && !pods.IsReady(other) && w.crashLoops[other.UID] == nil
	}
	asked, hasWaited := w.askedSince[p.Name]
	if slices.ContainsFunc(w.podsOf(app), starts) && (!hasWaited || w.api.now.Sub(asked) < longestWait) {
		w.breaks(lawOfTurns, "%s leaves %s while another replica starts", p.Name, p.Spec.NodeName)
	}
}
