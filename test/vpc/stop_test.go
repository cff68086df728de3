package vpc

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

//
func TestOnReleaseGetsItsTime(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	for name, leave := range map[string]func(*rig){
		"drain":              func(r *rig) { r.a.Command("drain", "a", "--wait") },
		"drain-from-standby": func(r *rig) { r.b.Command("drain", "a", "--wait") },
		"handover":           func(r *rig) { r.a.Command("handover") },
	} {
		t.Run(name, func(t *testing.T) {
			tier.Declare(t, tier.Long)
			t.Parallel()
			r := newRig(t, "s3", 2, nil)
			r.beginWithOnRelease("sleep 4")
			leave(r)
			r.expectOnReleaseEnded()
		})
	}
	// The command stands for "systemctl stop" of a service, which systemd stops only after the handover.
	t.Run("shutdown", func(t *testing.T) {
		t.Parallel()
		r := newRig(t, "s3", 2, nil)
		r.beginWithOnRelease("until test -e stopped; do sleep 0.1; done; sleep 2")
		r.run("env", "SERVICE_RESULT=success", r.agent, "handover", "--state", r.a.State())
		r.must(os.WriteFile(filepath.Join(r.dir, "stopped"), nil, 0o600))
		r.stopAsSystemd(r.a)
		r.expectOnReleaseEnded()
	})
}

// beginWithOnRelease starts a pair. Host a runs a script in the directory of the rig when it has lost the address.
func (r *rig) beginWithOnRelease(script string) {
	const field = `onRelease: [/bin/sh, -c, 'test $TASUKI_NODE$TASUKI_EPOCH = a2 || exit 0; cd %s; echo $$ > began; %s; touch ended'], `
	r.begin(service + fmt.Sprintf(field, r.dir, script) + pair)
}

func (r *rig) expectOnReleaseEnded() {
	r.t.Helper()
	if _, err := os.Stat(filepath.Join(r.dir, "ended")); err != nil {
		r.t.Errorf("onRelease has not reached its end: %v", err)
	}
}

// stopAsSystemd stops an agent during its onRelease. By default, systemd sends SIGTERM to all processes of a unit.
func (r *rig) stopAsSystemd(h *Host) {
	var command int
	r.eventually(func() (bool, string) {
		pid, _ := os.ReadFile(filepath.Join(r.dir, "began"))
		_, err := fmt.Sscan(string(pid), &command)
		return err == nil, "onRelease has not begun"
	})
	unit, err := os.ReadFile("../../deploy/systemd/tasuki-agent.service")
	r.must(err)
	if !strings.Contains(string(unit), "\nKillMode=mixed\n") {
		r.must(syscall.Kill(command, syscall.SIGTERM))
	}
	h.Agent.Stop()
}
