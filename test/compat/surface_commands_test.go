//go:build linux

package compat

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func (s surface) addPrograms(t *testing.T, v version) {
	for _, dir := range findFiles(t, v.source, "cmd/*") {
		s.add("program %s", filepath.Base(dir))
	}
	for _, command := range []string{"tasuki", "tasuki-agent", "tasuki-controller"} {
		s.addCommand(t, v, command)
	}
}

var (
	commandList = regexp.MustCompile(`(?s)\nAvailable Commands:\n(.*?)\n\n`)
	// flagHelp matches a flag in the help of cobra, and in that of package flag.
	flagHelp = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--?[\w-]+)(?: (\w+)|\[=true\|false\])?(?:  +|\n +\t).*?(?:\(default ([^()]+)\))?$`)
)

// addCommand adds a command with its flags and subcommands, as its help shows them.
func (s surface) addCommand(t *testing.T, v version, command string) {
	r := v.run(t, command, "--help")
	if r.code != 0 {
		return
	}
	s.add("command %s", command)
	s.addFlags(command, r.stdout+r.stderr)
	if list := commandList.FindStringSubmatch(r.stdout); list != nil {
		for line := range strings.Lines(list[1]) {
			s.addCommand(t, v, command+" "+strings.Fields(line)[0])
		}
	}
}

func (s surface) addFlags(command, help string) {
	for _, m := range flagHelp.FindAllStringSubmatch(help, -1) {
		short, name, description, value := m[1], m[2], m[3], m[4]
		if name == "--help" {
			continue
		}
		if description == "" {
			description = "bool"
		}
		if value != "" {
			description += ", default " + value
		}
		s.add("flag %s %s: %s", command, name, description)
		if short != "" {
			s.add("flag %s %s: short for %s", command, short, name)
		}
	}
}

var flagFact = regexp.MustCompile(`^flag (.+) (--?([\w-]+)): ((string|bool|int|duration)(?:, .*)?)$`)

// acceptsHiddenFlag reports whether a fact is about a flag that works although the help does not show it in this spelling.
func acceptsHiddenFlag(t *testing.T, v version, fact string) bool {
	m := flagFact.FindStringSubmatch(fact)
	if m == nil {
		return false
	}
	command, spelling, name, description, kind := m[1], m[2], m[3], m[4], m[5]
	sample := map[string]string{"string": "text", "bool": "true", "int": "7", "duration": "7s"}[kind]
	r := v.run(t, command, spelling+"="+sample, "--help")
	help := surface{}
	help.addFlags(command, r.stdout+r.stderr)
	shown := slices.Concat(help.describe(fact), help.describe("flag "+command+" --"+name))
	return r.code == 0 && (len(shown) == 0 || slices.Contains(shown, description))
}
