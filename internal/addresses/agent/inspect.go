package agent

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// inspectTime limits the reads of Inspect, because people also run doctor while the cloud or the claims store does not answer.
const inspectTime = 5 * time.Second

// Inspect implements control.Agent. A read that fails changes nothing: the regular reads decide whether this host has lost its provider.
func (a *Agent) Inspect(ctx context.Context) (*control.State, map[capture.Target]capture.NIC) {
	ctx, cancel := context.WithTimeout(ctx, inspectTime)
	defer cancel()
	shown := a.readNICsNow(ctx, a.State())
	if len(shown) == 0 {
		return a.State(), nil
	}
	var inspected control.State
	var needs []roomNeed
	err := a.runBetweenPasses(ctx, func() {
		for _, t := range a.watchedNICs() {
			if nic, isRead := shown[t]; isRead && nic.At.After(a.nics[t].At) {
				a.useRead(t, nic)
			}
		}
		needs = a.roomNeeds()
		// The next pass repairs the drift, so a later state might not show it any more.
		if inspected = *a.State(); a.passFailure == nil {
			snapshot, _ := a.snapshot()
			inspected.Decision.Drifts = capture.Decide(snapshot, a.now()).Drifts
		}
	})
	if err != nil {
		return a.State(), shown
	}
	inspected.PartsInTheWay = a.findPartsInTheWay(ctx, &inspected, needs)
	return &inspected, shown
}

// readNICsNow reads the NICs of this host in a cloud, and those of the members that hold its routes. It leaves out what it cannot read.
func (a *Agent) readNICsNow(ctx context.Context, s *control.State) map[capture.Target]capture.NIC {
	locate := map[capture.Target][]netip.Addr{}
	for p, m := range s.Config.MembershipsOf(a.node) {
		var held []netip.Addr
		for i := range p.Addresses {
			if s.Addresses[capture.Key{Pool: p.Name, Address: p.Addresses[i].Addr, Domain: m.Domain()}].Claim.Holder == capture.Holder(a.node) {
				held = append(held, p.Addresses[i].Addr)
			}
		}
		t := s.Config.TargetOf(m)
		locate[t] = slices.Concat(locate[t], held, privateAddressesOf(p, netip.Addr{}))
	}
	for _, h := range s.OtherHoldersOfRoutes() {
		locate[h.Target] = nil
	}
	shown := map[capture.Target]capture.NIC{}
	var mu sync.Mutex
	var reading sync.WaitGroup
	for t, addrs := range locate {
		if t.Provider == capture.Linux || !s.Config.Policy.AllowsReading(t) {
			continue
		}
		reading.Go(func() {
			nic, err := a.readNIC(ctx, t, s.Config.ProfileOf(t), addrs[:min(len(addrs), provider.MaxLocated)]...)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				shown[t] = nic
			}
		})
	}
	reading.Wait()
	return shown
}

// waitForFirstPass spares commands the answer that a new agent knows nothing. It gives up if the claims store is slow.
func (a *Agent) waitForFirstPass(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, inspectTime)
	defer cancel()
	_ = a.runBetweenPasses(ctx, func() {})
}
