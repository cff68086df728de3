package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
)

// onePool describes a cluster with the NodePool api and its NodeClaim api-a.
type onePool struct {
	annotations string // of the NodePool
	life, age   string // of the NodeClaim
	policy      string // further fields
}

func (c onePool) String() string {
	return instants(fmt.Sprintf(`
{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: api}, spec: {nodePoolSelector: {names: [api]}, minRotationChances: 2, %s
  maintenanceWindows: [{timezone: UTC, days: [DAY(3)], start: "02:00", end: "06:00"}],
  surge: {readyTimeout: 15m, cooldownAfter: 10m, retryBackoff: 30m, matchNodeRequirements: {required: [topology.kubernetes.io/zone]}}}}
---
{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: api, annotations: {%s}}, spec: {template: {spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: []}}}}
---
{apiVersion: karpenter.sh/v1, kind: NodeClaim, metadata: {name: api-a, labels: {karpenter.sh/nodepool: api}, creationTimestamp: "AGO(%s)"},
  spec: {expireAfter: %s, terminationGracePeriod: 1h, requirements: []},
  status: {nodeName: node-a, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "AGO(1h)"}]}}
---
{apiVersion: v1, kind: Node, metadata: {name: node-a, labels: {karpenter.sh/nodepool: api}}, status: {conditions: [{type: Ready, status: "True"}]}}
`, c.policy, c.annotations, c.age, c.life))
}

// ask runs a command on a cluster, and returns all that it prints.
func ask(t *testing.T, kubeconfig, line string) (string, int) {
	var out bytes.Buffer
	code := run(t.Context(), append(inFull(strings.Fields(line)...), "--kubeconfig", kubeconfig), nil, &out, &out)
	return out.String(), code
}

func serveCluster(t *testing.T, objects string) (kubeconfig string) {
	server, kubeconfig, err := newAPIServer(t.TempDir(), "# not JSON\n"+objects)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return kubeconfig
}

// Each remedy in the table of reasons that changes the cluster with a command ends its problem.
func TestRemediesWork(t *testing.T) {
	exclusion := fmt.Sprintf(`exclude: [{from: "%.10s", to: "%.10s"}],`, instants("AGO(24h)"), instants("AGO(-120h)"))
	problems := map[reason.Code]struct {
		cluster          fmt.Stringer
		command, symptom string
	}{
		reason.Frozen:               {onePool{`noderotation.io/not-recovered: "web is down"`, "720h", "600h", ""}, "plan", "needs a person"},
		reason.Never:                {onePool{"", "Never", "600h", ""}, "explain node api-a", "neverExpires"},
		reason.ExpiresBeforeWindow:  {onePool{"", "720h", "700h", ""}, "plan", "LOST: expiresBeforeWindow"},
		reason.NoWindowBeforeExpiry: {onePool{"", "720h", "620h", exclusion}, "plan", "LOST"},
		reason.SuspectImage:         {poolWithSuspectImage{onePool{"", "720h", "100h", ""}}, "plan", "is suspect"},
		reason.ShortLead:            {onePool{"", "24h", "2h", ""}, "plan", "LOST"},
	}
	command := regexp.MustCompile(`tasuki ((?:rotate|unfreeze|freeze|cleanup)\b(?: api(?:-a)?| --\w+)*)`)
	for _, row := range reason.Table() {
		remedy := command.FindStringSubmatch(row.Code.Remedy("api", "api-a"))
		if remedy == nil {
			continue
		}
		t.Run(string(row.Code), func(t *testing.T) {
			p, known := problems[row.Code]
			if !known {
				t.Fatalf("no cluster has the problem that tasuki %s is to end", remedy[1])
			}
			kubeconfig := serveCluster(t, p.cluster.String())
			if out, _ := ask(t, kubeconfig, p.command); !strings.Contains(out, p.symptom) || !strings.Contains(out, string(row.Code)) {
				t.Fatalf("tasuki %s does not show the problem:\n%s", p.command, out)
			}
			if out, code := ask(t, kubeconfig, remedy[1]); code != exitOK {
				t.Fatalf("tasuki %s: exit code %d:\n%s", remedy[1], code, out)
			}
			if out, code := ask(t, kubeconfig, p.command); strings.Contains(out, p.symptom) || code != exitOK {
				t.Errorf("after tasuki %s, the exit code is %d:\n%s", remedy[1], code, out)
			}
		})
	}
}

