package anywhere

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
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
