package workload

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// Single is a pod of a Deployment with one replica, and its fate.
type Single struct {
	Pod *corev1.Pod
	Fate
}

// Singles returns the pods of the node that are handed over, or that somebody wants handed over where the controller may do that.
func (s *Situation) Singles() (all []Single) {
	for _, pod := range s.On.Pods {
		if s.Surges && s.MayHandOverIn(pod.Namespace) && serves(pod) && (pods.IsHandedOver(pod) || s.IsAskedFor(pod)) {
			all = append(all, Single{pod, s.FateOf(pod)})
		}
	}
	return all
}

// HandOvers is the step of a drain that adds pods first. It comes before every other step.
type HandOvers struct {
	*Situation
	Singles []Single

	Began   time.Time     // the attempt
	Timeout time.Duration // that each successor has to become ready

	MoveOf    func(*corev1.Pod) Move
	IsLeaving func(node string) bool
	Arrived   func() []*corev1.Pod // the new pods that are ready on the surge nodes
}

// Next returns what each pod needs for which the drain has to wait.
func (h HandOvers) Next() (all []Outlook) {
	doubled := slices.DeleteFunc(slices.Clone(h.On.Pods), func(pod *corev1.Pod) bool { return !pods.IsHandedOver(pod) || pods.HasFinished(pod) })
	budgets := slices.Clone(h.On.Budgets)
	for _, s := range h.Singles {
		var o Outlook
		var waits bool
		if pods.IsHandedOver(s.Pod) {
			o, waits = h.follow(s, budgets)
		} else {
			o, waits = h.begin(s, doubled)
		}
		if !waits {
			continue
		}
		if o.Needs != Evict && times.HasPassed(o.Until, h.Now) {
			o.Needs = o.Then
		}
		if all = append(all, o); o.Needs == HandOver {
			doubled = append(doubled, s.Pod)
		}
	}
	return all
}

// Since returns when the move of a pod began, or begins. If somebody undoes a hand-over, the next one keeps its time, so that the attempt ends.
func (h HandOvers) Since(pod *corev1.Pod) time.Time {
	at := pods.HandOverTime(pod, h.Now)
	if pods.IsHandedOver(pod) || pod.Annotations[pods.HandedOverAt] != "" && !at.Before(h.Began) {
		return at
	}
	return h.Now.Truncate(time.Second)
}

// begin lets the pods of a namespace take turns if its quota has no room for all successors at once.
func (h HandOvers) begin(s Single, doubled []*corev1.Pod) (Outlook, bool) {
	if s.Cause != NoCause && s.Cause != QuotaFull {
		return Outlook{}, false
	}
	together, turn := []*corev1.Pod{s.Pod}, time.Time{}
	for _, pod := range doubled {
		if pod.Namespace == s.Pod.Namespace {
			together, turn = append(together, pod), times.LaterOf(turn, h.Since(pod).Add(h.Timeout))
		}
	}
	if h.Now.Before(turn) && h.QuotasIn(s.Pod.Namespace).FullFor(together...) != "" {
		return Outlook{Pod: s.Pod, Until: turn}, true
	}
	// A quota shows the end of a turn only a moment later. So after one, its ReplicaSet finds out whether there is room.
	isWorthATry := s.Route == HandedOver || slices.ContainsFunc(h.Arrived(), func(pod *corev1.Pod) bool { return pod.Namespace == s.Pod.Namespace })
	why := fmt.Sprintf("%s keeps its pod, because something undoes its hand-over", workloadOf(s.Pod))
	return Outlook{Pod: s.Pod, Needs: HandOver, Until: h.Since(s.Pod).Add(h.Timeout), Then: Keep, Why: why}, isWorthATry
}

// follow judges a pod that is handed over, and takes its eviction off the budgets. It returns false if Karpenter's drain can end the pod.
func (h HandOvers) follow(s Single, budgets []pods.Budget) (Outlook, bool) {
	m, o := h.MoveOf(s.Pod), Outlook{Pod: s.Pod, Until: h.Since(s.Pod).Add(h.Timeout)}
	if (s.Route != HandedOver || m.isUnwanted()) && m.End() == GiveBack {
		o.Needs = GiveBack
		return o, h.Now.Before(o.Until)
	}
	if s.Route != HandedOver {
		return o, false
	}
	if !m.isUnwanted() {
		// The pod of a new release may be on the old node. It gets a hand-over of its own.
		takesOver := func(p Pod) bool {
			if p.Node.Name == s.Pod.Spec.NodeName {
				return m.isAvailable(p) && m.isSuperseded()
			}
			return m.isAvailable(p) && !h.IsLeaving(p.Node.Name)
		}
		if !slices.ContainsFunc(m.successors(), takesOver) {
			isAlone := !slices.ContainsFunc(h.Singles, func(other Single) bool { return other.Pod != s.Pod && other.Route == HandedOver })
			return m.awaitSuccessor(h.Timeout, isAlone || len(h.Arrived()) > 0), true
		}
		o.Until = o.Until.Add(m.Deployment.MinReady)
	}
	if h.Forbidden[pods.KeyOf(s.Pod).String()] != "" {
		return o, false
	}
	if blockers := pods.EvictionBlockers([]*corev1.Pod{s.Pod}, budgets, h.Now); len(blockers) > 0 {
		o.Then, o.Why = Keep, fmt.Sprintf("%s has its new pod, but the old one may not be evicted: %s", workloadOf(s.Pod), blockers[0])
		return o, true
	}
	if i := slices.IndexFunc(budgets, func(b pods.Budget) bool { return b.Selects(s.Pod) }); i >= 0 {
		budgets[i].Allowed--
	}
	o.Needs = Evict
	return o, true
}
