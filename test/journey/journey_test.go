package journey

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

func TestJourney(t *testing.T) {
	tier.Declare(t, tier.CI)
	u := newUser(t)
	u.deploy(service{Name: "api", Replicas: 2})
	waitForPacedNode := u.deployWithoutBudgets()
	u.run(fmt.Sprintf("kubectl apply -f %q", u.source+"/test/trial/testdata/safeguards.yaml"))
	u.install()
	u.waitForPods("api", 2)
	pacedNode := waitForPacedNode()
	t.Run("try", func(t *testing.T) { u.in(t).tryOnScratchPool() })
	u.run("kubectl delete validatingadmissionpolicybinding safeguards-nodes") // the other parts run with the marks of N-47

	// The policy comes before the other NodePools exist, which bring their own policies.
	u.expect(u.block(readme, "tasuki init"), "Next: run kubectl apply -f policy.yaml")
	u.expect(u.command(readme, "tasuki plan --policy")+" --all", "api-", "surge")

	var parts, rotations sync.WaitGroup // t.Parallel would run only one part for each core
	rotations.Go(func() { t.Run("no budgets", func(t *testing.T) { u.in(t).moveWithoutBudgets(pacedNode) }) })
	rotations.Add(1)
	parts.Go(func() {
		gatewayHasRotated := sync.OnceFunc(rotations.Done)
		defer gatewayHasRotated()
		t.Run("gateway", func(t *testing.T) { u.in(t).followGatewayPage(gatewayHasRotated) })
	})
	parts.Go(func() {
		t.Run("upgrade during a rotation", func(t *testing.T) { u.in(t).upgradeDuringRotation() })
		t.Run("private images", func(t *testing.T) { u.in(t).pullPrivateImages(&rotations) })
	})
	parts.Wait()
	rotations.Wait()
	if !t.Failed() {
		t.Run("uninstall", func(t *testing.T) { u.in(t).uninstall() })
	}
}

// install follows the README. The flags are further ones of helm.
func (u user) install(flags ...string) {
	u.run(fmt.Sprintf("cd %q; %s NATIVE=1", u.source, u.command(readme, "IMAGE=")))
	u.run(u.command(readme, "helm install tasuki ") + " " + strings.Join(flags, " "))
	u.run(u.command(readme, "kubectl label namespace"))
	u.waitForController()
}

func (u user) waitForController() {
	u.Helper()
	u.run(u.command(installPage, "rollout status") + " --timeout 4m")
}

// hook keeps a rotation from its drain.
const hook = "pre-drain.noderotation.io/journey"

func (u user) rotateWithHook(node string) {
	u.Helper()
	u.run("kubectl annotate node " + node + " " + hook + "=test; tasuki rotate --now " + node)
}

// waitForHook returns when only the hook holds up the drain.
func (u user) waitForHook(node string) {
	u.Helper()
	u.waitUntil("node "+node+" is leaving", func() bool { return u.node(node).Annotations["noderotation.io/leaving-at"] != "" })
}

// upgradeDuringRotation lets one controller start a rotation, and the next one finish it. No request fails.
func (u user) upgradeDuringRotation() {
	node := u.waitForPods("api", 2)[0].Spec.NodeName
	_, tag, _ := strings.Cut(u.command(readme, "IMAGE="), ":")
	u.must(u.lab.CopyTag(u.Context(), "tasuki", tag, "next"))
	stopClient := u.startClient(u.urlOf("api"))
	u.rotateWithHook(node)
	u.waitForHook(node)
	u.run(u.replace(u.block(installPage, "NEW_TAG"), "NEW_TAG", "next"))
	u.waitForController()
	u.waitUntil("the old controller has stopped", func() bool { // it answers evictions for a few more seconds
		return !strings.Contains(u.run("kubectl -n node-rotation-system get pods -l app.kubernetes.io/component=controller"), "Terminating")
	})
	u.expect("kubectl -n node-rotation-system get deployment tasuki-controller -o wide", "tasuki:next")
	u.checkFurtherPlaceholders()
	u.run("kubectl annotate node " + node + " " + hook + "-")
	u.waitForRotation("api", node)
	u.waitForPods("api", 2)
	seen := stopClient()
	u.Log(seen)
	if seen.failed > 0 {
		u.Error("requests failed during the rotation")
	}
}

// checkFurtherPlaceholders shows that a kubelet has accepted them, and has given them neither an address nor a container (N-240).
func (u user) checkFurtherPlaceholders() {
	accepted := 0
	for _, pod := range lab.VersionsOf(u.history, func(p *corev1.Pod) bool { return strings.HasPrefix(p.Name, placeholder.FurtherPrefix) }) {
		if pod.Status.StartTime != nil {
			accepted++
		}
		if pod.Status.PodIP != "" || pod.Status.Phase == corev1.PodRunning {
			u.Errorf("placeholder %s is %s, with the address %q", pod.Name, pod.Status.Phase, pod.Status.PodIP)
		}
	}
	if accepted == 0 {
		u.Error("no kubelet has accepted a further placeholder")
	}
}

// uninstall removes tasuki at the worst time.
func (u user) uninstall() {
	u.expect("kubectl get nodes", "SchedulingDisabled") // pullPrivateImages has left a rotation under way
	u.run(u.command(installPage, "helm uninstall"))
	u.waitUntil("the controller has stopped", func() bool {
		out, err := u.try("kubectl -n node-rotation-system get pods")
		return err == nil && !strings.Contains(out, "tasuki-controller")
	})
	if left := u.run("kubectl get nodes,pods -A") + u.run("kubectl get nodes -o yaml"); regexp.MustCompile("SchedulingDisabled|noderotation-surge-|do-not-disrupt").MatchString(left) {
		u.Errorf("the uninstall has left:\n%s", left)
	}
	u.run(u.command(installPage, "tasuki cleanup --dry-run"))
	u.run("tasuki cleanup; kubectl annotate nodes --all " + hook + "-")
	// Karpenter copies these requirements into the spec of a NodeClaim, which nobody can change.
	claims := strings.NewReplacer("- key: noderotation.io/launched-for-placeholder\n", "\n", "- key: noderotation.io/due\n", "\n").Replace(u.run("kubectl get nodeclaims -o yaml"))
	for line := range strings.Lines(claims + "\n" + u.run("kubectl get nodepools,nodes,pods -A -o yaml")) {
		if strings.Contains(line, "noderotation.io/") || strings.Contains(line, "unschedulable: true") || strings.Contains(line, "do-not-disrupt") {
			u.Errorf("left after the clean-up: %s", line)
		}
	}
	u.run(u.command(installPage, "kubectl delete crd"))
	u.run(u.command(installPage, "kubectl delete namespace"))
	u.waitForAnswer(u.urlOf("api"))
}
