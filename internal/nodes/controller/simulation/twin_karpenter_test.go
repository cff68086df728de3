package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/awslabs/operatorpkg/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// weekKarpenter is what Karpenter remembers in a week.
type weekKarpenter struct {
	launches     int
	goodImages   int      // that have been published
	deadClaims   []string // whose nodes never join
	isValidating bool
	notices      []corev1.Event
}

// The label with the image of a node, and its value during the fault badImage.
const weekImage, brokenImage = "image", "broken"

// How long Karpenter waits before it carries out a disruption, and for a node that does not register.
const validationTime, registrationTime = 15 * time.Second, 15 * time.Minute

func (w *week) image(pool string) string {
	if pool == secondPool {
		return "0"
	}
	if w.faults[badImage] {
		return brokenImage
	}
	return strconv.Itoa(w.goodImages)
}

func sizeOfNodes(count int) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: *resource.NewMilliQuantity(int64(count)*podsPerNode*podCPU, resource.DecimalSI)}
}

func (w *week) claim(name string) *karpv1.NodeClaim {
	c, _ := w.api.get(simClaims, name).(*karpv1.NodeClaim)
	return c
}

func (w *week) claimsWhere(match func(*karpv1.NodeClaim) bool) (found []*karpv1.NodeClaim) {
	for _, o := range w.api.objects[simClaims] {
		if c := o.(*karpv1.NodeClaim); match(c) {
			found = append(found, c)
		}
	}
	return found
}

func (w *week) claimsIn(pool string, match func(*karpv1.NodeClaim) bool) []*karpv1.NodeClaim {
	return w.claimsWhere(func(c *karpv1.NodeClaim) bool { return poolOf(c) == pool && match(c) })
}

func isBooting(c *karpv1.NodeClaim) bool { return isStaying(c) && c.Status.NodeName == "" }

// pendingFor returns the pods and the placeholders that wait for a node of the pool.
func (w *week) pendingFor(pool string) []*corev1.Pod {
	return slices.DeleteFunc(w.allOn(""), func(p *corev1.Pod) bool { return poolFor(p) != pool || w.needsNoLaunch(p) })
}

func isStaying(c *karpv1.NodeClaim) bool { return c.DeletionTimestamp == nil }

func (w *week) editPool(by string, edit func(*karpv1.NodePool)) {
	w.api.change(by, simPools, w.pool(weekPool), func(o client.Object) { edit(o.(*karpv1.NodePool)) })
}

func (w *week) editNode(by, name string, edit func(*corev1.Node)) {
	if n := w.api.get(simNodes, name); n != nil {
		w.api.change(by, simNodes, n, func(o client.Object) { edit(o.(*corev1.Node)) })
	}
}

func (w *week) createClaim(pool string, isForPlaceholder bool) string {
	w.launches++
	c := &karpv1.NodeClaim{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(pool, "-", w.launches), Finalizers: []string{karpv1.TerminationFinalizer}}}
	c.Labels = map[string]string{karpv1.NodePoolLabelKey: pool, corev1.LabelTopologyZone: "a", corev1.LabelOSStable: "linux", weekImage: w.image(pool)}
	if w.history.has(withSpot) {
		c.Labels[karpv1.CapacityTypeLabelKey] = karpv1.CapacityTypeSpot
	}
	if isForPlaceholder {
		c.Spec.Requirements = []karpv1.NodeSelectorRequirementWithMinValues{{Key: placeholder.Marker, Operator: corev1.NodeSelectorOpDoesNotExist}}
	}
	template := w.pool(weekPool).Spec.Template.Spec
	c.Spec.ExpireAfter, c.Spec.TerminationGracePeriod = template.ExpireAfter, template.TerminationGracePeriod
	c.Status.Allocatable = sizeOfNodes(1)
	c.Status.Allocatable[corev1.ResourcePods] = resource.MustParse("110")
	_ = w.api.create("karpenter", simClaims, c)
	w.after(weekLife-2*time.Minute, func() { w.wake = w.api.now }) // one of the idle passes, most of which are left out
	return c.Name
}

