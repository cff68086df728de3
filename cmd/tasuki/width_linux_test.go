package main

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
)

const schedulerSays = "0/12 nodes are available: 1 node(s) were unschedulable, 11 node(s) did not match the node affinity of the pod"

// troubledPool returns a NodePool with a failed attempt, a rotation that waits, a protected node, a held-up pod and a history.
func troubledPool(t *testing.T, pool, node string) string {
	young := strings.SplitN(onePool{life: "720h", age: "700h"}.String(), "---", 3)[2]
	rotating := edited(t, young, "{name: api-a, ", instants(`{name: api-b, annotations: {noderotation.io/state: pending, noderotation.io/started-at: "AGO(5m)"}, `),
		"{name: node-a, ", `{name: node-b, ownerReferences: [{apiVersion: karpenter.sh/v1, kind: NodeClaim, name: api-b, uid: api-b}], annotations: {noderotation.io/surge-for: api-b, karpenter.sh/do-not-disrupt: "true", noderotation.io/do-not-disrupt-owned: "true"}, `, "node-a", "node-b")
	entry := instants(`{"time":"AGO(1h)","nodePool":"api","nodeClaim":"api-a","age":"99h0m0s","successor":"api-c","duration":"15m0s","outcome":"failure","detail":"%s"}`)
	objects := edited(t, withFailure(t, runningCluster(t), "Node node-a has had a hook for too long"), "annotations: {}", "annotations: {noderotation.io/active-rotation: api-b}") +
		"---" + rotating + fmt.Sprintf(instants(`---
{apiVersion: v1, kind: Pod, metadata: {name: noderotation-surge-api-b, namespace: ops, creationTimestamp: "AGO(5m)", labels: {noderotation.io/placeholder: "true"},
  annotations: {noderotation.io/surge-for: api-b, noderotation.io/placeholders: "1"}}, spec: {nodeSelector: {karpenter.sh/nodepool: api}},
  status: {phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: %q}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: api-queue-0, namespace: api, annotations: {karpenter.sh/do-not-disrupt: "true"}}, spec: {nodeName: node-a}, status: {phase: Running}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: tasuki-history, namespace: ops}, data: {entries-1.jsonl: %q}}
`), schedulerSays, fmt.Sprintf(entry, schedulerSays))
	return regexp.MustCompile(`\bnode-([ab])\b`).ReplaceAllString(regexp.MustCompile(`\bapi\b`).ReplaceAllString(objects, pool), node+"-$1")
}

func TestEveryCommandFitsTheTerminal(t *testing.T) {
	const pool, node = "general-purpose-arm64-on-demand-eu-central-1b-payments", "ip-10-120-130-140.eu-central-1.compute.internal"
	const table = `(?m)^ *[A-Z]+  [A-Z ]+$`
	screens := []struct{ line, has string }{
		{"plan", "To do"}, {"plan --all", table}, {"status", "To do"}, {"status --all", table}, {"history", table},
		{"plan --days 0", `\Atasuki: --days 0`},
		{"explain nodepool " + pool, "Verdict"},
		{"explain node " + pool + "-a", "Verdict"},
		{"explain node " + pool + "-b", "Verdict"},
		{"explain node " + node + "-b", "Verdict"},
		{"explain node " + node, `\Atasuki: there is no`},
		{"init " + pool + " --window Sat_2-3 --timezone UTC --max-age 9d", "kind: RotationPolicy"},
		{"init --window daily_0-24 --timezone UTC " + pool, "kind: RotationPolicy"},
		{"try " + pool + " --dry-run", "NodePool"},
		{"rotate " + pool + "-a", "rotate-requested"},
		{"rotate nodepool " + pool, "request"},
		{"freeze " + pool + " --until 1h", "freeze"},
		{"unfreeze " + pool, "freeze"},
		{"cleanup --dry-run", "Node"},
	}
	for _, cmd := range newRootCommand(io.Discard, io.Discard).Commands() {
		screens = append(screens, struct{ line, has string }{cmd.Name() + " --help", "Usage"})
	}
	for _, columns := range []int{80, 120} {
		kubeconfig := serveCluster(t, troubledPool(t, pool, node))
		for _, want := range screens {
			line := want.line
			args := strings.Fields(line)
			for i := range args {
				args[i] = strings.ReplaceAll(args[i], "_", " ")
			}
			if !strings.HasSuffix(line, "--help") {
				args = append(args, "--kubeconfig", kubeconfig)
			}
			screen := inColumns(t, columns, false, args...)
			text := strings.Join(screen, "\n")
			t.Logf("tasuki %s:\n%s", line, text)
			if fault := faultOfScreen(text, want.has, columns); fault != "" {
				t.Errorf("in %d columns, tasuki %s %s", columns, line, fault)
			}
		}
	}
}

// faultOfScreen returns what is wrong with a screen, or "". It may begin with an error only if the pattern does.
func faultOfScreen(text, pattern string, columns int) string {
	isWide := func(line string) bool { return utf8.RuneCountInString(line) > columns }
	switch {
	case slices.ContainsFunc(strings.Split(text, "\n"), isWide):
		return "is too wide"
	case matches(`(?m)^ *(policy|nodepool|nodeclaim|time):\s[^;]+;\s+[a-z ]+:\s`, text):
		return "has paragraphs for a table"
	case strings.HasPrefix(text, "tasuki: ") && !strings.HasPrefix(pattern, `\Atasuki: `):
		return "is an error"
	case !matches(pattern, text):
		return "lacks " + pattern
	}
	return ""
}

