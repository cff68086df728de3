package platform

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// weekName says which of the weeks one is.
type weekName struct {
	seed uint64
	setUp
}

// file has the shape of the week in its name, so that a short run is never summed up with a full one.
func (c contest) file(folder string, n weekName) string {
	return filepath.Join(folder, fmt.Sprintf("days%d-window%d-image%d-clusters%d-size%d-seed%d-%s.json", c.days, c.windowNight, c.imageDay, *dayClusters, c.size, n.seed, n.setUp))
}

// weekResults are those of the weeks that have been played.
type weekResults map[weekName]daysResult

func (d daysResult) save(t testing.TB, file string) {
	text, err := json.Marshal(d)
	kit.Must(t, err)
	kit.Must(t, os.WriteFile(file, text, 0o644))
}

func (c contest) loadResults(t testing.TB, folder string) weekResults {
	all := weekResults{}
	for _, seed := range c.seeds {
		for _, s := range c.setUps() {
			text, err := os.ReadFile(c.file(folder, weekName{seed, s}))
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

// timeDown adds up the gaps that drains have caused, inside and outside of the windows.
func (d daysResult) timeDown() time.Duration {
	_, outside := d.count(false, drains...)
	_, inside := d.count(true, drains...)
	return outside + inside
}

// table has the range over the seeds. A price is a multiple of that with Karpenter's defaults and the same seed.
func (c contest) table(all weekResults) string {
	text := "| set-up | seeds | gaps outside the windows | inside | seconds without a ready pod | price |\n|---|---|---|---|---|---|\n"
	for _, s := range slices.Backward(c.setUps()) {
		var outside, inside []int
		var seconds, prices []float64
		for name, result := range all {
			if name.setUp != s {
				continue
			}
			outside, inside = append(outside, result.byDrains(false)), append(inside, result.byDrains(true))
			seconds = append(seconds, result.timeDown().Seconds())
			if base, isPlayed := all[weekName{name.seed, withDefaults}]; isPlayed {
				prices = append(prices, result.Bill/base.Bill)
			}
		}
		if len(prices) < len(outside) {
			prices = nil
		}
		text += fmt.Sprintf("| %s | %d | %s | %s | %s | %s |\n",
			s, len(outside), rangeOf("%d", outside), rangeOf("%d", inside), rangeOf("%.0f", seconds), rangeOf("%.2f", prices))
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

func (all weekResults) ofSeed(seed uint64) weekResults {
	some := maps.Clone(all)
	maps.DeleteFunc(some, func(name weekName, _ daysResult) bool { return name.seed != seed })
	return some
}

func TestWeeksAreSummedUpFromFiles(t *testing.T) {
	result := func(outside, inside int, bill float64, unnamed ...string) daysResult {
		gaps := slices.Concat(slices.Repeat([]countedGap{{Cause: byDrift, Length: 10 * time.Second}}, outside), slices.Repeat([]countedGap{{Cause: byRotation, InWindow: true, Length: time.Second}}, inside))
		return daysResult{append(gaps, countedGap{Cause: byRelease, Length: time.Hour}), bill, unnamed}
	}
	rules := wholeWeek
	rules.seeds = []uint64{1, 2, 3}
	folder := t.TempDir()
	for name, one := range (weekResults{
		{1, withDefaults}: result(9, 0, 10), {1, withSchedule}: result(0, 30, 14), {1, withTwoPools}: result(0, 11, 10), {1, withTasuki}: result(0, 4, 11),
		{2, withDefaults}: result(7, 0, 20), {2, withTasuki}: result(2, 1, 21, "c0/app1"),
	}) {
		one.save(t, rules.file(folder, name))
	}
	all := rules.loadResults(t, folder)
	if !strings.Contains(rules.table(all), "| tasuki | 2 | 0 to 2 | 1 to 4 | 4 to 21 | 1.05 to 1.10 |") {
		t.Error(rules.table(all))
	}
	want := []string{
		"4 gaps inside the windows; the goal is a third of the 11 of two-pools", "1.100 times the price of two-pools; the goal is at most 1",
		"tasuki: the plan had not named [c0/app1]", "tasuki: 2 gaps outside the windows; the goal is none",
	}
	if got := slices.Concat(rules.misses(all, 1), rules.misses(all, 2), rules.misses(all, 3)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheCheaperOfOurSetUpsCounts(t *testing.T) {
	rules := betweenWindows(4)
	fewest := rules.fewestGaps(1)
	twiceAsMany := slices.Repeat([]countedGap{{Cause: byRotation, InWindow: true}}, 2*fewest)
	all := weekResults{
		{1, withDefaults}: {Bill: 100, Gaps: []countedGap{{Cause: byConsolidation}}},
		{1, withTwoPools}: {Bill: 108}, {1, withTasuki}: {Bill: 115}, {1, withAffinity}: {Bill: 107, Gaps: twiceAsMany},
	}
	want := []string{
		"1.070 times the price of the defaults; the goal is at most 1.05",
		fmt.Sprintf("%d gaps inside the windows; the goal is at most 1.15 times the least possible %d", 2*fewest, fewest),
	}
	if got := rules.misses(all, 1); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
