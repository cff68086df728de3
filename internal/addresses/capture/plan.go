package capture

import "slices"

// skipStale asks the gate about all open actions and release markers of a key.
func (d *decider) skipStale(k *keyState) {
	for _, a := range k.open {
		stale := Gate(k.claim, a.Token)
		switch {
		case stale.Code == "":
			d.addCandidate(k, a)
		case a.isRunning(d.now):
			d.wakeAt(a.Deadline) // a call cannot be recalled
		default:
			d.Plan.Skips = append(d.Plan.Skips, Skip{a, stale})
		}
	}
	for _, m := range k.markers {
		released := slices.ContainsFunc(k.Released, func(e Effect) bool {
			return e.Epoch == m.Epoch && e.Target == m.Target && e.Repair >= m.Repair
		})
		if released || Gate(k.claim, m.Token).Code != "" {
			d.Plan.RemovedMarkers = append(d.Plan.RemovedMarkers, m)
		}
	}
}

// planAcquisition plans to acquire what this host should hold but does not have yet.
func (d *decider) planAcquisition(k *keyState, t Target) {
	repair := 0
	if k.Acquired.Epoch == k.claim.Epoch {
		if k.Acquired.Target == t && !d.needsRepair(k) {
			return
		}
		repair = k.Acquired.Repair + 1
	}
	verb := EnableForwarding
	if k.key.Address.IsValid() {
		verb = Assign
	}
	a := d.newAction(k, verb, t, repair)
	if k.hasOpen(a) {
		return
	}
	a.Reassign = verb == Assign && (a.Epoch > 1 || repair > 0)
	d.Plan.NewActions = append(d.Plan.NewActions, a)
	d.addCandidate(k, a)
}

// planReleases plans to release what this host has placed and does not hold anymore.
func (d *decider) planReleases(k *keyState) {
	if k.claim.Epoch == 0 {
		return
	}
	if k.claim.Holder == k.acquiredAs && k.acquiredAs != None {
		return // this host is the holder, under its old name
	}
	placed := k.placementsUnder(k.claim.Holder)
	for i, r := range placed {
		if !hasTarget(placed[:i], r.Target) && !d.holdsUnderOtherKey(k, r.Target) {
			d.planRelease(k, r.Target, 0)
		}
	}
	// An address that was released and is back on the NIC is released again only if an unanswered call of
	// this host explains it. Otherwise, a person has put it there.
	for _, e := range k.Released {
		if !hasTarget(k.placed, e.Target) && hasTarget(k.Uncertain, e.Target) && d.providerShows(k.key, e, true) {
			d.planRelease(k, e.Target, e.Repair+1)
		}
	}
}

// holdsUnderOtherKey reports whether this host should hold the address on the same NIC under another key,
// because a pool or a placement group was renamed. A release would take the address away.
func (d *decider) holdsUnderOtherKey(k *keyState, t Target) bool {
	return !d.decided[k.key] && d.held[k.key.Address] && d.listedOn[nicAddress{k.key.Address, t}] != nil
}

// planRelease plans a release together with its marker.
func (d *decider) planRelease(k *keyState, t Target, repair int) {
	verb := DisableForwarding
	if k.key.Address.IsValid() {
		verb = Unassign
	}
	a := d.newAction(k, verb, t, repair)
	marked, planned := slices.Contains(k.markers, a.Marker()), k.hasOpen(a)
	switch {
	case !marked:
		d.Plan.Releases = append(d.Plan.Releases, a)
	case !planned:
		d.Plan.NewActions = append(d.Plan.NewActions, a)
	}
	if !planned {
		d.addCandidate(k, a)
	}
}

// newAction returns an action for the current epoch. One that was skipped never runs again. If it is needed all the same, because a
// backup has brought an old epoch back, the new one gets the next number.
func (d *decider) newAction(k *keyState, v Verb, t Target, repair int) Action {
	for _, a := range k.skipped {
		if a.Epoch == k.claim.Epoch && a.Verb == v && a.Target == t && a.Undoes == "" {
			repair = max(repair, a.Repair+1)
		}
	}
	return Action{Token: Token{v, k.key, k.claim.Epoch, d.self}, Target: t, Repair: repair, State: Pending}
}

func (k *keyState) hasOpen(a Action) bool {
	return slices.ContainsFunc(k.open, func(o Action) bool { return o.Verb == a.Verb && o.ref() == a.ref() })
}
