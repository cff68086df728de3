package charts_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// rights is all that the controller may do. A verb that is missing here is missing on
// purpose: no NodeClaim is ever created, no Secret read, no pod of a user deleted.
const rights = `
cluster                karpenter.sh         nodeclaims               delete get list patch update watch
cluster                karpenter.sh         nodepools                get list patch update watch
cluster                core                 nodes                    get list patch update watch
cluster                core                 pods                     get list watch
cluster                policy               poddisruptionbudgets     list
cluster                core                 namespaces               get list watch
cluster                apps                 deployments              get list watch
cluster                apps                 replicasets              get
cluster                apps                 statefulsets             get list watch
cluster                argoproj.io          rollouts                 get list watch
cluster                core                 persistentvolumes        list
cluster                core                 persistentvolumeclaims   list
cluster                postgresql.cnpg.io   clusters                 get
cluster                storage.k8s.io       csinodes                 get
cluster                resource.k8s.io      resourceslices           list
cluster                *                    */scale                  get
cluster                authorization.k8s.io subjectaccessreviews     create
cluster                admissionregistration.k8s.io validatingadmissionpolicies:tasuki-restarts-only:tasuki-dry-runs-only:tasuki-certificates-only:tasuki-databases-only get
cluster                admissionregistration.k8s.io validatingadmissionpolicybindings:tasuki-restarts-only:tasuki-dry-runs-only:tasuki-certificates-only:tasuki-databases-only get
cluster                admissionregistration.k8s.io validatingwebhookconfigurations:tasuki-uninstall:tasuki-end-rotations:tasuki-end-hand-overs watch
cluster                apps                 daemonsets               get
cluster                events.k8s.io        events                   create patch
cluster                noderotation.io      rotationpolicies         get list watch
cluster                noderotation.io      rotationpolicies/status  get patch update
node-rotation-system   core                 pods                     create delete
node-rotation-system   core                 events                   list
node-rotation-system   core                 configmaps               create
node-rotation-system   core                 configmaps:tasuki-history:tasuki-gaps:tasuki-drains:tasuki-watch get update
node-rotation-system   coordination.k8s.io  leases                   create get update
`

// grantedBy returns the rights in the roles among the objects, each as a line of the table.
func grantedBy(t *testing.T, all []*unstructured.Unstructured) (lines []string) {
	got := map[string][]string{} // scope, group and resource -> verbs
	grant := func(scope string, rules []rbacv1.PolicyRule) {
		for _, rule := range rules {
			if len(rule.NonResourceURLs) > 0 {
				t.Errorf("%s: the table does not cover nonResourceURLs: %v", scope, rule)
			}
			for _, group := range rule.APIGroups {
				if group == "" {
					group = "core"
				}
				for _, resource := range rule.Resources {
					key := strings.Join([]string{scope, group, strings.Join(append([]string{resource}, rule.ResourceNames...), ":")}, " ")
					got[key] = append(got[key], rule.Verbs...)
				}
			}
		}
	}
	for _, o := range all {
		switch o.GetKind() {
		case "ClusterRole":
			r := as[rbacv1.ClusterRole](t, o)
			if r.AggregationRule != nil || strings.Contains(fmt.Sprint(r.Labels), "aggregate-to") {
				t.Errorf("ClusterRole %s: aggregation gives rights that this table does not see", r.Name)
			}
			grant("cluster", r.Rules)
		case "Role":
			grant(o.GetNamespace(), as[rbacv1.Role](t, o).Rules)
		}
	}
	for key, verbs := range got {
		slices.Sort(verbs)
		lines = append(lines, key+" "+strings.Join(verbs, " "))
	}
	slices.Sort(lines)
	return lines
}

func expectRights(t *testing.T, table string, got []string) {
	t.Helper()
	var want []string
	for line := range strings.Lines(strings.TrimSpace(table)) {
		want = append(want, strings.Join(strings.Fields(line), " "))
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rights of the controller (-table +chart):\n%s", diff)
	}
}

