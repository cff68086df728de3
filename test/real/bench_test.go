package real

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/programs"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var (
	resultsFolder = flag.String("real.results", filepath.Join(programs.Root(), "bin/real"), "folder that keeps each result; the benchmark skips those that it has")
	drainRuns     = flag.Int("real.runs", 3, "how often each drain is played; each fault is played once")
	only          = flag.String("real.only", "", `regular expression that selects what to play, by names such as "tasuki-drift-1"`)
)

// play is one scenario in one cluster.
type play struct {
	setUp    setUp
	scenario scenario
	number   int
}

func (p play) name() string {
	return fmt.Sprintf("%s-%s-%d", p.setUp, strings.ReplaceAll(p.scenario.name, " ", "-"), p.number)
}

func (p play) file() string { return filepath.Join(*resultsFolder, p.name()+".json") }

// result is the content of a play's file.
type result struct {
	Commit  string
	Outcome outcome
}

// BenchmarkReal plays each scenario with tasuki and without. Each run has a new cluster.
func BenchmarkReal(b *testing.B) {
	kit.Must(b, os.MkdirAll(*resultsFolder, 0o755))
	for number := 1; number <= *drainRuns; number++ {
		for _, s := range []setUp{withTasuki, karpenterAlone} {
			if plays := missingPlays(b, s, number); len(plays) > 0 {
				b.Run(fmt.Sprint(s, "-", number), func(b *testing.B) { playAndKeep(b, plays) })
			}
		}
	}
	all := readComparisons(b, *resultsFolder)
	fmt.Println("\n" + all.table())
	for _, breach := range all.breaches() {
		b.Error(breach)
	}
}

func missingPlays(b *testing.B, s setUp, number int) (missing []play) {
	selection, err := regexp.Compile(*only)
	kit.Must(b, err)
	for _, one := range allScenarios {
		p := play{s, one, number}
		isPlanned := number == 1 || !one.hasFault
		if _, err := os.Stat(p.file()); errors.Is(err, fs.ErrNotExist) && isPlanned && selection.MatchString(p.name()) {
			missing = append(missing, p)
		}
	}
	return missing
}

func playAndKeep(b *testing.B, plays []play) {
	// The commit stays empty outside of a clone.
	commit, _ := exec.Command("git", "-C", *clone, "describe", "--always", "--dirty").Output()
	r := startRun(b, plays[0].setUp)
	for _, p := range plays {
		seen := r.measure(p.scenario)
		fmt.Printf("%s: %s\n", p.name(), seen)
		text, err := json.Marshal(result{strings.TrimSpace(string(commit)), seen})
		r.must(err)
		r.must(os.WriteFile(p.file(), append(text, '\n'), 0o644))
	}
}

// readRuns returns the outcomes that a folder has of a scenario.
func readRuns(t testing.TB, folder string, s setUp, one scenario) (all runs) {
	prefix := strings.TrimSuffix(play{s, one, 1}.name(), "1")
	files, err := filepath.Glob(filepath.Join(folder, prefix+"*.json"))
	kit.Must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		kit.Must(t, err)
		var r result
		if err := json.Unmarshal(text, &r); err != nil {
			t.Fatalf("%s is no result of this benchmark, so delete it: %v", file, err)
		}
		all = append(all, r.Outcome)
	}
	return all
}
