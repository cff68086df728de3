package agent

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// The agent never removes a private address that it has not placed. If the files replace one, the new address needs room beside it. doctor
// says so before that edit, because afterwards this host could not get the whole pool.

// unplacedParts returns the private addresses of the pools that a NIC has, that this host has not placed, and that no person has accepted.
func (a *Agent) unplacedParts(t capture.Target) (parts []capture.Part) {
	nic := a.nics[t]
	for p, m := range a.config.MembershipsOf(a.node) {
		if a.config.TargetOf(m) != t || !nic.At.After(a.partsRemoved) {
			continue
		}
		for i := range p.Addresses {
			for _, part := range p.PartsOf(&p.Addresses[i], nic.Primary) {
				if known := a.parts[part.ID()]; !part.IsRoute() && nic.ShowsPart(part) && !known.IsPlaced && !known.IsAccepted {
					parts = append(parts, part)
				}
			}
		}
	}
	return parts
}

// roomNeed is how many secondary IPv4 addresses a NIC has with all its pools, and which of them would not make way for others.
type roomNeed struct {
	target   capture.Target
	used     int
	unplaced []capture.Part
}

// roomNeeds returns the needs of the NICs that have unplaced parts. While an attempt runs, a NIC can show a part that is not recorded yet.
func (a *Agent) roomNeeds() (needs []roomNeed) {
	if a.running > 0 {
		return nil
	}
	for _, t := range a.watchedNICs() {
		unplaced := a.unplacedParts(t)
		if len(unplaced) == 0 {
			continue
		}
		nic := a.nics[t]
		addresses := slices.Collect(maps.Keys(nic.Addresses))
		for p, m := range a.config.MembershipsOf(a.node) {
			if a.config.TargetOf(m) == t {
				addresses = append(addresses, privateAddressesOf(p, nic.Primary)...)
				for i := range p.Addresses {
					addresses = append(addresses, p.Addresses[i].Addr)
				}
			}
		}
		// A read also lists the Elastic IPs and the routed addresses of a NIC, which need no room.
		ways := a.config.ProfileOf(t).Scope.Ways()
		secondary := capture.AddressSet(slices.DeleteFunc(addresses, func(address netip.Addr) bool {
			return address == nic.Primary || address.Is6() || ways[address].CrossesZones()
		})...)
		needs = append(needs, roomNeed{t, len(secondary), unplaced})
	}
	return needs
}

// findPartsInTheWay returns the unplaced parts of the NICs that could not hold a replacement beside each. A limit that cannot be read is no
// evidence of room.
func (a *Agent) findPartsInTheWay(ctx context.Context, s *control.State, needs []roomNeed) (parts []capture.Part) {
	for _, need := range needs {
		reader, hasLimits := a.openProvider(s.Config.ProfileOf(need.target)).(provider.LimitReader)
		if !hasLimits {
			continue
		}
		limits, r := reader.ReadLimits(ctx)
		if r.Outcome != provider.OutcomeDone || need.used+len(need.unplaced) > limits.IPv4 {
			parts = append(parts, need.unplaced...)
		}
	}
	return parts
}