// N-61: the controller may neither evict pods nor create NodeClaims.
func TestRights(t *testing.T) { expectRights(t, rights, grantedBy(t, objects(t))) }

func grantedWith(t *testing.T, values string) []string {
	t.Helper()
	all, err := render(t, values)
	if err != nil {
		t.Fatal(err)
	}
	return grantedBy(t, all)
}

// SECURITY.md says what each of these values allows.
func TestRightsOfFurtherValues(t *testing.T) {
	wider := strings.NewReplacer("pods                     get list watch", "pods create delete get list patch watch")
	toMovePods := wider.Replace(rights) + `cluster core pods/eviction create
cluster core resourcequotas list
`
	expectRights(t, toMovePods, grantedWith(t, "controller: {movePods: true}"))
	expectRights(t, toMovePods+`cluster core events list
cluster core services list
cluster elbv2.k8s.aws targetgroupbindings list
cluster eks.amazonaws.com targetgroupbindings list
cluster admissionregistration.k8s.io validatingwebhookconfigurations:tasuki-gentle-drains get patch watch
`, grantedWith(t, gentle))
	expectRights(t, `
cluster              core                 nodes                get list watch
cluster              core                 pods                 create get list patch watch
cluster              core                 pods/eviction        create
cluster              core                 resourcequotas       list
cluster              core                 events               list
cluster              core                 services             list
cluster              elbv2.k8s.aws        targetgroupbindings  list
cluster              eks.amazonaws.com    targetgroupbindings  list
cluster              policy               poddisruptionbudgets list
cluster              core                 namespaces           get list watch
cluster              apps                 deployments          get
cluster              apps                 replicasets          get
cluster              apps                 statefulsets         get
cluster              argoproj.io          rollouts             get
cluster              *                    */scale              get
cluster              core                 persistentvolumes    list
cluster              storage.k8s.io       csinodes             get
cluster              events.k8s.io        events               create patch
cluster              admissionregistration.k8s.io validatingwebhookconfigurations:tasuki-gentle-drains get patch watch
cluster              admissionregistration.k8s.io validatingadmissionpolicies:tasuki-restarts-only:tasuki-dry-runs-only:tasuki-certificates-only:tasuki-databases-only get
cluster              admissionregistration.k8s.io validatingadmissionpolicybindings:tasuki-restarts-only:tasuki-dry-runs-only:tasuki-certificates-only:tasuki-databases-only get
cluster              admissionregistration.k8s.io validatingwebhookconfigurations:tasuki-uninstall:tasuki-end-rotations:tasuki-end-hand-overs watch
node-rotation-system core                 pods                 delete
node-rotation-system core                 configmaps           create
node-rotation-system core                 configmaps:tasuki-history:tasuki-gaps:tasuki-drains:tasuki-watch get update
node-rotation-system coordination.k8s.io  leases               create get update
`, grantedWith(t, withoutKarpenter))
}

// A value changes nothing beside the one that includes it.
func TestValuesIncludeEachOther(t *testing.T) {
	for alone, together := range map[string]string{
		"controller.gentleDrains=true":     "controller.gentleDrains=true,controller.movePods=true",
		"controller.withoutKarpenter=true": "controller.withoutKarpenter=true,controller.gentleDrains=true,controller.movePods=true",
	} {
		var rendered []string
		for _, values := range []string{alone, together} {
			out, err := helm(t, "template", "charts/tasuki", "--set", "networkPolicy.enabled=true,metrics.prometheusRule.enabled=true,"+values)
			if err != nil {
				t.Fatal(err)
			}
			rendered = append(rendered, out)
		}
		if diff := cmp.Diff(rendered[0], rendered[1]); diff != "" {
			t.Errorf("%s (-alone +together):\n%s", alone, diff)
		}
	}
}

