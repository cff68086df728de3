package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
)

// onTerminal runs a command with both outputs on a terminal, and returns its lines. The policy of init goes into a file.
func onTerminal(t *testing.T, args ...string) []string {
	t.Helper()
	return inColumns(t, 0, args[0] == "init", args...)
}

// inColumns is onTerminal with a width. With onlyNotes, the standard output is not shown.
func inColumns(t *testing.T, columns int, onlyNotes bool, args ...string) []string {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer keyboard.Close()
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err != nil || unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0) != nil {
		t.Fatal("the terminal cannot be unlocked: ", err)
	}
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(int(terminal.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Col: uint16(columns)}); err != nil {
		t.Fatal(err)
	}
	out := io.Writer(terminal)
	if onlyNotes {
		out = io.Discard
	}
	go func() {
		defer terminal.Close()
		run(t.Context(), args, nil, out, terminal)
	}()
	text, _ := io.ReadAll(keyboard) // it ends with an error when the terminal closes
	withoutProgress := regexp.MustCompile(`(\r\x1b\[K[^\r]*)*\r\x1b\[K`).ReplaceAllString(string(text), "")
	return strings.Split(strings.TrimSpace(withoutProgress), "\r\n")
}

// manyPools returns ten NodePools with Karpenter's defaults and three nodes each. A workload has all its pods on the first node of each.
func manyPools(policies int) string {
	var objects []string
	add := func(format string, args ...any) { objects = append(objects, instants(fmt.Sprintf(format, args...))) }
	for i := range policies {
		add(`{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: policy-%d}, spec: {nodePoolSelector: {matchLabels: {group: g%[1]d}}, minRotationChances: 2,
  maintenanceWindows: [{timezone: Asia/Tokyo, days: [DAY(2), DAY(5)], start: "02:00", end: "06:00"}],
  surge: {readyTimeout: 15m, cooldownAfter: 10m, retryBackoff: 30m, matchNodeRequirements: {required: [topology.kubernetes.io/zone]}}}}`, i)
	}
	for i := range 10 {
		pool := fmt.Sprint("general-purpose-", i)
		add(`{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: %s, labels: {group: g%d}}, spec: {template: {spec: {expireAfter: 720h, requirements: []}}}}`, pool, i%max(1, policies))
		for n := range 3 {
			add(`{apiVersion: karpenter.sh/v1, kind: NodeClaim, metadata: {name: %s-%d, labels: {karpenter.sh/nodepool: %[1]s}, creationTimestamp: "AGO(%[3]dh)"}, spec: {expireAfter: 720h, requirements: []},
  status: {nodeName: %[1]s-%[2]d, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "AGO(1h)"}]}}`, pool, n, 1+20*i+150*n)
			add(`{apiVersion: v1, kind: Node, metadata: {name: %s-%d, labels: {karpenter.sh/nodepool: %[1]s}}, status: {conditions: [{type: Ready, status: "True"}]}}`, pool, n)
			add(`{apiVersion: v1, kind: Pod, metadata: {name: web-%d-%d, namespace: shop, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-%[1]d, uid: web-%[1]d, controller: true}]},
  spec: {nodeName: %[3]s-0, containers: [{name: c}]}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`, i, n, pool)
		}
	}
	return strings.Join(objects, "\n---\n")
}

func TestAnswersFitOnOneScreen(t *testing.T) {
	for _, tt := range []struct {
		policies int
		args     []string
		has      string
	}{
		{0, []string{"init", "--window", "Wed,Sat 2-6", "--timezone", "UTC"}, "no limit for a drain"},
		{1, []string{"plan"}, "Next +.*: tasuki replaces"},
		{10, []string{"plan"}, `\AEvery node is replaced before it expires`},
		{1, []string{"status"}, `Now +The window opens in `},
		{10, []string{"status"}, `\AEvery node is replaced before it expires`},
	} {
		args := append(tt.args, "--kubeconfig", serveCluster(t, manyPools(tt.policies)))
		lines := onTerminal(t, args...)
		text, width := strings.Join(lines, "\n"), 0
		for _, line := range lines {
			width = max(width, utf8.RuneCountInString(line))
		}
		if len(lines) > 40 || width > 120 || !regexp.MustCompile(tt.has).MatchString(text) || strings.Count(text, "terminationGracePeriod is not set") > 1 {
			t.Errorf("%s with %d policies has %d lines of up to %d columns, and should match %q:\n%s", args[0], tt.policies, len(lines), width, tt.has, text)
		}
		if t.Log("\n" + text); args[0] != "init" && !strings.Contains(strings.Join(onTerminal(t, append(args, "--all")...), ""), "general-purpose-9") {
			t.Errorf("%s --all leaves out a NodePool", args[0])
		}
	}
}

