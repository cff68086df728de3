// Command stages runs the stages of ".ci/run" and of "make check". It goes on after a failure, and ends with a table.
//
//	stages ci [-install] [STAGE...]
//	stages check -large PACKAGES [-base COMMIT] [-changed FILES] [-n]
//	stages variants [PACKAGE...]
//	stages skipped [LARGE PACKAGE...]
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	context.AfterFunc(ctx, stop) // a second Ctrl-C does not wait for the stages
	if err := dispatch(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "stages:", err)
		os.Exit(1)
	}
}

func dispatch(ctx context.Context, args []string) error {
	switch {
	case len(args) > 0 && args[0] == "ci":
		return ci(ctx, args[1:])
	case len(args) > 0 && args[0] == "check":
		return check(ctx, args[1:])
	case len(args) > 0 && args[0] == "variants":
		return withVariants(ctx, args[1:])
	case len(args) > 0 && args[0] == "skipped":
		return printSkipped(args[1:])
	}
	return errors.New(`the first argument must be "ci", "check", "variants" or "skipped": use .ci/run, make check or make test-variants`)
}

func ci(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("ci", flag.ExitOnError)
	installs := flags.Bool("install", false, "first install the programs that tests need")
	if err := flags.Parse(args); err != nil {
		return err
	}
	chosen, err := ciSchedule.only(flags.Args())
	if err != nil {
		return err
	}
	if *installs {
		chosen = slices.Insert(chosen, 0, phase{{install}})
	}
	return chosen.run(ctx, os.Stdout, "Left to make test-variants: the further variants of scenarios that test/stages/variants.go lists.\n\n")
}

func withVariants(ctx context.Context, packages []string) error {
	chosen, err := wholePackages().only(packages)
	if err != nil {
		return err
	}
	return chosen.run(ctx, os.Stdout, "")
}

func check(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("check", flag.ExitOnError)
	large := flags.String("large", "", "the `packages` of the large tests")
	base := flags.String("base", "", "the `commit` to compare with")
	changed := flags.String("changed", "", "take these `files` as the change")
	dry := flags.Bool("n", false, "only print what would run")
	if err := flags.Parse(args); err != nil {
		return err
	}
	c, err := findChange(".", *base, strings.Fields(*changed))
	if err != nil {
		return err
	}
	packages, err := listPackages(".")
	if err != nil {
		return err
	}
	chosen, leftOut := chooseCheck(packages.reachOf(c.files), c.files, strings.Fields(*large))
	fmt.Println(c)
	for _, s := range chosen.stages() {
		fmt.Printf("%s: %s\n", s.name, cmp.Or(s.repeat, s.command))
	}
	if *dry {
		fmt.Print(leftOut)
		return nil
	}
	return chosen.run(ctx, os.Stdout, leftOut)
}
