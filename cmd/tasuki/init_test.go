package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	_ "github.com/tasuki-io/tasuki/internal/test/seeded"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// runOnText runs a command for the objects of a text, as of 2026-12-01.
func runOnText(t *testing.T, objects string, args ...string) (code int, stdout, stderr string) {
	var out, errs strings.Builder
	code = run(t.Context(), append(inFull(args...), "--at", "2026-12-01T00:00:00Z", "-f", "-"), strings.NewReader(objects), &out, &errs)
	return code, out.String(), errs.String()
}

// poolWithNodes returns a NodePool with NodeClaims of these ages in hours.
func poolWithNodes(name, spec, template string, ages []int) string {
	template = "{requirements: [], nodeClassRef: {group: a.b, kind: C, name: d}, " + template + "}"
	text := fmt.Sprintf("{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: %q}, spec: {template: {spec: %s}, %s}}\n---\n", name, template, spec)
	for i, age := range ages {
		text += fmt.Sprintf("{apiVersion: karpenter.sh/v1, kind: NodeClaim, metadata: {name: %s-n%d, uid: u, creationTimestamp: %q, labels: {karpenter.sh/nodepool: %[1]q}}, spec: %[4]s}\n---\n",
			name, i, time.Date(2026, 12, 1, -age, 0, 0, 0, time.UTC).Format(time.RFC3339), template)
	}
	return text
}

const wideBudget = `disruption: {consolidateAfter: 1m, budgets: [{nodes: "50%"}]}`

var advisedWindow = regexp.MustCompile(`smallest change that works is --window "(.*)"`)

// The CustomResourceDefinition accepts what init prints, its plan has no fatal finding, and a random other policy loses no fewer
// nodes. If init refuses the hours, the hours that it names work.
func TestInitPrintsAGoodPolicy(t *testing.T) {
	tier.Declare(t, tier.CI)
	rapid.Check(t, func(r *rapid.T) {
		oneOf := func(what string, values ...string) string { return rapid.SampledFrom(values).Draw(r, what) }
		life := rapid.SampledFrom([]int{720, 336, 168, 480}).Draw(r, "expireAfter")
		ages := slices.Repeat(rapid.SliceOfN(rapid.IntRange(0, life-1), 0, 3).Draw(r, "ages"), rapid.IntRange(1, 3).Draw(r, "born together"))
		objects := poolWithNodes(oneOf("name", "web", "on", "123"), oneOf("spec", "", wideBudget, "replicas: 3"),
			fmt.Sprintf("expireAfter: %dh, %s", life, oneOf("grace", "", "terminationGracePeriod: 24h")), ages)
		zone := oneOf("zone", "Asia/Tokyo", "Europe/Berlin", "UTC")
		hours := oneOf("days", "sat", "Wed,Sat", "Mon-Fri", "daily") + " " + oneOf("hours", "3:00-3:20", "02:00-06:00", "23-0:10", "0-24")
		code, policy, notes := runOnText(t, objects, "init", "--timezone", zone, "--window", hours)
		if m := advisedWindow.FindStringSubmatch(notes); code == exitPlanFatal && m != nil {
			args := []string{"init", "--timezone", zone}
			for hours := range strings.SplitSeq(m[1], `" --window "`) {
				args = append(args, "--window", hours)
			}
			code, policy, notes = runOnText(t, objects, args...)
		}
		if code != exitOK && code != exitPlanLoses {
			r.Fatalf("exit code %d: %s", code, notes)
		}
		plan := func(policy string) (fatal bool, lost int) {
			_, out, errs := runOnText(t, objects+policy, "plan", "-o", "json")
			var plans []report.Plan
			if err := json.Unmarshal([]byte(out), &plans); err != nil || plans[0].Policy == nil {
				r.Fatalf("%s\n%s", errs, policy)
			}
			_, lost = plans[0].CountTurns()
			return plans[0].HasFatalFinding(), lost
		}
		fatal, lost := plan(policy)
		if fatal || lost > 0 && code == exitOK {
			r.Fatalf("fatal %t, %d lost:\n%s", fatal, lost, policy)
		}
		if lost == 0 {
			return
		}
		other, _, _ := strings.Cut(policy, "  minRotationChances")
		other += fmt.Sprintf("  minRotationChances: %s\n  surge: {maxUnavailable: %s, cooldownAfter: %s}\n", oneOf("chances", "1", "2", "4"), oneOf("group", "20", "4", "1"), oneOf("cooldown", "0s", "3m"))
		if _, fewer := plan(other); fewer < lost {
			r.Fatalf("%d lost with\n%s\nbut %d with\n%s", lost, policy, fewer, other)
		}
	})
}

func TestInitAdvisesTwoWindowsADay(t *testing.T) {
	_, _, notes := runOnText(t, poolWithNodes("web", "", "expireAfter: 24h", nil), "init", "--timezone", "UTC", "--window", "Sat 2-6")
	if !strings.Contains(notes, `--window "daily 02:00-06:00" --window "daily 14:00-18:00"`) {
		t.Error(notes)
	}
}

func TestInitForCrowdedWindows(t *testing.T) {
	tier.Declare(t, tier.CI)
	pool := func(name, spec string, nodes int) string {
		return poolWithNodes(name, spec, "expireAfter: 336h", slices.Repeat([]int{100}, nodes))
	}
	var many string
	for i := range 6 {
		many += pool(fmt.Sprint("p", i), wideBudget, 3)
	}
	for name, c := range map[string]struct {
		objects, want string
		code          int
	}{
		"a small pool":                   {pool("web", "", 2), `maxUnavailable: 1 `, exitOK},
		"a larger group":                 {pool("web", wideBudget, 8), `maxUnavailable: 3 `, exitOK},
		"a group that keeps up":          {pool("web", wideBudget, 9), `maxUnavailable: 4 `, exitOK},
		"pools that wait for each other": {many, `"p0", .*"p5".*maxUnavailable: 2 `, exitOK},
		"a budget that allows no group":  {pool("web", "", 7), `--window "Sat 02:00-04:00".*budgets allow 2 nodes`, exitPlanLoses},
	} {
		code, policy, notes := runOnText(t, c.objects, "init", "--timezone", "UTC", "--window", "Sat 2-3")
		planned, _, _ := runOnText(t, c.objects+policy, "plan")
		if code != c.code || planned != c.code || !regexp.MustCompile("(?s)"+c.want).MatchString(policy+notes) {
			t.Errorf("%s: init ends with %d and plan with %d:\n%s%s", name, code, planned, policy, notes)
		}
	}
}

// init works on a cluster that does not know RotationPolicies yet.
func TestInitBeforeInstall(t *testing.T) {
	kind := resources["rotationpolicies"]
	delete(resources, "rotationpolicies")
	t.Cleanup(func() { resources["rotationpolicies"] = kind })
	var out strings.Builder
	args := []string{"init", "--window", "Sat 2-6", "--timezone", "UTC", "--kubeconfig", serveFile(t, "../../examples/nodepool.yaml")}
	if code := run(t.Context(), args, nil, &out, &out); code != exitOK || !strings.Contains(out.String(), `names: ["api"]`) {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
