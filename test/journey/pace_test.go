package journey

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const pacePage = "docs/nodes/workloads.md"

// paceWithoutBudget replaces the node of a service whose three replicas have no budget. No request fails.
func (u user) paceWithoutBudget() {
	u.deploy(service{Name: "paced", Replicas: 3, PrePull: "{enabled: false}", Paced: true})
	replicas := u.waitForPods("paced", 3)
	node := replicas[0].Spec.NodeName
	if slices.ContainsFunc(replicas, func(p corev1.Pod) bool { return p.Spec.NodeName != node }) {
		u.Fatal("the replicas are not on one node")
	}
	u.waitUntil("the controller may evict pods", func() bool {
		out, _ := u.try("sleep 2; kubectl get rotationpolicy paced -o jsonpath={.status.controller.mayEvict}")
		return strings.Contains(out, "true")
	})
	stopClient := u.startClient(u.urlOf("paced"))
	u.run("tasuki rotate --now " + node)
	u.waitForRotation("paced", node)
	u.waitForPods("paced", 3)
	seen := stopClient()
	if u.Log(seen); seen.failed > 0 {
		u.Error("requests failed during the paced drain")
	}
	u.expect("kubectl get nodepool paced -o yaml", "noderotation.io/paced-successes")
}
