package inventory

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// addJobTies finds the workloads that could wait for the node of a Job (N-509). It reads volumes only if a Job shares a claim.
func (l *lister) addJobTies() {
	var joining []*Workload
	serving := map[string][]*Workload{}
	for _, w := range l.Workloads {
		if w.Sample == nil {
			continue
		}
		if len(pods.PeersToJoin(w.Sample)) > 0 && w.Outcome != exposure.DaemonSet {
			joining = append(joining, w)
		}
		if w.NeedsProof() {
			serving[w.key.Namespace] = append(serving[w.key.Namespace], w)
		}
	}
	for _, job := range l.Workloads {
		if job.Outcome != exposure.Job || job.Sample == nil {
			continue
		}
		job.Ties = l.sharedVolumeOf(job, serving[job.key.Namespace])
		if i := slices.IndexFunc(joining, func(w *Workload) bool { return pods.MustJoin(w.Sample, job.Sample) }); i >= 0 {
			job.Ties.JoinedBy = joining[i].Name
		}
	}
}

// sharedVolumeOf prefers a volume of which it is known that only one node can attach it.
func (l *lister) sharedVolumeOf(job *Workload, others []*Workload) (found exposure.JobTies) {
	for _, claim := range pods.ClaimsOf(job.Sample) {
		i := slices.IndexFunc(others, func(w *Workload) bool { return w.mounts(claim) })
		if i < 0 {
			continue
		}
		// If the volumes cannot be read, their modes are unknown.
		volumes, _ := l.declared.Volumes()
		volume, isKnown := volumes[claim]
		switch {
		case volume.OneNode:
			return exposure.JobTies{Claim: claim.Name, SharedWith: others[i].Name}
		case !isKnown:
			found = exposure.JobTies{Claim: claim.Name, SharedWith: others[i].Name, IsModeUnknown: true}
		}
	}
	return found
}

// mounts also knows the names that a StatefulSet gives the claims of its members, because files have no pods.
func (w *Workload) mounts(claim types.NamespacedName) bool {
	hasClaim := func(pod *corev1.Pod) bool { return slices.Contains(pods.ClaimsOf(pod), claim) }
	if len(w.Pods) > 0 || w.Kind != "StatefulSet" {
		return hasClaim(w.Sample) || slices.ContainsFunc(w.Pods, hasClaim)
	}
	_, ordinal, isNamed := strings.CutLast(claim.Name, "-"+w.key.Name+"-")
	_, err := strconv.Atoi(ordinal)
	return hasClaim(w.Sample) || (isNamed && err == nil)
}
