package main

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// servedNow returns a case as a cluster would have it now: with the defaults of its policy, its Nodes, and a window in two days.
func servedNow(t *testing.T, objects, writtenFor string) (kubeconfig string) {
	objects = strings.ReplaceAll(shifted(t, objects, writtenFor, instants("AGO(0h)")), "[Fri]", instants("[DAY(2)]"))
	read, err := report.ReadManifests(manifest.Sources([]manifest.File{{Name: "case", Text: []byte(objects)}}), &manifest.Progress{})
	if err != nil {
		t.Fatal(err)
	}
	documents := slices.Concat(
		asDocuments(t, "rotationpolicies", read.Policies), asDocuments(t, "nodepools", read.NodePools), asDocuments(t, "nodeclaims", read.NodeClaims),
		asDocuments(t, "nodes", read.Nodes), asDocuments(t, "pods", read.Pods),
	)
	return serveCluster(t, strings.Join(documents, "---\n"))
}

func asDocuments[T any](t *testing.T, resource string, objects []T) (documents []string) {
	for i := range objects {
		text, err := yaml.Marshal(typed(any(&objects[i]).(client.Object), resources[resource]))
		if err != nil {
			t.Fatal(err)
		}
		documents = append(documents, string(text))
	}
	return documents
}

func askJSON[T any](t *testing.T, kubeconfig, line string) (answer T) {
	t.Helper()
	out, _ := ask(t, kubeconfig, line+" -o json")
	if json.NewDecoder(strings.NewReader(out)).Decode(&answer) != nil {
		t.Fatalf("%s: %s", line, out)
	}
	return answer
}

func askAt80(t *testing.T, kubeconfig, line string) string {
	return strings.Join(inColumns(t, 80, false, append(strings.Fields(line), "--kubeconfig", kubeconfig)...), "\n")
}

// checkViews fails unless all commands and forms have the verdict, the doubts and the nodes of the plan, which it returns.
func checkViews(t *testing.T, kubeconfig string) []report.Plan {
	plans := askJSON[[]report.Plan](t, kubeconfig, "plan")
	table, code := ask(t, kubeconfig, "plan")
	page, _ := ask(t, kubeconfig, "plan -o html")
	status, _ := ask(t, kubeconfig, "status")
	views := map[string]string{"the page": html.UnescapeString(page), "status in a pipe": status}
	for _, line := range []string{"plan --all", "status --all"} {
		views[line] = askAt80(t, kubeconfig, line)
	}
	headline, _, _ := strings.Cut(table, "\n")
	for _, line := range []string{"plan", "status"} {
		checkBriefHeadline(t, unfolded(askAt80(t, kubeconfig, line)), headline, report.NewAnswer(plans...))
	}
	for name, text := range views {
		if !strings.Contains(unfolded(text), headline) {
			t.Errorf("%s lacks the headline %q:\n%.600s", name, headline, text)
		}
	}
	if report.NewAnswer(plans...).NeedsPerson != (code != exitOK) {
		t.Errorf("the exit code is %d for %q", code, headline)
	}
	for i, row := range askJSON[[]explain.Overview](t, kubeconfig, "status") {
		p := plans[i]
		if !reflect.DeepEqual(row.Conclusion, p.Conclusion) || !reflect.DeepEqual(row.Assessment, p.Assessment) {
			t.Errorf("status has %+v and %v, plan %+v and %v", row.Conclusion, row.Problems, p.Conclusion, p.Problems)
		}
		alone, _ := ask(t, kubeconfig, "plan "+p.NodePool)
		if !strings.HasPrefix(alone, p.Verdict+"\n") || !strings.Contains(unfolded(askAt80(t, kubeconfig, "explain nodepool "+p.NodePool)), p.Verdict) {
			t.Errorf("plan or explain lacks the verdict of JSON, %q", p.Verdict)
		}
		for _, turn := range p.Forecast {
			if !strings.Contains(turn.NodeClaim, "+") {
				checkNode(t, kubeconfig, p, turn, table, page)
			}
		}
	}
	return plans
}

// checkBriefHeadline wants the doubts, too, if only they withhold the all-clear.
func checkBriefHeadline(t *testing.T, screen, headline string, a report.Answer) {
	verdict, _, _ := strings.Cut(headline, ". ")
	if a.IsAllClear() {
		verdict = headline
	}
	if !strings.HasPrefix(screen, verdict) && !strings.HasSuffix(headline, "tasuki init writes a policy.") {
		t.Errorf("the screen does not begin with %q:\n%.600s", verdict, screen)
	}
}

func checkNode(t *testing.T, kubeconfig string, p report.Plan, turn report.PlanTurn, table, page string) {
	name := turn.NodeClaim
	x := askJSON[explain.Explanation](t, kubeconfig, "explain node "+name)
	if !reflect.DeepEqual(x.Conclusion, p.Conclusion) || x.NeedsPerson != p.NeedsPerson {
		t.Errorf("explain has %+v, plan %+v", x.Conclusion, p.Conclusion)
	}
	o := x.Outlook
	hasSameStart := turn.Lost != "" && o.Start.IsZero() || o.Deadline.Sub(o.Start).Round(time.Second).String() == turn.Margin
	if !hasSameStart || o.Lost != turn.Lost || (o.AtRisk == "") != (turn.AtRisk == "") {
		t.Errorf("explain has %+v, plan %+v", o, turn)
	}
	for _, text := range []string{
		askAt80(t, kubeconfig, "explain node "+name),
		regexp.MustCompile(`(?m)^  ` + name + `  .*`).FindString(table),
		regexp.MustCompile(`"row">` + name + `</th>.*`).FindString(page),
	} {
		if text == "" || matches("LOST", text) != (turn.Lost != "") || matches("AT RISK", text) != (turn.AtRisk != "") {
			t.Errorf("JSON has %+v, and another form:\n%s", turn, text)
		}
	}
}

