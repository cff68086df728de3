// Package lan tests two agents with two real keepalived on one LAN of network namespaces. An observer on the LAN asks by ARP
// who has the address, twenty times a second, and records which hosts answer. The tests need root, iproute2 and keepalived.
package lan

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/agent"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/linux"
)

const (
	iface    = "lan0"
	instance = "VI_1"
	captured = "10.77.1.100"
)

// runAsAgent makes the binary of the tests the agent of a host.
const runAsAgent = "agent"

func TestMain(m *testing.M) {
	switch append(os.Args, "")[1] {
	case runAsAgent:
		if err := runAgent(os.Args[2], os.Args[3]); err != nil {
			fmt.Println("failed:", err)
			os.Exit(1)
		}
	default:
		os.Exit(m.Run())
	}
}

// runAgent runs the agent of a host. Both hosts share one claims file, which each reaches through a link of its own.
func runAgent(host, dir string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	log := slog.New(slog.NewTextHandler(os.Stdout, nil))
	return agent.Serve(ctx, agent.Options{
		Config: filepath.Join(dir, "pool.yaml"), Node: host, State: filepath.Join(dir, host+"-state"), Claims: filepath.Join(dir, host+"-store", "claims.db"),
		MetricsAddress: "0", VRRPFIFO: filepath.Join(dir, host+"-fifo"), VRRPAdvert: time.Second,
		Providers: provider.NewRegistry(log, map[string]func(provider.Profile) provider.Provider{"linux": linux.New}).Provider, Log: log,
	})
}

const config = `apiVersion: mobility.tasuki.io/v1alpha1
kind: MobilityPool
metadata: {name: lan}
spec:
  prefix: 10.77.0.0/16
  addresses: [{address: ` + captured + `, owner: {site: osaka}}]
  members:
  - node: a
    site: tokyo
    role: onprem
    placement: {group: lan}
    capture: {type: proxy-arp, interface: ` + iface + `, gratuitousARP: true, activeWhen: {type: vrrp-master, instance: ` + instance + `}}
  - node: b
    site: tokyo
    role: onprem
    placement: {group: lan}
    capture: {type: proxy-arp, interface: ` + iface + `, gratuitousARP: true, activeWhen: {type: vrrp-master, instance: ` + instance + `}}
---
apiVersion: mobility.tasuki.io/v1alpha1
kind: ProviderActionPolicy
metadata: {name: open}
spec:
  enabled: true
  dryRunOnly: false
  requireApproval: false
  allowedProviders: [linux]
  allowedActions: [assign-secondary-ip, unassign-secondary-ip, ensure-forwarding-enabled, ensure-forwarding-disabled]
  allowedCIDRs: [10.77.0.0/16]
  maxActionsPerRun: 10
`

// What the agent logs.
const (
	proven        = "proven=true"
	withdrawn     = "nothing is answered for any more"
	holderChanged = "holder changed"
)