func (w *week) join(name string) {
	w.bringUp(name)
	w.editNode("karpenter", name, func(n *corev1.Node) { n.Annotations = maps.Clone(w.pool(weekPool).Spec.Template.Annotations) })
	w.startDaemon(name)
	clear(w.forgotten) // a new node wakes the scheduler
	w.noteDrift()
}

// mayLaunch does not count the nodes that are being deleted, as in Karpenter.
func (w *week) mayLaunch(pool string) bool {
	limit, isLimited := w.pool(pool).Spec.Limits[corev1.ResourceCPU]
	wanted := sizeOfNodes(len(w.claimsIn(pool, isStaying)) + 1)
	return !w.faults[refusedLaunches] && w.nodeInSlot(pool) == "" && (!isLimited || wanted.Cpu().Cmp(limit) <= 0)
}

func (w *week) launchNode(pool string, isForPlaceholder bool) string {
	name := w.createClaim(pool, isForPlaceholder)
	if w.faults[nodesNeverJoin] {
		w.deadClaims = append(w.deadClaims, name)
		w.after(registrationTime, func() { w.end(name) })
	} else {
		w.after(judgedLaunch, func() { w.join(name) })
	}
	return name
}

// provision launches a node if those that boot have too little room for the Pending pods.
func (w *week) provision(pool string) {
	booting := w.claimsIn(pool, isBooting)
	pending, sets := w.pendingFor(pool), map[string]bool{}
	for _, p := range pending {
		if isPlaceholder(p) {
			sets[annotation(p, record.AnnotationSurgeFor)] = true
		}
	}
	for _, c := range w.claimsIn(pool, isStaying) {
		if len(pending) > 0 && w.isDisrupted(c) { // Karpenter counts the pods that wait for a replacement, too
			pending = append(pending, w.workloadPodsOn(c.Name)...)
		}
	}
	lacksRoom := cpuOf(pending...) > int64(len(booting))*podsPerNode*podCPU || len(sets) > len(booting)
	if lacksRoom && w.mayLaunch(pool) {
		w.launchNode(pool, len(sets) > 0)
	}
	inUse := sizeOfNodes(len(w.claimsIn(pool, isStaying)))
	if !inUse.Cpu().Equal(*w.pool(pool).Status.Resources.Cpu()) {
		w.api.change("karpenter", simPools, w.pool(pool), func(o client.Object) { o.(*karpv1.NodePool).Status.Resources = inUse })
	}
}

func (w *week) hasDrifted(c *karpv1.NodeClaim) bool { return c.Labels[weekImage] != w.image(poolOf(c)) }

// noteDrift also takes the condition back, as Karpenter does after a revert.
func (w *week) noteDrift() {
	isDrift := func(c status.Condition) bool { return c.Type == karpv1.ConditionTypeDrifted }
	isOutdated := func(c *karpv1.NodeClaim) bool {
		return w.hasDrifted(c) != slices.ContainsFunc(c.Status.Conditions, isDrift)
	}
	for _, c := range w.claimsWhere(isOutdated) {
		w.api.change("karpenter", simClaims, c, func(o client.Object) {
			c := o.(*karpv1.NodeClaim)
			c.Status.Conditions = slices.DeleteFunc(c.Status.Conditions, isDrift)
			if w.hasDrifted(c) {
				c.Status.Conditions = append(c.Status.Conditions, status.Condition{Type: karpv1.ConditionTypeDrifted, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(w.api.now)})
			}
		})
	}
}

func (w *week) isBudgetUsedUp(pool string) bool {
	return len(w.claimsIn(pool, w.isDisrupted)) >= w.history.nodesAtATime()
}

func (w *week) isDisrupted(c *karpv1.NodeClaim) bool {
	n, _ := w.api.get(simNodes, c.Name).(*corev1.Node)
	return n != nil && slices.Contains(n.Spec.Taints, simDisrupted)
}

