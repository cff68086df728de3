package agent

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// An acquisition can place more than its address, and the files may no longer say what. So the host keeps a list of these parts in its
// report, where it finds them again after a restart. A part is its own only if a call has created it, or has taken it from a member
// whose own it was.

// followParts compares the list with what the NICs show of the parts that the pools name.
func (a *Agent) followParts() {
	for p, m := range a.config.MembershipsOf(a.node) {
		t := a.config.TargetOf(m)
		for i := range p.Addresses {
			for _, part := range p.PartsOf(&p.Addresses[i], a.nics[t].Primary) {
				a.followPart(part, t)
			}
		}
	}
	maps.DeleteFunc(a.parts, func(_, part capture.Part) bool {
		if !part.IsRoute() || a.view.MayHaveAddress(part.Address) {
			return false
		}
		if a.namesRoute(part) {
			return !a.isListed(part.Address) // it is a route of other hosts
		}
		return a.hasHolderTaken(part)
	})
}

// hasHolderTaken reports whether another member holds the address of a part, and lists the part as its own.
func (a *Agent) hasHolderTaken(part capture.Part) bool {
	isSame := func(other capture.Part) bool { return other.ID() == part.ID() }
	for key, claim := range a.storeState.Claims {
		if key.Address == part.Address && claim.Holder != capture.Holder(a.node) && slices.ContainsFunc(a.reports[string(claim.Holder)].Parts, isSame) {
			return true
		}
	}
	return false
}

