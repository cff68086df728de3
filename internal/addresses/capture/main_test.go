package capture

import (
	"cmp"
	"flag"
	"os"
	"testing"
)

// TestMain gives the property tests the same cases in every run. With -rapid.seed=0 they draw new ones.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.seed", cmp.Or(os.Getenv("RAPID_SEED"), "1")); err != nil {
		panic(err)
	}
	m.Run()
}
