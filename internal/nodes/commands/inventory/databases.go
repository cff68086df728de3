package inventory

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// KeptPod is the only pod of a workload or its primary, with a budget whose spec wants exactly that pod.
type KeptPod struct {
	Pod    *corev1.Pod // a draft if the input has none
	Budget pods.Budget

	operator string // the kind that owns the budget, or ""
}

// keptPodOf takes all budgets of the workload. It returns nil unless they keep such a pod.
func keptPodOf(w *Workload, all []*budget) *KeptPod {
	candidates := w.Pods
	if len(w.Pods) > 1 || w.Most > 1 {
		candidates = slices.DeleteFunc(slices.Clone(w.Pods), func(pod *corev1.Pod) bool { return !databases.IsPrimary(pod) })
	}
	var pod *corev1.Pod
	switch {
	case len(candidates) == 1:
		pod = candidates[0]
		all = slices.DeleteFunc(slices.Clone(all), func(b *budget) bool { return !slices.Contains(b.selected, pod) })
	case len(w.Pods) == 0 && w.Most == 1:
		pod = w.firstPod()
	}
	if pod == nil || len(all) != 1 || len(all[0].selected) != 1 || all[0].whyNever != "" || all[0].allows(count{expected: 1}) != 0 {
		return nil
	}
	b := cluster.BudgetFrom(all[0].PodDisruptionBudget)
	b.Namespace, b.Pods = pod.Namespace, []string{pod.Name}
	b.Expected, b.Desired, b.Stale, b.WhyNotComputed = 1, 1, false, ""
	return &KeptPod{Pod: pod, Budget: b, operator: input.OperatorOf(all[0])}
}

// keepsData reports whether a deletion of the kept pod would need evidence about its claims or its operator (N-516).
func (w *Workload) keepsData() bool {
	return w.Kept != nil && databases.MayBeDeleted(w.Kept.Pod) && pods.HasClaim(w.Kept.Pod)
}

// firstPod returns the sample with the name and the owner that Kubernetes gives the pod of a StatefulSet.
func (w *Workload) firstPod() *corev1.Pod {
	if w.Kind != "StatefulSet" {
		return w.Sample
	}
	pod := *w.Sample
	pod.Name = fmt.Sprint(w.key.Name, "-", w.owner.FirstOrdinal)
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: w.Kind, Name: w.key.Name, Controller: new(true)}}
	return &pod
}

// AsPrimary returns the workload as if it had only its kept pod. The database takes no writes while that role moves, whatever its standbys do.
func (w *Workload) AsPrimary() *Workload {
	primary, kept := *w, w.Kept
	if len(w.Pods) > 0 {
		primary.Pods = []*corev1.Pod{kept.Pod}
	}
	name := "PodDisruptionBudget " + kept.Budget.Namespace + "/" + kept.Budget.Name
	primary.Budget = exposure.Budget{
		Name: name, Operator: kept.operator, Exists: true, KeepsAPod: true, IsClosedOnPurpose: true, Advised: exposure.WithoutBudget,
		ForOne: exposure.Refusal{Why: name + " allows no eviction of its primary", IsNow: true, IsAlways: true},
	}
	primary.Fewest, primary.Most, primary.size = 1, 1, 1
	primary.NoSecondPod = workload.Obstacle{Code: workload.NoDeployment}
	primary.MayBeHeld = w.Acceptance == "" && workload.HoldingOfPod(kept.Pod) != workload.NeverHeld
	return &primary
}

// draftPrimaries gives each Cluster of CloudNativePG whose pods the files lack its primary and the budget of that. It needs a NodePool, whose
// policy says whether the primary can move. Other nodes would need all instances.
func (l *lister) draftPrimaries() {
	isOther := func(n corev1.Node) bool { return n.Labels[karpv1.NodePoolLabelKey] == "" }
	if !l.objects.FromFiles || l.objects.LeavesToCluster || len(l.objects.NodePools) == 0 || slices.ContainsFunc(l.objects.Nodes, isOther) {
		return
	}
	hasPods := map[pods.Workload]bool{}
	for i := range l.objects.Pods {
		hasPods[pods.WorkloadOrPod(&l.objects.Pods[i])] = true
	}
	l.declared.Owners = slices.Clone(l.declared.Owners)
	for i, owner := range l.declared.Owners {
		if owner.Primary == nil || hasPods[owner.Workload] {
			continue
		}
		drafted := *owner
		drafted.Template, drafted.HasScale, drafted.Replicas = owner.Primary, true, 1
		l.declared.Owners[i] = &drafted
		if owner.MayCloseBudget() {
			l.objects.Budgets = append(slices.Clip(l.objects.Budgets), budgetOfPrimary(owner.Primary))
		}
	}
}

func budgetOfPrimary(pod *corev1.Pod) policyv1.PodDisruptionBudget {
	return policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name + "-primary", OwnerReferences: pod.OwnerReferences},
		Spec:       policyv1.PodDisruptionBudgetSpec{MinAvailable: new(intstr.FromInt(1)), Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}},
	}
}
