package archtest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestOneFileChoosesTheWay keeps other decisions from working out for themselves how a node is drained. They ask rotation.Way.
func TestOneFileChoosesTheWay(t *testing.T) {
	asks := regexp.MustCompile(`\.(PaceTimeout|Surgeless|ForcefulFallback)\b|\bMode [!=]= `)
	for _, dir := range []string{"rotation", "workload", "forecast", "explain", "finding"} {
		files, err := filepath.Glob("../nodes/" + dir + "/*.go")
		if err != nil || len(files) == 0 {
			t.Fatalf("no Go files in %s: %v", dir, err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") || filepath.Base(file) == "way.go" {
				continue
			}
			if found := asks.FindString(contents(t, file)); found != "" {
				t.Errorf("%s has %q: ask a field of rotation.Way instead", file, found)
			}
		}
	}
}
