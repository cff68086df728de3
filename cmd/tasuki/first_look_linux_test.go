package main

import (
	"strings"
	"testing"
)

func TestStepOneBeginsWithTheNumbers(t *testing.T) {
	pool, _, _ := strings.Cut(readmePlatform(t), "---\napiVersion: noderotation")
	workloads := renamed(app("Deployment", 2)+budgetOfApp("maxUnavailable: 1"), "sound")
	for _, name := range []string{"a", "b"} {
		workloads += renamed(app("Deployment", 1), "single-"+name) + renamed(app("Deployment", 2), "pair-"+name) + renamed(app("StatefulSet", 1), "store-"+name)
	}
	workloads += renamed(withoutTurns(2), "opted-out") + renamed(unheld(app("StatefulSet", 1)), "exempt")
	_, kubeconfig := serveRunning(t, pool+nodeOfWeb+workloads)
	lines := inColumns(t, 80, false, "plan", "--kubeconfig", kubeconfig)
	screen := strings.Join(lines, "\n")
	const want = "Karpenter can interrupt 8 of your 9 workloads at any hour. Installing tasuki protects 6. Of the rest, 1 needs a budget, and 1 a label."
	if !strings.HasPrefix(unfolded(screen), want) || lines[len(lines)-1] != "Next: step 2 of the README." || len(lines) > 20 || !matches("Protects +Deployment default/pair-a", screen) || matches("placeholder|proof|tasuki: ", screen) || !matches("would keep 1 of today's 1 node", screen) {
		t.Errorf("want a short screen that begins with %q, got:\n%s", want, screen)
	}
}

func TestScreenWithoutKarpenterHasTheNextStep(t *testing.T) {
	removeResources(t, "nodepools", "nodeclaims")
	workloads := nodeGroup + app("Deployment", 1) + renamed(withoutTurns(2), "pair")
	_, before := serveRunning(t, workloads)
	for kubeconfig, want := range map[string]string{
		before: `Next: docs/nodes/other-nodes.md.\z`,
		serveInstalled(t, workloads+chartWithoutKarpenter): `To do 1. Deployment default/pair: .* Owner: Add a PodDisruptionBudget with maxUnavailable: 1.`,
	} {
		for _, command := range []string{"plan", "status"} {
			out := strings.Join(inColumns(t, 80, false, command, "--kubeconfig", kubeconfig), "\n")
			if !matches(want, unfolded(out)) || matches(ofKarpenter, out) {
				t.Errorf("%s lacks %q:\n%s", command, want, out)
			}
		}
	}
}

// One pod that blocks its node can expose a whole pool. The numbers alone would then say that tasuki protects nothing.
func TestStepOneNamesTheWorkloadThatExposesOthers(t *testing.T) {
	pool, _, _ := strings.Cut(readmePlatform(t), "---\napiVersion: noderotation")
	blocker := renamed(app("Deployment", 2)+budgetOfApp("maxUnavailable: 0"), "worker")
	const hint = `can still interrupt 1 of the protected ones.* 1\. PodDisruptionBudget default/worker blocks the drain of its node\..* Clears 2 workloads`
	for neighbour, wantHint := range map[string]bool{
		app("Deployment", 1, "strategy: {type: Recreate}"): true,
		app("Deployment", 1):  false, // its nodes come quickly, so it is also handed over when one expires
		app("StatefulSet", 1): true,
		"":                    false,
	} {
		_, kubeconfig := serveRunning(t, pool+nodeOfWeb+blocker+neighbour)
		screen := strings.Join(inColumns(t, 80, false, "plan", "--kubeconfig", kubeconfig), "\n")
		if matches(hint, unfolded(screen)) != wantHint {
			t.Errorf("want the hint %q: %t, got:\n%s", hint, wantHint, screen)
		}
	}
}
