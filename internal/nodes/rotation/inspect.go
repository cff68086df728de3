package rotation

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// NodesToInspect returns the names of the nodes whose pods Decide needs now: the candidate's and, during a rotation,
// the surge node. It is nearly always empty, so the caller rarely has to list pods. Call it again after you have added
// the pods, until it returns no new node: the pods can exclude a candidate.
func NodesToInspect(s Snapshot, now time.Time) []string {
	claims := append(s.claimsWaitingForPods(), s.stuckClaims(now)...)
	rotations := s.Rotations()
	for _, r := range s.Underway(rotations, now) {
		if r.Old != nil {
			claims = append(claims, r.Old, s.ClaimNamed(r.SurgeClaim))
			claims = append(claims, r.causedClaims(r.Started.At)...)
			claims = append(claims, r.placeholderClaim())
			for _, host := range r.hosts {
				claims = append(claims, s.ClaimOnNode(host))
			}
		}
	}
	if p := s.Governance.Policy; p != nil && s.groupIsOpen(p, rotations, now) {
		if v := s.SurveyClaims(p, now, rotations...); !s.whyNotStart(p, v.First(), now).Applies() {
			claims = append(claims, s.candidatesToInspect(p, v.candidates)...)
		}
	}
	var nodes []string
	seen := map[string]bool{}
	for _, c := range claims {
		if c == nil {
			continue
		}
		for _, node := range s.nodesOfClaim(c) {
			if !seen[node] {
				seen[node] = true
				nodes = append(nodes, node)
			}
		}
	}
	return nodes
}

// podsToLookAhead limits the memory for nodes whose turn has not come. Their pods only give an earlier warning.
const podsToLookAhead = 100

// candidatesToInspect returns the first candidates. Their pods can hold them up, so each call asks for some more. With waitForPods all
// are needed, because a node with jobs is cordoned before its turn.
func (s *Snapshot) candidatesToInspect(p *Policy, candidates []*NodeClaim) []*NodeClaim {
	read := 0
	for _, onNode := range s.Pods {
		read += len(onNode)
	}
	if len(candidates) > 0 && s.Pods[candidates[0].NodeName] != nil && read >= podsToLookAhead && !p.WaitForPods {
		return candidates[:1]
	}
	return candidates[:min(len(candidates), len(s.Pods)+1)]
}

// WorkloadsToInspect returns the workloads whose replicas Decide needs now: before a drain those on the node, and after it
// the same ones. After a drain, Ready is the number of replicas that were ready before. It needs the pods of NodesToInspect.
func WorkloadsToInspect(s Snapshot, now time.Time) []pods.Workload {
	p, rotations := s.Governance.Policy, s.Rotations()
	if p == nil || p.Verify == nil && len(s.RestartNamespaces) == 0 {
		return nil
	}
	var found []pods.Workload
	var moving []*corev1.Pod
	for _, r := range s.Underway(rotations, now) {
		if r.Old == nil || r.oldIsGone() {
			found = append(found, r.workloads...)
		} else if _, missing := r.SurgeHost(); r.state == StatePending && r.Mode == ModeSurge && (missing == "" || r.Phase == PhaseRestart) {
			moving = append(moving, s.podsThatLeave(r.node)...)
		}
	}
	if s.groupIsOpen(p, rotations, now) {
		if c := s.SurveyClaims(p, now, rotations...).First(); c != nil && p.MustSkipSurge(c, now) {
			moving = append(moving, s.podsThatLeave(c.NodeName)...)
		} else if len(s.RestartNamespaces) > 0 { // a PodDisruptionBudget does not hold up a Deployment that is restarted
			moving = append(moving, s.PodsWithBudget()...)
		}
	}
	// The pods of a node are inspected when it could be drained next.
	if p.Verify != nil && len(s.Pods) > 0 && (len(rotations) == 0 || slices.ContainsFunc(rotations, func(r *Rotation) bool { return !r.drainRecorded })) {
		found = append(found, slices.DeleteFunc(s.NodePool.lastWorkloads(), func(w pods.Workload) bool { return slices.ContainsFunc(found, w.Is) })...)
	}
	for _, pod := range moving {
		if w, ok := pods.WorkloadOf(pod); ok && !pods.CanEnd(pod) && !slices.ContainsFunc(found, w.Is) {
			found = append(found, w)
		}
	}
	return found
}

// PodsWithBudget returns the pods on all inspected nodes that a PodDisruptionBudget selects, in namespaces with restarts.
func (s *Snapshot) PodsWithBudget() []*corev1.Pod {
	var found []*corev1.Pod
	for _, node := range slices.Sorted(maps.Keys(s.Pods)) {
		for _, pod := range s.PodsToEvict(node) {
			if slices.Contains(s.RestartNamespaces, pod.Namespace) && len(s.positionsOfBudgets(pod)) > 0 {
				found = append(found, pod)
			}
		}
	}
	return found
}
