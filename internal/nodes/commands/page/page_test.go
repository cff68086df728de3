package page

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/internal/window"
)

const policy = `apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: api}
spec:
  nodePoolSelector: {matchLabels: {workload: api}}
  maintenanceWindows:
  - {timezone: Asia/Tokyo, days: [Wed, Sat], start: "22:00", end: "02:00"}
`

const nodePool = `apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: api, labels: {workload: api}}
spec:
  template:
    spec:
      expireAfter: 336h
      terminationGracePeriod: 1h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements:
      - {key: kubernetes.io/arch, operator: In, values: [amd64]}
`

const nodeClaim = `apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: %s, creationTimestamp: "%s", labels: {karpenter.sh/nodepool: api}}
spec:
  expireAfter: 336h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements: []
`

// plansOf is what files come to in ten days from 2026-12-01.
func plansOf(t *testing.T, texts ...string) (plans []report.Plan, from, to time.Time) {
	t.Helper()
	var files []manifest.File
	for _, text := range texts {
		files = append(files, manifest.File{Name: "stdin", Text: []byte(text)})
	}
	read, err := input.ManifestReader().ReadFiles(files)
	if err != nil {
		t.Fatal(err)
	}
	o, _, err := report.ObjectsFromManifests(read)
	if err != nil {
		t.Fatal(err)
	}
	from = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	to = from.AddDate(0, 0, 10)
	plans, err = o.PlanPools(context.Background(), nil, from, to)
	if err != nil {
		t.Fatal(err)
	}
	return plans, from, to
}

