package platform

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/interruption"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// weekResult is what happened in the lab of one seed.
type weekResult struct {
	Seed   uint64
	Commit string // empty outside of a clone
	Of     map[setUp]*daysResult
}

func newWeekResult(seed uint64, all ...setUp) *weekResult {
	commit, _ := exec.Command("git", "describe", "--always", "--dirty").Output()
	r := &weekResult{Seed: seed, Commit: strings.TrimSpace(string(commit)), Of: map[setUp]*daysResult{}}
	for _, s := range all {
		r.Of[s] = &daysResult{}
	}
	return r
}

// price returns a multiple of the price with Karpenter's defaults.
func (r *weekResult) price(s setUp) float64 { return r.Of[s].Bill / r.Of[withDefaults].Bill }

// daysResult is what happened to the cluster of one set-up.
type daysResult struct {
	Interruptions []counted
	Bill          float64

	// Restarts counts the releases of single replicas that cannot run twice, and Returns those whose new pod came to the old node.
	Restarts, Returns int

	Disagreements []string `json:",omitempty"` // between the benchmark's count and "tasuki history"
}

// counted is an interruption as the benchmark has seen it.
type counted struct {
	Kind     interruption.Kind
	Workload string
	Cause    cause
	InWindow bool          `json:",omitempty"`
	Length   time.Duration `json:",omitempty"`
}

// count leaves out releases. It includes unknown causes, so that a doubt counts against the goal.
func (d *daysResult) count(match func(counted) bool) (n int) {
	for _, one := range d.Interruptions {
		if one.Cause != byRelease && match(one) {
			n++
		}
	}
	return n
}

func (d *daysResult) countOutside(kind interruption.Kind) int {
	return d.count(func(one counted) bool { return one.Kind == kind && !one.InWindow })
}

func (d *daysResult) gapsOutside() int { return d.countOutside(interruption.Gap) }

func (d *daysResult) gapsInside() int {
	return d.count(func(one counted) bool { return one.Kind == interruption.Gap && one.InWindow })
}

func (d *daysResult) lostMajorities() int {
	return d.count(func(one counted) bool { return one.Kind == interruption.LostMajority })
}

func (d *daysResult) endedJobs() int {
	return d.count(func(one counted) bool { return one.Kind == interruption.EndedJob })
}

func (d *daysResult) String() string {
	return fmt.Sprintf("price %.2f; %d of %d restarted pods returned; %d gaps outside the windows and %d inside, %d lost majorities, %d ended Jobs",
		d.Bill, d.Returns, d.Restarts, d.gapsOutside(), d.gapsInside(), d.lostMajorities(), d.endedJobs())
}

// file has the rules in its name, so that a short run is never summed up with a full one.
func (c contest) file(folder string, seed uint64) string {
	return filepath.Join(folder, fmt.Sprintf("days%d-window%d-size%d-held%d-%s-seed%d.json", c.days, c.windowNight, c.size, c.held, c.variant, seed))
}

func (r *weekResult) save(t testing.TB, file string) {
	text, err := json.Marshal(r)
	kit.Must(t, err)
	kit.Must(t, os.WriteFile(file, text, 0o644))
}

// loadResult returns nil if the file does not exist.
func loadResult(t testing.TB, file string) (r *weekResult) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	kit.Must(t, errors.Join(err, json.Unmarshal(text, &r)))
	return r
}

// table has a column for each set-up, with the mean and the range over the seeds.
func (c contest) table(all ...*weekResult) string {
	var text strings.Builder
	row := func(name string, cell func(setUp) string) {
		cells := []string{name}
		for _, s := range c.setUps() {
			cells = append(cells, cell(s))
		}
		fmt.Fprintf(&text, "| %s |\n", strings.Join(cells, " | "))
	}
	counts := func(name string, of func(*daysResult) int) {
		row(name, func(s setUp) string {
			return summary("%.0f", valuesOf(all, func(r *weekResult) float64 { return float64(of(r.Of[s])) }))
		})
	}
	row("set-up", func(s setUp) string { return string(s) })
	row("---", func(setUp) string { return "---" })
	counts("gaps outside the window", (*daysResult).gapsOutside)
	counts("gaps inside the window", (*daysResult).gapsInside)
	counts("lost majorities", (*daysResult).lostMajorities)
	counts("ended Jobs", (*daysResult).endedJobs)
	row("workloads that need an edit", func(s setUp) string {
		return summary("%.0f", valuesOf(all, func(r *weekResult) float64 { return float64(c.edits(r.Seed, s)) }))
	})
	row("price", func(s setUp) string { return summary("%.3f", pricesOf(all, s)) })
	row("restarted pods that returned", func(s setUp) string {
		returns, restarts := returnsOf(all, s)
		return fmt.Sprintf("%d of %d", returns, restarts)
	})
	return text.String()
}

func valuesOf(all []*weekResult, of func(*weekResult) float64) (values []float64) {
	for _, r := range all {
		values = append(values, of(r))
	}
	return values
}

func pricesOf(all []*weekResult, s setUp) []float64 {
	return valuesOf(all, func(r *weekResult) float64 { return r.price(s) })
}

func returnsOf(all []*weekResult, s setUp) (returns, restarts int) {
	for _, r := range all {
		returns += r.Of[s].Returns
		restarts += r.Of[s].Restarts
	}
	return returns, restarts
}

func mean(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// summary returns the mean, and also the range if the values differ.
func summary(format string, values []float64) string {
	low, high := slices.Min(values), slices.Max(values)
	if low == high {
		return fmt.Sprintf(format, low)
	}
	return fmt.Sprintf(fmt.Sprintf("%s (%[1]s to %[1]s)", format), mean(values), low, high)
}
