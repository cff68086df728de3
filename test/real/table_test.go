package real

import (
	"fmt"
	"strings"
	"testing"
)

// comparison has the runs of one scenario in both set-ups.
type comparison struct {
	scenario      scenario
	with, without runs
}

type comparisons []comparison

// readComparisons leaves out a scenario until both set-ups have played it.
func readComparisons(t testing.TB, folder string) (all comparisons) {
	for _, s := range allScenarios {
		c := comparison{s, readRuns(t, folder, withTasuki, s), readRuns(t, folder, karpenterAlone, s)}
		if len(c.with) > 0 && len(c.without) > 0 {
			all = append(all, c)
		}
	}
	return all
}

// failuresOutsideWindow adds up the medians of the drains without a fault. It leaves out Valkey, whose primary tasuki does not hold.
func (all comparisons) failuresOutsideWindow() (with, without int) {
	for _, c := range all {
		for _, name := range allWorkloads {
			if name != valkey && !c.scenario.isInWindow && !c.scenario.hasFault {
				with += c.with.median(failedOf(name))
				without += c.without.median(failedOf(name))
			}
		}
	}
	return with, without
}

func (all comparisons) breaches() (found []string) {
	for _, c := range all {
		for _, breach := range judge(c.scenario, c.with, c.without) {
			found = append(found, c.scenario.name+": "+breach)
		}
	}
	if with, without := all.failuresOutsideWindow(); with*10 > without {
		found = append(found, fmt.Sprintf("outside the window, %d requests have failed, which is more than a tenth of the %d with Karpenter alone", with, without))
	}
	return found
}

// row is a line of the table.
type row struct {
	title string
	figure
}

func tableRows() (rows []row) {
	for _, name := range allWorkloads {
		rows = append(rows, row{"failed requests: " + string(name), failedOf(name)})
	}
	stores := append([]workload{}, durableStores...)
	stores = append(stores, valkey)
	for _, name := range stores {
		rows = append(rows, row{"seconds without writes: " + string(name), silenceOf(name)})
	}
	for _, name := range stores {
		rows = append(rows, row{"lost writes: " + string(name), lostOf(name)})
	}
	for _, job := range jobNames {
		rows = append(rows, row{"repeated seconds of work: " + job, repeatedOf(job)})
	}
	return append(rows, row{"idle processors, in percent", func(o outcome) int { return o.IdlePercent }})
}

// table returns Markdown: a table of the drains, one of the faults, and the sum.
func (all comparisons) table() string {
	var drains, faults comparisons
	for _, c := range all {
		if c.scenario.hasFault {
			faults = append(faults, c)
		} else {
			drains = append(drains, c)
		}
	}
	with, without := all.failuresOutsideWindow()
	return fmt.Sprintf("%s\n%s\nOutside the window and without Valkey, %d requests fail with tasuki, and %d with Karpenter alone.\n",
		drains.medians(), faults.medians(), with, without)
}

func (all comparisons) medians() string {
	var text strings.Builder
	text.WriteString("| tasuki / Karpenter alone |")
	for _, c := range all {
		fmt.Fprintf(&text, " %s |", c.scenario.name)
	}
	fmt.Fprintf(&text, "\n|---|%s\n| runs |", strings.Repeat("---|", len(all)))
	for _, c := range all {
		fmt.Fprintf(&text, " %d / %d |", len(c.with), len(c.without))
	}
	for _, r := range tableRows() {
		fmt.Fprintf(&text, "\n| %s |", r.title)
		for _, c := range all {
			fmt.Fprintf(&text, " %d / %d |", c.with.median(r.figure), c.without.median(r.figure))
		}
	}
	return text.String() + "\n"
}
