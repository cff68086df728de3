package input

import (
	"cmp"
	"k8s.io/utils/ptr"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
)

// clusterKind is that of CloudNativePG.
var clusterKind = relatedKind{databases.CloudNativePG.Owner.GroupVersion().String(), databases.CloudNativePG.Owner.Kind, (*Related).addCluster, OfOperators, true}

func (r *Related) addCluster(o *relatedObject) error {
	r.clusters[client.ObjectKey{Namespace: NamespaceOf(o), Name: o.Name}] = o
	return nil
}

// getCluster answers for the API server.
func (r Related) getCluster(key client.ObjectKey, into *unstructured.Unstructured) error {
	o := r.clusters[key]
	if o == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: clusterKind.kind}, key.Name)
	}
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, &into.Object)
}

// draftPrimary has the defaults of CloudNativePG. It returns nil for a spec with a mistake, and for several instances without budgets.
func draftPrimary(o *relatedObject, owner *Owner) *corev1.Pod {
	var spec struct {
		Instances int                         `json:"instances"`
		StopDelay int64                       `json:"stopDelay"`
		Resources corev1.ResourceRequirements `json:"resources"`
		Affinity  struct {
			NodeSelector map[string]string    `json:"nodeSelector"`
			NodeAffinity *corev1.NodeAffinity `json:"nodeAffinity"`
			Tolerations  []corev1.Toleration  `json:"tolerations"`
		} `json:"affinity"`
	}
	if json.Unmarshal(o.Spec, &spec) != nil || (spec.Instances > 1 && owner.isBudgetOff) {
		return nil
	}
	const defaultStopDelay = 1800
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: owner.Name + "-1"}
	template := corev1.PodTemplateSpec{Spec: corev1.PodSpec{
		NodeSelector: spec.Affinity.NodeSelector, Tolerations: spec.Affinity.Tolerations, Affinity: &corev1.Affinity{NodeAffinity: spec.Affinity.NodeAffinity},
		Containers:                    []corev1.Container{{Name: "postgres", Resources: spec.Resources}},
		Volumes:                       []corev1.Volume{{Name: "pgdata", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}},
		TerminationGracePeriodSeconds: new(cmp.Or(spec.StopDelay, defaultStopDelay)),
	}}
	if owner.PartialPod != nil {
		template.ObjectMeta = owner.PartialPod.ObjectMeta
	}
	operator := databases.CloudNativePG
	template.Labels = labels.Merge(template.Labels, labels.Set{
		"cnpg.io/cluster": o.Name, "cnpg.io/podRole": "instance", operator.RoleLabel: operator.PrimaryRoles[0], "role": operator.PrimaryRoles[0],
		"app.kubernetes.io/name": "postgresql", "app.kubernetes.io/instance": o.Name, "app.kubernetes.io/component": "database",
		"app.kubernetes.io/managed-by": "cloudnative-pg",
	})
	pod := new(*owner).withTemplate(&template).Template
	pod.OwnerReferences[0].APIVersion = clusterKind.apiVersion
	return pod
}

// isBudgetOff reports whether CloudNativePG gives the primary no budget. It also removes that of a single instance for a maintenance that keeps the volume.
func isBudgetOff(o *relatedObject) bool {
	var spec struct {
		Instances   int   `json:"instances"`
		EnablePDB   *bool `json:"enablePDB"`
		Maintenance struct {
			InProgress bool  `json:"inProgress"`
			ReusePVC   *bool `json:"reusePVC"`
		} `json:"nodeMaintenanceWindow"`
	}
	if json.Unmarshal(o.Spec, &spec) != nil {
		return false
	}
	letsOnlyPodGo := spec.Instances <= 1 && spec.Maintenance.InProgress && ptr.Deref(spec.Maintenance.ReusePVC, true)
	return letsOnlyPodGo || !ptr.Deref(spec.EnablePDB, true)
}
