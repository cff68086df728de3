package capture

import (
	"net/netip"
	"slices"
	"time"
)

// Decision is what a host has to do now.
type Decision struct {
	Plan     Plan
	Waiting  []WaitingAction // actions that cannot start yet
	Drifts   []Drift
	Contests []Contest
	Choices  map[Group]Choice
	Troubles map[Group]Trouble
	// Replaces has the addresses that this host is about to take from a member with a fault. If that member serves again, it keeps them.
	Replaces map[Key]Holder
	// Urgent has the addresses that no other member serves. They move even if an attachment has to stay behind.
	Urgent map[Key]bool
	// Locate has the addresses for which the next read of a NIC has to find out where they are.
	Locate map[Target][]netip.Addr
	// Late says until when a late call of a former holder may still change a NIC of this host.
	Late map[Target]time.Time
	// Wake is when the decision changes without an event; zero if it does not.
	Wake time.Time
}

// Plan lists what to write, in this order. Each list is one transaction.
type Plan struct {
	ClaimChanges []ClaimChange // in the claims store

	// In the journal:
	Skips          []Skip
	RemovedMarkers []Marker
	Releases       []Action // each with its release marker
	NewActions     []Action
	Approvals      []Action // by the policy
	Retries        []Action // running actions whose deadline has passed

	Starts []Action // to be started one by one
}

// IsEmpty reports whether the plan changes nothing.
func (p *Plan) IsEmpty() bool {
	return len(p.ClaimChanges)+len(p.Skips)+len(p.RemovedMarkers)+len(p.Releases)+len(p.NewActions)+len(p.Approvals)+len(p.Retries)+len(p.Starts) == 0
}

// Skip ends a stale action.
type Skip struct {
	Action Action
	Why    Reason
}

// WaitingAction is an action that cannot start now.
type WaitingAction struct {
	Action Action
	Reason
}

// Decide returns what a host has to do now. It depends only on what should be, what is claimed and what
// was placed, and not on earlier plans.
func Decide(s *Snapshot, now time.Time) Decision {
	d := &decider{
		Snapshot: s, now: now, self: Holder(s.Node), Decision: Decision{Late: map[Target]time.Time{}, Choices: map[Group]Choice{}, Locate: map[Target][]netip.Addr{}},
		keys: s.sortedKeys(), decided: map[Key]bool{}, listedOn: map[nicAddress]*keyState{}, captures: map[Key]Target{},
		related: map[Key][]Key{}, former: map[netip.Addr][]Key{}, held: map[netip.Addr]bool{}, mayHave: map[Target]bool{}, starting: map[Key]bool{},
	}
	d.Troubles, d.Replaces = map[Group]Trouble{}, map[Key]Holder{}
	d.Urgent = map[Key]bool{}
	isLocal := map[string]bool{} // pools whose addresses need no NIC that forwards
	isListed := map[Key]bool{}   // without addresses
	for i := range s.Pools {
		isLocal[s.Pools[i].Name] = !s.Pools[i].needsForwarding()
		for _, m := range s.Pools[i].Members {
			isListed[Key{Pool: s.Pools[i].Name, Domain: m.Domain()}] = true
		}
	}
	for _, k := range d.keys {
		if h := d.histories[k]; k.Address.IsValid() && h.Known.Epoch > 0 && !isListed[Key{Pool: k.Pool, Domain: k.Domain}] {
			d.former[k.Address] = append(d.former[k.Address], k)
		}
		d.related[k.idScope()] = append(d.related[k.idScope()], k)
		if k.Address.IsValid() && !isLocal[k.Pool] {
			for _, r := range d.histories[k].placementsUnder(d.CurrentClaim(k).Holder) {
				d.mayHave[r.Target] = true
			}
		}
	}
	for i := range s.Pools {
		if m := s.memberOf(&s.Pools[i]); m != nil {
			d.decidePool(&s.Pools[i], m)
		}
	}
	d.releaseUnlisted()
	d.decideForwarding()
	d.startActions()
	return d.Decision
}

// decider is a decision in progress.
type decider struct {
	*Snapshot
	Decision
	now  time.Time
	self Holder

	keys     []Key                    // all that this host knows, sorted
	decided  map[Key]bool             // addresses of the configuration
	listedOn map[nicAddress]*keyState // the same by the NIC on which this host would have them
	captures map[Key]Target           // NICs that must forward, by the key of the switch
	related  map[Key][]Key            // keys with the same idScope
	former   map[netip.Addr][]Key     // keys of pools and groups that were renamed or removed
	held     map[netip.Addr]bool      // addresses that this host should have
	mayHave  map[Target]bool          // NICs that may have an address for which they forward

	candidates []candidate
	starting   map[Key]bool // keys with an action that starts now
}

// nicAddress is an address on a NIC.
type nicAddress struct {
	addr netip.Addr
	Target
}