func TestFaultsOfScreensAreFound(t *testing.T) {
	for text, want := range map[string]string{
		"POLICY  WINDOW\napi     always open": "",
		"policy: api; window: always open":    "has paragraphs for a table",
		"tasuki: there is no NodePool api":    "is an error",
		strings.Repeat("api ", 21):            "is too wide",
		"":                                    "lacks api",
	} {
		if got := faultOfScreen(text, "api", 80); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// A screen has no codes, calls each node by one name, and quotes the scheduler once.
func TestScreensSpeakToPeople(t *testing.T) {
	for _, objects := range []string{troubledPool(t, "api", "node"), edited(t, runningCluster(t), `start: "02:00", end: "06:00"`, `start: "00:00", end: "24:00"`, instants("[DAY(3)]"), "[Mon, Tue, Wed, Thu, Fri, Sat, Sun]")} {
		kubeconfig := serveCluster(t, objects)
		for _, line := range []string{"plan", "plan --all", "status", "status --all", "explain nodepool api", "explain node api-a"} {
			screen := inColumns(t, 80, false, append(strings.Fields(line), "--kubeconfig", kubeconfig)...)
			text := strings.Join(strings.Fields(strings.Join(screen, " ")), " ")
			if strings.Count(text, schedulerSays) > 1 || matches(`node-[ab]\b`, text) {
				t.Errorf("tasuki %s repeats the scheduler, or has two names for a node:\n%s", line, strings.Join(screen, "\n"))
			}
			for _, row := range reason.Table() {
				code := string(row.Code)
				if code != strings.ToLower(code) && matches(`\b`+code+`[:=) ]`, text) && row.Code != reason.MaxRotations {
					t.Errorf("tasuki %s has the code %s:\n%s", line, code, strings.Join(screen, "\n"))
				}
			}
		}
	}
}

func TestHistoryAndInitAndPageHaveNoCodes(t *testing.T) {
	objects := edited(t, troubledPool(t, "api", "node"), `\"outcome\":\"failure\"`, `\"outcome\":\"takenBack\"}\n`+
		`{\"time\":\"2026-11-01T02:00:00Z\",\"nodeClaim\":\"api-x\",\"nodePool\":\"api\",\"outcome\":\"expired\",\"reason\":\"outOfWindow\",\"detail\":\"too late; the pool was in the state cooldownAfterSuccess\"}\n`+
		`{\"time\":\"2026-11-01T02:00:00Z\",\"nodeClaim\":\"api-x\",\"nodePool\":\"api\",\"outcome\":\"notRecovered\"`)
	idle := edited(t, runningCluster(t), `start: "02:00", end: "06:00"`, `start: "00:00", end: "24:00"`, instants("[DAY(3)]"), "[Mon, Tue, Wed, Thu, Fri, Sat, Sun]")
	troubled, atRest := serveCluster(t, objects), serveCluster(t, idle)
	onScreen := func(args ...string) string {
		return strings.Join(strings.Fields(strings.Join(inColumns(t, 200, false, append(args, "--kubeconfig", troubled)...), " ")), " ")
	}
	onPage := func(kubeconfig string) string {
		page, _ := ask(t, kubeconfig, "plan -o html")
		return regexp.MustCompile(`(?s)<(script|style|textarea)\b.*?</(script|style|textarea)>|<[^>]*>`).ReplaceAllString(page, " ")
	}
	codes := []string{"takenBack", "notRecovered"}
	for _, row := range reason.Table() {
		if code := string(row.Code); code != strings.ToLower(code) && row.Code != reason.MaxRotations { // that is a field, too
			codes = append(codes, code)
		}
	}
	isCode := regexp.MustCompile(`.{0,40}\b(` + strings.Join(codes, "|") + `)\b`)
	for words, text := range map[string]string{
		`taken back`:                       onScreen("history"),
		`resting after a rotation`:         onScreen("history"),
		`expire first \(held up by pods\)`: onScreen("init", "api", "--window", "Sat 2-6", "--timezone", "UTC"),
		`LOST +: held up by pods`:          onPage(troubled),
		`Now: no node to replace.*not due`: onPage(atRest),
	} {
		if code := isCode.FindString(text); code != "" || !matches(words, text) {
			t.Errorf("want %q and no code, got %q in:\n%.3000s", words, code, text)
		}
	}
}

func TestTerminalGetsWholeJSON(t *testing.T) {
	screen := inColumns(t, 80, false, "status", "-o", "json", "--kubeconfig", serveCluster(t, troubledPool(t, "api", "node")))
	if text := strings.Join(screen, "\n"); !json.Valid([]byte(text)) || !strings.Contains(text, schedulerSays) {
		t.Error(text)
	}
}

func TestFoldedPolicyMeansTheSame(t *testing.T) {
	const policy = "spec:\n  names: [\"general-purpose-arm64-on-demand\", \"general-purpose-amd64-on-demand\", \"general-purpose-spot\"]\n  chances: 1 # only one window fits before a node expires; add a day for a second chance\n"
	const want = "spec:\n  names: [\"general-purpose-arm64-on-demand\", \"general-purpose-amd64-on-demand\",\n    \"general-purpose-spot\"]\n  # only one window fits before a node expires; add a day for a second chance\n  chances: 1\n"
	if got := fitYAML(policy, 82); got != want {
		t.Errorf("got\n%s", got)
	}
	script := "script: |\n  " + strings.Repeat("echo a; ", 12) + "\n"
	if got := fitYAML(script, 80); got != script {
		t.Errorf("a block has changed:\n%s", got)
	}
}
