package gentle

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// isJob makes the pod that of a Job which began ten minutes ago.
func isJob(c *drained) {
	ownedBy("Job")(c)
	c.pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	c.pod.Status.StartTime = &metav1.Time{Time: noon.Add(-10 * time.Minute)}
}

// inDrift returns a node that Karpenter has just deleted for a drift, under a policy with finishJobs.
func inDrift() Input {
	wait := jobs.WaitIn(jobs.Deletion{Began: noon, Reason: "Drifted"}, time.Hour)
	return Input{MayHandOver: true, Owner: &Owner{Claim: Claim{Deleting: noon, Disrupted: noon}, Jobs: wait}}
}

func cordonedAt(at time.Time) func(*Input) {
	return func(in *Input) {
		in.Node.Unschedulable = true
		in.Node.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule, TimeAdded: &metav1.Time{Time: at}}}
	}
}

// N-331, N-501
func TestEvictionOfAJobWaits(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Input)
		want   time.Duration
	}{
		"until its limit":                 {func(*Input) {}, 50 * time.Minute},
		"under the cordon of a rotation":  {func(in *Input) { in.Node.Unschedulable, in.Node.IsCordonedByUs = true, true }, 50 * time.Minute},
		"and leaves it its grace period":  {func(in *Input) { in.Owner.GracePeriod = new(20 * time.Minute) }, 20*time.Minute - 30*time.Second - askInterval},
		"under an earlier cordon":         {cordonedAt(noon.Add(-time.Minute)), 50 * time.Minute},
		"not for kubectl drain":           {cordonedAt(noon), 0},
		"not before the cordon's taint":   {func(in *Input) { in.Node.Unschedulable = true }, 0},
		"not on a node that is down":      {func(in *Input) { in.Node.IsDown = true }, 0},
		"not when a repair ends the node": {func(in *Input) { in.Owner.ForcedAt = noon }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			in, node := inDrift(), newDrained(isJob)
			c.change(&in)
			node.terms = TermsOf(in)
			r := node.replyAbout(node.pod)
			if waits := r.State == AwaitsEnd; waits != (c.want > 0) || (waits && r.Until.Sub(noon) != c.want) {
				t.Errorf("got %+v, want a wait of %s", r, c.want)
			}
		})
	}
}

// Karpenter evicts a critical pod only after the Job, and that could be long after the window (N-501).
func TestHeldPodDoesNotWaitBehindAJob(t *testing.T) {
	c := newDrained(isJob)
	held, other := readyPod(), readyPod()
	held.Name, other.Name = "dns-0", "metrics-1"
	held.Spec.PriorityClassName, other.Spec.PriorityClassName = "system-cluster-critical", "system-cluster-critical"
	c.terms, c.drain.On = TermsOf(inDrift()), pods.NewOnNode([]*corev1.Pod{c.pod, held, other}, nil)
	replies, _ := c.replies()
	if got := c.heldBehindJobs(replies, func(pod *corev1.Pod) bool { return pod == held }); !slices.Equal(got, []*corev1.Pod{held}) {
		t.Errorf("tasuki evicts %v, want only the held pod", pods.Names(got))
	}
}
