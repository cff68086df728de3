package capture

import (
	"cmp"
	"net/netip"
	"strings"
	"time"
)

// Part is something that an acquisition places beside its address, and that only the configuration names: the private address of an
// Elastic IP, or the route in one table. A host remembers its parts, so that it can remove its own when the files have changed.
type Part struct {
	Address    netip.Addr `json:"address"`
	Private    netip.Addr `json:"private,omitzero"`
	RouteTable string     `json:"routeTable,omitempty"`
	// IsPlaced means that an agent has created it: that of this host, or one from which this host has taken it. Any other part stays.
	IsPlaced bool `json:"placed,omitempty"`
	// IsAccepted means that a person knows that the part will stay, and take room, when the pool no longer names it.
	IsAccepted bool `json:"accepted,omitempty"`
}

// ID returns what identifies the part at the provider. A private address can go from one Elastic IP to another.
func (p Part) ID() Part {
	if p.IsRoute() {
		return Part{Address: p.Address, RouteTable: p.RouteTable}
	}
	return Part{Private: p.Private}
}

// IsRoute reports whether the part is a route. Otherwise it is a private address.
func (p Part) IsRoute() bool { return p.RouteTable != "" }

// String describes the part for people.
func (p Part) String() string {
	if p.IsRoute() {
		return "its route in " + p.RouteTable
	}
	return "its private address " + p.Private.String()
}

// Compare orders parts by their addresses.
func (p Part) Compare(o Part) int {
	return cmp.Or(p.Address.Compare(o.Address), p.Private.Compare(o.Private), strings.Compare(p.RouteTable, o.RouteTable))
}

// PartsOf returns the parts of an address of the pool, on the NIC with a primary address.
func (p *Pool) PartsOf(a *Address, primary netip.Addr) (parts []Part) {
	if private := a.PrivateAddressFor(primary); private.IsValid() && private != primary {
		parts = append(parts, Part{Address: a.Addr, Private: private})
	}
	for _, table := range p.RouteTables {
		parts = append(parts, Part{Address: a.Addr, RouteTable: table})
	}
	return parts
}

// ShowsPart reports whether the NIC has a private address, or is the target of a route.
func (n NIC) ShowsPart(p Part) bool { return n.Addresses[p.Private] || n.Routes[p.ID()] }

// findLeftovers returns the drift of an acquired address that still has parts of an earlier configuration.
func (d *decider) findLeftovers(k *keyState) (drift Drift) {
	for _, part := range d.Host.Leftovers[k.key.Address] {
		drift.Kind, drift.Seen = DriftLeftover, d.now
		drift.On = append(drift.On, part.String())
	}
	return drift
}

// nextRemoval returns when leftovers are removed. A repair that could not remove them is repeated like one for other drift.
func (e Effect) nextRemoval() time.Time {
	if e.Repair == 0 {
		return e.At
	}
	return later(e.nextRepair(), e.At.Add(visibleAfter))
}
