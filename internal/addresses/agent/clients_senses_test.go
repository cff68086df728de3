package agent

import (
	"context"
	"net/netip"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// How an agent perceives a clientWorld.

const stillWorking = provider.OutcomePending

func (h *clientHost) equipAgent(a *Agent) {
	h.isChecked, h.probed = false, map[string]bool{}
	a.health, a.prober, a.traffic.Host = h, h, h.kernel
	a.openProvider = func(provider.Profile) provider.Provider { return h }
	if h.world.checksTakeovers {
		a.proof.check = h.checkTakeover
	}
	a.useConfig(h.files())
}

// checkTakeover finds what the dry runs of a real provider would: missing rights, but no errors of the server.
func (h *clientHost) checkTakeover(_ context.Context, s *control.State, _ []string, _ checkKind) []provider.TakeoverCheck {
	check := provider.TakeoverCheck{NIC: h.nic, Blocked: map[netip.Addr]string{}}
	if h.noAPI+h.throttled+h.failing > 0 {
		check.Unanswered = []string{"the provider fails"}
		return []provider.TakeoverCheck{check}
	}
	for _, a := range h.world.config.addresses {
		if h.denied > 0 || h.refusals[a] == provider.OutcomePermanent {
			h.happens("a takeover check finds an obstacle")
			check.Blocked[a], check.Obstacles = "a right is missing", []string{"a right is missing"}
		}
	}
	h.checkAttachments(s, &check)
	return []provider.TakeoverCheck{check}
}

func (h *clientHost) noticeHealth() { h.wake() }

func (h *clientHost) noticeNetwork() { h.ask(func(context.Context) { h.loop.traffic.Repair() }) }

// admitsOutage reports whether the doctor of a host says that clients are not served, why, and what happens next.
func (h *clientHost) admitsOutage() bool {
	return slices.ContainsFunc(h.loop.State().FindProblems(h.loop.HasLease(), h.now()), func(f control.Finding) bool {
		return (f.Code == control.NotServed || f.Code == control.ServiceUnknown) && f.Detail != "" && f.Remedy != "" && f.By != ""
	})
}

func (h *clientHost) Use(*config.Config, string) {}
func (h *clientHost) Run(context.Context)        {}

func (h *clientHost) Result(pool string) (healthy, known bool, problem string) {
	isDown := (h.noSecondService > 0 && pool == h.world.secondPool) || (h.noFirstService > 0 && pool != h.world.secondPool)
	return h.isHealthy && !isDown, h.isChecked, "refused"
}

func (h *clientHost) LastCheck(string) (wavers, refused, timedOut bool) { return false, false, false }

func (h *clientHost) IsOwn(a netip.Addr) bool { return a == h.addr }

func (h *clientHost) Probe(_ context.Context, addrs map[string]netip.Addr) map[string]capture.Reach {
	reach := map[string]capture.Reach{}
	for _, o := range h.world.hosts {
		switch {
		case !addrs[o.name].IsValid() || h.world.firewall:
			delete(h.probed, o.name)
		case addrs[o.name] == o.addr && !o.isSilent && !h.isSilent:
			reach[o.name], h.probed[o.name] = capture.ReachUp, true
		case h.probed[o.name]:
			reach[o.name] = capture.ReachDown
		}
	}
	return reach
}
