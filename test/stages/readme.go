package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

// CI runs the small tests in two stages. The first is the command of the README. The second runs what the first has skipped, and checks the skips.

const (
	readmeCommand = "go test ./..."
	readmeEvents  = "bin/readme-tests.json"
)

// withoutMake removes the variables of the Makefile, which "make test-all" passes on.
func withoutMake(s stage) stage {
	s.command = "unset CGO_ENABLED TASUKI_SLOW_TESTS; GOFLAGS=${GOFLAGS//-tags=grpcnotrace}; " + s.command
	return s
}

// readmeStage adds only -json to the command, to learn which tests it skips.
func readmeStage() stage {
	const summarize = "go tool -modfile=tools/go.mod gotestsum --format standard-quiet --hide-summary skipped --jsonfile " + readmeEvents
	s := yielding(ofCI("readme", summarize+" --raw-command -- "+readmeCommand+" -json"))
	s.command = "mkdir -p bin; go clean -testcache; " + s.command
	return withoutMake(s)
}

// printSkipped prints the arguments with which go test runs the small tests that the README's command has skipped.
func printSkipped(large []string) error {
	events, err := os.Open(readmeEvents)
	if err != nil {
		return fmt.Errorf("%w: run .ci/run readme first", err)
	}
	defer events.Close()
	args, err := argumentsForSkipped(events, large)
	if err != nil {
		return fmt.Errorf("%s: %w: run .ci/run readme again", readmeEvents, err)
	}
	fmt.Println(args)
	return nil
}

func argumentsForSkipped(events io.Reader, large []string) (string, error) {
	var packages, patterns []string
	for decoder := json.NewDecoder(events); decoder.More(); {
		var event struct{ Action, Package, Test string }
		if err := decoder.Decode(&event); err != nil {
			return "", err
		}
		isLarge := slices.ContainsFunc(large, func(dir string) bool { return strings.HasSuffix(event.Package, "/"+dir) })
		if event.Action != "skip" || event.Test == "" || isLarge {
			continue
		}
		packages = append(packages, event.Package)
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(event.Test), "/", "$/^")+"$")
	}
	if len(packages) == 0 { // a whole run always skips the tests that need a lab
		return "", io.ErrUnexpectedEOF
	}
	slices.Sort(packages)
	return strings.Join(slices.Compact(packages), " ") + " -run " + strings.Join(patterns, "|"), nil
}
