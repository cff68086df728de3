package journey

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/programs"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// The younger of two replicas crashes, so the other one holds its node. The commands say so whether the container runs, has ended or backs off.
func TestAnswerOutlastsACrashLoop(t *testing.T) {
	tier.Declare(t, tier.Long)
	const answer = "1 of 2 nodes and 1 later node will expire"
	u := newUser(t)
	u.patience = 10 * time.Minute
	u.installWithoutImage()
	u.deploy(service{Name: "api", Replicas: 1, NoBudget: true, PrePull: "{enabled: false}"})
	pod := u.addReplicaOnNewNode("api")
	u.expect("tasuki plan", "Every node is replaced")

	u.must(u.lab.PushImage(u.Context(), lab.Image{Repository: "broken", Programs: []string{"sh", "sleep"}, Entrypoint: []string{"sh", "-c", "sleep 15; exit 1"}}))
	u.run("kubectl set image pod/" + pod.Name + " server=registry.example.com/broken")
	u.waitForStatus(answer) // a forecast counts a crash only after five minutes

	answers := map[string]int{} // by phase
	u.waitUntil("the commands have answered in each phase", func() bool {
		phase := phaseOf(u.containerOf(pod))
		for _, command := range []string{"tasuki plan --all", "tasuki status --all"} {
			out, _ := u.try(command)
			if !strings.HasPrefix(out, answer) {
				t.Fatalf("while the container is %s, %s says:\n%s", phase, command, out)
			}
		}
		if phase == phaseOf(u.containerOf(pod)) {
			answers[phase]++
		}
		return answers["running"] > 0 && answers["terminated"] > 0 && answers["CrashLoopBackOff"] > 0
	})
	t.Log("answers by phase:", answers)
}

// installWithoutImage runs the controller beside the cluster, which saves the minutes that its image needs to build.
func (u user) installWithoutImage(flags ...string) {
	u.must(u.lab.InstallController(u.Context()))
	controller, err := u.lab.StartController(u.Context(), "", flags...)
	u.must(err)
	u.Cleanup(func() { controller.Stop() })
	program, err := programs.Tasuki()
	u.must(err)
	bin := filepath.Join(u.dir, "bin")
	u.must(os.Remove(bin))
	u.must(os.Symlink(filepath.Dir(program), bin))
}

func (u user) addReplicaOnNewNode(app string) *corev1.Pod {
	node := u.waitForPods(app, 1)[0].Spec.NodeName
	u.run("kubectl cordon " + node + "; kubectl scale --replicas 2 deployment " + app)
	pods := u.waitForPods(app, 2)
	u.run("kubectl uncordon " + node)
	return &pods[slices.IndexFunc(pods, func(pod corev1.Pod) bool { return pod.Spec.NodeName != node })]
}

func (u user) containerOf(pod *corev1.Pod) corev1.ContainerStatus {
	var now corev1.Pod
	u.must(u.client.Get(u.Context(), client.ObjectKeyFromObject(pod), &now))
	return now.Status.ContainerStatuses[0]
}

func phaseOf(c corev1.ContainerStatus) string {
	switch {
	case c.State.Waiting != nil:
		return c.State.Waiting.Reason
	case c.State.Terminated != nil:
		return "terminated"
	}
	return "running"
}
