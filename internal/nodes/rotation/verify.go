package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Workload is a Deployment, StatefulSet or ReplicaSet whose pods a rotation moves.
type Workload struct {
	Kind, Namespace, Name string

	Object       Object    // only of a Deployment
	WantsRestart bool      // its owner wants that it is restarted and not evicted (N-180)
	NoSurge      string    // why a restart would end the old pod before the new one is Ready; empty if it would not
	Restarted    time.Time // by tasuki or by kubectl

	Excused  int      // how many of Replicas a rolling update under way may take away
	Replicas int      // that it wants
	Ready    int      // ready replicas
	NotReady []string // some of the pods that are not ready, and why; only if fewer are ready than before the drain
}

func (w Workload) String() string { return fmt.Sprintf("%s %s/%s", w.Kind, w.Namespace, w.Name) }

// workloadOf returns the workload to which a pod belongs, without its replicas. For a pod of a Deployment this is the Deployment
// and not the ReplicaSet, because people know it, and because it outlives a new version. It returns false for a pod without a
// controller.
func workloadOf(pod *corev1.Pod) (Workload, bool) {
	owner := metav1.GetControllerOf(pod)
	if owner == nil {
		return Workload{}, false
	}
	w := Workload{Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name}
	if deployment, ok := strings.CutSuffix(owner.Name, "-"+pod.Labels["pod-template-hash"]); ok && owner.Kind == "ReplicaSet" {
		w.Kind, w.Name = "Deployment", deployment
	}
	return w, true
}

// WorkloadsToInspect returns the workloads whose replicas Decide needs now: before a drain those on the node, and after it
// the same ones. After a drain, Ready is the number of replicas that were ready before. It needs the pods of NodesToInspect.
func WorkloadsToInspect(s Snapshot, now time.Time) []Workload {
	p, rotations := s.Governance.Policy, s.Rotations()
	if p == nil || p.Verify == nil && len(s.RestartNamespaces) == 0 {
		return nil
	}
	var found []Workload
	var pods []*corev1.Pod
	for _, r := range rotations {
		c := r.claimNamed(r.Claim)
		if c == nil {
			found = append(found, readWorkloads(r.NodePool.Annotations)...)
			continue
		}
		_, missing := r.surgeHost(c)
		if c.rotationState() == StatePending && (missing == "" || c.Annotations[AnnotationRestartedAt] != "") {
			pods = append(pods, r.podsToEvict(c.NodeName)...)
		}
	}
	if next := s.snapshotForNextRotation(p, rotations, now); next != nil {
		if c := next.surveyClaims(p, now).first(); c != nil && p.mustSkipSurge(c, now) {
			pods = append(pods, s.podsToEvict(c.NodeName)...)
		} else if len(s.RestartNamespaces) > 0 { // a PodDisruptionBudget does not hold up a Deployment that is restarted
			pods = append(pods, s.podsWithBudget()...)
		}
	}
	for _, pod := range pods {
		w, ok := workloadOf(pod)
		verifiable := ok && slices.Contains([]string{"Deployment", "StatefulSet", "ReplicaSet"}, w.Kind)
		if verifiable && !slices.ContainsFunc(found, func(o Workload) bool { return o.String() == w.String() }) {
			found = append(found, w)
		}
	}
	return found
}

// podsWithBudget returns the pods on all inspected nodes that a PodDisruptionBudget selects, in namespaces with restarts.
func (s *Snapshot) podsWithBudget() []*corev1.Pod {
	var found []*corev1.Pod
	for _, node := range slices.Sorted(maps.Keys(s.Pods)) {
		for _, pod := range s.podsToEvict(node) {
			guarded := slices.ContainsFunc(s.Budgets, func(b Budget) bool { return b.selects(pod) })
			if guarded && slices.Contains(s.RestartNamespaces, pod.Namespace) {
				found = append(found, pod)
			}
		}
	}
	return found
}

