// Package databases says how a database whose PodDisruptionBudget allows no eviction can leave its node: by a switchover to a standby (N-510), or
// by a restart in the window (N-512). Rotations, the protection and the plan all ask here.
package databases

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Operator is what tasuki knows about the operator of a database.
type Operator struct {
	Name string
	// Owner is the kind that controls its pods. It is empty if only RoleLabel shows them, because they belong to a StatefulSet.
	Owner schema.GroupVersionKind

	// RoleLabel has one of PrimaryRoles on the pod that takes writes. It is set only if the operator moves that role away from a cordoned node.
	RoleLabel    string
	PrimaryRoles []string
}

// CloudNativePG is the only operator whose lone instances tasuki deletes.
var CloudNativePG = Operator{
	Name: "CloudNativePG", Owner: schema.GroupVersionKind{Group: "postgresql.cnpg.io", Version: "v1", Kind: "Cluster"},
	RoleLabel: "cnpg.io/instanceRole", PrimaryRoles: []string{"primary"},
}

// OperatorLabels are those of the pods of CloudNativePG itself. It finds its own Deployment by them, so every installation has them.
var OperatorLabels = labels.Set{"app.kubernetes.io/name": "cloudnative-pg"}

const (
	// PauseAnnotation is "disabled" on a Cluster that CloudNativePG ignores.
	PauseAnnotation = "cnpg.io/reconciliationLoop"
	// HibernationAnnotation is "on" on a Cluster that is meant to have no pods.
	HibernationAnnotation = "cnpg.io/hibernation"
)

// operators lacks those of Crunchy, Percona, RabbitMQ and Elastic. They ignore a cordon, as their StatefulSets do.
var operators = []Operator{
	CloudNativePG,
	{Name: "Zalando's Postgres operator", RoleLabel: "spilo-role", PrimaryRoles: []string{"master", "primary"}},
	{Name: "Strimzi", Owner: schema.GroupVersionKind{Group: "core.strimzi.io", Kind: "StrimziPodSet"}},
}

// OperatorOf returns false for the pod of an operator that is not in the table, or of none.
func OperatorOf(pod *corev1.Pod) (Operator, bool) {
	i := slices.IndexFunc(operators, func(o Operator) bool { return o.Runs(pod) })
	if i < 0 {
		return Operator{}, false
	}
	return operators[i], true
}

// Runs reports whether the pod is an instance of the operator.
func (o Operator) Runs(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	if o.Owner.Empty() {
		// The connection poolers of Zalando's operator are Deployments, and have the label of the role that they lead to.
		return pod.Labels[o.RoleLabel] != "" && owner != nil && owner.Kind == "StatefulSet"
	}
	return owner != nil && owner.Kind == o.Owner.Kind && schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).Group == o.Owner.Group
}

// IsPrimary reports whether the pod takes the writes of a database whose operator switches over at a cordon.
func IsPrimary(pod *corev1.Pod) bool {
	return slices.ContainsFunc(operators, func(o Operator) bool { return slices.Contains(o.PrimaryRoles, pod.Labels[o.RoleLabel]) && o.Runs(pod) })
}
