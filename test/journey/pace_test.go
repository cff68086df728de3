package journey

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
)

// deployWithoutBudgets returns a function that waits for three replicas and a single one, and returns their common node.
func (u user) deployWithoutBudgets() (waitForNode func() string) {
	u.deploy(service{Name: "paced", Replicas: 3, NoBudget: true})
	u.deploy(service{Name: "single", Replicas: 1, NoBudget: true, SharesPool: "paced"})
	return func() string {
		all := append(u.waitForPods("paced", 3), u.waitForPods("single", 1)...)
		if slices.ContainsFunc(all, func(p corev1.Pod) bool { return p.Spec.NodeName != all[0].Spec.NodeName }) {
			u.Fatal("the pods are not on one node")
		}
		return all[0].Spec.NodeName
	}
}

// moveWithoutBudgets replaces that node under the policy of the README. No request fails, although the controller is killed in the middle.
func (u user) moveWithoutBudgets(node string) {
	stopClients := map[string]func() traffic{"paced": u.startClient(u.urlOf("paced")), "single": u.startClient(u.urlOf("single"))}
	u.run(`kubectl patch deployment single -p '{"spec": {"minReadySeconds": 8}}'`) // so that the move has a middle
	u.run("tasuki rotate --now " + node)
	u.waitUntil("the single replica is handed over", func() bool {
		var list corev1.PodList
		u.must(u.client.List(u.Context(), &list, client.MatchingLabels{"app": "single"}))
		return slices.ContainsFunc(list.Items, func(p corev1.Pod) bool { return metav1.GetControllerOf(&p).Kind == "Deployment" })
	})
	u.must(lab.KillControllers())
	u.waitForRotation("paced", node)
	u.waitForPods("paced", 3)
	u.waitForPods("single", 1)
	for name, stop := range stopClients {
		seen := stop()
		if u.Logf("%s: %v", name, seen); seen.failed > 0 {
			u.Errorf("requests to %s failed", name)
		}
	}
	u.expect("kubectl get nodepool paced -o yaml", "noderotation.io/paced-successes")
}
