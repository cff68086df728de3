// Package probe finds out whether other hosts answer on the network.
//
// A probe is a TCP connection to a port on which nothing listens. The kernel of the other host refuses it, also while its agent is
// stopped or its processors are busy. Neither side needs a privilege.
package probe

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/outbound"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

const (
	// Port is the TCP port that the members have to allow between each other.
	Port = 9481
	// SilentAfter is for how long a host has not answered when it counts as silent.
	SilentAfter = misses * interval

	interval = 250 * time.Millisecond // also the time for an answer
	// misses is how many probes in a row make a host silent. Probes are counted, not seconds, because this host may have been paused.
	misses = 4
)

// Prober probes some hosts again and again.
type Prober struct {
	changed wake.Signal
	answers func(context.Context, netip.Addr) bool

	mu    sync.Mutex
	hosts map[string]*host // by node
}

type host struct {
	addr  netip.Addr
	stop  context.CancelFunc
	reach capture.Reach
}

// New returns a prober that sends a signal whenever a result changes.
func New(changed wake.Signal) *Prober {
	return &Prober{changed: changed, answers: answers, hosts: map[string]*host{}}
}

// Probe says which hosts to probe until ctx ends or Probe is called again. It returns the results so far.
func (p *Prober) Probe(ctx context.Context, addrs map[string]netip.Addr) map[string]capture.Reach {
	p.mu.Lock()
	defer p.mu.Unlock()
	for node, h := range p.hosts {
		if addrs[node] != h.addr {
			h.stop()
			delete(p.hosts, node)
		}
	}
	results := map[string]capture.Reach{}
	for node, addr := range addrs {
		if p.hosts[node] == nil {
			probing, stop := context.WithCancel(ctx)
			p.hosts[node] = &host{addr: addr, stop: stop}
			go p.repeat(probing, p.hosts[node])
		}
		results[node] = p.hosts[node].reach
	}
	return results
}

func (p *Prober) repeat(ctx context.Context, h *host) {
	for missed := 0; ctx.Err() == nil; {
		pause := interval
		if missed >= 40*misses { // it is switched off, or a firewall logs each probe
			pause = 5 * time.Second
		}
		next := time.After(pause)
		if missed++; p.answers(ctx, h.addr) {
			missed, next = 0, time.After(interval)
		}
		p.record(h, missed)
		select {
		case <-ctx.Done():
		case <-next:
		}
	}
}

func (p *Prober) record(h *host, missed int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case missed == 0 && h.reach != capture.ReachUp:
		h.reach = capture.ReachUp
	case missed == misses && h.reach == capture.ReachUp:
		h.reach = capture.ReachDown
	case missed == 2*misses && h.reach == capture.ReachUnknown:
		h.reach = capture.ReachNever
	default:
		return
	}
	p.changed.Send()
}

func answers(ctx context.Context, addr netip.Addr) bool {
	conn, err := outbound.NewDialer(interval).DialContext(ctx, "tcp", netip.AddrPortFrom(addr, Port).String())
	if err == nil {
		conn.Close()
	}
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}

// IsOwn reports whether a probe of an address would reach this host. An agent can also manage the NIC of another machine.
func (*Prober) IsOwn(addr netip.Addr) bool {
	own, _ := net.InterfaceAddrs() // without them, nobody probes this host
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(addr.AsSlice())
	})
}
