package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
	"github.com/tasuki-io/tasuki/test/lab"
)

// A quota makes an upgrade fail at the Service of the webhook, after the roles and before the admission policies.
func TestNoRightWithoutItsPolicy(t *testing.T) {
	tier.Declare(t, tier.CI)
	const ns = lab.ControllerNamespace
	const upgrade = "helm upgrade tasuki charts/tasuki -n " + ns + " --reset-then-reuse-values --set controller.movePods=true,controller.gentleDrains=true"
	const createPod = "kubectl --as " + lab.ControllerUser + " -n kube-system run extra --image example.test/idle:1"
	i := newInstaller(t)
	i.installRelease("d492a874")
	i.run("kubectl -n %s create quota objects --hard services=1", ns)
	i.await("kubectl get quota objects -n "+ns, "1/1", true)
	if _, err := i.try(upgrade); err == nil {
		t.Fatal("the upgrade has not failed")
	}
	if out, _ := i.try(createPod); !strings.Contains(out, "cannot create resource") {
		t.Fatalf("after a failed upgrade: %s", out)
	}

	i.run("kubectl -n %s delete quota objects", ns)
	i.run(upgrade)
	i.await(createPod, "only as a dry run", true)
	const alarm = "tasuki-dry-runs-only"
	i.await("tasuki status", alarm, false)
	i.run("kubectl delete validatingadmissionpolicybinding " + alarm)
	i.await("tasuki status", alarm, true)
	i.run("kubectl apply -f %s", i.file(`---
{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: other}, spec: {limits: {cpu: "0"},
  template: {spec: {requirements: [], nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}}}}}`))
	i.await("tasuki status -o json", "RightWithoutPolicy", true)
	i.await("tasuki status -o json", `"needsPerson": true`, true)

	// The README says that an upgrade ends "Stop everything".
	i.run("kubectl delete validatingwebhookconfiguration tasuki-gentle-drains")
	i.run(upgrade)
	i.run("kubectl get validatingwebhookconfiguration tasuki-gentle-drains")
}

const bindingsHaveOwners = `---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: bindings-have-owners}, spec: {
  matchConstraints: {resourceRules: [{apiGroups: [rbac.authorization.k8s.io], apiVersions: [v1], operations: [CREATE], resources: [clusterrolebindings]}]},
  validations: [{expression: 'object.metadata.?labels.owner.hasValue()', reason: Forbidden}]}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: bindings-have-owners}, spec: {
  policyName: bindings-have-owners, validationActions: [Deny]}}
---
{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: api, labels: {workload: api}}, spec: {limits: {cpu: "0"},
  template: {spec: {requirements: [], nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}}}}}`

// The upgrade fails after it has narrowed the old ClusterRole. The steps of the manual keep the rights. Without them, the commands name the
// rights, although no controller does.
func TestFailedUpgradeKeepsTheRights(t *testing.T) {
	tier.Declare(t, tier.Long)
	i := newInstaller(t)
	i.installRelease("863c0d51", "--set controller.movePods=true,controller.gentleDrains=true")
	page, err := os.ReadFile("../../docs/reference/older-releases.md")
	steps := regexp.MustCompile(`(?m)^    kubectl .* tasuki-upgrade.*$`).FindAllString(string(page), -1)
	if len(steps) < 2 {
		t.Fatalf("the manual has the steps %q: %v", steps, err)
	}
	before, after := steps[:len(steps)-1], steps[len(steps)-1]
	shell := kit.Command(t, "sh", "-ec", strings.Join(before, "\n"))
	shell.Env = append(os.Environ(), "KUBECONFIG="+i.lab.Kubeconfig())
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	i.run("kubectl apply -f %s", i.file(bindingsHaveOwners))
	i.await("kubectl create clusterrolebinding probe --clusterrole view --dry-run=server", "bindings-have-owners", true)
	if _, err := i.try("helm upgrade tasuki charts/tasuki -n %s --reset-then-reuse-values", lab.ControllerNamespace); err == nil {
		t.Fatal("the upgrade has not failed")
	}
	for _, verb := range []string{"patch", "create"} {
		i.run("kubectl auth can-i %s pods -A --as %s", verb, lab.ControllerUser)
	}
	const alarm = "not allowed to patch pods, create pods"
	i.await("tasuki status -o json", alarm, false)
	i.run("%s", after)
	i.await("tasuki plan -o json", alarm, true)
	i.await("tasuki status -o json", alarm, true)
}
