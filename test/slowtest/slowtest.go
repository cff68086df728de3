// Package slowtest keeps the tests out of a plain "go test ./..." that need a lab, a network of hosts, or a long build. Side by side, they would
// starve each other and run into Go's time limit.
package slowtest

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

// Variable switches the slow tests on if it is not empty. The Makefile sets it.
const Variable = "TASUKI_SLOW_TESTS"

// AreWanted reports whether Variable is set, or the command line chooses tests or benchmarks by name.
func AreWanted() bool {
	return os.Getenv(Variable) != "" || hasFlag("test.run") || hasFlag("test.bench")
}

func hasFlag(name string) bool {
	f := flag.Lookup(name)
	return f != nil && f.Value.String() != ""
}

// WhySkipped returns how to run a test that needs something slow, such as "a lab". It returns nil if the test runs now.
func WhySkipped(needs string) error {
	switch {
	case testing.Short():
		return fmt.Errorf("needs %s: run without -short", needs)
	case !AreWanted():
		return fmt.Errorf("needs %s: name the test with -run, or set %s=1", needs, Variable)
	}
	return nil
}

// Skip skips a test that needs something slow, unless such tests are wanted. Under -short, it always skips.
func Skip(t testing.TB, needs string) {
	t.Helper()
	if why := WhySkipped(needs); why != nil {
		t.Skip(why)
	}
}
