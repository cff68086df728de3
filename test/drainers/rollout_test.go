package drainers

import (
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// The Services of each Rollout. Argo leaves the shared one alone, and points the other two at one revision each.
const (
	shared = "cart"
	stable = "cart-stable"
	next   = "cart-next"
)

var allServices = []string{shared, stable, next}

// Both strategies stop a release until somebody promotes it.
const (
	canary    = `{canary: {stableService: cart-stable, canaryService: cart-next, steps: [{setWeight: 30}, {pause: {}}]}}`
	blueGreen = `{blueGreen: {activeService: cart-stable, previewService: cart-next, autoPromotionEnabled: false}}`
)

// rollout is an Argo Rollout with one replica.
type rollout struct {
	*scene
	*services
	workload kit.Workload
}

// progress is what "kubectl argo rollouts get" shows of a release.
type progress struct {
	Revision, Phase string
	Step            int64
	Stable, Current string // hashes of pod templates
	IsAborted       bool
}

// createRollout returns when the first revision is healthy.
func (s *scene) createRollout(w kit.Workload, strategy string) *rollout {
	s.t.Helper()
	template, err := json.Marshal(w.Template())
	kit.Must(s.t, err)
	return s.createRolloutFrom(w, strategy, "template: "+string(template))
}

// createRolloutFrom is createRollout with the field of the spec that describes the pods.
func (s *scene) createRolloutFrom(w kit.Workload, strategy, pods string) *rollout {
	s.t.Helper()
	const manifest = `
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {namespace: %s, name: %s}
spec: {replicas: 1, selector: {matchLabels: {app: %[2]s}}, strategy: %s, %s}
`
	r := &rollout{scene: s, services: s.createServices(w, allServices...), workload: w}
	kit.Must(s.t, s.Lab.Apply(s.t.Context(), fmt.Appendf(nil, manifest, w.Namespace, w.Name, strategy, pods)))
	r.awaitPhase("Healthy", "1")
	r.awaitEndpoints(allServices...)
	return r
}

func (r *rollout) object() *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout"}}
	o.SetNamespace(r.workload.Namespace)
	o.SetName(r.workload.Name)
	return o
}

func (r *rollout) read() *unstructured.Unstructured {
	o := r.object()
	kit.Must(r.t, r.Client.Get(r.t.Context(), client.ObjectKeyFromObject(o), o))
	return o
}

func (r *rollout) status() map[string]any {
	status, _ := r.read().Object["status"].(map[string]any)
	return status
}

func (r *rollout) progress() (p progress) {
	o := r.read()
	status, _ := o.Object["status"].(map[string]any)
	p.Revision = o.GetAnnotations()["rollout.argoproj.io/revision"]
	p.Phase, _ = status["phase"].(string)
	p.Step, _ = status["currentStepIndex"].(int64)
	p.Stable, _ = status["stableRS"].(string)
	p.Current, _ = status["currentPodHash"].(string)
	p.IsAborted, _ = status["abort"].(bool)
	return p
}

func (r *rollout) awaitPhase(phase, revision string) (p progress) {
	r.t.Helper()
	r.expectProgress(fmt.Sprintf("revision %s in phase %s", revision, phase), func(now progress) bool {
		p = now
		return p.Phase == phase && p.Revision == revision
	})
	return p
}

// expectProgress waits, because Argo calls a Rollout Progressing whenever a ReplicaSet lacks a ready pod.
func (r *rollout) expectProgress(want string, holds func(progress) bool) {
	r.t.Helper()
	if !kit.Wait(kit.Patience, func() bool { return holds(r.progress()) }) {
		r.t.Fatalf("the Rollout is at %+v, want %s", r.progress(), want)
	}
}

// expectUnchanged checks that the Rollout is where it was.
func (r *rollout) expectUnchanged(before progress) {
	r.t.Helper()
	r.expectProgress(fmt.Sprintf("%+v", before), func(now progress) bool { return now == before })
}

// release changes the image, and returns when the new revision serves and waits for its promotion.
func (r *rollout) release() progress {
	r.t.Helper()
	patch := `[{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": "pause:2"}]`
	kit.Must(r.t, r.Client.Patch(r.t.Context(), r.object(), client.RawPatch(types.JSONPatchType, []byte(patch))))
	p := r.awaitPhase("Paused", "2")
	r.await("a ready pod of the new revision", func() bool { return r.pods(ofRevision(p.Current)).Ready() == 1 })
	r.awaitEndpoints(allServices...)
	return p
}

// These are the patches of "kubectl argo rollouts promote", "promote --full" and "abort".
const (
	promote      = `{"status": {"pauseConditions": null}}`
	promoteFully = `{"status": {"promoteFull": true}}`
	abort        = `{"status": {"abort": true}}`
)

func (r *rollout) patchStatus(patch string) {
	r.t.Helper()
	kit.Must(r.t, r.Client.Status().Patch(r.t.Context(), r.object(), client.RawPatch(types.MergePatchType, []byte(patch))))
}

// awaitHandOvers returns when so many pods belong to the Rollout itself.
func (r *rollout) awaitHandOvers(want int) {
	r.t.Helper()
	r.await("the hand-overs", func() bool {
		var list corev1.PodList
		kit.Must(r.t, r.Client.List(r.t.Context(), &list, client.InNamespace(r.name)))
		return len(slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return !isHandedOver(&pod) })) == want
	})
}

func isHandedOver(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOf(pod)
	return owner == nil || owner.Kind != "ReplicaSet"
}

func ofRevision(hash string) func(*corev1.Pod) bool {
	return func(pod *corev1.Pod) bool { return pod.Labels["rollouts-pod-template-hash"] == hash }
}
