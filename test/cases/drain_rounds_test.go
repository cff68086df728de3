package cases

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// Karpenter drains a node on which one pod stops slowly. Two critical pods serve meanwhile, and the owner of one moves it without a gap.
func TestDrainInRounds(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := startCluster(t, true, func(o *kit.Options) { o.Lab.PodDeleteDelay = time.Second }).newPool(t, "rounds")
	slow, stays, moves := p.workload("slow", 1), p.workload("stays", 1), p.workload("moves", 1)
	slow.Change = func(pod *corev1.PodTemplateSpec) {
		pod.Annotations[lab.StopAnnotation], pod.Spec.TerminationGracePeriodSeconds = "90", new(int64(120))
	}
	stays.Change = func(pod *corev1.PodTemplateSpec) { pod.Spec.PriorityClassName = "system-cluster-critical" }
	moves.Change = stays.Change
	p.deploy(3, slow.Deployment(), stays.Deployment(), moves.Deployment())
	u := p.adopt()
	p.setSurge(`{"pacedDrain": {"enabled": false}, "restartSingleReplicas": {"enabled": false}}`)
	p.awaitRest()
	p.request(&p.claims()[0])
	p.await("the first round", func() bool { return len(p.app("slow").Gaps(p.changed)) > 0 })
	u.Run("kubectl rollout restart deployment/moves -n " + p.namespace)
	for _, command := range []string{"status --all", "plan --all", "explain nodepool"} {
		if text := u.Run("bin/tasuki "+command+" "+p.name, kit.PersonNeeded); strings.Contains(text, "drainBlocked") {
			t.Errorf("%s raises an alarm during a grace period:\n%s", command, text)
		}
	}
	p.awaitReplacement()
	p.expectGaps("slow", "stays")
	for _, recorded := range p.awaitEntry(history.Success, "").Gaps {
		for _, gap := range p.app(recorded.Name).Gaps(p.changed) {
			if gap.From.Sub(recorded.Time).Abs() > 30*time.Second {
				t.Errorf("the gap of %s began at %s, and the history says %s", recorded.Name, gap.From, recorded.Time)
			}
		}
	}
}
