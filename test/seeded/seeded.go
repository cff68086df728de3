// Package seeded makes the property tests of a package that imports it draw the same cases in every run. RAPID_SEED or -rapid.seed chooses
// other cases, and the value 0 draws new ones.
package seeded

import (
	"cmp"
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag
)

func init() {
	if err := flag.Set("rapid.seed", cmp.Or(os.Getenv("RAPID_SEED"), "1")); err != nil {
		panic(err)
	}
}
