package capture

import "slices"

// prepareForwarding lets the NIC of a standby forward before it gets routes. Otherwise, a failover would first wait for that change, which
// takes as long as the routes.
func (d *decider) prepareForwarding(p *Pool, m *Member, t Target) {
	mayHold := func(a Address) bool { return p.MayHold(m, d.homeSite(p, a)) }
	if len(p.RouteTables) == 0 || t.Provider == Linux || m.IsDrained(d.Absent) || !slices.ContainsFunc(p.Addresses, mayHold) {
		return
	}
	key := d.forwardingKey(t)
	h := d.History(key)
	nic, isRead := d.NICs[t]
	isBegun := h.LastClaim().Holder == d.self
	// A standby asks nobody for an approval, and needs no right to change a NIC that forwards already.
	mayBegin := d.Policy.AllowsChanges(p.Name) && d.Policy.MaxPerRun > 0 &&
		d.Policy.CheckAction(&Action{Token: Token{Verb: EnableForwarding, Key: key}, Target: t, State: Pending}, d.now).Code == ""
	if isBegun && h.MayHave() || mayBegin && (isBegun || isRead && !nic.Forwards) {
		d.captures[key] = t
	}
}
