// Package slowtest keeps the tests of other modules out of a plain "go test ./..." if they need a lab. The tests of tasuki declare a tier instead.
package slowtest

import (
	"fmt"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// Variable switches the slow tests on if it is not empty.
const Variable = "TASUKI_SLOW_TESTS"

// AreWanted reports whether this run has more than the quick tests.
func AreWanted() bool { return tier.CI.Runs() }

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
