package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// change is the files that differ from a commit, relative to the root of the source tree.
type change struct {
	files []string
	what  string // for people
}

func (c change) String() string {
	shown := strings.Join(c.files[:min(len(c.files), 5)], ", ")
	if len(c.files) > 5 {
		shown += fmt.Sprintf(" and %d more", len(c.files)-5)
	}
	return fmt.Sprintf("Checking %s: %s", c.what, shown)
}

// findChange returns the given files. Without any, it returns what a push would send, and what is not committed yet. If that is nothing, it
// returns the last commit: a check of nothing would pass in vain.
func findChange(root, base string, given []string) (change, error) {
	for i, file := range given {
		given[i] = filepath.ToSlash(filepath.Clean(file))
		if _, err := os.Stat(filepath.Join(root, file)); err != nil {
			return change{}, fmt.Errorf("CHANGED names %q: give files or folders, relative to the root of the repository: %w", file, err)
		}
	}
	if len(given) > 0 {
		return change{given, "the files of CHANGED"}, nil
	}
	if base != "" {
		return changeSince(root, base)
	}
	for _, base := range []string{"@{upstream}", "origin/main", "main", "HEAD"} {
		if _, err := git(root, "merge-base", base, "HEAD"); err != nil {
			continue
		}
		if c, err := changeSince(root, base); err != nil || len(c.files) > 0 {
			return c, err
		}
		break
	}
	return changeSince(root, "HEAD~1")
}

func changeSince(root, base string) (change, error) {
	fork, err := git(root, "merge-base", base, "HEAD")
	if err != nil {
		return change{}, fmt.Errorf("cannot compare with %q: name a commit with BASE, or files with CHANGED: %w", base, err)
	}
	changed, err := git(root, "diff", "--name-only", "--no-renames", "-z", strings.TrimSpace(fork))
	if err != nil {
		return change{}, err
	}
	added, err := git(root, "ls-files", "--others", "--exclude-standard", "-z")
	files := strings.FieldsFunc(changed+added, func(r rune) bool { return r == 0 })
	return change{slices.Sorted(slices.Values(files)), "what has changed since " + base}, err
}

func git(root string, args ...string) (string, error) {
	return outputOf(root, "git", args...)
}

func outputOf(dir, program string, args ...string) (string, error) {
	var complaints strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &complaints
	output, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, strings.TrimSpace(complaints.String()))
	}
	return string(output), nil
}