func write(t *testing.T, p Page) string {
	t.Helper()
	var out strings.Builder
	if err := p.Write(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// Whatever the cluster holds is shown, and none of it becomes markup or script.
func TestWhatIsFoundIsText(t *testing.T) {
	const evil = `</textarea></script><img src=x onerror="alert(1)">`
	from := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	name := evil
	p := report.Plan{
		NodePool: evil, Policy: &name, Zone: time.UTC, Reason: rotation.Reason{Code: rotation.Code(evil), Message: evil}, Choice: evil,
		Assessment: explain.Assess([]explain.Problem{
			{NodePool: evil, Cause: evil, Consequence: explain.NothingRotates, Severity: rotation.Fatal, Text: evil, Remedy: evil},
			{Cause: evil, Consequence: explain.NodesExpire, Nodes: []string{evil}, Text: evil, Remedy: evil},
		}),
		Gaps:       []report.ForetoldGap{{Workload: evil, Why: evil}},
		Arithmetic: []rotation.NamedValue{{Name: evil, Value: evil, Formula: evil}},
		Lives:      []forecast.Lifetime{{NodeClaim: evil, Created: from, Rotation: &forecast.ExpectedRotation{NodeClaim: evil, Start: from, Lost: evil}}},
		Active:     []explain.Progress{{NodeClaim: evil, Surge: evil, Mode: evil}},
	}
	out := write(t, Page{
		Answer: report.NewAnswer(p), From: from, To: from.AddDate(0, 0, 10), Source: evil, Notes: []string{evil}, Version: evil,
	})
	if strings.Contains(out, "<img") {
		t.Errorf("markup got through: %s", out[strings.Index(out, "<img")-200:][:400])
	}
	if n := strings.Count(out, "&lt;img"); n < 20 {
		t.Errorf("only %d of the values are shown", n)
	}
}

// The page runs its own script and nothing else, and asks nobody for anything.
func TestPolicyOfThePage(t *testing.T) {
	plans, from, to := plansOf(t, policy, nodePool)
	p := Page{Answer: report.NewAnswer(plans...), From: from, To: to}
	out := write(t, p)
	content := regexp.MustCompile(`http-equiv="Content-Security-Policy" content="([^"]*)"`).FindStringSubmatch(out)
	if content == nil {
		t.Fatal("the page has no Content-Security-Policy")
	}
	policy := strings.NewReplacer("&#39;", "'", "&#43;", "+").Replace(content[1])
	for _, m := range regexp.MustCompile(`(?s)<(?:script|style)>(.*?)</(?:script|style)>`).FindAllStringSubmatch(out, -1) {
		if !strings.Contains(policy, cspHash(m[1])) {
			t.Errorf("the policy does not let this run: %.60s", m[1])
		}
	}
	for _, want := range []string{"default-src 'none'", "connect-src 'none'", "base-uri 'none'", "form-action 'none'"} {
		if !strings.Contains(policy, want) {
			t.Errorf("the policy %s is without %s", policy, want)
		}
	}
	for _, no := range []string{"unsafe-inline", "unsafe-eval", "http://", "https://"} {
		if strings.Contains(policy, no) {
			t.Errorf("the policy %s has %s", policy, no)
		}
	}
	if m := regexp.MustCompile(`(?i) (style|on[a-z]+)="| (?:src|href)="(?:[^#d"]|data:[^,])`).FindString(out); m != "" {
		t.Errorf("the page has %q: an inline style or handler, or something to load", m)
	}
	p.Live = time.Second
	if out := write(t, p); !strings.Contains(out, "connect-src &#39;self&#39;") {
		t.Error("a live page may not ask its server")
	}
}

// Ten thousand nodes are a page of a hundred rows, which says so, and carries the others.
func TestTenThousandNodes(t *testing.T) {
	tier.RaceAtNight(t)
	plans, from, to := plansOf(t, policy, nodePool)
	p := &plans[0]
	for i := range 10_000 {
		p.Lives = append(p.Lives, forecast.Lifetime{NodeClaim: fmt.Sprintf("api-%05d", i), Created: from.AddDate(0, 0, -3), Due: to, Deadline: to.AddDate(0, 0, 1), Standing: reason.NotDue})
		p.Problems = append(p.Problems, explain.Problem{Cause: "ShortLead", Consequence: explain.Advice, Severity: rotation.Warn, Text: fmt.Sprint(i)})
	}
	var all strings.Builder
	if err := WritePlans(&all, report.NewAnswer(plans...), from, to); err != nil {
		t.Fatal(err)
	}
	out := all.String()
	if n := strings.Count(out, "<"); n > 6000 {
		t.Errorf("the page has %d tags", n)
	}
	if len(out) > 1<<20 {
		t.Errorf("the page has %d bytes", len(out))
	}
	for _, want := range []string{"rows 1 to 100 of 10000 are shown", "a node expires too soon: 9995 more are left out here", "api-00099<"} {
		if !strings.Contains(out, want) {
			t.Errorf("the page does not say: %s", want)
		}
	}
	if strings.Contains(out, "api-00100<") {
		t.Error("the 101st node is in the page")
	}
}

// Many NodePools are shown a few at a time; all are in the summary.
func TestManyNodePools(t *testing.T) {
	plans, from, to := plansOf(t, policy, nodePool)
	for i := range 24 {
		p := plans[0]
		p.NodePool = fmt.Sprintf("more-%02d", i)
		plans = append(plans, p)
	}
	var all strings.Builder
	if err := WritePlans(&all, report.NewAnswer(plans...), from, to); err != nil {
		t.Fatal(err)
	}
	out := all.String()
	if n := strings.Count(out, `class="pool"`); n != poolsPerPart {
		t.Errorf("%d NodePools are shown in full", n)
	}
	for _, want := range []string{`data-part="2">more-23</a>`, "NodePools 1 to 10 of 25 are shown"} {
		if !strings.Contains(out, want) {
			t.Errorf("the page does not say: %s", want)
		}
	}
}

// A window past midnight is on both of its days, in the zone of the windows.
func TestCalendar(t *testing.T) {
	plans, from, to := plansOf(t, policy, nodePool, fmt.Sprintf(nodeClaim, "api-a", "2026-11-20T00:00:00Z"))
	months := planMonths(plans[0], from, to)
	if len(months) != 1 || months[0].Name != "December 2026" {
		t.Fatalf("months: %+v", months)
	}
	got := map[int]string{}
	for _, week := range months[0].Weeks {
		for column, d := range week {
			if d.Number == 3 && column != 3 {
				t.Errorf("3 December is in column %d, and is a Thursday", column)
			}
			if d.Number > 0 && !d.Outside {
				got[d.Number] = d.Summary()
			}
		}
	}
	want := map[int]string{
		1: "", 2: "open 22:00-24:00; 1 rotated", 3: "open 00:00-02:00", 4: "", 5: "open 22:00-24:00", 6: "open 00:00-02:00",
		7: "", 8: "", 9: "open 22:00-24:00; 1 rotated", 10: "open 00:00-02:00", 11: "",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("days (-want +got):\n%s", diff)
	}
}

// A bar is the part of a life that is on the axis, and nothing is drawn beside it.
func TestBars(t *testing.T) {
	at := func(days int) time.Time { return time.Date(2026, 12, 1+days, 0, 0, 0, 0, time.UTC) }
	c := timeline{at(0), at(10)}
	for name, one := range map[string]struct {
		life forecast.Lifetime
		want timelineBar
	}{
		"rotated":       {forecast.Lifetime{Created: at(-5), Due: at(1), Deadline: at(9), Rotation: &forecast.ExpectedRotation{Start: at(2)}}, timelineBar{Start: 0, End: 200, Due: 100, Rotates: 200, Deadline: 900, Lost: -1}},
		"lost":          {forecast.Lifetime{Created: at(-5), Due: at(-1), Deadline: at(4), Rotation: &forecast.ExpectedRotation{Start: at(4), Lost: "outOfWindow"}}, timelineBar{Start: 0, End: 400, Due: -1, Rotates: -1, Deadline: -1, Lost: 400}},
		"quiet":         {forecast.Lifetime{Created: at(5), Due: at(15), Deadline: at(20)}, timelineBar{Start: 500, End: 1000, Due: -1, Rotates: -1, Deadline: -1, Lost: -1}},
		"never expires": {forecast.Lifetime{Created: at(-5)}, timelineBar{Start: 0, End: 1000, Due: -1, Rotates: -1, Deadline: -1, Lost: -1}},
	} {
		if diff := cmp.Diff(one.want, c.barFor(one.life)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// The page begins with the answer, has one timeline and one time zone, and folds the formulas.
func TestAnswerComesFirst(t *testing.T) {
	plans, from, to := plansOf(t, policy, nodePool, fmt.Sprintf(nodeClaim, "api-a", "2026-11-17T05:00:00Z"))
	plans = append(plans, plans[0])
	plans[1].Zone = time.UTC
	out := write(t, Page{Answer: report.NewAnswer(plans...), From: from, To: to})
	rest := out
	for _, want := range []string{
		"No workload was found", "2 of 2 nodes will expire", `id="task-1"`, "All times are those of UTC", "Needs a person", "api-a will expire", ">Wed 2 Dec</text>",
		`class="window" d="M154 0v20H170v-20z`, // from 13:00 to 17:00 on the second of ten days
		`class="fleet cards"`, `-formulas"><summary>`, "<td>5d 22h</td>",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing, or comes too early", want)
		}
	}
	if strings.Count(out, `class="timeline"`) != 1 || strings.Contains(out, "22:00") || strings.Contains(out, "m0s") || strings.Contains(out, ":00Z.") {
		t.Error("the page has several timelines, a time of Tokyo, or a duration or time for machines")
	}
}

// People read a window as belonging to the label above it.
func TestDaysWithWindowsGetTheLabels(t *testing.T) {
	from := time.Date(2027, 2, 1, 9, 0, 0, 0, time.UTC) // a Monday
	var p report.Plan
	for _, days := range []int{2, 5, 9, 12} {
		p.Occurrences = append(p.Occurrences, report.PlanOccurrence{Start: from.AddDate(0, 0, days)})
	}
	var got []string
	for _, day := range (timeline{from, from.AddDate(0, 0, 30)}).labelledDays([]report.Plan{p}, time.UTC) {
		got = append(got, day.Format("Mon 2"))
	}
	// The time after the last window has labels, too.
	if strings.Join(got, ", ") != "Wed 3, Sat 6, Wed 10, Sat 13, Tue 16, Fri 19, Mon 22, Thu 25, Sun 28" {
		t.Errorf("the labels are %q", got)
	}
}

// The timeline marks a node that is past its expiry, a frozen window, and a node that Karpenter may replace first.
func TestTimelineHidesNothing(t *testing.T) {
	plans, from, to := plansOf(t, policy, nodePool, fmt.Sprintf(nodeClaim, "api-a", "2026-11-01T00:00:00Z"), fmt.Sprintf(nodeClaim, "api-b", "2026-11-24T00:00:00Z"))
	plans[0].FrozenUntil = from.AddDate(0, 0, 3)
	plans[0].Overflow = report.Overflow{Window: window.Occurrence{Start: plans[0].Occurrences[0].Start}, NodeClaims: []string{"api-b"}}
	out := write(t, Page{Answer: report.NewAnswer(plans...), From: from, To: to})
	for _, want := range []string{
		"api-a passed expireAfter without a replacement", "api-a<small>past its expiry since Sun 15 Nov 09:00", `<path class="lost" d="M0 4m`,
		`class="frozen" d="M154 0v20H170v-20z"`, "<td>4h, frozen</td>",
		"has no turn for 1 drifted node, so Karpenter may replace them in it: api-b", "unless Karpenter replaces it earlier",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if strings.Contains(out, `class="window" d="M154`) {
		t.Error("the frozen window looks open")
	}
}
