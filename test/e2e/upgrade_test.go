package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/charts"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/programs"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// installer is a person with helm, kubectl and tasuki, on a cluster that has no tasuki yet.
type installer struct {
	*testing.T
	lab     *lab.Lab
	program string
}

func newInstaller(t *testing.T, apiServerArgs ...string) installer {
	if _, err := exec.LookPath("kubectl"); err != nil {
		t.Skip("there is no kubectl")
	}
	t.Parallel()
	l := kit.New(t, kit.Options{Lab: lab.Options{APIServerArgs: apiServerArgs}, WithoutTasuki: true}).Lab
	program, err := programs.Tasuki()
	if err != nil {
		t.Fatal(err)
	}
	return installer{t, l, program}
}

// try runs a command line in the root of the source tree.
func (i installer) try(format string, args ...any) (string, error) {
	words := append(strings.Fields(fmt.Sprintf(format, args...)), "--kubeconfig", i.lab.Kubeconfig())
	if words[0] == "helm" {
		return charts.Tool("../..", "helm", words[1:]...)
	}
	cmd := kit.Command(i.T, strings.Replace(words[0], "tasuki", i.program, 1), words[1:]...)
	cmd.Dir = "../.."
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (i installer) run(format string, args ...any) string {
	i.Helper()
	out, err := i.try(format, args...)
	if err != nil {
		i.Fatalf("%s: %v\n%s", fmt.Sprintf(format, args...), err, out)
	}
	return out
}

// await repeats a command until its output has the text, or no longer has it.
func (i installer) await(command, text string, has bool) {
	i.Helper()
	for end := time.Now().Add(4 * time.Minute); ; time.Sleep(2 * time.Second) {
		out, _ := i.try("%s", command)
		if strings.Contains(out, text) == has {
			return
		}
		if time.Now().After(end) {
			i.Fatalf("%s: it has %q: %t\n%s", command, text, !has, out)
		}
	}
}

// file returns the name of a file with the text. YAML must not begin with "{", because kubectl 1.32 takes that for JSON.
func (i installer) file(text string) string {
	name := filepath.Join(i.TempDir(), "file.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		i.Fatal(err)
	}
	return name
}

// follow runs the commands in a section of the manual that begin with one of the words.
func (i installer) follow(section, words string) {
	i.Helper()
	page, err := os.ReadFile("../../docs/nodes/install.md")
	_, text, _ := strings.Cut(string(page), "\n## "+section+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	commands := regexp.MustCompile(`(?m)^    ((?:`+words+`) .*)$`).FindAllStringSubmatch(text, -1)
	if len(commands) < 2 {
		i.Fatalf("the section %s has %d commands: %v", section, len(commands), err)
	}
	for _, command := range commands {
		i.run("%s", command[1])
	}
}

func (i installer) installRelease(commit string, flags ...string) {
	if err := exec.Command("git", "cat-file", "-e", commit).Run(); err != nil {
		i.Skipf("this checkout lacks commit %s: run git fetch --unshallow", commit)
	}
	dir := i.TempDir()
	if out, err := exec.Command("sh", "-ec", `git -C ../.. archive "$1" charts/tasuki | tar -x -C "$2"`, "sh", commit, dir).CombinedOutput(); err != nil {
		i.Fatalf("%v\n%s", err, out)
	}
	i.run("helm install tasuki %s/charts/tasuki -n %s --create-namespace %s", dir, lab.ControllerNamespace, strings.Join(flags, " "))
	i.run("kubectl wait --for condition=Established crd/rotationpolicies.noderotation.io")
	i.run("kubectl apply -f %s", i.file(`---
{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: api}, spec: {
  nodePoolSelector: {matchLabels: {workload: api}}, maintenanceWindows: [{timezone: UTC, days: [Mon], start: "02:00", end: "02:30"}]}}`))
}

const pacedValues = `
policies:
  shop:
    nodePoolSelector: {matchLabels: {workload: shop}}
    maintenanceWindows: [{timezone: UTC, days: [Mon], start: "00:00", end: "05:00"}]
    surge: {pacedDrain: {enabled: true}}
`

// lastRelease is the only one from which an upgrade has to work.
const lastRelease = "582d1acf"

func TestManualUpgradesTheLastRelease(t *testing.T) {
	tier.Declare(t, tier.CI)
	i := newInstaller(t)
	i.installRelease(lastRelease)
	i.follow("Upgrade", "kubectl|helm")
	i.run("helm upgrade tasuki charts/tasuki -n %s --reset-then-reuse-values -f %s", lab.ControllerNamespace, i.file(pacedValues))
	const unsetAndOn = `{"timeout":"30m"} {"enabled":true,"timeout":"30m"}`
	if got := i.run("kubectl get rotationpolicies -o jsonpath={.items[*].spec.surge.pacedDrain}"); got != unsetAndOn {
		t.Errorf("the old and the new policy have this pacedDrain: %s", got)
	}
	if got := i.run("kubectl get deployment tasuki-controller -n %s -o jsonpath={..image}", lab.ControllerNamespace); !strings.HasSuffix(got, ":NEW_TAG") {
		t.Errorf("the image is %s", got)
	}
	i.follow("Uninstall", "kubectl delete rotationpolicies|helm|kubectl delete crd")
}

// Somebody upgrades without the CRD, and later takes a right away. No window is open.
func TestIncompleteInstallationIsNamed(t *testing.T) {
	tier.Declare(t, tier.Long)
	i := newInstaller(t)
	i.installRelease("b699267")
	const old = "the CRD rotationpolicies.noderotation.io is older than this release"
	_, err := i.try("helm upgrade tasuki charts/tasuki -n %s --server-side=false -f %s", lab.ControllerNamespace, i.file(pacedValues)) // as Helm 3
	if !strings.Contains(fmt.Sprint(err), ".spec.surge.pacedDrain: field not declared in schema of the installed CRD") {
		t.Errorf("the upgrade would drop a setting, and ends with: %v", err)
	}
	i.run("helm upgrade tasuki charts/tasuki -n %s", lab.ControllerNamespace)
	i.run("kubectl apply -f %s", i.file(`---
{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: api, labels: {workload: api}}, spec: {limits: {cpu: "0"},
  template: {spec: {requirements: [], nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}}}}}`))
	if err := i.lab.BuildController(ctx); err != nil {
		t.Fatal(err)
	}
	controller, err := i.lab.StartController(ctx, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(controller.Stop)
	const conditions = "kubectl get rotationpolicy api -o jsonpath={..message}"
	i.await(conditions, old, true)
	i.await("tasuki status", "and drops spec.moveInWindow, spec.finishJobs, spec.surge.pacedDrain", true)

	i.run("kubectl apply --server-side --force-conflicts -f charts/tasuki/crds")
	role := i.run("kubectl get clusterrole %s -o yaml", lab.ControllerAccount)
	i.run("kubectl replace -f %s", i.file(strings.Replace(role, "- poddisruptionbudgets", "- nothing", 1)))
	i.await("tasuki plan --all", "not allowed to list poddisruptionbudgets", true)
	i.await(conditions, old, false)
	i.await("tasuki status", old, false)
}
