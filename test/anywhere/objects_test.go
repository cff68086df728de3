package anywhere

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// create waits until the cluster serves the kind of the object.
func create(t *testing.T, c *kit.Cluster, text string) *unstructured.Unstructured {
	t.Helper()
	var o unstructured.Unstructured
	err := yaml.Unmarshal([]byte(text), &o)
	kit.Must(t, err)
	kit.Wait(kit.Patience, func() bool {
		err = c.Client.Create(t.Context(), &o)
		return err == nil
	})
	kit.Must(t, err)
	return &o
}

// addRollout creates the objects that Argo Rollouts would have for the workload. No controller of Argo runs.
func addRollout(t *testing.T, c *kit.Cluster, w kit.Workload) {
	create(t, c, `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: rollouts.argoproj.io},
  spec: {group: argoproj.io, scope: Namespaced, names: {kind: Rollout, plural: rollouts},
    versions: [{name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`)
	rollout := create(t, c, fmt.Sprintf(`{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {namespace: %s, name: %s},
  spec: {strategy: {canary: {}}}, status: {currentPodHash: abc, stableRS: abc}}`, w.Namespace, w.Name))
	set := w.ReplicaSet()
	set.Name += "-abc"
	set.Spec.Template.Labels[pods.LabelRolloutHash] = "abc"
	set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(rollout, rollout.GroupVersionKind())}
	c.Apply(t, set)
}

// refuseHandOvers lets admission refuse each change of the pods of an app.
func refuseHandOvers(t *testing.T, c *kit.Cluster, app string) {
	create(t, c, fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: fixed}, spec: {
  matchConstraints: {objectSelector: {matchLabels: {app: %s}}, resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods]}]},
  validations: [{expression: "false"}]}}`, app))
	create(t, c, `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: fixed},
  spec: {policyName: fixed, validationActions: [Deny]}}`)
}

// withTopology returns four single replicas. In a group with one zone, the pods of the first two keep their own successors out.
func withTopology() []client.Object {
	single := func(name string, change func(*corev1.PodSpec, *metav1.LabelSelector)) client.Object {
		w := workloadInGroup(name, 1)
		d := w.Deployment()
		change(&d.Spec.Template.Spec, w.Selector())
		return d
	}
	apartBy := func(key string) func(*corev1.PodSpec, *metav1.LabelSelector) {
		return func(spec *corev1.PodSpec, own *metav1.LabelSelector) {
			terms := []corev1.PodAffinityTerm{{TopologyKey: key, LabelSelector: own}}
			spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms}}
		}
	}
	return []client.Object{
		single("alone-in-zone", apartBy(corev1.LabelTopologyZone)),
		single("beside-itself", func(spec *corev1.PodSpec, own *metav1.LabelSelector) {
			terms := []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: own}}
			spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms}}
		}),
		single("alone-on-host", apartBy(corev1.LabelHostname)),
		single("spread", func(spec *corev1.PodSpec, own *metav1.LabelSelector) {
			spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{
				{MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: own},
			}
		}),
	}
}