// unnamedTables returns provider.Change.FormerTables.
func (a *Agent) unnamedTables(parts []memberPart) (tables []string) {
	for _, part := range parts {
		if part.IsRoute() && !a.namesRoute(part.Part) {
			tables = append(tables, part.RouteTable)
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables)
}

func (a *Agent) followPart(named capture.Part, t capture.Target) {
	nic := a.nics[t]
	known, isKnown := a.parts[named.ID()]
	named.IsPlaced, named.IsAccepted = known.IsPlaced, known.IsAccepted
	switch {
	case nic.At.IsZero():
	case !isKnown:
		if nic.ShowsPart(named) && nic.At.After(a.partsRemoved) && a.view.MayHaveChanged(capture.Key{Address: named.Address}, t) {
			a.parts[named.ID()] = named
		}
	case nic.ShowsPart(named), (known.IsPlaced || known.IsRoute()) && a.view.MayHaveAddress(known.Address):
		a.parts[named.ID()] = named
	case known.IsPlaced && a.isHolderOf(named.Address):
		// The part goes from one Elastic IP to another, which has not arrived yet.
		a.parts[named.ID()] = named
	default:
		delete(a.parts, named.ID())
	}
}

func (a *Agent) noteParts(parts []capture.Part) {
	for _, part := range parts {
		part.IsPlaced = part.IsPlaced || a.parts[part.ID()].IsPlaced // a repair has taken it back
		a.parts[part.ID()] = part
	}
}

// memberPart is a part in the report of another member, with a NIC that this member has or had.
type memberPart struct {
	capture.Part
	nic string
}

// partsOfOthers returns the parts of an address that other members report.
func (a *Agent) partsOfOthers(address netip.Addr) (parts []memberPart) {
	for _, member := range a.memberNICs {
		for _, part := range a.reports[member.Node].Parts {
			if part.Address == address && member.Node != a.node {
				parts = append(parts, memberPart{part, member.NIC})
			}
		}
	}
	return parts
}

// notePlaced records the part of a call, if it has one. So the knowledge who has created a part passes from holder to holder.
func (t *attempt) notePlaced(part capture.Part, takenFrom string) {
	if part == (capture.Part{}) {
		return
	}
	part.IsPlaced = part.IsPlaced || slices.ContainsFunc(t.partsOfOthers, func(other memberPart) bool {
		return other.IsPlaced && other.ID() == part.ID() && other.nic == takenFrom
	})
	t.placed = append(t.placed, part)
}

// forgetRemovedParts takes the parts off the list that a change has removed.
func (a *Agent) forgetRemovedParts(parts []capture.Part) {
	for _, part := range parts {
		if part.IsPlaced {
			delete(a.parts, part.ID())
			a.partsRemoved = a.now()
		}
	}
}

func (a *Agent) sortedParts() []capture.Part {
	return slices.SortedFunc(maps.Values(a.parts), capture.Part.Compare)
}

// namesRoute reports whether any pool names a route. The pools of other hosts count, too, because their holder replaces it.
func (a *Agent) namesRoute(part capture.Part) bool {
	return slices.ContainsFunc(a.config.Pools, func(p capture.Pool) bool {
		return slices.Contains(p.RouteTables, part.RouteTable) && p.HasAddress(part.Address)
	})
}

// unnamedParts returns the parts that the configuration no longer names: those that this host will remove, by their addresses, and
// those that stay.
func (a *Agent) unnamedParts() (leftovers map[netip.Addr][]capture.Part, staying []capture.Part) {
	if len(a.parts) == 0 {
		return nil, nil
	}
	leftovers = map[netip.Addr][]capture.Part{}
	listed := a.listedAddresses()
	for _, part := range a.sortedParts() {
		switch {
		case listed[part.Private], a.namesRoute(part):
		case part.IsPlaced && a.view.MayHaveAddress(part.Address):
			leftovers[part.Address] = append(leftovers[part.Address], part)
		default:
			staying = append(staying, part)
		}
	}
	return leftovers, staying
}

// partsToRemove returns provider.Change.Parts for an action. A release leaves the routes to the next holder.
func (a *Agent) partsToRemove(action *capture.Action) (parts []capture.Part) {
	address := action.Key.Address
	if action.Verb.Acquires() {
		return a.self.Leftovers[address]
	}
	hasHolder := a.hasAnyHolder(address)
	for _, part := range a.parts {
		if part.Address == address && !(hasHolder && a.namesRoute(part)) {
			parts = append(parts, part)
		}
	}
	slices.SortFunc(parts, capture.Part.Compare)
	return parts
}

// formerPrivateAddress returns the private address to which an Elastic IP may still lead after a change of the files.
func (a *Agent) formerPrivateAddress(address netip.Addr) netip.Addr {
	for _, part := range slices.Concat(a.self.Leftovers[address], a.stayingParts) {
		if part.Address == address && !part.IsRoute() {
			return part.Private
		}
	}
	return netip.Addr{}
}

// hasAnyHolder reports whether a member holds an address, under whichever name of its pool.
func (a *Agent) hasAnyHolder(address netip.Addr) bool {
	for key := range a.claimed {
		if key.Address == address && a.view.CurrentClaim(key).Holder != capture.None {
			return true
		}
	}
	return false
}

// isHolderOf reports whether a claim gives an address to this host.
func (a *Agent) isHolderOf(address netip.Addr) bool {
	for key := range a.claimed {
		if key.Address == address && a.view.CurrentClaim(key).Holder == capture.Holder(a.node) {
			return true
		}
	}
	return false
}

// isMakingRoom reports whether this host is about to release an address from a NIC that has left its pools.
func (a *Agent) isMakingRoom(t capture.Target) bool {
	makesRoom := func(release capture.Action) bool {
		if release.Verb != capture.Unassign || release.Target != t || release.State == capture.Failed {
			return false
		}
		return !a.isListed(release.Key.Address) && a.config.Policy.CheckAction(&release, a.now()).Code == ""
	}
	return slices.ContainsFunc(a.decision.Plan.Starts, makesRoom) ||
		slices.ContainsFunc(a.decision.Waiting, func(w capture.WaitingAction) bool { return makesRoom(w.Action) })
}

func (a *Agent) isListed(address netip.Addr) bool {
	for p := range a.config.MembershipsOf(a.node) {
		if p.HasAddress(address) {
			return true
		}
	}
	return false
}

// nicsThatNeedRoom returns capture.Host.NeedsRoom.
func (a *Agent) nicsThatNeedRoom() map[capture.Target]bool {
	nics := map[capture.Target]bool{}
	for t := range a.needsRoom {
		if a.isMakingRoom(t) {
			nics[t] = true
		} else {
			delete(a.needsRoom, t)
		}
	}
	return nics
}
