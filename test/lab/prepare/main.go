// Command prepare builds the programs of the lab unless the cache has them, and shows its progress. It then also compiles the packages that it
// is given, which "go run" would do for minutes without a word.
//
//	prepare [PACKAGE...]
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/tasuki-io/tasuki/test/lab/internal/build"
)

func main() {
	if _, err := build.Programs(context.Background(), os.Stdout, os.Args[1:]...); err != nil {
		fmt.Fprintln(os.Stderr, "prepare:", err)
		os.Exit(1)
	}
}