// Each setting that a remedy names ends its problem, and brings no worse one. The values are taken from the remedy.
func TestRemediesThatAreSettingsWork(t *testing.T) {
	const windows = `end: "06:00"}`
	policy := func(field string) []string { return []string{windows, windows + "\n  " + field} }
	pool := func(field string) []string {
		return []string{"  template:\n    spec", "  " + field + "\n  template:\n    spec"}
	}
	weekly, monthly, single := caseFile(t, "weekly"), caseFile(t, "recreate"), caseFile(t, "single_replica")
	crowded := strings.ReplaceAll(poolWithNodes("web", wideBudget, monthLong, make([]int, 8)), "2026-12-01", "2027-01-20") +
		"apiVersion: noderotation.io/v1alpha1\nkind: RotationPolicy\nmetadata: {name: web}\nspec:\n  nodePoolSelector: {}\n  maintenanceWindows:\n  - {timezone: UTC, days: [Sat], start: \"05:30\", " + windows
	exempt := edited(t, single, policy("surge: {restartSingleReplicas: {enabled: false}}")...)
	twoBudgets := edited(t, single, "minAvailable", "maxUnavailable") +
		"---\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: all, namespace: shop}, spec: {maxUnavailable: 1, selector: {}}}\n"
	crashing := edited(t, single, "spec: {minAvailable", "status: {desiredHealthy: 1, expectedPods: 1}\nspec: {minAvailable",
		"spec: {nodeName", "status: {phase: Running, conditions: [{type: Ready, status: 'False'}], containerStatuses: [{name: c, state: {waiting: {reason: CrashLoopBackOff}}}]}\nspec: {nodeName")
	for _, c := range []struct {
		cause           reason.Code
		objects, remedy string
		edits           []string // $1 and $2 are the groups of the remedy
	}{
		{reason.KBelowTwo, weekly, `raise expireAfter to (\w+) .*set minRotationChances to (\d)`, []string{"168h", "$1", "Chances: 1", "Chances: $2"}},
		{reason.KBelowTwo, edited(t, weekly, "168h", "720h"), `^set minRotationChances to (\d)$`, []string{"Chances: 1", "Chances: $1"}},
		{reason.AVeryAggressive, weekly, `raise expireAfter to (\w+)`, []string{"168h", "$1"}},
		{reason.ANonPositive, edited(t, weekly, "Chances: 1", "Chances: 2"), `raise expireAfter to (\w+)`, []string{"168h", "$1"}},
		{reason.ANonPositive, edited(t, monthly, "Period: 1h", "Period: 600h"), `lower terminationGracePeriod to at most (\w+)`, []string{"600h", "$1"}},
		{reason.OverrideGBelowOne, edited(t, monthly, policy("ageThreshold: 700h")...), `ageThreshold to at most (\w+)`, []string{"700h", "$1"}},
		{reason.OverrideGBelowK, edited(t, monthly, policy("ageThreshold: 600h")...), `set ageThreshold to (auto)`, []string{"600h", "$1"}},
		{reason.StaticNodePool, edited(t, monthly, pool("replicas: 1")...), `surge.mode to (\w+)`, policy("surge: {mode: $1}")},
		{reason.InsufficientHeadroom, edited(t, monthly, pool("limits: {nodes: 1}")...), `surge.mode to (\w+)`, policy("surge: {mode: $1}")},
		{reason.DisruptionBudget, edited(t, monthly, pool(`disruption: {budgets: [{nodes: "0"}]}`)...), `set (reasons: \[.*\])`, []string{`"0"`, `"0", $1`}},
		{reason.GapLongerThanLife, edited(t, monthly, policy("exclude: [{from: 2027-03-01, to: 2027-04-05}]")...), `raise expireAfter to (\w+)`, []string{"720h", "$1"}},
		{reason.OutOfWindow, crowded, `surge.(maxUnavailable: \d+), 0 nodes`, policy("surge: {$1}")},
		{reason.DrainBlocked, exempt + withMovePods, `set surge.(restartSingleReplicas).enabled`, []string{"$1: {enabled: false}", "$1: {enabled: true}"}},
		{reason.DrainBlocked, twoBudgets, `narrow PodDisruptionBudgets`, []string{"selector: {}", "selector: {matchLabels: {app: other}}"}},
		{reason.DrainBlocked, crashing, `set its (\w+) to (\w+)`, []string{"{minAvailable", "{$1: $2, minAvailable"}},
		{reason.DrainBlocked, single, `let the budget allow one eviction`, []string{"minAvailable", "maxUnavailable"}},
		{reason.DrainBlocked, caseFile(t, "job", "3600", "2592000"), `set surge.(forceBlockedNodes).enabled`, []string{"surge: {", "surge: {$1: {enabled: true}, "}},
	} {
		before := problemsOf(t, c.objects)
		i, remedy := slices.IndexFunc(before, func(p explain.Problem) bool { return p.Cause == c.cause }), regexp.MustCompile(c.remedy)
		if i < 0 || !remedy.MatchString(before[i].Remedy) {
			t.Errorf("no %s has the remedy %q: %#v", c.cause, c.remedy, before)
			continue
		}
		advised := remedy.FindString(before[i].Remedy)
		for n, text := range c.edits {
			c.edits[n] = remedy.ReplaceAllString(advised, text)
		}
		for _, p := range problemsOf(t, edited(t, c.objects, c.edits...)) {
			if worse := explain.CompareProblems(p, before[i]); worse < 0 || worse == 0 && (p.Cause == c.cause || p.Consequence != explain.Advice) || strings.Contains(p.Remedy, advised) {
				t.Errorf("after %q, the plan has %#v", advised, p)
			}
		}
	}
}

// The next node is replaced in time, and a younger one is not.
func TestExplainHasTheProblemsOfThePlan(t *testing.T) {
	healthy := onePool{life: "720h", age: "200h"}.String()
	younger := strings.SplitN(onePool{life: "720h", age: "100h"}.String(), "---", 3)[2]
	kubeconfig := serveCluster(t, healthy+"---"+edited(t, younger, "api-a", "api-b", "node-a", "node-b", `status: "True"}`, `status: Unknown}`))
	for about, want := range map[string]bool{"nodepool api": true, "nodepool api -o json": true, "node api-b": true, "node api-a": false} {
		if out, code := ask(t, kubeconfig, "explain "+about); code != exitOK || matches("will expire without a replacement.*Repair the node", out) != want {
			t.Errorf("explain %s: exit code %d; want the loss of api-b and its remedy: %t\n%s", about, code, want, out)
		}
	}
}

func problemsOf(t *testing.T, objects string) []explain.Problem {
	t.Helper()
	var plans []explain.Assessment
	if _, out := runCase(t, objects, "plan -o json"); json.NewDecoder(strings.NewReader(out)).Decode(&plans) != nil {
		t.Fatal(out)
	}
	return plans[0].Problems
}
