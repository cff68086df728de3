package page

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// openBlockedPool opens the page of six single replicas, two of which block their nodes.
func openBlockedPool(t *testing.T) tab {
	p := openBrowser(t)
	html, _ := runPlan(t, "-o", "html", "--at", "2027-01-11T09:00:00Z", "-f", "../../cmd/tasuki/testdata/cases/two_closed_budgets.yaml")
	p.openPage(html)
	return p
}

func (p tab) filterRows(text string) []string {
	evaluate[bool](p, fmt.Sprintf(`(() => { const f = document.getElementById('filter'); f.value = %q; return f.dispatchEvent(new Event('input', {bubbles: true})); })()`, text))
	return evaluate[[]string](p, `[...document.querySelectorAll('#workloads tbody tr:not([hidden])')].map((r) => r.id)`)
}

// N-540
func TestFirstScreenHasTheVerdictAndTheTask(t *testing.T) {
	p := openBlockedPool(t)
	for _, width := range widths {
		p.run(chromedp.EmulateViewport(width, 800))
		p.expectLegible(width, ".timeline")
		if bottom := evaluate[float64](p, `document.getElementById('task-1').getBoundingClientRect().bottom`); bottom > 800 {
			t.Errorf("on %d pixels, the first task ends %.0f pixels down", width, bottom)
		}
		if !evaluate[bool](p, `[...document.querySelectorAll('.timeline .lost')].every((e) => e.getBoundingClientRect().right <= innerWidth)`) {
			t.Errorf("on %d pixels, the mark of an expiry is off the screen", width)
		}
	}
	for selector, want := range map[string]string{
		"#about":  "Mon 2027-01-11 09:00 (UTC)",
		"#task-1": "PodDisruptionBudget shop/tickets, shop/wiki",
		`[id="StatefulSet/shop/cache"]:has(a[href="#task-1"])`: "blocked by PodDisruptionBudget shop/tickets, shop/wiki",
	} {
		if text := evaluate[string](p, fmt.Sprintf(`document.querySelector(%q)?.innerText ?? ''`, selector)); !strings.Contains(text, want) {
			t.Errorf("%s lacks %q: %s", selector, want, text)
		}
	}
}

func TestReaderFindsARow(t *testing.T) {
	p := openBlockedPool(t)
	for text, want := range map[string]int{"StatefulSet/shop/mail": 1, "statefulset shop/mail": 1, "eviction": 0, "wiki": 1} {
		if rows := p.filterRows(text); len(rows) != want {
			t.Errorf("the search for %q finds %q", text, rows)
		}
	}

	// A browser that goes back restores the field, and sends no input.
	p.filterRows("")
	evaluate[bool](p, `document.getElementById('filter').value = 'cache', dispatchEvent(new Event('pageshow'))`)
	p.waitFor(`document.getElementById('matches').innerText === '1 of 6 rows'`)

	evaluate[string](p, `location.hash = 'Deployment/shop/gone'`)
	p.waitFor(`document.getElementById('missing').innerText === 'This report has no workload Deployment/shop/gone.'`)
	evaluate[string](p, `location.hash = 'StatefulSet/shop/mail'`)
	p.waitFor(`document.getElementById('missing').innerText === '' && document.querySelector('tr:target').checkVisibility()`)
}

func TestRowSaysOnceWhatItReliesOn(t *testing.T) {
	p := openBrowser(t)
	html, _ := runPlan(t, "-o", "html", "-f", "../../examples/workloads.yaml")
	p.openPage(html)
	const relying = `[...document.querySelectorAll('#workloads tbody tr')].filter((r) => r.cells[3].innerText.includes('if the platform team has set'))`
	if n := evaluate[int](p, relying+`.filter((r) => r.cells[1].className === '' && r.cells[2].children.length === 1).length`); n != 4 {
		t.Errorf("%d rows have one reason, no colour and their setting: %q", n, evaluate[[]string](p, relying+`.map((r) => r.innerText)`))
	}
}

func TestExpiriesOfThePastAreToldAsThePast(t *testing.T) {
	html, _ := runPlan(t, append([]string{"-o", "html", "--at", "2027-01-11T09:00:00Z"}, withNodes...)...)
	if strings.Contains(html, "will expire") || !strings.Contains(html, "3 of 3 nodes passed expireAfter") || !strings.Contains(html, "Do the same for api-m4q9d, api-t6w2h.") {
		t.Error(html)
	}
}
