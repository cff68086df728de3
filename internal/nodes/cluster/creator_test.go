package cluster

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/kubernetes/scheme"
)

// writePod changes a pod, and lets the code of the API server keep its managedFields.
func writePod(t *testing.T, pod *corev1.Pod, writer string, change func(*corev1.Pod)) *corev1.Pod {
	t.Helper()
	kind, types := corev1.SchemeGroupVersion.WithKind("Pod"), scheme.Scheme
	manager, err := managedfields.NewDefaultFieldManager(applyconfigurations.NewTypeConverter(types), types, types, types, kind, kind.GroupVersion(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	pod.SetGroupVersionKind(kind)
	changed := pod.DeepCopy()
	change(changed)
	written, err := manager.Update(pod, changed, writer)
	if err != nil {
		t.Fatal(err)
	}
	return written.(*corev1.Pod)
}

func cpu(amount string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(amount)}
}

func createBus(p *corev1.Pod) {
	p.Labels, p.Annotations = map[string]string{"team": "a"}, map[string]string{"scrape": "true"}
	p.Spec.NodeSelector = map[string]string{"disk": "fast"}
	p.Spec.InitContainers = []corev1.Container{{Name: "init", Image: "bus"}}
	p.Spec.Containers = []corev1.Container{{Name: "c", Image: "bus", Args: []string{"serve"}, Resources: corev1.ResourceRequirements{Requests: cpu("200m")}}}
}

// N-320
func TestDraftHasWhatTheNextPodWillHave(t *testing.T) {
	inject := func(p *corev1.Pod) {
		p.Annotations["injected"] = "true"
		p.Spec.Volumes = []corev1.Volume{{Name: "certificates"}}
		p.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "certificates", MountPath: "/tls"}}
		p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: "proxy", Image: "proxy"})
		p.Spec.InitContainers[0].Resources.Limits = cpu("1")
	}
	port := corev1.ContainerPort{ContainerPort: 80, Protocol: corev1.ProtocolTCP}
	variables := []corev1.EnvVar{{Name: "LOG", Value: "info"}, {Name: "LOG", Value: "debug"}}
	for name, c := range map[string]struct {
		writer string
		stays  bool
		change func(*corev1.Pod)
	}{
		"a variable twice":     {"operator", true, func(p *corev1.Pod) { p.Spec.Containers[0].Env = variables }},
		"a port twice":         {"operator", true, func(p *corev1.Pod) { p.Spec.Containers[0].Ports = []corev1.ContainerPort{port, port} }},
		"a resize":             {"autoscaler", true, func(p *corev1.Pod) { p.Spec.Containers[0].Resources.Requests = cpu("300m") }},
		"a changed image":      {"kubectl", true, func(p *corev1.Pod) { p.Spec.Containers[0].Image = "bus:2" }},
		"an overwritten label": {"kubectl", true, func(p *corev1.Pod) { p.Labels["team"] = "b" }},
		"a later annotation":   {"eks", false, func(p *corev1.Pod) { p.Annotations["eni"] = "x" }},
		"a resized sidecar":    {"autoscaler", false, func(p *corev1.Pod) { p.Spec.Containers[1].Resources.Requests = cpu("1") }},
		"a debugger":           {"kubectl", false, func(p *corev1.Pod) { p.Spec.EphemeralContainers = make([]corev1.EphemeralContainer, 1) }},
	} {
		t.Run(name, func(t *testing.T) {
			want := newPod("", metav1.OwnerReference{}, corev1.PodTemplateSpec{})
			createBus(want)
			if c.stays {
				c.change(want)
			}
			pod := writePod(t, &corev1.Pod{}, "operator", createBus)
			inject(pod)
			got := copyOf(writePod(t, pod, c.writer, c.change), metav1.OwnerReference{})
			if !equality.Semantic.DeepEqual(want, got) {
				t.Error(cmp.Diff(want, got))
			}
		})
	}
}

func TestNoDraftWithoutACreator(t *testing.T) {
	pod := writePod(t, &corev1.Pod{}, "ancient-changes", createBus)
	for name, entries := range map[string][]metav1.ManagedFieldsEntry{"no entries": nil, "joined entries": pod.ManagedFields} {
		pod.ManagedFields = entries
		if copyOf(pod, metav1.OwnerReference{}) != nil {
			t.Errorf("%s: a copy counts as evidence", name)
		}
	}
}
