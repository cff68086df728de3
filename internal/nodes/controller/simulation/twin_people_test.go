package simulation

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/request"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// This file plays the faults of a history, and what people do.

func (w *week) scheduleHistory() {
	h := w.history
	for _, f := range h.faults {
		w.at(f.at, func() { w.setFault(f, true) })
		w.at(f.at.Add(f.lasts), func() { w.setFault(f, false) })
	}
	for _, a := range h.acts {
		w.at(a.at, func() { w.act(a) })
	}
	for night := h.start.Add(10 * time.Hour); night.Before(h.start.Add(weekLength)); night = night.AddDate(0, 0, 1) {
		w.at(night, func() {}) // a scheduled budget opens
	}
}

func (w *week) setFault(f timed[weekFault], isOn bool) {
	w.logf("%s: %t", f.what, isOn)
	w.faults[f.what] = true
	if !isOn {
		w.hasRepaired = true
		delete(w.faults, f.what)
		delete(w.shownAt, f.what)
	}
	switch app := w.workloads[f.target%len(w.workloads)]; f.what {
	case badImage:
		w.noteDrift()
	case nodesNeverJoin: // the repair includes the machines that hang
		for _, name := range w.deadClaims {
			w.end(name)
		}
	case limitAtUsage, limitBelowNode:
		w.setLimits()
	case refusedWorkload:
		app.isRefused = isOn
	case refusedDryRun:
		app.isDryRunRefused = isOn
	case deletedClaim:
		w.setClaim(app, isOn)
	case operatorDown, operatorStopped:
		w.show(f.what)
	case deadController:
		w.process = nil
	case dependencyDown, crashingReplica, replayedLog, shortBackOff:
		w.setAilment(app, f.what, isOn)
	case laterCrash:
		w.breakLastMoved()
	case oldCrash:
		w.breakLongAgo(f.target)
	}
	w.editPool("person", func(*karpv1.NodePool) {}) // stands for the next idle pass
	w.after(2*loop.IdleInterval, func() { w.editPool("person", func(*karpv1.NodePool) {}) })
	if !isOn && !w.hasFaultToRepair() {
		w.noteRepair()
	}
}

// hasFaultToRepair leaves out one crashing replica of many, and a workload that nobody needs, because people live with these.
func (w *week) hasFaultToRepair() bool {
	for fault := range w.faults {
		if fault != crashingReplica && fault != laterCrash && fault != oldCrash {
			return true
		}
	}
	return false
}

func (w *week) setAilment(app *judgedWorkload, fault weekFault, isOn bool) {
	app.lacksDependency = isOn && fault == dependencyDown
	switch {
	case !isOn:
		for _, p := range w.podsDownFor(fault) {
			w.serve(p)
		}
	case fault == crashingReplica && w.isRotating(weekPool): // nobody could tell it from a bad image
		w.after(5*time.Minute, func() { w.setAilment(app, fault, w.faults[fault]) })
	default:
		w.ail(app, fault)
	}
}

func (w *week) setLimits() {
	var limits corev1.ResourceList
	switch {
	case w.faults[limitBelowNode]:
		limits = sizeOfNodes(0)
		w.show(limitBelowNode)
	case w.faults[limitAtUsage]:
		limits = sizeOfNodes(len(w.claimsIn(weekPool, isStaying)))
	}
	w.editPool("person", func(p *karpv1.NodePool) { p.Spec.Limits = karpv1.Limits(limits) })
}

func (w *week) act(a timed[weekAct]) {
	w.logf("%s (%s)", a.what, a.lasts)
	app := w.workloads[a.target%len(w.workloads)]
	if app.hasMembers() || app.spare != serves || app.needsOldPodGone() { // syncOwners has no release for these
		app = w.workloads[0]
	}
	switch a.what {
	case actNewImage:
		w.goodImages++
		if w.history.has(withImagesInWindow) { // the policy asks for this image in the open window, so one more move is not needless (N-130)
			clear(w.movedIn)
		}
		w.noteDrift()
	case actRestart:
		w.restart(w.workloads[0])
	case actRelease:
		if app.isStateful {
			w.restart(app)
		}
		app.revision++
	case actScale:
		if !app.isStateful {
			app.replicas = 2 + a.target%3
		}
	case actReclaimSpot:
		w.reclaim(w.chooseNode(a.target))
	default:
		if len(w.api.objects[simPolicies]) > 0 {
			w.actOnTasuki(a)
		}
	}
}

func (w *week) react() {
	if r := w.history.reaction; r.what != "" && !w.hasReacted {
		w.hasReacted = true
		w.after(r.after, func() { w.act(timed[weekAct]{what: r.what, lasts: time.Minute}) })
	}
}

func (w *week) chooseNode(target int) string {
	nodes := w.api.objects[simNodes]
	if len(nodes) == 0 {
		return ""
	}
	return nodes[target%len(nodes)].GetName()
}

