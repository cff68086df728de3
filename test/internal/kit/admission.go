package kit

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// PolicyKind is a kind of admission policy.
type PolicyKind string

const (
	Validating PolicyKind = "ValidatingAdmissionPolicy"
	Mutating   PolicyKind = "MutatingAdmissionPolicy"
)

// AwaitPolicies returns when the API server enforces all policies of a kind that exist now. It learns of them in the order of their writes,
// so this adds one more, for a ConfigMap that never exists, and waits until that one works.
func (c *Cluster) AwaitPolicies(t testing.TB, kind PolicyKind) {
	t.Helper()
	const (
		policy = `{apiVersion: admissionregistration.k8s.io/v1, kind: %s, metadata: {name: %s}, spec: {
			matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps], resourceNames: [%[2]s]}]}, %s}}`
		binding = `{apiVersion: admissionregistration.k8s.io/v1, kind: %sBinding, metadata: {name: %s}, spec: {policyName: %[2]s, %s}}`
	)
	effect, action := `validations: [{expression: "false"}]`, "validationActions: [Deny]"
	if kind == Mutating {
		effect = `reinvocationPolicy: Never, mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: 'Object{data: {"seen": "true"}}'}}]`
		action = ""
	}
	name := "probe-" + rand.String(8)
	Must(t, c.Lab.Apply(t.Context(), fmt.Appendf(nil, policy, kind, name, effect), fmt.Appendf(nil, binding, kind, name, action)))
	var answer error
	works := Wait(Patience, func() bool {
		probe := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name}}
		answer = c.Client.Create(t.Context(), probe, client.DryRunAll)
		return apierrors.IsInvalid(answer) || len(probe.Data) > 0
	})
	if !works {
		t.Fatalf("the API server does not enforce %s %s: it answers %v", kind, name, answer)
	}
}
