// Command stages runs the stages of ".ci/run" and of "make check". It goes on after a failure, and ends with a table.
//
//	stages ci [-install] [STAGE...]
//	stages check -large PACKAGES [-base COMMIT] [-changed FILES] [-n]
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
)

func main() {
	if err := dispatch(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "stages:", err)
		os.Exit(1)
	}
}

func dispatch(args []string) error {
	switch {
	case len(args) > 0 && args[0] == "ci":
		return ci(args[1:])
	case len(args) > 0 && args[0] == "check":
		return check(args[1:])
	}
	return errors.New(`the first argument must be "ci" or "check": use .ci/run or make check`)
}

func ci(args []string) error {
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
	return chosen.run(os.Stdout, "")
}

func check(args []string) error {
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
		fmt.Printf("%s: %s\n", s.name, s.command)
	}
	if *dry {
		fmt.Print(leftOut)
		return nil
	}
	return chosen.run(os.Stdout, leftOut)
}
