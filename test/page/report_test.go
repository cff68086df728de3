package page

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/test/starter"
)

var moreFiles = flag.String("page.file", "", "TestPageHasTheVerdictOfTheCommand also checks the page of this `file`")

var withNodes = []string{"-f", "../../examples/policy.yaml", "-f", "../../examples/nodepool.yaml", "-f", "../../examples/nodeclaims.yaml"}

// shownRow is a row of a workload as a reader sees it.
type shownRow struct {
	Name, Result, Text string
	IsWhole            bool // it needs no scrolling sideways
}

const readRows = `[...document.querySelectorAll('#workloads tbody tr')].filter((r) => r.checkVisibility()).map((r) => ({
	Name: r.cells[0].innerText, Result: r.cells[1].innerText, Text: r.innerText, IsWhole: r.getBoundingClientRect().right <= document.documentElement.clientWidth,
}))`

var resultOf = map[exposure.Outcome]string{exposure.Safe: "safe", exposure.Exposed: "interruptible", exposure.Accepted: "accepted", exposure.NotJudged: "not judged"}

func writeInput(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "rendered.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// outputOfHelm returns some drawn charts of "helm create".
func outputOfHelm(t *testing.T) (files []string) {
	charts, err := starter.Draw(t.TempDir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	for _, chart := range charts {
		files = append(files, writeInput(t, chart.Manifest))
	}
	return files
}

func TestPageHasTheVerdictOfTheCommand(t *testing.T) {
	browser := openBrowser(t)
	files := append(outputOfHelm(t), "testdata/custom-kinds.yaml", "testdata/unreadable-autoscaler.yaml", "../../examples/workloads.yaml")
	if *moreFiles != "" {
		files = append(files, *moreFiles)
	}
	for _, file := range files {
		for _, nodes := range [][]string{nil, withNodes} {
			t.Run(fmt.Sprintf("%s/nodes=%t", filepath.Base(file), nodes != nil), func(t *testing.T) {
				p := tab{t, browser.ctx}
				args := append([]string{"-f", file}, nodes...)
				text, complaints := runPlan(t, append(args, "-o", "json")...)
				var plans []report.Plan
				if err := json.Unmarshal([]byte(text), &plans); err != nil || len(plans) != 1 {
					t.Fatalf("%v: %s", err, complaints)
				}
				html, _ := runPlan(t, append(args, "-o", "html")...)
				p.openPage(html)
				for _, width := range []int64{390, 1200} {
					p.run(chromedp.EmulateViewport(width, 800))
					p.expectVerdict(plans[0].OutsideWindow)
					if w := evaluate[int64](p, `document.documentElement.scrollWidth`); w > width {
						t.Errorf("on %d pixels the page is %d wide", width, w)
					}
				}
				all := evaluate[string](p, `document.title + document.body.innerText`)
				if strings.ContainsRune(all, '\u202e') || (nodes == nil && strings.Contains(strings.ToLower(all), "rotation plan")) {
					t.Errorf("the page has a control character, or speaks of rotations:\n%s", all)
				}
			})
		}
	}
}

func (p tab) expectVerdict(want exposure.Verdict) {
	p.t.Helper()
	got := evaluate[string](p, `[document.querySelector('.verdict .badge').lastChild.textContent.trim(),
		...['not-counted', 'unchecked'].map((id) => document.getElementById(id)?.innerText)].filter(Boolean).join(' ')`)
	if got != want.Text {
		p.t.Errorf("the page begins with %q, and the command says %q", got, want.Text)
	}
	if top := evaluate[float64](p, `document.querySelector('.verdict').getBoundingClientRect().top + scrollY`); top > 100 {
		p.t.Errorf("the number is %.0f pixels down", top)
	}
	isGreen := evaluate[bool](p, `!!document.querySelector('.verdict .ok')`)
	if isGreen && (want.Exposed > 0 || len(want.Unchecked) > 0) {
		p.t.Errorf("%q is green", got)
	}
	rows := evaluate[[]shownRow](p, readRows)
	all := slices.Concat(want.Workloads, want.NotJudged, want.NotCounted)
	if len(rows) != len(all) || len(all) == 0 {
		p.t.Errorf("the page has %d rows for %d workloads", len(rows), len(all))
	}
	for _, w := range all {
		i := slices.IndexFunc(rows, func(r shownRow) bool { return r.Name == w.Name })
		result := cmp.Or(resultOf[w.Outcome], "not counted")
		if w.OnlyByBlocker {
			result = "if a node expires"
		}
		if i < 0 || rows[i].Result != result || !rows[i].IsWhole {
			p.t.Errorf("%s is %s, and has the row %+v", w.Name, w.Outcome, rows[max(0, i)])
			continue
		}
		parts := []string{w.Source.String(), human.Line(w.AcceptedBecause)}
		isLabelTold := slices.ContainsFunc(w.Remedies, func(r exposure.Remedy) bool { return r.NeedsLabel })
		for _, r := range w.Remedies {
			if !isLabelTold || r.NeedsLabel {
				parts = append(parts, r.Text[1:])
			}
		}
		for _, part := range parts {
			if !strings.Contains(rows[i].Text, part) {
				p.t.Errorf("the row of %s lacks %q: %s", w.Name, part, rows[i].Text)
			}
		}
	}
}

// manyWorkloads returns the output of Helm for workloads with long names, none of which is safe.
func manyWorkloads(n int) string {
	var text strings.Builder
	for i := range n {
		kind, spec := "StatefulSet", "replicas: 1"
		if i%2 == 1 {
			kind, spec = "Deployment", "replicas: 3"
		}
		fmt.Fprintf(&text, `---
# Source: platform/charts/checkout-%04[1]d/templates/workload.yaml
apiVersion: apps/v1
kind: %[2]s
metadata: {name: checkout-payments-%04[1]d, namespace: team-commerce-%[3]d}
spec:
  %[4]s
  selector: {matchLabels: {app: a%[1]d}}
  template:
    metadata: {labels: {app: a%[1]d}, annotations: {karpenter.sh/do-not-disrupt: "true"}}
    spec: {containers: [{name: c, image: x}]}
`, i, kind, i%50, spec)
	}
	return text.String()
}

// A page of 1,000 workloads fits into a mail. A reader can filter its rows, and link to one.
func TestThousandWorkloads(t *testing.T) {
	p := openBrowser(t)
	html, _ := runPlan(t, append([]string{"-o", "html", "-f", writeInput(t, manyWorkloads(1000))}, withNodes...)...)
	t.Logf("the page has %d bytes", len(html))
	if len(html) > maxPageSize {
		t.Error("that is too large")
	}
	p.openPage(html)
	countRows := func() int {
		return evaluate[int](p, `document.querySelectorAll('#workloads tbody tr:not([hidden])').length`)
	}
	filter := func(id, value string) {
		evaluate[bool](p, fmt.Sprintf(`(() => { const f = document.getElementById(%q); f.value = %q; return f.dispatchEvent(new Event('input', {bubbles: true})); })()`, id, value))
	}
	if n := countRows(); n != 1000 {
		t.Fatalf("the page has %d rows", n)
	}
	filter("filter", "TEAM-commerce-7/ deployment")
	if n, said := countRows(), evaluate[string](p, `document.getElementById('matches').innerText`); n != 20 || said != "20 of 1000 rows" {
		t.Errorf("the filter leaves %d rows, and says %q", n, said)
	}
	const link = "#StatefulSet/team-commerce-48/checkout-payments-0998"
	evaluate[bool](p, fmt.Sprintf(`document.querySelector('a[href=%q]').click(), true`, link))
	p.waitFor(`document.querySelector('tr:target')?.checkVisibility()`)
	if top := evaluate[float64](p, `document.querySelector('tr:target').getBoundingClientRect().top / innerHeight`); top < -0.01 || top > 1 {
		t.Errorf("the link leads to a row that is %.1f screens away", top)
	}
}

// On a phone, a node has its name beside its rotation.
func TestNodesOnAPhone(t *testing.T) {
	p := openBrowser(t)
	html, _ := runPlan(t, append([]string{"-o", "html"}, withNodes...)...)
	p.openPage(html)
	p.run(chromedp.EmulateViewport(390, 800, chromedp.EmulateMobile))
	p.openDetails()
	outside := evaluate[[]string](p, `[...document.querySelectorAll('.timeline > span, .fleet tbody :is(th, td), .sums tbody :is(th, td)')].filter((e) => {
		const box = e.getBoundingClientRect();
		return box.left < 0 || box.right > 390 || e.scrollWidth > e.clientWidth;
	}).map((e) => e.innerText)`)
	if len(outside) > 0 {
		t.Errorf("these are out of view, or cut off: %q", outside)
	}
}
