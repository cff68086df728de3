package journey

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

const gentlePage = "docs/nodes/gentle-drains.md"

// The evictions of kubectl drain go through the Service of the chart, and a single replica loses no request.
func TestGentleDrains(t *testing.T) {
	tier.Declare(t, tier.Long)
	u := newUser(t)
	u.deploy(service{Name: "single", Replicas: 1, NoBudget: true})
	// A node of the lab boots within the grace period of the old pod, so a pod has to be slow to cause a gap.
	u.run(`kubectl patch deployment single --type json -p '[{"op": "add", "path": "/spec/template/spec/containers/0/readinessProbe/initialDelaySeconds", "value": 10}]'`)
	u.install("--set", kit.NoGentleDrains)
	u.waitForPods("single", 1)
	u.run(u.block(readme, "tasuki init"))

	upgrade := u.command(gentlePage, "helm upgrade")
	_, tag, _ := strings.Cut(u.command(readme, "IMAGE="), ":")
	u.must(u.lab.CopyTag(t.Context(), "tasuki", tag, "next"))
	const besideSingle = ` --set-json 'controller.nodeSelector={"karpenter.sh/nodepool": "single"},controller.tolerations=[{"key": "service", "operator": "Exists"}]'`
	for _, step := range []struct {
		name, command string
		onSameNode    int // replicas of the controller
	}{
		{"switched on", upgrade, 0},
		{"after an upgrade", upgrade + " --set image.tag=next", 0},
		{"both replicas on the node", upgrade + besideSingle, 2},
		{"the only replica on the node", upgrade + " --set controller.replicas=1", 1},
	} {
		t.Run(step.name, func(t *testing.T) {
			u := u.in(t)
			u.run(step.command)
			u.waitForController()
			u.waitForReplicasBesideSingle(step.onSameNode)
			u.waitUntil("status says that it works", func() bool { return strings.Contains(u.run("tasuki status"), "Gentle drains work") })
			if seen := u.drainSingle(); seen.failed > 0 {
				t.Error("requests have failed")
			}
		})
	}
	u.expectCertificates(3) // of the replica, and of at most two that have just gone
	u.expect("echo y | "+u.replace(u.command(readme, "tasuki try"), "NODEPOOL", "single --timeout 3m"), "has reached the webhook", "The trial has passed")

	u.run(u.command(installPage, "helm uninstall"))
	if left := u.run("kubectl get validatingwebhookconfigurations,validatingadmissionpolicies,services -A -o name"); strings.Contains(left, "tasuki") {
		t.Errorf("the uninstall has left:\n%s", left)
	}
	// This comes last, because failed connections stay in conntrack, and can lead later ones to the old pod.
	if seen := u.drainSingle(); seen.failed == 0 {
		t.Error("no request fails without tasuki, so this test shows nothing")
	}
}

// drainSingle drains and deletes the node of the single replica, and returns what a client has seen.
func (u user) drainSingle() traffic {
	u.Helper()
	node := u.waitForPods("single", 1)[0].Spec.NodeName
	stopClient := u.startClient(u.urlOf("single"))
	u.run("kubectl drain --ignore-daemonsets --timeout 4m " + node)
	u.waitForPods("single", 1)
	seen := stopClient()
	u.Log(seen)
	u.run("kubectl delete node " + node)
	return seen
}

func (u user) waitForReplicasBesideSingle(want int) {
	u.Helper()
	node := u.waitForPods("single", 1)[0].Spec.NodeName
	u.waitUntil("the controller has its place", func() bool {
		replicas, err := cluster.ChartPods(u.Context(), u.client)
		u.must(err)
		return len(slices.DeleteFunc(replicas, func(p corev1.Pod) bool { return p.Spec.NodeName != node })) == want
	})
}

func (u user) expectCertificates(most int) {
	u.Helper()
	config := kit.Webhook()
	u.must(u.client.Get(u.Context(), client.ObjectKeyFromObject(config), config))
	all, err := certutil.ParseCertsPEM(config.Webhooks[0].ClientConfig.CABundle)
	if u.must(err); len(all) > most {
		u.Errorf("the bundle has %d certificates, want at most %d", len(all), most)
	}
}
