package page

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/page"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
)

// pageWithPast returns the page of a cluster that has been watched for 25 days. Each day has a gap of three causes, of
// which the first is in the window, and two hand-overs. Four further gaps came in one minute, two days ago.
func pageWithPast(t *testing.T) string {
	const day = 24 * time.Hour
	now := looptest.Now
	var book history.GapBook
	for _, v := range history.Volumes {
		book.Begin(v, now.Add(-25*day))
	}
	count := 0
	add := func(event gaps.Event, cause gaps.Cause, inWindow bool, ago time.Duration) {
		count++
		book.Add(gaps.Record{
			ID: fmt.Sprint(count), Event: event, Kind: "StatefulSet", Namespace: "shop", Name: "db", NodePool: "web", Node: "node-a",
			Cause: cause, InWindow: inWindow, Time: now.Add(-ago), Seconds: 30,
		})
	}
	for i := range 25 {
		ago := time.Duration(i)*day + time.Hour
		add(gaps.Gap, gaps.Rotation, true, ago)
		add(gaps.Gap, gaps.Drift, false, ago)
		add(gaps.Gap, gaps.Consolidation, false, ago)
		add(gaps.HandOver, gaps.Consolidation, false, ago)
		add(gaps.HandOver, gaps.Drift, false, ago)
	}
	for range 4 {
		add(gaps.Gap, gaps.NodeDrain, false, 2*day)
	}
	configMap := func(name string) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: cluster.DefaultNamespace, Name: name}, Data: map[string]string{}}
	}
	ofWatch := configMap(history.WatchConfigMap)
	all := []client.Object{looptest.WebPolicy(), looptest.Pool(nil), looptest.Claim("a", day, nil), looptest.Node("a", nil), ofWatch}
	for _, v := range history.Volumes {
		stored := configMap(v.ConfigMap)
		book.Format(v, stored.Data)
		ofWatch.Data[v.WatchKey] = history.Watched{{From: book.Gaps.Since, Until: now}}.Format()
		all = append(all, stored)
	}
	server := looptest.APIServer(interceptor.Funcs{}, all...)
	objects, err := report.ReadCluster(t.Context(), server)
	if err != nil {
		t.Fatal(err)
	}
	p := page.Page{From: now, To: now.Add(10 * day)}
	if p.Answer, err = objects.Answer(t.Context(), nil, p.From, p.To); err != nil {
		t.Fatal(err)
	}
	p.Answer = objects.WithPast(t.Context(), p.Answer, cluster.DefaultNamespace, nil, now)
	var html strings.Builder
	if err := p.Write(&html); err != nil {
		t.Fatal(err)
	}
	return html.String()
}

// widths are those of a phone, a tablet and a desktop.
var widths = []int64{390, 800, 1280}

// expectLegible fails if the page scrolls sideways, if the dates of a chart cover each other, or if a header breaks inside a word.
func (p tab) expectLegible(width int64, chart string) {
	p.t.Helper()
	if w := evaluate[int64](p, `document.documentElement.scrollWidth`); w > width {
		p.t.Errorf("on %d pixels the page is %d wide", width, w)
	}
	areApart := `((all) => all.length > 1 && all.every((b, i) => b.right <= innerWidth && (i === 0 || b.left >= all[i - 1].right)))(
		[...document.querySelectorAll('` + chart + ` text')].map((e) => e.getBoundingClientRect()).filter((b) => b.width > 0))`
	if !evaluate[bool](p, areApart) {
		p.t.Errorf("on %d pixels, the dates of %s cover each other or leave the screen", width, chart)
	}
	const broken = `[...document.querySelectorAll('thead th')].filter((th) => {
		const range = document.createRange();
		range.selectNodeContents(th);
		return new Set([...range.getClientRects()].map((r) => r.top)).size > th.innerText.split(' ').length;
	}).map((th) => th.innerText)`
	if headers := evaluate[[]string](p, broken); len(headers) > 0 {
		p.t.Errorf("on %d pixels, %q break inside a word", width, headers)
	}
}

// The last seven days stand beside the last thirty, each entry has its mark, and the list has them all.
func TestRecordOfWeeksAtThreeWidths(t *testing.T) {
	p := openBrowser(t)
	p.openPage(pageWithPast(t))
	want := [][]string{
		{"Gaps by consolidation", "7 outside, 0 inside", "25 outside, 0 inside"},
		{"Gaps by drift", "7 outside, 0 inside", "25 outside, 0 inside"},
		{"Gaps by a drain", "4 outside, 0 inside", "4 outside, 0 inside"},
		{"Gaps by rotation", "0 outside, 7 inside", "0 outside, 25 inside"},
		{"Prevented by a hand-over", "14", "50"},
	}
	for _, width := range widths {
		p.run(chromedp.EmulateViewport(width, 800))
		p.expectLegible(width, ".past")
		got := evaluate[[][]string](p, `[...document.querySelectorAll('#tally tbody tr')].map((r) => [...r.cells].map((c) => c.innerText.split('\n')[0]))`)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("on %d pixels (-want +got):\n%s", width, diff)
		}
		for row, marks := range map[string]int{"Gaps by a drain": 4, "Gaps by rotation": 25, "Prevented by a hand-over": 50} {
			length := `[...document.querySelector('[data-row="` + row + `"]').nextElementSibling.querySelectorAll('.gap-outside, .gap-inside, .prevented')].reduce((sum, e) => sum + e.getTotalLength(), 0)`
			if got := evaluate[int](p, length); got != 3*marks {
				t.Errorf("on %d pixels, the row %q has %d marks, want %d", width, row, got/3, marks)
			}
		}
		if w := evaluate[int](p, `document.querySelector('.past .window').getBBox().width`); w != 1000 {
			t.Errorf("the window is always open, and covers %d of 1000", w)
		}
	}
	p.openDetails()
	evaluate[bool](p, `document.querySelector('.pager[data-list="past-gaps"] [data-step="1"]').click(), true`)
	p.waitFor(`document.querySelector('.pager[data-list="past-gaps"]').innerText.includes('entries 101 to 129 of 129')`)
	if list := evaluate[string](p, `document.getElementById('past-gaps').innerText`); !strings.Contains(list, "shop/db, spared an interruption") {
		t.Errorf("the list has no prevented gap:\n%s", list)
	}
}
