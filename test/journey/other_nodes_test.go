package journey

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

const otherNodesPage = "docs/nodes/other-nodes.md"

// A cluster like that of kind has two workers and no Karpenter. The steps of the page drain one of them, and no request fails.
func TestWithoutKarpenter(t *testing.T) {
	tier.Declare(t, tier.Long)
	u := newUserWith(t, lab.Options{RealNodes: true, WithoutKarpenter: true})
	u.addWorkers("worker", "worker2")
	u.provideExample("single-replica.yaml", "nginxinc/nginx-unprivileged:1.29")

	u.run(fmt.Sprintf("cd %q; %s NATIVE=1", u.source, u.command(otherNodesPage, "IMAGE=")))
	u.run(u.command(otherNodesPage, "kubectl apply"))
	u.waitForPods("shop", 1)
	u.expect(u.command(otherNodesPage, "tasuki plan"), "Deployment default/shop")
	if seen := u.drainShop(); seen.failed == 0 {
		t.Error("no request fails without tasuki, so this test shows nothing")
	}

	u.run(u.command(otherNodesPage, "helm install"))
	u.waitUntil("status says that it works", func() bool {
		return strings.Contains(u.run(u.command(otherNodesPage, "tasuki status")), "Gentle drains work")
	})
	u.run("kubectl delete service shop; " + u.command(otherNodesPage, "kubectl apply")) // conntrack can lead new connections of the old port to the old pod
	for range 2 {                                                                       // the second node has both replicas of the controller
		if seen := u.drainShop(); seen.failed > 0 {
			t.Error("requests have failed")
		}
	}
	u.run("tasuki plan --fail-on-gaps")

	// After "Stop everything", new replicas of the controller become Ready, so that their budget holds up no drain (N-334).
	u.run(u.command(readme, "kubectl delete validatingwebhookconfiguration"))
	for _, node := range []string{"worker", "worker2"} {
		u.run(fmt.Sprintf("kubectl drain --ignore-daemonsets --timeout 100s %s && kubectl uncordon %[1]s", node))
	}
	u.run("helm upgrade tasuki charts/tasuki -n node-rotation-system --reset-then-reuse-values --wait")
	u.waitForGentleDrains()

	u.run("kubectl cordon worker worker2; kubectl drain --ignore-daemonsets --timeout 100s worker worker2")
}

// addWorkers leaves the system node only the role of a control plane.
func (u user) addWorkers(names ...string) {
	u.run("kubectl taint node " + lab.SystemNode + " node-role.kubernetes.io/control-plane:NoSchedule")
	for _, name := range names {
		u.must(u.client.Create(u.Context(), &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Status:     corev1.NodeStatus{Allocatable: corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("2Gi")}},
		}))
	}
	u.run("kubectl wait --for condition=Ready --timeout 3m nodes --all")
}

// provideExample copies a file of the examples to the user's folder. A lab cannot pull the image, so a server of its own takes that place.
func (u user) provideExample(file, image string) {
	u.must(u.lab.PushImage(u.Context(), lab.Nginx("shop")))
	text, err := os.ReadFile(filepath.Join(u.source, "examples", file))
	u.must(err)
	u.must(os.Mkdir(filepath.Join(u.dir, "examples"), 0o755))
	u.save("examples/"+file, u.replace(string(text), image, "registry.example.com/shop"))
}

func (u user) drainShop() traffic {
	u.Helper()
	stopClient := u.startClient(u.urlOf("shop"))
	u.run(u.block(otherNodesPage, "kubectl drain"))
	u.waitForPods("shop", 1)
	seen := stopClient()
	u.Log(seen)
	return seen
}

func (u user) waitForGentleDrains() {
	u.waitForController()
	u.waitUntil("status says that gentle drains work", func() bool {
		// The command fails until there is a leader.
		out, _ := u.try("tasuki status")
		return strings.Contains(out, "Gentle drains work")
	})
}
