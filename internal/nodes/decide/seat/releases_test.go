package seat

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// N-426: the template of "api" has changed, and its first pod is about to come.
func TestWhichReleasesAreBarred(t *testing.T) {
	type release struct {
		*scene
		*appsv1.Deployment
		running, next *corev1.Pod
	}
	onHome := map[string]string{corev1.LabelHostname: "home"}
	addWorker := func(r release, app string) {
		worker := named("worker", "worker-1")
		worker.Labels["app"] = app
		r.others = append(r.others, worker)
	}
	for name, c := range map[string]struct {
		change func(release)
		want   bool
	}{
		"an ordinary release":            {func(release) {}, true},
		"its controller has not seen it": {func(r release) { r.Generation, r.Status.UpdatedReplicas = 2, 1 }, true},
		"the template has its pod":       {func(r release) { r.Status.UpdatedReplicas = 1 }, false},
		"it is paused":                   {func(r release) { r.Spec.Paused = true }, false},
		"it raises the priority":         {func(r release) { r.Spec.Template.Spec.PriorityClassName = "urgent" }, false},
		"it selects one host":            {func(r release) { r.Spec.Template.Spec.NodeSelector = onHome }, false},
		"admission adds a priority":      {func(r release) { r.running.Spec.Priority = new(int32(1)) }, false},
		"it scales from zero":            {func(r release) { r.others = nil }, false},
		"it restarts here, too":          {func(r release) { stopping(r.running) }, false},
		"its old pods stop first":        {func(r release) { r.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType }, false},
		"it has another neighbour":       {func(r release) { addWorker(r, "worker") }, true},
		"it selects its neighbour":       {func(r release) { addWorker(r, "api") }, false},
		"that has huge labels":           {func(r release) { addWorker(r, strings.Repeat("w", mostFactBytes)) }, false},
		"a job has its labels":           {func(r release) { delete(r.next.Labels, appsv1.DefaultDeploymentUniqueLabelKey) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := release{newScene(), app{name: "api"}.deployment(), named("api", "running"), named("api", "next")}
			r.next.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "new"
			r.others = append(r.others, r.running)
			c.change(r)
			if found := ReleaseOf(r.Deployment); found != nil {
				r.releases = append(r.releases, found)
			}
			if got := r.bars(r.next); got != c.want {
				t.Errorf("the new pod is barred: got %t, want %t", got, c.want)
			}
		})
	}
}
