package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// A quota makes an upgrade fail at the Service of the webhook, after the roles and before the admission policies.
func TestNoRightWithoutItsPolicy(t *testing.T) {
	tier.Declare(t, tier.CI)
	const ns = lab.ControllerNamespace
	const upgrade = "helm upgrade tasuki charts/tasuki -n " + ns + " --reset-then-reuse-values --set controller.gentleDrains=true"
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
	i.await("tasuki status --all", alarm, false)
	i.run("kubectl delete validatingadmissionpolicybinding " + alarm)
	i.await("tasuki status --all", alarm, true)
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

// The installer may do everything but write one kind of the admission policies.
func TestFirstInstallationGrantsNoRightWithoutItsPolicy(t *testing.T) {
	tier.Declare(t, tier.CI)
	const release = " -n " + lab.ControllerNamespace
	const install = "helm install tasuki charts/tasuki --create-namespace --set controller.gentleDrains=true" + release
	i := newInstaller(t)
	i.run("kubectl create clusterrolebinding installer --clusterrole installer --user installer")
	for refused, allowed := range map[string]string{
		"validatingadmissionpolicies":       "validatingadmissionpolicybindings",
		"validatingadmissionpolicybindings": "validatingadmissionpolicies",
	} {
		i.run("kubectl apply -f %s", i.file(`---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: installer}, rules: [
  {apiGroups: ["*"], resources: ["*"], verbs: [get, list, watch, delete]},
  {apiGroups: ["", apps, policy, scheduling.k8s.io, rbac.authorization.k8s.io, apiextensions.k8s.io], resources: ["*"], verbs: ["*"]},
  {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations, `+allowed+`], verbs: ["*"]}]}`))
		i.await("kubectl --as installer auth can-i patch "+allowed, "yes", true)
		if _, err := i.try("%s --kube-as-user installer", install); !strings.Contains(fmt.Sprint(err), `resource "`+refused+`"`) {
			t.Fatalf("without the right to write %s, the installation ends with: %v", refused, err)
		}
		if bindings := i.run("kubectl get clusterrolebindings -l app.kubernetes.io/name=tasuki -o name"); strings.Contains(bindings, "-only") {
			t.Errorf("without the right to write %s, the installation has granted:\n%s", refused, bindings)
		}
		i.run("helm uninstall tasuki" + release)
	}
	i.run(install)
	if all := i.run("kubectl get validatingadmissionpolicies,validatingadmissionpolicybindings -o name"); strings.Count(all, "/tasuki-") != 8 {
		t.Errorf("want four policies with their bindings, and nothing else:\n%s", all)
	}
}