func TestScreenNamesEachCauseOnce(t *testing.T) {
	frozen := strings.ReplaceAll(manyPools(1), "labels: {group: g0}}, spec: {template", `labels: {group: g0}, annotations: {noderotation.io/not-recovered: "web is down"}}, spec: {template`)
	for _, command := range []string{"plan", "status"} {
		text := strings.Join(onTerminal(t, command, "--kubeconfig", serveCluster(t, frozen)), "\n")
		if strings.Count(text, " more (frozen): ") != 1 || strings.Count(text, "Run tasuki unfreeze general-purpose-0.") != 1 || !strings.Contains(text, "To do\n1. NodePool") {
			t.Errorf("%s:\n%s", command, text)
		}
		t.Log("\n" + text)
	}
}

func TestScreenHasTheRemedyOfEachPool(t *testing.T) {
	file := t.TempDir() + "/pools.yaml"
	if err := os.WriteFile(file, []byte(caseFile(t, "weekly")+"---\n"+caseFile(t, "weekly", "weekly", "monthly", "168h", "720h")), 0o600); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(onTerminal(t, "plan", "-f", file, "--at", caseTime), "\n")
	if !matches(`NodePool monthly: .*To change that: set minRotationChances to 2\. NodePool weekly: [^T]*To change that: raise expireAfter to 290h`, unfolded(text)) || matches("finding says", text) {
		t.Error(text)
	}
	t.Log("\n" + text)
}

// No window is open in any of these clusters.
func TestStatusAgreesWithPlan(t *testing.T) {
	frozen := func(until string) string {
		return onePool{`noderotation.io/freeze: "` + until + `"`, "720h", "400h", ""}.String()
	}
	healthy := onePool{"", "720h", "400h", ""}.String()
	for name, c := range map[string]struct {
		objects, shows string
		needsPerson    bool
	}{
		"healthy":              {healthy, "opens in", false},
		"a short freeze":       {frozen("AGO(-2h)"), "api: frozen until", false},
		"frozen until 2099":    {frozen("2099-01-01T00:00:00Z"), `frozen until\s+Thu\s+2099`, true},
		"an unreadable freeze": {frozen("tomorrow"), `frozen without\s+an\s+end`, true},
		"a budget of zero":     {edited(t, healthy, "spec: {template", `spec: {disruption: {budgets: [{nodes: "0"}]}, template`), "[Ss]et reasons", true},
		"an early deadline":    {onePool{"", "720h", "700h", ""}.String(), "tasuki rotate api-a --now", true},
		"a dead Node":          {edited(t, healthy, `status: "True"}]`, `status: Unknown}]`), "not ?Ready", true},
	} {
		kubeconfig := serveCluster(t, c.objects)
		screen := strings.Join(onTerminal(t, "status", "--kubeconfig", kubeconfig), "\n")
		pipe, _ := ask(t, kubeconfig, "status")
		if !matches(c.shows, screen) || !matches(c.shows, pipe) || matches(`\AEvery node is replaced`, screen) == c.needsPerson || matches("needs a person", pipe) != c.needsPerson {
			t.Errorf("%s: want %q:\n%s\n%s", name, c.shows, screen, pipe)
		}
		t.Log("\n" + screen)
		var answers [2][]explain.Assessment
		for i, command := range []string{"plan", "status"} {
			if out, _ := ask(t, kubeconfig, command+" -o json"); json.NewDecoder(strings.NewReader(out)).Decode(&answers[i]) != nil {
				t.Fatal(out)
			}
		}
		if plan, status := fmt.Sprintf("%#v", answers[0]), fmt.Sprintf("%#v", answers[1]); plan != status || answers[0][0].NeedsPerson != c.needsPerson {
			t.Errorf("%s: plan has\n%s\nand status\n%s", name, plan, status)
		}
	}
}

func TestExplainFitsTheTerminal(t *testing.T) {
	kubeconfig := serveCluster(t, onePool{`noderotation.io/freeze: "2099-01-01T00:00:00Z"`, "300h", "1h", ""}.String())
	isWide := func(line string) bool { return len(line) > cli.MostColumns }
	pipe, _ := ask(t, kubeconfig, "explain nodepool api")
	lines := onTerminal(t, "explain", "nodepool", "api", "--kubeconfig", kubeconfig)
	if !slices.ContainsFunc(strings.Split(pipe, "\n"), isWide) || slices.ContainsFunc(lines, isWide) || !matches(`unfreeze\s+by.*--now`, strings.Join(lines, "\n")) {
		t.Errorf("in a pipe:\n%s", pipe)
	}
	t.Log("\n" + strings.Join(lines, "\n"))
}
