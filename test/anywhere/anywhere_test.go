// Package anywhere tries the commands in a cluster without Karpenter.
package anywhere

import (
	"regexp"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }

var inGroup = map[string]string{"group": "shop"}

func nodeOfGroup(name string) *corev1.Node {
	room := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("8Gi"), corev1.ResourcePods: resource.MustParse("20")}
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels.Merge(inGroup, labels.Set{corev1.LabelHostname: name, corev1.LabelTopologyZone: "one"}), Annotations: map[string]string{"kwok.x-k8s.io/node": "fake"}},
		Status:     corev1.NodeStatus{Capacity: room, Allocatable: room},
	}
}

func workloadInGroup(name string, replicas int) kit.Workload {
	return kit.Workload{Namespace: "shop", Name: name, Replicas: replicas, Change: func(t *corev1.PodTemplateSpec) { t.Spec.NodeSelector = inGroup }}
}

// N-377, N-379
func TestCommandsWithoutKarpenter(t *testing.T) {
	c := kit.New(t, kit.Options{
		Lab: lab.Options{WithoutKarpenter: true}, WithoutTasuki: true,
		Values: []string{kit.WithoutKarpenter, "gapCheck.enabled=true"},
	})
	user := c.User(t)
	expect := func(command, pattern string) {
		t.Helper()
		var out string
		matches := func() bool {
			out = user.Run(command + ` 2>&1; echo "exit code $?"`)
			return regexp.MustCompile("(?s)" + pattern).MatchString(out)
		}
		if !kit.Wait(kit.Patience, matches) {
			t.Fatalf("%s: want %q, got:\n%s", command, pattern, out)
		}
		t.Logf("%s\n%s", command, out)
	}
	single, pair := workloadInGroup("cart", 1).Deployment(), workloadInGroup("web", 2)
	withoutTurns := pair.Deployment()
	withoutTurns.Annotations = map[string]string{"noderotation.io/restart-single-replica": "false"}
	c.Apply(t, nodeOfGroup("a"), nodeOfGroup("b"), kit.Namespace("shop"), single, withoutTurns)
	isReady := func() bool {
		var now appsv1.Deployment
		return c.Client.Get(t.Context(), client.ObjectKeyFromObject(single), &now) == nil && now.Status.ReadyReplicas == 1
	}
	if !kit.Wait(time.Minute, isReady) {
		t.Fatal("the single replica is not ready")
	}
	expect("bin/tasuki plan", `can interrupt 2 of your 2 workloads\. Installing tasuki protects 1\..*docs/nodes/other-nodes.md.*exit code 0`)
	expect("bin/tasuki history", "this cluster has no Karpenter.*exit code 1")

	kit.Must(t, c.InstallTasuki(t.Context()))
	account, err := c.Lab.KubeconfigFor(t.Context(), lab.ControllerNamespace, "tasuki-gap-check")
	kit.Must(t, err)
	hourlyCheck := "bin/tasuki plan --fail-on-gaps --kubeconfig " + account
	expect("bin/tasuki status", "Gentle drains work.*interrupt 1 of 3.*shop/web.*PodDisruptionBudget.*exit code 0")
	expect(hourlyCheck, "Gentle drains work.*interrupt 1 of 3.*exit code 5")

	c.Apply(t, pair.Budget(1))
	expect(hourlyCheck, "Gentle drains work.*none of 3.*exit code 0")
	expect("timeout --preserve-status 3 bin/tasuki status --watch", "Gentle drains work.*none of 3.*exit code 0")

	addRollout(t, c, workloadInGroup("canary", 1))
	for _, command := range []string{hourlyCheck, "bin/tasuki plan --fail-on-gaps"} {
		expect(command, "none of 4.*exit code 0")
	}
	refuseHandOvers(t, c, "canary")
	expect("bin/tasuki plan --all", "interrupt 1 of 4.*Rollout shop/canary: cannot run twice .its hand-over is refused")

	c.Apply(t, withTopology()...)
	for _, command := range []string{hourlyCheck, "bin/tasuki plan --all"} {
		expect(command, `interrupt \d of 8.*Relax its affinity.*shop/alone-in-zone.*shop/beside-itself`)
	}
	expect("bin/tasuki plan", "interrupt 3 of 8")

	kit.Must(t, c.Client.Delete(t.Context(), kit.Webhook()))
	expect(hourlyCheck, "Gentle drains do not work.*is gone.*helm upgrade.*shop/cart.*exit code 4")
	if out := user.Run("bin/tasuki status"); strings.Contains(out, "Gentle drains work") {
		t.Errorf("without the webhook, status says:\n%s", out)
	}
	expect("bin/tasuki cleanup --dry-run", "Objects to clean up: 0.*exit code 0")
}