// restart leaves the node without the pod for longer than Karpenter needs.
func (w *week) restart(app *judgedWorkload) {
	app.restartsAt = w.api.now.Add(2 * validationTime)
	w.at(app.restartsAt, func() {})
	for _, p := range w.podsWhere(func(p *corev1.Pod) bool { return p.Labels["app"] == app.name }) {
		w.at(app.restartsAt, func() {
			if w.hasDrainTakenPlaceOf(p) {
				w.noteCost(p)
			}
		})
		w.api.end("person", simPods, p)
		w.noteRestart(app, p)
	}
}

// hasDrainTakenPlaceOf reports whether the node of a restarted pod is being drained, or has been filled by a drain of Karpenter.
func (w *week) hasDrainTakenPlaceOf(p *corev1.Pod) bool {
	c := w.claim(p.Spec.NodeName)
	isOfKarpenter := func(other *karpv1.NodeClaim) bool { return w.deletions[other.Name].by == "karpenter" }
	return c == nil || w.isDisrupted(c) || (w.roomOn(c.Name) < podCPU && len(w.claimsIn(poolOf(c), isOfKarpenter)) > 0)
}

func (w *week) reclaim(node string) {
	if old := annotation(w.api.get(simNodes, node), record.AnnotationSurgeFor); old != node {
		w.lostNewNode[old] = true
	}
	w.announceNotice(node)
	w.deleteClaim("cloud", node)
	w.after(2*time.Minute, func() {
		for _, p := range w.workloadPodsOn(node) {
			w.drainPod(p)
		}
		w.end(node)
	})
}

func (w *week) actOnTasuki(a timed[weekAct]) {
	pool, policy := cluster.NodePoolFrom(w.pool(weekPool)), w.api.objects[simPolicies][0].GetName()
	switch a.what {
	case actFreeze:
		step, _, err := request.FreezePool(pool, w.api.now.Add(a.lasts), false, w.api.now)
		if err == nil {
			w.annotate(simPools, step)
		}
	case actUnfreeze:
		w.unfreeze(weekPool)
	case actRotate:
		w.requestRotation(w.chooseNode(a.target), record.RequestWindow)
	case actRotateNow:
		w.requestRotation(w.chooseNode(a.target), record.RequestNow)
	case actRenamePolicy:
		_ = w.api.create("person", simPolicies, w.history.policy(policy+"-renamed"))
		w.after(a.lasts, func() { w.deletePolicy(policy) })
	case actSpoilPolicy:
		w.setTimezone(policy, "Europe/Atlantis")
		w.after(a.lasts, func() { w.setTimezone(policy, "UTC") })
	case actDeletePolicy:
		w.deletePolicy(policy)
	}
}

func (w *week) unfreeze(name string) {
	pool := cluster.NodePoolFrom(w.pool(name))
	step, _ := request.UnfreezeWithImage(pool, record.ReadSuspicion(pool.Annotations), w.api.now)
	w.annotate(simPools, step)
	w.forgetBadImage()
	clear(w.memberLeft)
	if step.Set[record.AnnotationImageAccepted] != "" { // the person has said that the image is not the cause
		clear(w.downOnImage)
	}
	if pool.NotRecovered() != "" {
		w.noteUnfreeze()
	}
}

func (w *week) deletePolicy(name string) {
	if p := w.api.get(simPolicies, name); p != nil {
		w.api.end("person", simPolicies, p)
	}
}

func (w *week) setTimezone(policy, zone string) {
	clear(w.policies)
	if p := w.api.get(simPolicies, policy); p != nil {
		w.api.change("person", simPolicies, p, func(o client.Object) { o.(*v1alpha1.RotationPolicy).Spec.MaintenanceWindows[0].Timezone = zone })
	}
}

func (w *week) requestRotation(node, urgency string) {
	pool, _, isKnown := strings.Cut(node, "-")
	if !isKnown {
		return
	}
	observer := cluster.Observer{Live: w.weekClient(), Cache: w.weekClient(), SequentialReads: true, ReadPolicy: w.readPolicy}
	s, err := observer.ObservePool(w.t.Context(), w.weekClient(), pool, w.api.now)
	if err != nil {
		w.t.Fatal(err)
	}
	step, err := request.RequestRotation(*s, node, urgency, "a person", w.api.now)
	if err == nil {
		w.annotate(simClaims, step)
		w.askedFor[node] = urgency
	}
}

func (w *week) annotate(kind simKind, step rotation.Step) {
	w.api.change("person", kind, w.api.get(kind, step.On.Name), func(o client.Object) {
		o.SetAnnotations(labels.Merge(o.GetAnnotations(), step.Set))
		for _, key := range step.Clear {
			delete(o.GetAnnotations(), key)
		}
	})
}
