package databases

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// A budget has the same status for a lone database, a primary, a missing standby and a backup. Only its spec and the owner of the pod tell them apart.
// This file says which budgets a policy may override at all. evidence.go says whether the pod may be deleted now.

// Owner is what is read about the workload of a pod. The zero value is that of one that does not exist.
type Owner struct {
	metav1.OwnerReference
	Created time.Time
	// Replicas is how many pods it wants. That is none while it is being deleted, or hibernates.
	Replicas int

	// Controller names the object that manages a StatefulSet or a Deployment. Its operator may rely on the budget.
	Controller string
	// Shares names another workload whose pod template the budget selects. It may be a standby that is scaled down.
	Shares string

	// Cluster is zero unless the owner is one of CloudNativePG.
	Cluster ClusterState
}

// ClosedBudgetOf returns the budget of a pod if that selects no other pod, and wants this one.
func ClosedBudgetOf(pod *corev1.Pod, budgets []pods.Budget) (pods.Budget, bool) {
	selects := func(b pods.Budget) bool { return b.Selects(pod) }
	i := slices.IndexFunc(budgets, selects)
	if i < 0 || slices.ContainsFunc(budgets[i+1:], selects) {
		return pods.Budget{}, false
	}
	b := budgets[i]
	return b, b.Expected == 1 && b.Desired == 1 && b.WhyNotComputed == ""
}

// WhyBudgetStands returns why no policy overrides the result of ClosedBudgetOf, or "" (N-512). It reads the owner only if that decides.
// Whether the pod is held is left to the caller.
func WhyBudgetStands(pod *corev1.Pod, b pods.Budget, readOwner func() Owner) string {
	_, isOfOperator := OperatorOf(pod) // the objects of Zalando's have no owner
	switch {
	case b.SaysNever:
		return "it forbids every eviction"
	case pods.NamesDoNotDisrupt(pod) && pod.Annotations[record.AnnotationDoNotDisrupt] != "false":
		return "the pod has " + record.AnnotationDoNotDisrupt
	case !MayBeDeleted(pod):
		return "the pod is not the first one of a StatefulSet, that of a Deployment with a volume, or a primary of CloudNativePG"
	case !pods.HasClaim(pod) && slices.ContainsFunc(pod.Spec.Volumes, StaysBehind):
		return "the pod has no PersistentVolumeClaim, and its successor would not get its volumes"
	case (b.HasOwner || isOfOperator) && !CloudNativePG.Runs(pod):
		return "an operator owns it"
	}
	return readOwner().whyNotLone(pods.WorkloadOrPod(pod))
}

// MayBeDeleted reports whether the pod is of a kind whose deletion the chart's admission policy allows.
func MayBeDeleted(pod *corev1.Pod) bool {
	switch pods.WorkloadOrPod(pod).Kind {
	case "StatefulSet":
		return strings.HasSuffix(pod.Name, "-0") && metav1.GetControllerOfNoCopy(pod).APIVersion == "apps/v1"
	case "Deployment":
		return pods.HasClaim(pod)
	}
	return CloudNativePG.Runs(pod) && IsPrimary(pod)
}

// StaysBehind reports whether the data of a volume is lost when its pod moves to another node.
func StaysBehind(v corev1.Volume) bool {
	return v.EmptyDir != nil || v.HostPath != nil || v.Ephemeral != nil
}

func (o Owner) whyNotLone(w pods.Workload) string {
	switch {
	case o.Name == "":
		return fmt.Sprintf("%s was not read", w)
	case o.Replicas != 1:
		return fmt.Sprintf("%s wants %d pods", w, o.Replicas)
	case o.Controller != "":
		return fmt.Sprintf("%s manages %s", o.Controller, w)
	case o.Shares != "":
		return "it also selects the pods of " + o.Shares
	}
	return ""
}
