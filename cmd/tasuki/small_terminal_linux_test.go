package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// manyApps returns nine workloads of each of three kinds. Two of the kinds need a change.
func manyApps() (objects string) {
	for i := range 9 {
		objects += renamed(unheld(app("StatefulSet", 1)), fmt.Sprint("database-", i))
		objects += renamed(withoutTurns(2), fmt.Sprint("pair-", i))
		objects += renamed(app("Deployment", 1), fmt.Sprint("single-", i))
	}
	return objects
}

// N-542
func TestSmallTerminalHasTheVerdictsAndTheFirstTask(t *testing.T) {
	save := func(objects string) string {
		file := filepath.Join(t.TempDir(), "a.yaml")
		if err := os.WriteFile(file, []byte(objects), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	on := func(objects string) string { return " --kubeconfig " + serveCluster(t, objects) }
	policy, _, _ := strings.Cut(manyPools(1), "---")
	troubled := on(troubledPool(t, "api", "node"))
	for line, want := range map[string]string{
		"plan" + on(manyPools(0)):                          `Karpenter can interrupt 10 of your 10 workloads.* Next: step 2`,
		"plan --policy " + save(policy) + on(manyPools(0)): `Every node is replaced.* Drains can interrupt.* Next: run kubectl apply -f`,
		"plan" + on(manyPools(10)):                         `Every node is replaced.* Drains can interrupt.* To do 1\. `,
		"status" + on(manyPools(10)):                       `Every node is replaced.* Drains can interrupt.* To do 1\. `,
		"plan" + troubled:                                  `will expire.* To do 1\. .*api`,
		"status" + troubled:                                `will expire.* To do 1\. .*api`,
		"plan -f " + save(manyApps()):                      `Drains can interrupt 18 of 27.* Deployment \S*pair-0, .* and 6 more: .* Add a PodDisruptionBudget`,
		"plan -f " + save(app("Deployment", 1)):            `\ADrains can interrupt none`,
	} {
		const rowsAbovePrompt = 23
		rows := inColumns(t, 80, false, strings.Fields(line)...)
		visible := strings.Join(rows[max(0, len(rows)-rowsAbovePrompt):], "\n")
		if !matches(want, strings.Join(strings.Fields(visible), " ")) {
			t.Errorf("tasuki %s: want %q in:\n%s", line, want, visible)
		}
	}
}

func TestLogOfACheckHasOneWorkloadToALine(t *testing.T) {
	const twoInALine = `(database|pair|single)-\d[^\n]*(database|pair|single)-\d`
	out, _ := planAtScreenTime(t, manyApps(), "-f", "-", "--fail-on-gaps")
	if strings.Count(out, "; at stdin:") != 18 || matches("single-", out) || !matches(`pair-8: .*database-8: .*No change is needed for 9 `, out) {
		t.Errorf("want a line for each change, and a count of the rest:\n%s", out)
	}
	_, out = runCase(t, manyApps(), "plan --all")
	if matches(twoInALine, out) || strings.Count(out, "single-") != 9 {
		t.Errorf("want a line for each workload:\n%s", out)
	}
}