// wantsToDisrupt reports whether Karpenter would now take a node as empty, drifted or underused.
func (w *week) wantsToDisrupt(c *karpv1.NodeClaim) bool {
	n, h := w.api.get(simNodes, c.Name), w.history
	if n == nil || w.isDisrupted(c) || w.isBudgetUsedUp(poolOf(c)) || annotation(n, karpv1.DoNotDisruptAnnotationKey) == "true" {
		return false
	}
	isBlocked := slices.ContainsFunc(w.allOn(c.Name), func(p *corev1.Pod) bool {
		return isPlaceholder(p) || isPrimary(p) || w.workloadOf(p).maxUnavailable >= 0 && w.allowed(w.workloadOf(p)) == 0
	})
	switch hour := w.api.now.Hour(); {
	case len(w.allOn(c.Name)) == 0:
		return len(w.claimsIn(poolOf(c), w.isDisrupted)) == 0 // else the pods of those nodes are nominated for it
	case h.has(withNightlyBudget) && 2 <= hour && hour < 22:
		return false
	case w.hasDrifted(c) && !h.has(withoutDrift) && (!isBlocked || h.gracePeriod() > 0):
		return w.fitsElsewhere(c) || w.mayLaunch(poolOf(c))
	}
	return h.has(withConsolidation) && !isBlocked && w.fitsElsewhere(c)
}

func (w *week) fitsElsewhere(c *karpv1.NodeClaim) bool {
	lacking := cpuOf(w.allOn(c.Name)...)
	for _, other := range w.claimsIn(poolOf(c), w.isDisrupted) {
		lacking += cpuOf(w.allOn(other.Name)...)
	}
	for _, n := range w.openNodes(poolOf(c)) {
		if n.Name != c.Name {
			lacking -= w.roomOn(n.Name)
		}
	}
	return lacking <= 0
}

func (w *week) lookForDisruption() {
	if w.isValidating {
		return
	}
	wanted := w.claimsWhere(w.wantsToDisrupt)
	if len(wanted) == 0 {
		return
	}
	// Karpenter tries its methods in this order: emptiness, drift, consolidation.
	name := wanted[max(0, slices.IndexFunc(wanted, w.hasDrifted))].Name
	if i := slices.IndexFunc(wanted, func(c *karpv1.NodeClaim) bool { return len(w.allOn(c.Name)) == 0 }); i >= 0 {
		name = wanted[i].Name
	}
	w.isValidating = true
	w.after(validationTime, func() {
		w.isValidating = false
		if c := w.claim(name); c != nil && w.wantsToDisrupt(c) {
			w.disrupt(c)
		}
	})
}

// disrupt launches a replacement first if one is needed. Karpenter does not look at do-not-disrupt again.
func (w *week) disrupt(c *karpv1.NodeClaim) {
	w.nameReason(c.Name, w.reasonFor(c))
	if len(w.allOn(c.Name)) == 0 || w.fitsElsewhere(c) || w.terminatesFirst(c) {
		w.deleteClaim("karpenter", c.Name)
		return
	}
	w.editNode("karpenter", c.Name, func(n *corev1.Node) { n.Spec.Taints = append(n.Spec.Taints, simDisrupted) })
	replacement, wait := w.launchNode(poolOf(c), false), judgedLaunch
	if w.faults[nodesNeverJoin] {
		wait = registrationTime
	}
	w.after(wait, func() {
		if w.api.get(simNodes, replacement) != nil {
			w.deleteClaim("karpenter", c.Name)
		} else if old := w.claim(c.Name); old != nil && isStaying(old) {
			w.nameReason(c.Name, "")
			w.editNode("karpenter", c.Name, func(n *corev1.Node) {
				n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t == simDisrupted })
			})
		}
	})
}

func (w *week) deleteClaim(by, name string) {
	if c := w.claim(name); c != nil && isStaying(c) {
		w.api.remove(by, simClaims, c, false)
		w.drain(c)
	}
}
