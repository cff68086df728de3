package capture

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// candidate is an action that may start if nothing prevents it.
type candidate struct {
	Action
	key       *keyState
	throttled bool
}

func (d *decider) addCandidate(k *keyState, a Action) {
	throttled := a.State == Approved && a.Attempts > 0 && !a.NotBefore.IsZero()
	if a.State == Running && !a.isRunning(d.now) {
		d.Plan.Retries = append(d.Plan.Retries, a)
		a.State = Approved
	}
	d.candidates = append(d.candidates, candidate{a, k, throttled})
}

// startOrder is the order in which actions start: first acquire, then release.
var startOrder = []Verb{EnableForwarding, Assign, Unassign, DisableForwarding}

// startActions starts the actions that nothing prevents, and says why the others wait.
func (d *decider) startActions() {
	slices.SortStableFunc(d.candidates, func(a, b candidate) int {
		switch {
		case a.throttled && b.throttled: // the one that was refused first is tried first
			return a.NotBefore.Compare(b.NotBefore)
		case a.throttled:
			return 1
		case b.throttled:
			return -1
		}
		return cmp.Compare(slices.Index(startOrder, a.Verb), slices.Index(startOrder, b.Verb))
	})
	paces, joined := maps.Clone(d.Paces), map[nicChange]bool{}
	for _, c := range d.candidates {
		request := nicChange{c.Target, c.Verb}
		if why := d.whyNotStart(&c, paces, joined[request]); why.Code != "" {
			d.Waiting = append(d.Waiting, WaitingAction{c.Action, why})
			if why.Until.After(d.now) {
				d.wakeAt(why.Until)
			}
			continue
		}
		if c.State == Pending {
			d.Plan.Approvals = append(d.Plan.Approvals, c.Action)
		}
		d.Plan.Starts = append(d.Plan.Starts, c.Action)
		d.starting[c.Key] = true
		pace, paced := paces[c.ProviderRef]
		if paced && !joined[request] {
			pace.Next = d.now.Add(pace.Gap)
			paces[c.ProviderRef] = pace
		}
		joined[request] = c.Target.JoinsChanges() && c.Key.Address.IsValid()
	}
}

// nicChange is a kind of change of a NIC. Some providers make all that start together with one request.
type nicChange struct {
	Target
	Verb
}

// whyNotStart returns the first reason why an action cannot start now. An action that joins the request of another one does not wait for
// its own turn.
func (d *decider) whyNotStart(c *candidate, paces map[string]Pace, joins bool) Reason {
	if c.State == Running {
		return Reason{Code: WaitRunning, Until: c.Deadline}
	}
	if d.now.Before(c.NotBefore) {
		return Reason{Code: WaitBackoff, Until: c.NotBefore}
	}
	if why := d.whyNotRelease(c); why.Code != "" {
		return why
	}
	// Two calls for one address could be carried out in the wrong order.
	if c.key.busy || d.starting[c.Key] {
		return Reason{Code: WaitRunning}
	}
	if c.Verb == Assign && c.key.wouldHarm {
		return Reason{Code: WaitService}
	}
	if c.Provider == Linux && c.Verb == Assign && !d.isForwarding(c.Target) {
		return Reason{Code: WaitForwards}
	}
	if why := d.Policy.CheckAction(&c.Action, d.now); why.Code != "" {
		return why
	}
	if pace := paces[c.ProviderRef]; d.now.Before(pace.Next) && !joins {
		return Reason{Code: WaitPace, Until: pace.Next}
	}
	if d.Begun+len(d.Plan.Starts) >= d.Policy.MaxPerRun {
		return Reason{Code: RuleMaxPerRun, Detail: "this run has started as many actions as it may"}
	}
	return Reason{}
}

// whyNotRelease returns why an address or the forwarding of a NIC has to stay for now.
func (d *decider) whyNotRelease(c *candidate) Reason {
	k := c.key
	if renamed := d.listedOn[nicAddress{k.key.Address, c.Target}]; renamed != nil && !d.decided[k.key] && renamed.key.Domain == k.key.Domain {
		k = renamed // a release under the old name waits for the same takeover. The holder of another domain may be in another network
	}
	switch {
	case c.Verb == DisableForwarding && d.mayHave[c.Target]:
		return Reason{Code: WaitCaptured}
	case c.Verb != Unassign:
		return Reason{}
	case d.holdsUnderOtherKey(c.key, c.Target):
		return Reason{Code: WaitAnew}
	case k.pool == nil || c.Provider == Linux: // there is no hold time, or the host must stop answering now
		return Reason{}
	case d.Host.NeedsRoom[c.Target] && !d.decided[k.key]:
		return Reason{}
	}
	if next := d.Absent.Reports[PoolMember{k.key.Pool, string(k.claim.Holder)}]; next.Has != HasUntold && next.Epoch < c.Epoch && d.decided[k.key] &&
		!d.isMissedEverywhere(k, next) &&
		slices.ContainsFunc(k.placed, func(r actionRef) bool { return r.Epoch > k.Acquired.Epoch }) {
		return Reason{Code: WaitTakeover} // a slow write of this host may still bring the address here
	}
	nic, seen := d.NICs[c.Target]
	if seen && nic.At.After(k.since) && nic.At.Sub(k.Acquired.At) >= visibleAfter && !nic.shows(k.key) { // the next holder has taken it
		if end := nic.TrafficEnds(k.key); d.now.Before(end) {
			return Reason{Code: WaitTakeover, Until: end}
		}
		return Reason{}
	}
	// The member that should hold the address may not have the files that list it yet.
	next := cmp.Or(k.claim.Holder, k.wanted)
	if next != None && d.decided[k.key] && !d.Absent.Unheard[string(next)] {
		return Reason{Code: WaitTakeover}
	}
	until := k.since.Add(k.pool.Hold)
	if !d.now.Before(until) {
		return Reason{}
	}
	if k.member != nil && k.member.IsDrained(d.Absent) {
		if k.claim.Holder == None {
			return Reason{}
		}
		return Reason{Code: WaitTakeover, Until: until}
	}
	return Reason{Code: WaitHold, Until: until}
}

// AttemptTimeout is how long one attempt may take.
const AttemptTimeout = 30 * time.Second
