package vpc

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// a script follows docs/addresses/hosts.md#upgrade on both hosts, without a pause.
func TestUpgradeSteps(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	for name, start := range map[string]func(*rig, *Host){"systemd": (*rig).startAsSystemd, "no-systemd": (*rig).startSlowly} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, "s3", 2, nil)
			r.begin(service + pair)
			r.upgradeAll(r.agent, start)
		})
	}
}

func checkUpgradeSteps(t *testing.T, released string) {
	r := newRig(t, "etcd", 2, nil)
	current := r.agent
	r.agent = released
	r.begin(service + pair)
	r.upgradeAll(current, (*rig).startAsSystemd)
}

// upgradeAll upgrades one host after the other, and expects that the pool then survives a fault.
func (r *rig) upgradeAll(program string, start func(*rig, *Host)) {
	installed := r.agent
	r.t.Log(r.Watch(func() {
		for _, h := range r.Hosts {
			r.agent = installed
			r.upgrade(h, program, start)
		}
	}))
	r.isHealthy()
	r.WaitForHolder(r.a).StopService()
	r.WaitForHolder(r.b)
}

// upgrade runs the printed commands. The rig plays the parts of apt and systemd.
func (r *rig) upgrade(h *Host, program string, start func(*rig, *Host)) {
	onHost := strings.NewReplacer("lb-a", h.Name, "/etc/tasuki", r.configPath(h))
	for _, line := range r.printedUpgrade() {
		switch {
		case line == "systemctl stop tasuki-agent":
			h.Agent.Stop()
		case line == "systemctl start tasuki-agent":
			start(r, h)
		case strings.HasPrefix(line, "apt install "):
			r.agent = program
		case strings.HasPrefix(line, "tasuki-agent "):
			h.Command(strings.Fields(onHost.Replace(line))[1:]...)
		default:
			r.t.Fatalf("hosts.md has a step that this test does not know: %s", line)
		}
	}
}

func (r *rig) printedUpgrade() (lines []string) {
	page, err := os.ReadFile("../../docs/addresses/hosts.md")
	r.must(err)
	_, section, _ := strings.Cut(string(page), "\n## Upgrade\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, step := range regexp.MustCompile("(?m)^\\d\\. Run `(.*?)`|^ {7}(.+)").FindAllStringSubmatch(section, -1) {
		lines = append(lines, step[1]+step[2])
	}
	if len(lines) < 6 {
		r.t.Fatalf("hosts.md has only these steps: %q", lines)
	}
	return lines
}

// startSlowly returns a second before the agent starts, as if its metadata service were slow.
func (r *rig) startSlowly(h *Host) {
	r.startIn(h, "sh", append([]string{"-c", `sleep 1; exec "$@"`, "sh", r.agent}, r.runArguments(h)...)...)
}

// startAsSystemd returns when "systemctl start" would with the unit of a release, and expects that the socket is open by then.
func (r *rig) startAsSystemd(h *Host) {
	unit, err := os.ReadFile("../../deploy/systemd/tasuki-agent.service")
	r.must(err)
	path := filepath.Join(r.dir, "notify-"+h.id)
	notices, err := net.ListenPacket("unixgram", path)
	r.must(err)
	defer notices.Close()
	r.startIn(h, "env", append([]string{"NOTIFY_SOCKET=" + path, r.agent}, r.runArguments(h)...)...)
	if strings.Contains(string(unit), "\nType=notify\n") {
		r.must(notices.SetDeadline(time.Now().Add(time.Minute)))
		notice := make([]byte, 100)
		n, _, err := notices.ReadFrom(notice)
		if err != nil || string(notice[:n]) != "READY=1" {
			r.t.Fatalf("systemd gets %q (%v), want READY=1", notice, err)
		}
	}
	socket, err := net.Dial("unix", filepath.Join(h.State(), "agent.sock"))
	r.must(err)
	socket.Close()
}

//
func TestForgottenDrain(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r := newRig(t, "s3", 2, nil)
	r.begin(service + pair)
	r.b.Command("drain", "b", "--wait")
	r.startAgents(r.b)
	for _, h := range r.Hosts {
		r.says(h, "doctor", `cannotTakeOver +web +no standby could take over: b: .*drained.*\n.*tasuki-agent undrain b`)
	}
	r.exports(r.b, "can_serve", 0)
	r.a.Command("undrain", "b")
	r.isHealthy()
}
