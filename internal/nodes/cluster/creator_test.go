package cluster

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// N-320
func TestDraftHasOnlyWhatItsCreatorWrote(t *testing.T) {
	const (
		creator  = `{"f:metadata": {"f:labels": {".": {}, "f:app": {}}}, "f:spec": {"f:containers": {"k:{\"name\":\"c\"}": {".": {}, "f:name": {}, "f:image": {}}}}}`
		platform = `{"f:metadata": {"f:annotations": {".": {}, "f:eni": {}}, "f:labels": {"f:role": {}}}}`
		newImage = `{"f:spec": {"f:containers": {"k:{\"name\":\"c\"}": {"f:image": {}}}}}`
	)
	entry := func(name, owned string) metav1.ManagedFieldsEntry {
		return metav1.ManagedFieldsEntry{Manager: name, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: "v1", FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(owned)}
	}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "bus", "role": "primary"}, Annotations: map[string]string{"eni": "x"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "bus"}, {Name: "injected", Image: "proxy"}}},
	}
	pod.ManagedFields = []metav1.ManagedFieldsEntry{entry("eks", platform), entry("operator", creator)}
	got := copyOf(pod, metav1.OwnerReference{})
	if got == nil || fmt.Sprint(got.Labels, got.Annotations, len(got.Spec.Containers)) != "map[app:bus] map[] 1" {
		t.Errorf("the draft is %v", got)
	}
	for name, entries := range map[string][]metav1.ManagedFieldsEntry{
		"no entries":      nil,
		"joined entries":  {entry("ancient-changes", creator)},
		"a changed image": {entry("kubectl-set", newImage), entry("operator", strings.Replace(creator, `, "f:image": {}`, "", 1))},
	} {
		pod.ManagedFields = entries
		if copyOf(pod, metav1.OwnerReference{}) != nil {
			t.Errorf("%s: a copy counts as evidence", name)
		}
	}
}
