package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tasuki-io/tasuki/internal/build"
	"github.com/tasuki-io/tasuki/internal/cli"
)

// The aliases in this file keep released command lines working (docs/upgrading.md). The help does not show them.

// expandAliases lets a command line without a command run the agent, and gives the flags of "run" their second dash.
func expandAliases(args []string) []string {
	switch {
	case len(args) == 0, slices.Contains([]string{"-h", "--help", "-v"}, args[0]):
		return args
	case args[0] == "run":
		args = slices.Clone(args)
	case strings.HasPrefix(args[0], "-"):
		args = append([]string{"run"}, args...)
	default:
		return args
	}
	run := withAliasFlags(newRun())
	for i := 1; i < len(args) && args[i] != "--"; i++ {
		word, isFlag := strings.CutPrefix(args[i], "-")
		word = strings.TrimPrefix(word, "-")
		name, _, hasValue := strings.Cut(word, "=")
		if args[i] == "--h" {
			args[i] = "-h"
		}
		if !isFlag || len(name) < 2 {
			continue
		}
		args[i] = "--" + word
		if flag := run.Flags().Lookup(name); flag != nil && !hasValue && flag.NoOptDefVal == "" {
			i++ // its value may look like a flag
		}
	}
	return args
}

// withAliasFlags adds --executor and --version to "run".
func withAliasFlags(run *cobra.Command) *cobra.Command {
	flags := run.Flags()
	flags.String("executor", "", "has no effect")
	version := flags.Bool("version", false, "print the version, and exit")
	flags.Lookup("executor").Hidden, flags.Lookup("version").Hidden = true, true
	runAgent := run.RunE
	run.RunE = func(cmd *cobra.Command, args []string) error {
		if *version {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "tasuki-agent", build.Version())
			return err
		}
		if flags.Changed("executor") {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning: --executor has no effect, because the agent calls the providers itself: remove the flag")
		}
		return runAgent(cmd, args)
	}
	return run
}

// newCaptures returns the commands that "tasuki captures" runs.
func newCaptures() *cobra.Command {
	c := &connection{}
	captures := c.addFlags(&cobra.Command{
		Use: "captures", Short: "See and move the addresses of a host", Hidden: true, Args: cli.KnownSubcommand, RunE: cli.RequireSubcommand,
	})
	list := &cobra.Command{
		Use: "list", Short: "List the addresses that this host may hold", Args: cli.ExactOperands,
		RunE: func(cmd *cobra.Command, _ []string) error {
			addresses, err := c.client().Captures(cmd.Context())
			if err != nil {
				return withExitCode(err)
			}
			return c.printAnswer(cmd.OutOrStdout(), addresses, func(w io.Writer) { printAddresses(w, addresses) })
		},
	}
	own := newSetHome()
	own.Use = "own ADDRESS SITE"
	captures.AddCommand(list, own, newStatus(), newExplain(), newDoctor(), newDrain(), newUndrain())
	return captures
}
