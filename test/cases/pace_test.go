package cases

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// Each node has a storage agent, whose budget allows nothing while a pod of db is there (N-284). Only its nodeName ties the agent to its node.
func storageAgentBudget(p *pool) {
	p.start(2)
	owner := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "longhorn", Name: "manager"}}
	kit.Must(p.t, p.Client.Create(p.t.Context(), owner))
	budgets := map[string]*policyv1.PodDisruptionBudget{}
	for i, db := range p.pods() {
		meta := metav1.ObjectMeta{Namespace: "longhorn", Name: fmt.Sprint("agent-", i), Labels: map[string]string{"agent": fmt.Sprint(i)}}
		budget := &policyv1.PodDisruptionBudget{ObjectMeta: meta, Spec: policyv1.PodDisruptionBudgetSpec{
			MinAvailable: new(intstr.FromInt(1)), Selector: &metav1.LabelSelector{MatchLabels: meta.Labels},
		}}
		meta.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, corev1.SchemeGroupVersion.WithKind("ConfigMap"))}
		agent := &corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: db.Spec.NodeName, Containers: []corev1.Container{{Name: "c", Image: "pause"}}}}
		kit.Must(p.t, p.Client.Create(p.t.Context(), agent))
		kit.Must(p.t, p.Client.Create(p.t.Context(), budget))
		p.await("a closed budget", func() bool {
			kit.Must(p.t, p.Client.Get(p.t.Context(), client.ObjectKeyFromObject(budget), budget))
			return budget.Status.CurrentHealthy == 1
		})
		budgets[db.Spec.NodeName] = budget
	}
	p.drift("")
	p.await("detached volumes", func() bool {
		for node, budget := range budgets {
			if !slices.ContainsFunc(p.pods(), func(db corev1.Pod) bool { return db.Spec.NodeName == node }) {
				kit.Must(p.t, p.Client.Delete(p.t.Context(), budget))
				delete(budgets, node)
			}
		}
		return len(budgets) == 0
	})
	p.awaitReplacement()
	p.expectNodes(small, small)
	p.expectReady(1)
}
