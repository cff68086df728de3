// Package databases says how a database whose PodDisruptionBudget allows no eviction can leave its node: by a switchover to a standby (N-510), or
// by a restart in the window (N-512). Rotations, the protection and the plan all ask here.
package databases

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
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

// PauseAnnotation is "disabled" on a Cluster that CloudNativePG ignores.
const PauseAnnotation = "cnpg.io/reconciliationLoop"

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
	if o.Owner.Empty() {
		return pod.Labels[o.RoleLabel] != ""
	}
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && owner.Kind == o.Owner.Kind && schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).Group == o.Owner.Group
}

// IsPrimary reports whether the pod takes the writes of a database whose operator switches over at a cordon.
func IsPrimary(pod *corev1.Pod) bool {
	return slices.ContainsFunc(operators, func(o Operator) bool { return slices.Contains(o.PrimaryRoles, pod.Labels[o.RoleLabel]) && o.Runs(pod) })
}

// Hindrance says why no standby can take over from a primary now. It is zero if one can.
type Hindrance struct {
	Why    string
	Passes bool // when an instance has moved or restarted
}

// Lasts reports whether a person has to act.
func (h Hindrance) Lasts() bool { return h.Why != "" && !h.Passes }

// HindranceTo takes the workload of the primary with all its pods, which may be nil. CloudNativePG does not switch over while any instance is not
// ready or shares the node of the primary, and never to a cordoned node (N-511).
func HindranceTo(primary *corev1.Pod, w *workload.State, isCordoned func(node string) bool, now time.Time) (found Hindrance) {
	if w == nil || w.Replicas < 2 {
		return Hindrance{Why: "it has no standby"}
	}
	if !slices.ContainsFunc(w.Pods, func(other workload.Pod) bool { return other.Name != primary.Name && !isCordoned(other.Node.Name) }) {
		found = Hindrance{Why: "the nodes of its standbys are cordoned", Passes: true}
	}
	if len(w.Pods) < w.Replicas {
		found = Hindrance{Why: fmt.Sprintf("it has only %d of its %d instances", len(w.Pods), w.Replicas), Passes: true}
	}
	for _, other := range w.Pods {
		switch {
		case !other.Ready:
			found = Hindrance{Why: fmt.Sprintf("its instance %s is not ready", other.Name), Passes: other.Terminating || other.IsOnItsWay(now)}
		case other.Name != primary.Name && other.Node.Name == primary.Spec.NodeName:
			found = Hindrance{Why: fmt.Sprintf("its standby %s runs on the node of its primary", other.Name)}
		}
		if found.Lasts() {
			break
		}
	}
	return found
}
