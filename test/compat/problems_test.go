//go:build linux

package compat

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// Scripts alert on the reason or the consequence of an entry in problems, so a plan keeps each entry that a release has printed.
func TestProblems(t *testing.T) {
	archive := txtar.Parse(readFile(t, "testdata", "plans.txtar"))
	if release, fixtures, ok := releaseToRecord(); ok {
		writeFile(t, []byte(strings.Join(problemEntries(t, release, archive), "")), fixtures, "problems.txt")
		return
	}
	entries := problemEntries(t, current(t), archive)
	forEachFixture(t, "problems.txt", func(t *testing.T, path string) {
		for entry := range strings.Lines(string(readFile(t, path))) {
			if !slices.Contains(entries, entry) {
				t.Errorf("this entry has left problems: %s", entry)
			}
		}
	})
}

// problemEntries returns a line for each problem in the plan of each input.
func problemEntries(t *testing.T, v version, inputs *txtar.Archive) (lines []string) {
	for _, input := range inputs.Files {
		path := filepath.Join(t.TempDir(), input.Name)
		writeFile(t, input.Data, path)
		var plans []struct {
			NodePool string
			Problems []struct{ Reason, Consequence string }
		}
		r := v.run(t, "tasuki plan -o json --at 2027-02-01T09:00:00Z -f", path)
		if err := json.Unmarshal([]byte(r.stdout), &plans); err != nil {
			t.Fatalf("the plan of %s: %v: %s", input.Name, err, r.stderr)
		}
		for _, plan := range plans {
			for _, p := range plan.Problems {
				lines = append(lines, fmt.Sprintln(input.Name, plan.NodePool, p.Reason, p.Consequence))
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}
