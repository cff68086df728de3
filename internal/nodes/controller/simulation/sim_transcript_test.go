package simulation

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// Incidents, each replayed in a world of its own. The schedule of one that was found by
// TestSimulation stays here for ever, with a paragraph that tells what happened.
func TestSimulationTranscripts(t *testing.T) {
	tier.Declare(t, tier.CI)
	files, err := filepath.Glob("testdata/simulation/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d transcripts: %v", len(files), err)
	}
	for _, name := range files {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			world, lines, rest, err := parseSchedule(string(text))
			if err != nil {
				t.Fatal(err)
			}
			// A move that is not possible is left out, so one more read of the controller could empty a schedule.
			if !slices.ContainsFunc(lines, func(m move) bool { return m[0] == "expect" }) {
				t.Error("no line expects anything, so nothing shows that the incident happens")
			}
			if s := replay(world, lines, rest); s.laws.broken != "" {
				t.Errorf("%s\nat %s, after %d moves", s.laws.broken, s.api.now, len(s.lines))
			}
		})
	}
}
