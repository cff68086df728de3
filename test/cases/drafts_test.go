package cases

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// In these cases an operator has created the pod, so its successor is drafted from a copy (N-320).
func init() {
	readmeCases["variable-set-twice"] = long(variableSetTwice)
	readmeCases["resized-pod"] = long(resizedPod)
}

func variableSetTwice(p *pool) {
	orders := p.workload("orders", 1)
	orders.Change = func(pod *corev1.PodTemplateSpec) {
		pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "LOG", Value: "info"}, {Name: "LOG", Value: "debug"}}
	}
	p.Apply(p.t, kit.Namespace(p.name))
	kit.Must(p.t, p.Client.Create(p.t.Context(), orders.Operator())) // an apply refuses duplicates
	p.deploy(1)
	u := p.adopt()
	p.patch(kit.Namespace(p.name), `{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`)
	p.expectHeldUp(u, "violates PodSecurity", "/orders:")
}

// The quota refuses every pod without a CPU request.
func resizedPod(p *pool) {
	p.deploy(1, p.workload("orders", 1).Operator())
	u := p.adopt()
	p.overdraw(corev1.ResourceList{corev1.ResourceRequestsCPU: resource.MustParse("20")})
	patch := "kubectl patch pod " + p.pods()[0].Name + " -n " + p.name
	u.Run(patch + ` --subresource status -p '{"status": {"containerStatuses": [{"name": "c", "ready": true, "state": {"running": {}}, "resources": {}}]}}'`)
	u.Run(patch + ` --subresource resize -p '{"spec": {"containers": [{"name": "c", "resources": {"requests": {"cpu": "300m"}}}]}}'`)
	u.Run("bin/tasuki plan " + p.name)
	p.rotate(u)
}
