package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// describe adds what the pods of a workload and their template say.
func (l *lister) describe(w *Workload) {
	w.Sample = w.chooseSample()
	l.addAcceptance(w)
	if w.Sample == nil {
		return
	}
	all := w.Pods
	if len(all) == 0 {
		all = []*corev1.Pod{w.Sample}
	}
	w.Protection = ForEver
	for _, pod := range all {
		w.Protection = min(w.Protection, protectionOf(pod))
	}
	if seconds := w.Sample.Spec.ActiveDeadlineSeconds; seconds != nil && w.Outcome == exposure.Job {
		w.Protection = min(w.Protection, times.MultiplyDuration(time.Second, int(*seconds)))
	}
	w.addLabel(all)
	if w.Outcome == exposure.Job {
		l.addRunTime(w)
		w.SkipsWebhook = l.skipsWebhook(w)
	}
	if !w.NeedsProof() {
		return
	}
	w.HasOperator = len(l.chainOf(w.key)) > 1 || (w.template() == nil && !slices.Contains(scalableKinds, w.Kind))
	w.HasOperator = w.HasOperator || (w.owner != nil && w.owner.Primary != nil)
	if w.HasOperator && w.template() == nil && !haveOneProgram(all) {
		w.Budget.Doubt = "its pods run different containers, so they may not replace each other"
	}
	w.EndsWithNode = !pods.IsEvicted(w.Sample)
	w.AreApart = pods.KeepsApart(w.Sample)
	w.AreSpread = areSpread(w.Sample, max(2, w.Fewest))
	w.IsPinned = w.isPinned()
	if owner := l.owners[w.key]; owner != nil {
		w.state = owner.State
	}
	l.addHolding(w)
	l.addHandOver(w)
	l.addTurns(w)
	l.addSharedVolumes(w)
}

// addAcceptance takes the reason from the pods or the Namespace, if the objects of the workload have none (N-411).
func (l *lister) addAcceptance(w *Workload) {
	if w.Sample != nil {
		w.Acceptance = cmp.Or(w.Acceptance, input.AcceptanceOf(w.Sample))
		w.refusesGaps = w.refusesGaps || record.RefusesGaps(w.Sample.Annotations)
	}
	if !w.refusesGaps {
		w.Acceptance = cmp.Or(w.Acceptance, l.objects.Related.Acceptances[w.key.Namespace])
	}
}

// chooseSample prefers the newest pod to the template, because admission can change it. The sample has no trace of a drain. Do not change it.
func (w *Workload) chooseSample() *corev1.Pod {
	var chosen *corev1.Pod
	switch {
	case len(w.Pods) > 0:
		chosen = slices.MaxFunc(w.Pods, func(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	case w.template() != nil && !w.owner.HasStarted && w.Outcome != exposure.NoReplicas:
		chosen = w.template()
	default:
		return nil
	}
	if chosen.Namespace == w.key.Namespace && chosen.DeletionTimestamp == nil && chosen.Spec.TerminationGracePeriodSeconds != nil {
		return chosen
	}
	sample := *chosen
	sample.Namespace = w.key.Namespace
	sample.DeletionTimestamp = nil
	sample.Spec.TerminationGracePeriodSeconds = cmp.Or(sample.Spec.TerminationGracePeriodSeconds, new(int64(corev1.DefaultTerminationGracePeriodSeconds)))
	return &sample
}

// protectionOf ignores the age of the pod, because each release begins that time again.
func protectionOf(pod *corev1.Pod) time.Duration {
	value := pod.Annotations[record.AnnotationDoNotDisrupt]
	if pods.HasTimedMark(pod) {
		value = pod.Annotations[record.AnnotationFormerMark]
	}
	switch value {
	case "":
		return 0
	case "true":
		return ForEver
	}
	duration, _ := time.ParseDuration(value) // Karpenter ignores any other value
	return max(0, duration)
}

func (w *Workload) addLabel(all []*corev1.Pod) {
	lacksLabel := func(pod *corev1.Pod) bool { return pod.Labels[pods.LabelMoveInWindow] != "true" }
	first := slices.IndexFunc(all, lacksLabel)
	w.HasLabel = first < 0
	if w.HasLabel || w.template() == nil || lacksLabel(w.template()) {
		return
	}
	if isStaying(all[first]) {
		w.UnlabelledPod = all[first].Name
	} else { // its successor gets it
		w.HasLabel = true
	}
}

// isPinned reports whether a template names the node. An operator can choose another node for its next pod.
func (w *Workload) isPinned() bool {
	if t := w.template(); t != nil && t.Spec.NodeName != "" {
		return true
	}
	hasTemplate := w.template() != nil || slices.Contains(scalableKinds, w.Kind)
	return hasTemplate && (!pods.NeedsNewNode(w.Sample) || w.Sample.Annotations[pods.CreatedOnNode] != "")
}

// areSpread reports whether no node takes all of so many replicas. The scheduler spreads only over the nodes that exist, so a topology spread
// needs minDomains.
func areSpread(pod *corev1.Pod, replicas int) bool {
	allowsOne := func(c corev1.TopologySpreadConstraint) bool { return ptr.Deref(c.MinDomains, 1) < 2 }
	strict := *pod
	strict.Spec.TopologySpreadConstraints = slices.DeleteFunc(slices.Clone(pod.Spec.TopologySpreadConstraints), allowsOne)
	return pods.MustSpread(&strict, replicas)
}

// addSharedVolumes finds the replicas that a volume ties to one node. It reads volumes only if replicas share a claim.
func (l *lister) addSharedVolumes(w *Workload) {
	for _, claim := range w.sharedClaims() {
		volumes, err := l.declared.Volumes()
		volume, isKnown := volumes[claim]
		w.SharesVolume = w.SharesVolume || volume.OneNode
		if !isKnown {
			why := cmp.Or(err, errors.New("the plan has seen neither that PersistentVolumeClaim nor its volume"))
			w.UnseenVolume = fmt.Sprintf("nothing says whether several nodes can attach %s, which its replicas share: %v", claim, why)
			if apierrors.IsForbidden(err) {
				w.MissingRight = "list persistentvolumes"
			}
		}
	}
}

// sharedClaims returns those that all replicas use. If they are Ready on several nodes, the driver allows that, whatever the access mode says.
func (w *Workload) sharedClaims() (shared []client.ObjectKey) {
	mayBeOwn := len(w.Pods) == 1 && w.template() == nil
	ready := slices.IndexFunc(w.Pods, pods.IsReady)
	servesElsewhere := func(pod *corev1.Pod) bool {
		return pods.IsReady(pod) && pod.Spec.NodeName != w.Pods[ready].Spec.NodeName
	}
	if w.Most < 2 || mayBeOwn || slices.ContainsFunc(w.Pods, servesElsewhere) {
		return nil
	}
	for _, v := range cmp.Or(w.template(), w.Sample).Spec.Volumes {
		if v.PersistentVolumeClaim == nil {
			continue
		}
		claim := client.ObjectKey{Namespace: w.key.Namespace, Name: v.PersistentVolumeClaim.ClaimName}
		if !slices.ContainsFunc(w.Pods, func(pod *corev1.Pod) bool { return !slices.Contains(pods.ClaimsOf(pod), claim) }) {
			shared = append(shared, claim)
		}
	}
	return shared
}
