package cluster

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	applycorev1 "k8s.io/client-go/applyconfigurations/core/v1"
)

// asCreated returns the fields of a pod that belong to its creator. It returns false if managedFields do not tell.
func asCreated(pod *corev1.Pod) (t corev1.PodTemplateSpec, isKnown bool) {
	i := slices.IndexFunc(pod.ManagedFields, isOfCreator)
	if i < 0 {
		return t, false
	}
	creator, withCreator := pod.ManagedFields[i], *pod
	creator.Operation = metav1.ManagedFieldsOperationApply // ExtractPod reads no other entry
	withCreator.ManagedFields = []metav1.ManagedFieldsEntry{creator}
	own, err := applycorev1.ExtractPod(&withCreator, creator.Manager)
	if err != nil {
		return t, false
	}
	text, err := json.Marshal(own)
	if err != nil || json.Unmarshal(text, &t) != nil {
		return t, false
	}
	hasLostImage := func(c corev1.Container) bool { return c.Image == "" } // somebody else has changed it since
	return t, !slices.ContainsFunc(slices.Concat(t.Spec.InitContainers, t.Spec.Containers), hasLostImage)
}

// mixedManagers are the names under which the API server joins the fields of several writers.
var mixedManagers = []string{"ancient-changes", "before-first-apply"}

// isOfCreator reports whether an entry has the name of a container, which nobody can write later.
func isOfCreator(e metav1.ManagedFieldsEntry) bool {
	if e.FieldsV1 == nil || e.Subresource != "" || slices.Contains(mixedManagers, e.Manager) {
		return false
	}
	var owned struct {
		Spec struct {
			Containers map[string]struct {
				Name *struct{} `json:"f:name"`
			} `json:"f:containers"`
		} `json:"f:spec"`
	}
	_ = json.Unmarshal(e.FieldsV1.GetRawBytes(), &owned) // what cannot be read has no container
	for _, c := range owned.Spec.Containers {
		if c.Name != nil {
			return true
		}
	}
	return false
}
