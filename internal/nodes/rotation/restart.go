package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// A Deployment with one replica would be down while its pod moves. If its owner or the policy wants that, tasuki restarts it
// instead, when the surge is ready and the old node is cordoned (N-180). The new pod then becomes Ready before the old one ends.

// continueRestart makes room for the new pods, and restarts each Deployment that was not restarted since the phase began.
func (r *Underway) continueRestart(d Decision, restart []*workload.State) Decision {
	began := r.Restarted.At
	if r.State != record.Restarting {
		began, d.Reason, d.Plan = r.now.Truncate(time.Second), Reason{Code: reason.AwaitingRestart}, append(d.Plan, r.markRestarted())
	}
	d.Plan = append(d.Plan, r.releaseRoom(func(pod *corev1.Pod) bool {
		of, _ := pods.WorkloadOf(pod)
		return slices.ContainsFunc(restart, func(w *workload.State) bool { return w.Workload == of })
	})...)
	for _, w := range restart {
		if w.Restarted.Before(began) && r.now.Before(began.Add(restartRetries)) { // also after a crash, or if the Deployment has changed meanwhile
			d.Plan = append(d.Plan, Step{
				Act: ActRestartDeployment, On: Object{KindDeployment, w.Namespace + "/" + w.Name, w.UID, w.Version}, Set: map[string]string{record.AnnotationKubectlRestart: times.FormatTime(began)},
				Facts: Facts{NodeClaim: r.Claim, Node: r.node, Workload: w.String()},
			})
		}
	}
	return d
}

func (r *Underway) awaitRestart(d Decision) Decision {
	restart, _ := r.Pool.singleReplicas(r.policy, r.Old)
	return r.continueRestart(r.keepRoom(d), restart)
}

func surgeIsLost(r *Underway) answer {
	if _, missing := r.SurgeHost(); r.hasReleasedRoom() && missing != "" {
		return failBecause(missing)
	}
	return answer{}
}

// restartIsUnderWay waits until the pods of the restarted Deployments have left the old node. If a new pod is not Ready within readyTimeout, the
// old one stays where it is. If a restart becomes due between steps, the next attempt begins with it.
func restartIsUnderWay(r *Underway) answer {
	if !r.hasReleasedRoom() || len(r.Pool.RestartNamespaces) == 0 {
		return answer{}
	}
	restart, _ := r.Pool.singleReplicas(r.policy, r.Old)
	if len(restart) == 0 {
		return answer{}
	}
	w := slices.MinFunc(restart, func(a, b *workload.State) int { return cmp.Compare(a.MinReady, b.MinReady) })
	late := w.AvailableBy(r.Restarted.At, r.policy.ReadyTimeout)
	end := times.EarlierOf(times.LaterOf(late, r.deadline()), r.mustDrainBy())
	switch {
	case inSteps(r.Rotation):
		return answer{verdict: takeBack, why: Reason{Message: w.String() + " has to be restarted first"}}
	case !r.hasPassed(end):
		return r.waitUntil(end, fail, Reason{Code: reason.AwaitingRestart, Until: end, Message: fmt.Sprintf("tasuki restarts %s, whose old pod runs until the new one is Ready", w)})
	}
	a := failBecause(fmt.Sprintf("%s was restarted, and its new pod did not become Ready in time", w))
	if r.policy.Verify != nil && r.hasPassed(late) {
		a.verdict = failAndFreeze
	}
	return a
}

// restartFor returns the Deployment that has to be restarted instead of evicting the pod, or nil if nobody wants that. If it is not possible, why
// says so.
func (s *Snapshot) restartFor(p *Policy, pod *corev1.Pod) (w *workload.State, why string) {
	of, _ := pods.WorkloadOf(pod)
	if of.Kind != "Deployment" || pod.DeletionTimestamp != nil || !s.readsDeployments(p) {
		return nil, ""
	}
	w = s.reader(false)(workload.Count{Workload: of})
	switch {
	case w == nil, w.Replicas != 1, w.Ready == 0, !w.WantsRestart && !p.RestartSingleReplicas:
		return nil, ""
	case !slices.Contains(s.RestartNamespaces, w.Namespace):
		return w, "the controller may not restart Deployments in this namespace (controller.restartNamespaces of the chart)"
	}
	return w, w.WhyNoPodFirst(pod)
}

// readsDeployments reports whether restarts are looked at. If none is allowed, a warning is not worth reads that nothing else needs.
func (s *Snapshot) readsDeployments(p *Policy) bool {
	return p.Way().Surges && (p.Verify != nil || len(s.RestartNamespaces) > 0)
}

// EscapesBudgets reports whether one of the budgets selects the pod, and does not matter because the pod is restarted and not evicted.
func (s *Snapshot) EscapesBudgets(p *Policy, pod *corev1.Pod, budgets []pods.Budget) bool {
	if !slices.Contains(s.RestartNamespaces, pod.Namespace) || !slices.ContainsFunc(budgets, func(b pods.Budget) bool { return b.Selects(pod) }) {
		return false
	}
	w, why := s.restartFor(p, pod)
	return w != nil && why == ""
}

// singleReplicas returns the Deployments with one replica that still run on the node of c and have to be restarted. It also
// returns a warning for each one that has to be evicted although somebody wants it restarted.
func (s *Snapshot) singleReplicas(p *Policy, c *NodeClaim) (restart []*workload.State, warnings []Reason) {
	if !s.readsDeployments(p) {
		return nil, nil
	}
	for _, pod := range s.OnNode(c.NodeName).ToEvict() {
		switch w, why := s.restartFor(p, pod); {
		case w == nil:
		case why == "":
			restart = append(restart, w)
		default:
			warnings = append(warnings, Reason{Code: "SingleReplicaEvicted", On: c.Object, Message: fmt.Sprintf(
				"%s is interrupted while its only pod moves, because tasuki cannot start the new pod first: %s", w, why)})
		}
	}
	return restart, warnings
}

// restartRetries is how long a restart is written again if it is missing. Something else may remove it again and again.
const restartRetries = time.Minute

// hasReleasedRoom reports whether pods move although the attempt can still be rolled back. Only the pods that are left have placeholders then.
func (r *Rotation) hasReleasedRoom() bool {
	return r.State == record.Restarting || r.State == record.Pacing
}

// recordedSurges returns the surge node that the NodeClaim names, and the other protected nodes that still take pods. If the first one can no
// longer take over, unusable says why. For the others, the check for a place decides.
func (r *Underway) recordedSurges() (hosts []Node, unusable string) {
	surge := r.Pool.ClaimNamed(r.SurgeClaim)
	if surge == nil {
		return nil, "the new node is gone"
	}
	host, ok := r.Pool.Nodes[surge.NodeName]
	if !ok {
		return nil, "the new node is gone"
	}
	hosts = []Node{host}
	for _, name := range r.hosts {
		n, ok := r.Pool.Nodes[name]
		isOurs := n.protectedFor() == r.Claim || r.otherOwnerOfNode(name) == ""
		if ok && isOurs && name != host.Name && r.Pool.whyUnusable(n, r.Pool.ClaimOnNode(name)) == "" {
			hosts = append(hosts, n)
		}
	}
	return hosts, r.Pool.whyUnusable(host, surge)
}