// An upgrade that grants a right must not change its policy, because the API server would go by the old text for up to a second.
func TestNoValueChangesAnAdmissionPolicy(t *testing.T) {
	for _, values := range []string{"controller: {movePods: true}", gentle, withoutKarpenter} {
		got, err := render(t, values)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"tasuki-restarts-only", "tasuki-dry-runs-only", "tasuki-certificates-only", "tasuki-databases-only"} {
			for _, what := range []string{"ValidatingAdmissionPolicy " + name, "ValidatingAdmissionPolicyBinding " + name} {
				if diff := cmp.Diff(object(t, what), find(got, what)); diff != "" {
					t.Errorf("%s with %s (-default +got):\n%s", what, values, diff)
				}
			}
		}
	}
}

// The rights go to the one ServiceAccount and to nobody else.
func TestRightsGoToTheController(t *testing.T) {
	want := []rbacv1.Subject{{Kind: "ServiceAccount", Name: "tasuki-controller", Namespace: "node-rotation-system"}}
	bound := 0
	for _, o := range objects(t) {
		if kind := o.GetKind(); kind != "ClusterRoleBinding" && kind != "RoleBinding" {
			continue
		}
		bound++
		b := as[rbacv1.ClusterRoleBinding](t, o) // the two kinds have the same form
		ref := rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: strings.TrimSuffix(o.GetKind(), "Binding"), Name: "tasuki-controller"}
		if diff := cmp.Diff(ref, b.RoleRef); diff != "" {
			t.Errorf("%s %s (-want +got):\n%s", o.GetKind(), b.Name, diff)
		}
		if diff := cmp.Diff(want, b.Subjects); diff != "" {
			t.Errorf("%s %s (-want +got):\n%s", o.GetKind(), b.Name, diff)
		}
	}
	if bound != 2 {
		t.Errorf("%d bindings, want one per role", bound)
	}
}

// The chart is exactly these objects.
func TestObjects(t *testing.T) {
	var got []string
	for _, o := range objects(t) {
		got = append(got, strings.TrimSpace(o.GetKind()+" "+o.GetNamespace()+" "+o.GetName()))
	}
	slices.Sort(got)
	want := []string{
		"ClusterRole  tasuki-controller",
		"ClusterRoleBinding  tasuki-controller",
		"CustomResourceDefinition  rotationpolicies.noderotation.io",
		"Deployment node-rotation-system tasuki-controller",
		"Namespace  node-rotation-system",
		"PodDisruptionBudget node-rotation-system tasuki-controller",
		"PriorityClass  noderotation-placeholder",
		"ResourceQuota node-rotation-system tasuki-controller",
		"Role node-rotation-system tasuki-controller",
		"RoleBinding node-rotation-system tasuki-controller",
		"Service node-rotation-system tasuki-controller",
		"ServiceAccount node-rotation-system tasuki-controller",
		"ValidatingAdmissionPolicy  tasuki-certificates-only",
		"ValidatingAdmissionPolicy  tasuki-databases-only",
		"ValidatingAdmissionPolicy  tasuki-dry-runs-only",
		"ValidatingAdmissionPolicy  tasuki-restarts-only",
		"ValidatingAdmissionPolicyBinding  tasuki-certificates-only",
		"ValidatingAdmissionPolicyBinding  tasuki-databases-only",
		"ValidatingAdmissionPolicyBinding  tasuki-dry-runs-only",
		"ValidatingAdmissionPolicyBinding  tasuki-restarts-only",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("objects (-want +chart):\n%s", diff)
	}
}

// A placeholder loses to every workload and displaces none.
func TestPlaceholderPriority(t *testing.T) {
	class := as[schedulingv1.PriorityClass](t, object(t, "PriorityClass noderotation-placeholder"))
	if class.Value != -10 || class.GlobalDefault || class.PreemptionPolicy == nil || *class.PreemptionPolicy != corev1.PreemptNever {
		t.Errorf("value %d, globalDefault %v, preemptionPolicy %v: want -10, false, Never", class.Value, class.GlobalDefault, class.PreemptionPolicy)
	}
}

func TestNamespaceIsRestricted(t *testing.T) {
	const label = "pod-security.kubernetes.io/enforce"
	if got := object(t, "Namespace node-rotation-system").GetLabels()[label]; got != "restricted" {
		t.Errorf("%s is %q, want restricted", label, got)
	}
}
