package workload

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Outside of a NodePool, nothing promises a node to a successor. So a drain there waits only for a successor that is on its way (N-372).

// StartLimit is how long a successor may take to get on its way there.
const StartLimit = 30 * time.Second

// unlessInVain ends the wait of an outlook early if no successor is on its way.
func (h *handOvers) unlessInVain(m Move, patient Outlook) Outlook {
	if h.isNodeComing == nil {
		return patient
	}
	since := pods.HandOverTime(m.Pod, m.Now)
	why := "it is not created: " + m.Deployment.Refusal
	var waiting []types.NamespacedName
	for _, next := range m.successors() {
		switch {
		case next.Health == pods.Crashing, next.HasStartError:
			why = fmt.Sprintf("pod %s does not start: %s", next.Name, next.Why)
		case next.Node.Name != "" && !next.Ready && h.isNodeDown(next.Node.Name):
			why = fmt.Sprintf("node %s of pod %s is not Ready", next.Node.Name, next.Name)
		case next.Node.Name != "", next.IsNominated:
			return patient
		default:
			why = fmt.Sprintf("no node has room for pod %s, and no autoscaler adds one: %s", next.Name, next.Why)
			waiting = append(waiting, types.NamespacedName{Namespace: m.Pod.Namespace, Name: next.Name})
			since = times.LaterOf(since, next.Created) // it may follow a successor that was lost
		}
	}
	end := since.Add(StartLimit)
	if !times.HasPassed(end, m.Now) || slices.ContainsFunc(waiting, h.isNodeComing) {
		return patient
	}
	return Outlook{Pod: m.Pod, Until: end, Then: GiveUp, Why: why}
}