// recordWorkloads adds the number of ready replicas of each workload on the node of c to the annotations of its drain. It omits workloads without
// a ready replica, because they were broken before the drain.
func (s *Snapshot) recordWorkloads(p *Policy, c *NodeClaim, set map[string]string) {
	if p.Verify == nil {
		return
	}
	isOnNode := map[string]bool{}
	for _, pod := range s.podsToEvict(c.NodeName) {
		if w, ok := workloadOf(pod); ok {
			isOnNode[w.String()] = true
		}
	}
	var words []string
	for _, w := range s.Workloads {
		if w.Ready > 0 && (isOnNode[w.String()] || len(s.others) == 0) {
			words = append(words, fmt.Sprintf("%s/%s/%s=%d", w.Kind, w.Namespace, w.Name, w.Ready))
		}
	}
	if len(words) > 0 {
		slices.Sort(words)
		set[AnnotationWorkloads] = strings.Join(words, " ")
	}
}

// readWorkloads returns what recordWorkloads has written. It leaves out what it cannot read.
func readWorkloads(annotations map[string]string) []Workload {
	var found []Workload
	for _, word := range strings.Fields(annotations[AnnotationWorkloads]) {
		name, count, _ := strings.Cut(word, "=")
		parts := strings.Split(name, "/")
		if ready, err := strconv.Atoi(count); err == nil && len(parts) == 3 {
			found = append(found, Workload{Kind: parts[0], Namespace: parts[1], Name: parts[2], Ready: ready})
		}
	}
	return found
}

// othersMoveWorkloads reports whether another node of the group that is being drained shares a workload with the old node.
func (s *Snapshot) othersMoveWorkloads() bool {
	own := readWorkloads(s.NodePool.Annotations)
	for _, o := range s.others {
		for _, theirs := range readWorkloads(o.NodePool.Annotations) {
			if o.node != "" && slices.ContainsFunc(own, func(w Workload) bool { return w.String() == theirs.String() }) {
				return true
			}
		}
	}
	return false
}

// launchTime is how long Karpenter may take to create a NodeClaim for evicted pods. It waits for three minutes after it found no
// capacity.
const launchTime = 4 * time.Minute

// whyNotRecovered says what is still missing after a drain that ended at the given time, or returns "". A workload recovers when as
// many replicas are ready as before, or as many as it wants by now (N-150). A rolling update excuses some of them, but never the last one.
func (s *Snapshot) whyNotRecovered(p *Policy, drained, now time.Time) string {
	var missing []string
	if s.rotationMode() == ModeSurgeless {
		missing = append(missing, s.whyNotReplaced(p, drained, now)...)
	}
	for _, before := range readWorkloads(s.NodePool.Annotations) {
		for _, w := range s.Workloads {
			if w.String() != before.String() || w.Ready >= min(before.Ready, w.Replicas, max(1, w.Replicas-w.Excused)) {
				continue
			}
			text := fmt.Sprintf("ready replicas of %s: %d now, %d before the drain", w, w.Ready, before.Ready)
			if len(w.NotReady) > 0 {
				text += " (" + strings.Join(w.NotReady, "; ") + ")"
			}
			missing = append(missing, text)
		}
	}
	if more := len(missing) - maxBlockersInMessage; more > 0 {
		missing = append(missing[:maxBlockersInMessage], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(missing, "; ")
}

// whyNotReplaced says why a node that was drained without a surge has no Ready replacement yet (N-141). If Karpenter creates none in
// time, the pods have found room on other nodes.
func (s *Snapshot) whyNotReplaced(p *Policy, drained, now time.Time) []string {
	began, _ := readPastTime(s.NodePool.Annotations, AnnotationDrainingAt, now)
	created := s.claimsCreatedDuring(&NodeClaim{}, began)
	switch {
	case slices.ContainsFunc(created, func(c *NodeClaim) bool { return c.Ready }):
		return nil
	case len(created) > 0 && p.Verify != nil:
		return []string{fmt.Sprintf("NodeClaim %s, which was created since, is not Ready", created[0].Name)}
	case len(created) == 0 && now.Before(drained.Add(launchTime)) && (p.Verify == nil || now.Before(drained.Add(*p.Verify))):
		return []string{"Karpenter has created no NodeClaim since"}
	}
	return nil
}
