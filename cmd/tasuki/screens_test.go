package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

var updatesScreens = flag.Bool("screens.update", false, "write testdata/screens again, and their copies in the manual")

// statusAtScreenTime returns what tasuki status prints on both streams.
func statusAtScreenTime(t *testing.T, kubeconfig string) string {
	t.Helper()
	flags := clusterFlags{kubeconfig: kubeconfig, namespace: cluster.DefaultNamespace}
	inspector, _, err := flags.newInspector()
	if err != nil {
		t.Fatal(err)
	}
	inspector.Now = func() time.Time { return screenTime }
	inspector.LookAhead = true
	status, err := inspector.Status(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := writeStatusScreen(&out, status, screenTime); err != nil {
		t.Fatal(err)
	}
	if why := status.WhyStuck(); why != "" {
		writeNotes(&out, []string{why})
	}
	return out.String()
}

// planAtScreenTime is the same for tasuki plan.
func planAtScreenTime(t *testing.T, stdin string, args ...string) (string, int) {
	var out strings.Builder
	code := run(t.Context(), append([]string{"plan", "--at", beforeScreen(0)}, args...), strings.NewReader(stdin), &out, &out)
	return out.String(), code
}

// checkScreen fails if a screen leaves no row for the prompt, is too wide, or has a sentence twice. Standard error is not folded in a pipe.
func checkScreen(t *testing.T, text string, rows int) {
	t.Helper()
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	isWide := func(line string) bool {
		return utf8.RuneCountInString(line) > screenColumns && !strings.HasPrefix(line, "tasuki: ")
	}
	if len(lines) >= rows || slices.ContainsFunc(lines, isWide) {
		t.Errorf("%d lines do not fit into %d rows and %d columns:\n%s", len(lines), rows, screenColumns, text)
	}
	for _, once := range []string{"Gentle drains work", "Drains can interrupt", "will expire without a replacement.", "Assumed"} {
		if strings.Count(text, once) > choose(once == "Assumed", 0, 1) {
			t.Errorf("the screen has too much of %q:\n%s", once, text)
		}
	}
}

func compareScreen(t *testing.T, name, text string, rows int) {
	t.Helper()
	checkScreen(t, text, rows)
	file := filepath.Join("testdata", "screens", name+".txt")
	if *updatesScreens {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(textOf(t, file), text); diff != "" {
		t.Errorf("%s (-want +got; -screens.update writes it again):\n%s", file, diff)
	}
}

// N-540, N-541, N-542, N-543, N-544, N-545
func TestScreensAlongTheReadme(t *testing.T) {
	kubeconfig, _ := ordinary{}.draw().serveAt(t, withoutTasuki)
	text, _ := planAtScreenTime(t, "", "--kubeconfig", kubeconfig)
	compareScreen(t, "1-plan-before-the-installation", text, planRows)

	kubeconfig, _ = ordinary{}.draw().serveAt(t, justInstalled)
	compareScreen(t, "2-status-right-after-helm", statusAtScreenTime(t, kubeconfig), statusRows)

	kubeconfig, policies := ordinary{}.draw().serveAt(t, installed)
	text = statusAtScreenTime(t, kubeconfig)
	compareScreen(t, "2-status-without-a-policy", text, statusRows)
	if matches(`outside\s+the\s+window|needs\s+a\s+person`, text) {
		t.Errorf("a cluster without a window reads:\n%s", text)
	}
	text, _ = planAtScreenTime(t, policies, "--kubeconfig", kubeconfig, "--policy", "-")
	text = strings.Replace(text, "apply -f -,", "apply -f policy.yaml,", 1)
	compareScreen(t, "3-plan-of-the-policy", text, planRows)

	kubeconfig, _ = ordinary{}.draw().serveAt(t, withPolicy)
	compareScreen(t, "3-status-with-the-policy", statusAtScreenTime(t, kubeconfig), statusRows)

	stuck := ordinary{isDraining: true}.draw()
	stuck.addHourlyCheck(26 * time.Hour)
	kubeconfig, _ = stuck.serveAt(t, withPolicy)
	compareScreen(t, "4-status-during-a-stuck-drain", statusAtScreenTime(t, kubeconfig), statusRows)

	done := cured.draw()
	done.addHourlyCheck(42 * time.Minute)
	kubeconfig, _ = done.serveAt(t, withPolicy)
	text = statusAtScreenTime(t, kubeconfig)
	compareScreen(t, "5-status-after-the-tasks", text, statusRows)
	if !strings.Contains(text, "\nDrains can interrupt none of 44 ") {
		t.Errorf("the tasks do not end in an all-clear:\n%s", text)
	}
}

// N-542
func TestScreensOfALargeCluster(t *testing.T) {
	tier.Declare(t, tier.CI)
	kubeconfig, _ := largeCluster().serveAt(t, withPolicy)
	compareScreen(t, "large-status", statusAtScreenTime(t, kubeconfig), statusRows)
	text, _ := planAtScreenTime(t, "", "--kubeconfig", kubeconfig)
	compareScreen(t, "large-plan", text, planRows)
}

// N-541
func TestScreenHasOneTaskForTwoClosedBudgets(t *testing.T) {
	objects := caseFile(t, "two_closed_budgets") + chartWith()
	text, _ := planAtScreenTime(t, objects, "-f", "-")
	compareScreen(t, "two-closed-budgets", text, planRows)

	// A check fails for the cause, also if the nodes expire after its plan, and if it is only about the neighbours.
	text, code := planAtScreenTime(t, edited(t, objects, "480h", "4800h"), "-f", "-", "--fail-on-gaps")
	if code == exitOK || !matches(`interrupt 2 of 6.*blocked node can interrupt 4 more.*shop/tickets: blocks its node.*shop/wiki: .*shop/cache: .*shop/search: `, text) {
		t.Errorf("the check exits with %d:\n%s", code, text)
	}
	elsewhere := edited(t, objects, "name: wiki, namespace: shop", "name: wiki, namespace: docs", "name: wiki-0\n  namespace: shop", "name: wiki-0\n  namespace: docs")
	elsewhere = edited(t, elsewhere, "name: tickets, namespace: shop", "name: tickets, namespace: docs", "name: tickets-0\n  namespace: shop", "name: tickets-0\n  namespace: docs")
	text, code = planAtScreenTime(t, elsewhere, "-f", "-", "--fail-on-gaps", "--workloads-in", "shop")
	if code == exitOK || !matches(`\AOnly the expiry of a blocked node can interrupt 4 of 4 .*blocked by PodDisruptionBudget docs/tickets, docs/wiki`, text) {
		t.Errorf("the check of one namespace exits with %d:\n%s", code, text)
	}
}

// A node that expires for another reason is no remote risk: nobody else has to act, and the number has to say so.
func TestFrozenPoolIsTheTaskOfItsWorkloads(t *testing.T) {
	objects := caseFile(t, "two_closed_budgets", "minAvailable: 1", "maxUnavailable: 1", "desiredHealthy: 1, expectedPods: 1, disruptionsAllowed: 0", "expectedPods: 1, disruptionsAllowed: 1",
		"metadata: {name: apps}\nspec:\n  template", "metadata: {name: apps, annotations: {noderotation.io/freeze: '2027-03-01T00:00:00Z'}}\nspec:\n  template")
	text, _ := planAtScreenTime(t, objects+chartWith(), "-f", "-")
	if !matches(`interrupt 6 of 6 workloads outside the window\. .*1\. NodePool apps \(frozen\).*Run tasuki unfreeze apps\. Clears 3 nodes and 6 workloads\.`, unfolded(text)) || matches(`\n2\. |blocked`, text) {
		t.Error(text)
	}
}

// N-544
func TestKeptNodesThatAreNeverConsolidated(t *testing.T) {
	const never = "Kept nodes are never consolidated"
	for schedule, isNever := range map[string]bool{`"0 1 * * *", duration: 6h`: true, `"0 1 * * wed", duration: 6h`: false} {
		budget := `disruption: {budgets: [{nodes: "0", reasons: [Underutilized], schedule: ` + schedule + `}]}`
		text, _ := planAtScreenTime(t, caseFile(t, "two_closed_budgets", "spec:\n  template:\n    spec:\n      expire", "spec:\n  "+budget+"\n  template:\n    spec:\n      expire"), "-f", "-")
		if strings.Contains(unfolded(text), never) != isNever {
			t.Errorf("with the schedule %s:\n%s", schedule, text)
		}
	}
}

// N-540, N-542: whatever the input, each workload that withholds the all-clear has a task, and the plan fits.
func TestEveryCaseHasItsTasks(t *testing.T) {
	var paths []string
	for _, pattern := range []string{"testdata/cases/*.yaml", "testdata/cases/*/*.yaml"} {
		found, _ := filepath.Glob(pattern) // the pattern is valid
		paths = append(paths, found...)
	}
	judged := 0
	for _, path := range paths {
		cmd := newPlanCommand()
		cmd.SetContext(t.Context())
		in, err := (&inputFlags{files: []string{path}, takesWorkloads: true, days: report.DefaultDays}).readPlainFiles(cmd)
		if err != nil {
			continue
		}
		end := screenTime.AddDate(0, 0, report.DefaultDays)
		a, err := in.Answer(t.Context(), nil, screenTime, end)
		if err != nil {
			continue
		}
		judged++
		s := planScreen(a, nil, screenTime, end)
		s.rows = planRows - 1
		text := strings.Join(s.fit(0), "\n")
		t.Log(path + "\n" + text)
		checkScreen(t, text, planRows)
		var named []string
		for _, task := range s.tasks {
			named = append(named, task.Workloads()...)
			if len(task.Causes) == 0 || len(task.Remedy) < 10 {
				t.Errorf("%s has the task %+v", path, task)
			}
		}
		v := a.OutsideWindow()
		for _, w := range slices.Concat(v.Workloads, v.NotJudged) {
			if w.AcceptedBecause == "" && w.Why != "" && !slices.Contains(named, w.Name) {
				t.Errorf("%s has no task for %s:\n%s", path, w.Name, text)
			}
		}
		if a.AsksForPerson() && len(s.tasks) == 0 {
			t.Errorf("%s needs a person, and has no task", path)
		}
	}
	if judged < 80 {
		t.Errorf("only %d cases have an answer", judged)
	}
}

// screenOf returns what a command shows without --all.
func screenOf(t *testing.T, kubeconfig, line string) string {
	var out strings.Builder
	run(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig), nil, &out, &out)
	return unfolded(out.String())
}

// N-546
func TestStatusGivesNoAllClearDuringAnOutage(t *testing.T) {
	for seconds, want := range map[int]string{
		0:  `\ADown now: StatefulSet queue/events has lost its majority.* Apart from that, drains can interrupt none`,
		30: `\AEvery node.* Drains can interrupt none.* Lost majorities: 1\..*Nothing to do`,
	} {
		c := cured.draw()
		c.records = append(c.records, gaps.Record{Event: gaps.LostMajority, Kind: "StatefulSet", Namespace: "queue", Name: "events", Time: screenTime.Add(-time.Minute), Seconds: seconds})
		kubeconfig, _ := c.serveAt(t, withPolicy)
		text := unfolded(statusAtScreenTime(t, kubeconfig))
		if !matches(want, text) || matches("Down now.*Nothing to do", text) {
			t.Error(text)
		}
	}
}

// N-545
func TestStatusHasTheResultOfTheHourlyCheck(t *testing.T) {
	for fields, want := range map[string]string{
		`}`: "It has not run yet",
		`}, status: {lastScheduleTime: "AGO(40m)", lastSuccessfulTime: "AGO(39m)"}`:                    "Passed 39m ago",
		`}, status: {lastScheduleTime: "AGO(40m)"}`:                                                    "Failed 40m ago. It has never passed",
		`}, status: {lastScheduleTime: "AGO(1m)", lastSuccessfulTime: "AGO(1h)", active: [{name: a}]}`: "It runs now. It last passed 1h ago",
		`suspend: true}, status: {lastScheduleTime: "AGO(49h)", lastSuccessfulTime: "AGO(48h)"}`:       "Suspended. It last passed 2d ago",
	} {
		check := "\n---\n{apiVersion: batch/v1, kind: CronJob, metadata: {name: tasuki-gap-check, namespace: node-rotation-system}, spec: {schedule: '@hourly', " + fields + "}\n"
		kubeconfig := serveCluster(t, instants(textOf(t, "testdata/page/safe-workload.yaml")+check))
		for _, line := range []string{"status", "status --all"} {
			if text := screenOf(t, kubeconfig, line); !matches("Hourly check:? "+want, text) {
				t.Errorf("%s lacks %q: %s", line, want, text)
			}
		}
	}
}

func TestStatusNamesTheMemberThatTriesAnImage(t *testing.T) {
	trial := record.Trial{Namespace: "shop", Set: "registry", Member: "registry-2"}
	lines := describePresent(report.Status{Rows: []explain.Overview{{Reason: string(reason.NoCandidate), Trials: record.Trials{trial}}}}, screenTime)
	if !slices.Contains(lines, "Pod registry-2 of StatefulSet shop/registry tries the new image for the other members.") {
		t.Error(lines)
	}
}

func TestStatusNamesTheJobsThatADrainWaitsFor(t *testing.T) {
	awaited := exposure.AwaitedJobs{Node: "apps-a", Jobs: []string{"Job shop/report"}, Until: screenTime.Add(time.Hour)}
	plan := report.Plan{NodePool: "apps", OutsideWindow: exposure.Verdict{AwaitedJobs: []exposure.AwaitedJobs{awaited}}}
	text := strings.Join(statusScreen(report.Status{Answer: report.NewAnswer(plan)}, screenTime).fit(0), "\n")
	if !strings.Contains(unfolded(text), "The drain of node apps-a waits for Job shop/report, until Mon 2027-01-11 10:00 at the latest.") {
		t.Error(text)
	}
}

// screenInManual finds the name of a file of testdata/screens, and the block that has to be its copy.
var screenInManual = regexp.MustCompile(`<!-- screen: (\S+) -->\n\n(?:(?:    .*)?\n)*?(?:    .*\n)\n(\S)`)

func TestManualHasTheRealScreens(t *testing.T) {
	shown := 0
	for _, page := range []string{"guide.md", "gaps.md", "plan.md"} {
		file := filepath.Join("../../docs/nodes", page)
		text := textOf(t, file)
		want := screenInManual.ReplaceAllStringFunc(text, func(block string) string {
			found := screenInManual.FindStringSubmatch(block)
			shown++
			screen := textOf(t, filepath.Join("testdata", "screens", found[1]+".txt"))
			return "<!-- screen: " + found[1] + " -->\n\n" + regexp.MustCompile(`(?m)^(.)`).ReplaceAllString(screen, "    $1") + "\n" + found[2]
		})
		if *updatesScreens {
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if diff := cmp.Diff(want, text); diff != "" {
			t.Errorf("%s (-want +got; -screens.update writes it again):\n%s", page, diff)
		}
	}
	if shown < 3 {
		t.Errorf("the manual has %d screens", shown)
	}
}

// N-543
func TestScreenAsksForNoEditOfAnOperatorsBudget(t *testing.T) {
	objects := textOf(t, "testdata/cases/verdict/primary-of-three-is-told-to-add-a-replica.yaml")
	const owned = "name: orders-master, ownerReferences: [{apiVersion: acid.zalan.do/v1, kind: postgresql, name: orders, uid: orders, controller: true}]"
	text, _ := planAtScreenTime(t, edited(t, objects, "name: orders-master", owned), "-f", "-")
	if !matches(`orders-master holds up node .* Platform team: Set surge.waitForPods.enabled`, unfolded(text)) || matches("let the budget allow", unfolded(text)) {
		t.Error(text)
	}
}

// N-540
func TestEachCauseIsOneTrueTask(t *testing.T) {
	for name, c := range map[string]struct{ want, lacks string }{
		"slow-workers":              {`First raise terminationGracePeriod.*may need 6h to stop, but after 1h`, ""},
		"kafka-beside-a-node-group": {`1\. PodDisruptionBudget shop/kafka.*Add the label.*let one pod go at a time`, `shop/kafka blocks.*shop/kafka blocks`},
		"two-blockers-share-nodes":  {`Clears 2 nodes and 1 workload \(the nodes only with other tasks\)`, ""},
		"crashing-member":           {`Repair the pods of the budget that are down. Clears 2 nodes and 1 workload`, ` 2\. `},
		"spot":                      {`1\. A spot notice can interrupt`, ""},
		"without-the-chart":         {`Or add the output of helm template`, ""},
	} {
		objects := caseFile(t, "tasks/"+name)
		if name != "without-the-chart" {
			objects += chartWith()
		}
		text, _ := planAtScreenTime(t, objects, "-f", "-")
		if text = unfolded(text); !matches(c.want, text) || matches(c.lacks, text) {
			t.Errorf("%s: want %q without %q:\n%s", name, c.want, c.lacks, text)
		}
	}
}
