//go:build linux

package compat

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestTasukiFindsTheAgent(t *testing.T) {
	beside := current(t)
	alone := version{bin: t.TempDir()}
	must(t, os.WriteFile(filepath.Join(alone.bin, "tasuki"), readFile(t, beside.bin, "tasuki"), 0o700))
	for name, tt := range map[string]struct {
		v          version
		path, want string
	}{
		"beside":  {beside, "", "tasuki-agent: no agent answers at "},
		"in PATH": {alone, beside.bin, "tasuki-agent: no agent answers at "},
		"nowhere": {alone, "", "tasuki: this command needs tasuki-agent: install it"},
	} {
		cmd := tt.v.command(t, "tasuki captures list --state", alone.bin)
		cmd.Env = append(cmd.Env, "PATH="+tt.path)
		if r := runCommand(t, cmd); r.code != 1 || !strings.HasPrefix(r.stderr, tt.want) || strings.Count(r.stderr, "\n") != 1 {
			t.Errorf("%s: %+v, want exit code 1 and one line with %q", name, r, tt.want)
		}
	}
}

// A script that kills tasuki must not leave a command of the agent running.
func TestAliasKeepsItsProcess(t *testing.T) {
	v := version{bin: t.TempDir()}
	must(t, os.WriteFile(filepath.Join(v.bin, "tasuki"), readFile(t, current(t).bin, "tasuki"), 0o700))
	must(t, os.WriteFile(filepath.Join(v.bin, "tasuki-agent"), []byte("#!/bin/sh\necho $$\n"), 0o700))
	cmd := v.command(t, "tasuki captures list")
	if r := runCommand(t, cmd); strings.TrimSpace(r.stdout) != strconv.Itoa(cmd.Process.Pid) {
		t.Errorf("the agent's command printed %+v, want the process ID %d", r, cmd.Process.Pid)
	}
}

func TestAliasesHaveHelp(t *testing.T) {
	for line, want := range map[string]string{"tasuki help captures": "undrain", "tasuki-agent --h": "--config"} {
		if out := current(t).mustRun(t, line); !strings.Contains(out, want) {
			t.Errorf("%s printed %q, want %q", line, out, want)
		}
	}
}

func TestAliasesAreCompleted(t *testing.T) {
	if out := current(t).mustRun(t, "tasuki __complete captures und"); !strings.HasPrefix(out, "undrain\t") {
		t.Errorf("got %q, want undrain", out)
	}
}

func TestTasukiLinksNoCloudSDK(t *testing.T) {
	sdk := regexp.MustCompile(`github\.com/(aws/|Azure/azure-sdk|oracle/)\S*`)
	for program, want := range map[string]bool{"tasuki": false, "tasuki-agent": true} {
		info, err := buildinfo.ReadFile(filepath.Join(current(t).bin, program))
		must(t, err)
		if found := sdk.FindAllString(info.String(), -1); len(found) > 0 != want {
			t.Errorf("%s links these cloud SDKs: %q", program, found)
		}
	}
}
