package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
)

// newAliases returns the hidden commands that keep released command lines working (docs/upgrading.md).
func newAliases() []*cobra.Command {
	return []*cobra.Command{
		newAgentAlias("captures"),
		newAgentAlias("actions"),
		newMakeHint("lab", func([]string) string { return "lab" }),
		newMakeHint("demo", func(args []string) string {
			if slices.Contains(args, "capture") {
				return "demo-capture"
			}
			return "demo"
		}),
	}
}

// newMakeHint returns a command that fails, and names the make target that does its work.
func newMakeHint(name string, target func(args []string) string) *cobra.Command {
	return &cobra.Command{
		Use: name, Short: "See 'make " + name + "' in the source tree", Hidden: true, DisableFlagParsing: true,
		RunE: func(_ *cobra.Command, args []string) error {
			return exitCodeError{exitUsage, fmt.Errorf("this command has moved: run 'make %s' in the source tree of tasuki", target(args))}
		},
	}
}

// newAgentAlias returns a command that runs the command of the same name in tasuki-agent. That is another program, so that tasuki
// links no cloud SDK.
func newAgentAlias(name string) *cobra.Command {
	alias := &cobra.Command{
		Use: name, Short: "Run 'tasuki-agent " + name + "'", Hidden: true, DisableFlagParsing: true,
		ValidArgsFunction: completeByAgent,
		RunE:              func(_ *cobra.Command, args []string) error { return becomeAgent(name, args...) },
	}
	alias.SetHelpFunc(func(cmd *cobra.Command, _ []string) { cmd.PrintErrln(becomeAgent(name, "--help")) })
	return alias
}

// becomeAgent replaces this process, so that signals, pipes and the exit code are those of tasuki-agent. It returns only if that fails.
func becomeAgent(command string, args ...string) error {
	path, err := findAgent()
	if err != nil {
		return err
	}
	return fmt.Errorf("run %s: %w", path, syscall.Exec(path, append([]string{path, command}, args...), os.Environ()))
}

// completeByAgent asks tasuki-agent, which prints one choice on each line, and then a colon with the directive for the shell.
func completeByAgent(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	path, err := findAgent()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	request := slices.Concat([]string{cobra.ShellCompRequestCmd, cmd.Name()}, args, []string{word})
	out, runErr := exec.CommandContext(cmd.Context(), path, request...).Output()
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	directive, err := strconv.Atoi(strings.TrimPrefix(lines[len(lines)-1], ":"))
	if runErr != nil || err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return lines[:len(lines)-1], cobra.ShellCompDirective(directive)
}

// findAgent prefers the tasuki-agent beside this program, which most likely has the same version.
func findAgent() (string, error) {
	const name = "tasuki-agent"
	if self, err := os.Executable(); err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), name)); err == nil {
			return path, nil
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("this command needs %s: install it beside this program, or in PATH: %w", name, err)
	}
	return path, nil
}
