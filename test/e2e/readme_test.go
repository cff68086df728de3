package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
)

// The commands of README.md write, preview and apply a policy, and freeze and unfreeze all NodePools. Those of the documents that only
// look work, too.
func TestReadme(t *testing.T) {
	if _, err := exec.LookPath("kubectl"); err != nil {
		t.Skip("there is no kubectl")
	}
	c := useExclusiveCluster(t)
	p := newPool(t, c, "api", withoutDisruption, withExpiry("336h"))
	p.deploy("web", 1, cpu("1"))
	p.waitSettled(1, 1)

	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile(`(?m)^    ((?:kubectl|bin/tasuki) .*)$`).FindAllStringSubmatch(string(readme), -1)
	if len(commands) < 6 {
		t.Fatalf("README.md has %d commands", len(commands))
	}
	dir := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", filepath.Join(dir, "bin", "tasuki"), "../../cmd/tasuki").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	run := func(command string) {
		cmd := exec.Command("bash", "-o", "pipefail", "-c", command)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "KUBECONFIG="+c.lab.Kubeconfig())
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}
	for _, command := range commands {
		run(strings.Replace(command[1], "try NODEPOOL", "try api --dry-run", 1)) // test/journey runs the trial
		_, frozen := p.getNodePool().Annotations[freezeUntil]
		if want := strings.HasSuffix(command[1], "freeze=2099-01-01T00:00:00Z"); frozen != want {
			t.Errorf("after %s the NodePool is frozen: %t", command[1], frozen)
		}
	}
	documents, err := filepath.Glob("../../docs/nodes/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range documents { // the commands that only look
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, command := range regexp.MustCompile(`(?m)^ {4,}(kubectl get [^|#>\n]*)`).FindAllStringSubmatch(string(text), -1) {
			run(command[1])
		}
	}
	var policies v1alpha1.RotationPolicyList
	p.list(&policies)
	if len(policies.Items) != 1 {
		t.Errorf("there are %d policies", len(policies.Items))
	}
	for i := range policies.Items {
		p.delete(&policies.Items[i])
	}
}
