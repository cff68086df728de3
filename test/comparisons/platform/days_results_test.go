package platform

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// weekName says which of the weeks one is.
type weekName struct {
	seed uint64
	setUp
}

// file has the shape of the week in its name, so that a short run is never summed up with a full one.
func (n weekName) file(folder string) string {
	return filepath.Join(folder, fmt.Sprintf("days%d-window%d-image%d-clusters%d-seed%d-%s.json", *days, *windowNight, *imageDay, *dayClusters, n.seed, n.setUp))
}

// weekResults are those of the weeks that have been played.
type weekResults map[weekName]daysResult

func (d daysResult) save(t testing.TB, file string) {
	text, err := json.Marshal(d)
	kit.Must(t, err)
	kit.Must(t, os.WriteFile(file, text, 0o644))
}

func loadResults(t testing.TB, folder string, seeds []uint64) weekResults {
	all := weekResults{}
	for _, seed := range seeds {
		for _, s := range setUps {
			text, err := os.ReadFile(weekName{seed, s}.file(folder))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			var result daysResult
			kit.Must(t, errors.Join(err, json.Unmarshal(text, &result)))
			all[weekName{seed, s}] = result
		}
	}
	return all
}

func (d daysResult) byDrains(inWindow bool) int {
	n, _ := d.count(inWindow, drains...)
	return n
}

// table has the range over the seeds. A price is a multiple of that with Karpenter's defaults and the same seed.
func (all weekResults) table() string {
	text := "| set-up | seeds | gaps outside the windows | inside | price |\n|---|---|---|---|---|\n"
	for _, s := range slices.Backward(setUps) {
		var outside, inside []int
		var prices []float64
		for name, result := range all {
			if name.setUp != s {
				continue
			}
			outside, inside = append(outside, result.byDrains(false)), append(inside, result.byDrains(true))
			if base, isPlayed := all[weekName{name.seed, withDefaults}]; isPlayed {
				prices = append(prices, result.Bill/base.Bill)
			}
		}
		if len(prices) < len(outside) {
			prices = nil
		}
		text += fmt.Sprintf("| %s | %d | %s | %s | %s |\n", s, len(outside), rangeOf("%d", outside), rangeOf("%d", inside), rangeOf("%.2f", prices))
	}
	return text
}

func rangeOf[T cmp.Ordered](format string, values []T) string {
	if len(values) == 0 {
		return "-"
	}
	ends := []string{fmt.Sprintf(format, slices.Min(values)), fmt.Sprintf(format, slices.Max(values))}
	return strings.Join(slices.Compact(ends), " to ")
}

// misses says which goals the weeks of a seed miss, and by how much. The best rival is the one with fewer gaps inside the windows.
func (all weekResults) misses(seed uint64) (texts []string) {
	missIf := func(isMissed bool, format string, args ...any) {
		if isMissed {
			texts = append(texts, fmt.Sprintf(format, args...))
		}
	}
	of := map[setUp]daysResult{}
	for _, s := range setUps {
		if result, isPlayed := all[weekName{seed, s}]; isPlayed {
			of[s] = result
			missIf(len(result.Unnamed) > 0, "%s: the plan had not named %v", s, result.Unnamed)
			missIf(s == withDefaults && result.byDrains(false) == 0, "Karpenter's defaults have caused no gap, so this week shows nothing")
		}
	}
	ours := of[withTasuki]
	missIf(ours.byDrains(false) > 0, "%d gaps outside the windows; the goal is none", ours.byDrains(false))
	if len(of) < len(setUps) {
		return texts
	}
	name := slices.MinFunc([]setUp{withSchedule, withTwoPools}, func(a, b setUp) int {
		return cmp.Or(cmp.Compare(of[a].byDrains(true), of[b].byDrains(true)), cmp.Compare(of[a].Bill, of[b].Bill))
	})
	best := of[name]
	missIf(3*ours.byDrains(true) > best.byDrains(true), "%d gaps inside the windows; the goal is a third of the %d of %s", ours.byDrains(true), best.byDrains(true), name)
	missIf(ours.Bill > best.Bill, "%.3f times the price of %s; the goal is at most 1", ours.Bill/best.Bill, name)
	return texts
}

func TestWeeksAreSummedUpFromFiles(t *testing.T) {
	result := func(outside, inside int, bill float64, unnamed ...string) daysResult {
		gaps := slices.Concat(slices.Repeat([]countedGap{{Cause: byDrift}}, outside), slices.Repeat([]countedGap{{Cause: byRotation, InWindow: true}}, inside))
		return daysResult{append(gaps, countedGap{Cause: byRelease}), bill, unnamed}
	}
	folder := t.TempDir()
	for name, one := range (weekResults{
		{1, withDefaults}: result(9, 0, 10), {1, withSchedule}: result(0, 30, 14), {1, withTwoPools}: result(0, 11, 10), {1, withTasuki}: result(0, 4, 11),
		{2, withDefaults}: result(7, 0, 20), {2, withTasuki}: result(2, 1, 21, "c0/app1"),
	}) {
		one.save(t, name.file(folder))
	}
	all := loadResults(t, folder, []uint64{1, 2, 3})
	if !strings.Contains(all.table(), "| tasuki | 2 | 0 to 2 | 1 to 4 | 1.05 to 1.10 |") {
		t.Error(all.table())
	}
	want := []string{
		"4 gaps inside the windows; the goal is a third of the 11 of two-pools", "1.100 times the price of two-pools; the goal is at most 1",
		"tasuki: the plan had not named [c0/app1]", "2 gaps outside the windows; the goal is none",
	}
	if got := slices.Concat(all.misses(1), all.misses(2), all.misses(3)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