// Host a has the better priority. It is MASTER, and alone answers for the address, before and after each story.
func TestTwoAgentsOnOneLAN(t *testing.T) {
	n := startNetwork(t)
	a, b := n.a, n.b
	start := n.now()
	n.waitAnswers(a)
	n.waitAnnouncement(moment{}, a)
	n.checkNeverTwoAnswers(start)

	stories := []struct {
		name string
		tell func(since moment)
	}{
		{"a reload of keepalived closes the FIFO, and the agent learns the state again", func(since moment) {
			after := a.countLines()
			a.signalKeepalived(syscall.SIGHUP)
			a.waitLine(a.waitLine(after, withdrawn), proven)
			n.waitAnnouncement(since, a)
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
		}},
		{"the agent of the MASTER is restarted", func(since moment) {
			after := a.countLines()
			a.signalAgent(syscall.SIGTERM)
			a.waitLine(after, withdrawn)
			a.startAgent()
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
		}},
		{"the keepalived of the MASTER is killed, and the other host takes over", func(since moment) {
			after := a.countLines()
			a.killKeepalived()
			a.waitLine(after, withdrawn)
			n.waitAnswers(b)
			n.waitAnnouncement(since, b)
			a.startKeepalived()
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
		}},
		{"keepalived reopens the FIFO that the killed one has left, and an agent that misses this reload goes on answering", func(since moment) {
			reloads := a.countLog("Reload complete")
			a.signalAgent(syscall.SIGSTOP)
			a.signalKeepalived(syscall.SIGHUP)
			n.waitUntil("keepalived has reloaded", func() bool { return a.countLog("Reload complete") > reloads })
			a.signalAgent(syscall.SIGCONT)
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
		}},
		{"the keepalived of the MASTER is paused, and the other host takes over", func(since moment) {
			after := a.countLines()
			a.signalVRRP(syscall.SIGSTOP)
			a.waitLine(after, withdrawn)
			n.waitAnswers(b)
			a.signalVRRP(syscall.SIGCONT)
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
		}},
		// A keepalived removes only a FIFO that it has created. After this story, a reload shows again: the FIFO is another one.
		{"the FIFO is removed, and nobody answers until keepalived creates another", func(since moment) {
			after := a.countLines()
			if err := os.Remove(a.path("fifo")); err != nil {
				n.t.Fatal(err)
			}
			a.waitLine(after, withdrawn)
			n.waitAnswers(nil)
			a.signalKeepalived(syscall.SIGHUP)
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
		}},
		{"the whole host of the MASTER is paused: nobody can withdraw there, so two hosts answer until it continues", func(since moment) {
			after := a.countLines()
			a.signalAgent(syscall.SIGSTOP)
			a.signalVRRP(syscall.SIGSTOP)
			n.waitAnnouncement(since, b)
			n.waitUntil("two hosts answer", func() bool { return n.countDoubleAnswers(since) > 0 })
			a.signalVRRP(syscall.SIGCONT)
			a.signalAgent(syscall.SIGCONT)
			a.waitLine(after, withdrawn)
			n.waitAnswers(a)
		}},
		{"a host that does not hear the MASTER takes the address, and the MASTER takes it back", func(since moment) {
			after := a.countLines()
			b.setDeaf(true)
			n.waitAnnouncement(since, b)
			heard := n.now()
			a.waitLine(after, holderChanged)
			n.waitAnnouncement(heard, a)
			b.setDeaf(false)
			n.waitAnswers(a)
		}},
		{"an agent reads MASTER and BACKUP late, and only the last one counts", func(since moment) {
			after := b.countLines()
			b.signalAgent(syscall.SIGSTOP)
			masters, backups := b.countLog("Entering MASTER STATE"), b.countLog("Entering BACKUP STATE")
			n.setPartition(true)
			n.waitUntil("b is MASTER", func() bool { return b.countLog("Entering MASTER STATE") > masters })
			n.setPartition(false)
			n.waitUntil("b is BACKUP", func() bool { return b.countLog("Entering BACKUP STATE") > backups })
			b.signalAgent(syscall.SIGCONT)
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
			for _, line := range b.linesAfter(after, proven, holderChanged) {
				n.t.Errorf("b has acted on a state that was over: %s", line)
			}
		}},
		{"the link of the MASTER goes down and up", func(since moment) {
			after := a.countLines()
			n.configure("s", "link set port-a down")
			a.waitLine(after, withdrawn)
			n.waitAnswers(b)
			n.configure("s", "link set port-a up")
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
		}},
		{"the hosts cannot hear each other: the new MASTER has the address, and the better one when they can", func(since moment) {
			n.setPartition(true)
			n.waitAnnouncement(since, b)
			n.waitAnswers(b)
			n.setPartition(false)
			n.waitAnswers(a)
			n.waitAnnouncement(since, a)
		}},
		{"without the store, a reload and a failover end no answers", func(since moment) {
			a.setStore(false)
			b.setStore(false)
			after := a.countLines()
			a.signalKeepalived(syscall.SIGHUP)
			a.waitLine(after, withdrawn)
			n.waitAnswers(a)
			a.killKeepalived()
			n.waitAnswers(b)
			n.waitAnnouncement(since, b)
			a.startKeepalived()
			n.waitAnswers(a)
			n.checkNeverTwoAnswers(since)
		}},
		{"the server moves to the LAN of a MASTER without the store, which stops answering", func(moment) {
			b.setStore(true)
			client := control.NewClient(control.SocketPath(b.path("state")))
			n.waitUntil("a drain by force says that a releases nothing", func() bool {
				d, err := client.DrainByForce(n.t.Context(), "a")
				return err == nil && strings.Contains(fmt.Sprint(d.Notes), "releases nothing")
			})
			if h, err := client.Handover(n.t.Context(), "a", true); err != nil || h.Waits+h.Stuck == "" {
				n.t.Errorf("drain --wait would say that a has released the address: %+v, %v", h, err)
			}
			n.waitAnswers(a)
			n.waitAnswers(n.addServer())
		}},
	}
	for _, story := range stories {
		passed := t.Run(story.name, func(t *testing.T) {
			n.t = t
			defer func() { n.t = n.root }()
			since := n.now()
			story.tell(since)
			t.Logf("two hosts answered %d questions; who answered: %s", n.countDoubleAnswers(since), n.describeAnswers(since))
		})
		if !passed {
			break // the next story would begin in the wrong state
		}
	}
}
