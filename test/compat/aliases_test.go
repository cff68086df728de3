//go:build linux

package compat

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"regexp"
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