// keyState is one key during a decision.
type keyState struct {
	key Key
	History
	claim        Claim     // that the gate uses: with the change of this plan
	since        time.Time // when that claim began
	wanted       Holder    // after this pass
	wouldHarm    bool      // an assignment would take the address from a host that serves it
	busy         bool      // an attempt is running
	relatedEpoch Epoch     // the highest one that a related key has used
	formerEpoch  Epoch     // the highest one that the address had under an old name

	pool   *Pool   // nil if it is not in the configuration
	member *Member // this host in the pool, or nil
}

func (d *decider) newKeyState(k Key) *keyState {
	state := &keyState{key: k, History: d.History(k)}
	state.claim, state.since = state.CurrentClaim(), state.Since
	state.busy = slices.ContainsFunc(state.open, func(a Action) bool { return a.isRunning(d.now) })
	for i := range d.Pools {
		if d.Pools[i].Name == k.Pool {
			state.pool, state.member = &d.Pools[i], d.memberOf(&d.Pools[i])
		}
	}
	return state
}

// continueEpochs makes the epochs of the key continue above those of related keys, and above those that the address had under an old name
// or in another pool.
func (d *decider) continueEpochs(k *keyState) {
	for _, other := range d.former[k.key.Address] {
		k.formerEpoch = max(k.formerEpoch, d.histories[other].Known.Epoch)
	}
	// At epoch 1, the holder of the new pool could not take the address from the holder of the old one.
	for _, other := range d.keysOf[k.key.Address] {
		if other.Pool != k.key.Pool && other.Domain == k.key.Domain {
			k.formerEpoch = max(k.formerEpoch, d.histories[other].Known.Epoch)
		}
	}
	for _, other := range d.related[k.key.idScope()] {
		if other != k.key {
			k.relatedEpoch = max(k.relatedEpoch, d.histories[other].usedEpoch)
		}
	}
}

// decidePool decides about the addresses of a pool that has this host as a member.
func (d *decider) decidePool(p *Pool, m *Member) {
	t, domain := d.targetOf(m), m.Domain()
	keys := make([]*keyState, len(p.Addresses))
	byHome := map[string][]*keyState{}
	var homes []string
	for i, a := range p.Addresses {
		keys[i] = d.newKeyState(Key{Pool: p.Name, Address: a.Addr, Domain: domain})
		d.continueEpochs(keys[i])
		d.decided[keys[i].key] = true
		home := d.homeSite(p, a)
		if byHome[home] = append(byHome[home], keys[i]); len(byHome[home]) == 1 {
			homes = append(homes, home)
		}
	}
	for _, home := range homes {
		d.chooseHolders(Group{p.Name, home}, byHome[home])
	}
	for _, k := range keys {
		if d.listedOn[nicAddress{k.key.Address, t}] = k; k.wanted == d.self {
			d.held[k.key.Address] = true
			if p.needsForwarding() {
				d.captures[d.forwardingKey(t)] = t
			}
		}
		d.decideKey(k, k.wanted, t)
	}
	d.prepareForwarding(p, m, t)
}

// releaseUnlisted releases addresses that this host has, but that the configuration does not list
// anymore.
func (d *decider) releaseUnlisted() {
	for _, key := range d.keys {
		if !key.Address.IsValid() || d.decided[key] {
			continue
		}
		h := d.histories[key]
		if h.Claim.Holder == d.self && d.held[key.Address] && len(h.open) == 0 {
			continue // hosts that still use the old name must not take the address
		}
		if h.Claim.Holder == d.self || !h.isSettled() {
			k := d.newKeyState(key)
			d.decideKey(k, withoutSelf(k.Claim.Holder, d.self), Target{})
		}
	}
}

func withoutSelf(holder, self Holder) Holder {
	if holder == self {
		return None
	}
	return holder
}

// decideForwarding lets a NIC forward as long as it has captured addresses, or stands by for routes.
func (d *decider) decideForwarding() {
	keys := slices.Clone(d.keys)
	for k := range d.captures {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, Key.Compare)
	for _, key := range slices.Compact(keys) {
		if key.Address.IsValid() {
			continue
		}
		k := d.newKeyState(key)
		if t, captures := d.captures[key]; captures {
			d.continueEpochs(k)
			d.decideKey(k, d.self, t)
		} else {
			d.decideKey(k, withoutSelf(d.lastHolder(k), d.self), Target{})
		}
	}
}

// decideKey plans all changes for a key. T is the NIC of this host, if it should be the holder.
func (d *decider) decideKey(k *keyState, holder Holder, t Target) {
	d.changeClaim(k, holder)
	d.skipStale(k)
	if holder == d.self {
		d.planAcquisition(k, t)
		d.watchForLateCalls(k, t)
	} else {
		d.planReleases(k)
	}
}

// wakeAt makes the next pass happen not later than t.
func (d *decider) wakeAt(t time.Time) { d.Wake = earlier(d.Wake, t) }