const drawnFor = "2026-12-01T00:00:00Z" // as in poolWithNodes

// drawCluster returns up to three NodePools that take turns, each with a trouble or none.
func drawCluster(r *rand.Rand) string {
	oneOf := func(values ...string) string { return values[r.IntN(len(values))] }
	var objects string
	for _, name := range []string{"alpha", "beta", "gamma"}[:1+r.IntN(3)] {
		ages := slices.Repeat([]int{100 * (1 + r.IntN(6))}, r.IntN(3))
		pool := poolWithNodes(name, "", monthLong, ages)
		switch r.IntN(8) {
		case 0:
			pool = strings.Replace(pool, "metadata: {", "metadata: {annotations: {noderotation.io/freeze: '2030-01-01T00:00:00Z'}, ", 1)
		case 1:
			pool = strings.Replace(pool, "uid: u", "annotations: {noderotation.io/state: failed, noderotation.io/failed-at: '2026-11-30T20:00:00Z', noderotation.io/retry-count: '1'}", 1)
		case 2:
			pool += fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: a, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {nodeName: %[1]s-n0}}\n---\n", name)
		case 3:
			pool = poolWithNodes(name, "", monthLong, append(ages, 0))
			pool = strings.TrimSuffix(pool, "}\n---\n") + ", status: {conditions: [{type: Ready, status: Unknown, reason: New, message: '', lastTransitionTime: '" + drawnFor + "'}]}}\n---\n"
		}
		objects += pool
	}
	return "# drawn\n" + objects + fmt.Sprintf(`{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: all}, spec: {nodePoolSelector: %s, maxRotations: %s,
  maintenanceWindows: [{timezone: UTC, days: [Fri], start: "02:00", end: %q}]}}`, oneOf("{}", "{}", "{names: [alpha]}"), oneOf("1", "3"), oneOf("02:10", "06:00"))
}

func TestEveryCommandShowsOneAnswer(t *testing.T) {
	tier.Declare(t, tier.CI)
	var verdicts string
	for seed := range uint64(24) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for _, p := range checkViews(t, servedNow(t, drawCluster(rand.New(rand.NewPCG(seed, 1))), drawnFor)) {
				verdicts += p.Verdict
			}
		})
	}
	for _, words := range []string{"Every node", "will expire", "at risk", "is stopped", "has not seen their pods", "No policy", "no NodeClaims"} {
		if !strings.Contains(verdicts, words) {
			t.Errorf("the clusters are too tame for %q", words)
		}
	}
}

func TestExplainKnowsThatPoolsTakeTurns(t *testing.T) {
	plans := checkViews(t, servedNow(t, caseFile(t, "one_turn_for_two"), "2027-01-06T12:00:00Z"))
	if plans[1].Forecast[0].Lost == "" {
		t.Errorf("beta-1 is not lost: %+v", plans[1].Forecast)
	}
}

func TestExplainLooksAsFarAsTheDeadline(t *testing.T) {
	kubeconfig := servedNow(t, caseFile(t, "one_turn_for_two", "720h", "2400h"), "2027-01-06T12:00:00Z")
	alpha := askJSON[explain.Explanation](t, kubeconfig, "explain node alpha-1").Outlook
	beta := askJSON[explain.Explanation](t, kubeconfig, "explain node beta-1").Outlook
	if time.Until(alpha.Start) < 50*24*time.Hour || beta.Start.Sub(alpha.Start).Abs() < 6*24*time.Hour {
		t.Errorf("want two different windows in two months, got %s and %s", alpha.Start, beta.Start)
	}
}

func TestStatusHasItsDoubtInEachForm(t *testing.T) {
	plans := checkViews(t, servedNow(t, caseFile(t, "launching"), "2027-01-06T12:00:00Z"))
	if !slices.Contains(plans[0].Unseen, explain.UnseenPlaces) || !matches("has not seen their pods", plans[0].Verdict) {
		t.Errorf("%+v", plans[0].Conclusion)
	}
}

func TestScreensAfterTheStepsOfTheReadme(t *testing.T) {
	pools := caseFile(t, "two_pools")
	var policy strings.Builder
	run(t.Context(), []string{"init", "-f", "-", "--at", drawnFor, "--window", instants("DAY(2),DAY(5) 2-6"), "--timezone", "UTC"}, strings.NewReader(pools), &policy, io.Discard)
	pools = edited(t, pools, "{team: data}", "{team: data}, annotations: {noderotation.io/last-rotation-at: '2026-11-30T23:58:00Z'}", "11-25", "11-29")
	kubeconfig := servedNow(t, pools+"---\n"+policy.String(), drawnFor)
	expect := func(line, has, lacks string) {
		screen := askAt80(t, kubeconfig, line)
		t.Log("\n" + screen)
		if !matches(has, unfolded(screen)) || matches(lacks, unfolded(screen)) {
			t.Errorf("%s: want %q without %q", line, has, lacks)
		}
	}
	expect("status", `The window opens in .*Last rotation in data: success 2m`, "policy:")
	expect("status --all", `NODEPOOL .*WINDOW DUE`, "policy:")
	expect("explain node data-a1b2c", `opens at \S+ \S+ 02:00, in`, `02:00, until`)
	ask(t, kubeconfig, "freeze --all --until 60d")
	expect("status", `Run tasuki unfreeze data && tasuki unfreeze general\.`, "")

	kubeconfig = serveCluster(t, caseFile(t, "two_rotations"))
	expect("history -n records", `TIME NODE AGE NEW NODE DURATION OUTCOME .* shop-x7k2p`, "time:")
}
