package agent

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// simCloud is a provider: an address is on one NIC at most, and a NIC forwards or does not.
type simCloud struct {
	*sim
	on       map[netip.Addr]string
	forwards map[string]bool
	history  []simMove
	late     []provider.Change // what it has yet to do, or never does
	calls    []simCall
	changing int // calls that change something, dry runs not counted

	// answer is what a test puts in the way to the provider; nil is a straight way.
	answer func(provider.Change) *provider.Result
	lag    time.Duration // of every look, in a test
}

// simMove is a change of where an address is.
type simMove struct {
	at   time.Duration
	addr netip.Addr
	from string
}

// simCall is a call of the provider.
type simCall struct {
	provider.Change
	node    string
	refused bool
}

// simLag is how much older than the call a provider may show the world.
const simLag = 29 * time.Second

func (c *simCloud) move(a netip.Addr, nic string) {
	if c.on[a] == nic {
		return
	}
	c.history = append(c.history, simMove{c.clock, a, c.on[a]})
	if nic == "" {
		delete(c.on, a)
		return
	}
	c.on[a] = nic
}

// age is for how long an address has been where it is.
func (c *simCloud) age(a netip.Addr) time.Duration {
	for _, m := range slices.Backward(c.history) {
		if m.addr == a {
			return c.clock - m.at
		}
	}
	return 0
}

// asOf is where the addresses were.
func (c *simCloud) asOf(at time.Duration) map[netip.Addr]string {
	on := maps.Clone(c.on)
	for _, m := range slices.Backward(c.history) {
		if m.at < at {
			break
		}
		on[m.addr] = m.from
	}
	return on
}

// do carries out a call, or the first of its two parts.
func (c *simCloud) do(q provider.Change) provider.Result {
	c.note("the provider does %s", q.ID)
	switch q.Verb {
	case capture.Assign:
		switch at := c.on[q.Address]; {
		case at != "" && at != q.NIC && !q.MayTakeFrom(at):
			return provider.Result{Outcome: provider.OutcomeTaken, Code: "InvalidParameterValue", Message: "assigned, but move is not allowed"}
		case at != "" && at != q.NIC && c.config.provider == "azure":
			c.move(q.Address, "")
			c.happens("two steps")
			return provider.Result{Outcome: provider.OutcomeAgain}
		}
		c.move(q.Address, q.NIC)
	case capture.Unassign:
		if c.on[q.Address] == q.NIC {
			c.move(q.Address, "")
		}
	case capture.EnableForwarding:
		c.forwards[q.NIC] = true
	case capture.DisableForwarding:
		delete(c.forwards, q.NIC)
	}
	return provider.Result{Outcome: provider.OutcomeDone}
}

// has reports whether it is so already.
func (c *simCloud) has(q provider.Change) bool {
	switch q.Verb {
	case capture.Assign:
		return c.shows(q.Address, q.NIC)
	case capture.Unassign:
		return !c.shows(q.Address, q.NIC)
	case capture.EnableForwarding:
		return c.forwards[q.NIC]
	}
	return !c.forwards[q.NIC]
}

// shows reports whether an address is on a NIC.
func (c *simCloud) shows(a netip.Addr, nic string) bool {
	return c.on[a] == nic
}

// carryOut has the provider do one of the calls that it is late with, or forget it.
func (c *simCloud) carryOut() {
	if len(c.late) == 0 {
		return
	}
	i := c.rng.IntN(len(c.late))
	q := c.late[i]
	c.late = slices.Delete(c.late, i, i+1)
	if c.rng.IntN(4) > 0 {
		c.happens("late effect")
		c.do(q)
	}
}

// provider returns the provider of a node, which is the node itself.
func (n *simNode) provider(provider.Profile) provider.Provider { return witnessedProvider{n} }

// MoveTime implements provider.Provider.
func (*simNode) MoveTime() time.Duration { return fastMove }

// ChangeNIC implements provider.Provider. A call ends when its time is over.
func (n *simNode) ChangeNIC(ctx context.Context, q provider.Change) provider.Result {
	if n.host != nil {
		return n.onHost(ctx, q)
	}
	s, c := n.sim, &n.cloud
	n.asked(n, q)
	began := n.clock
	late := func() bool { return ctx.Err() != nil || n.clock-began > capture.AttemptTimeout && s.one(2) }
	n.pause("execute")
	if late() {
		return provider.Result{Outcome: provider.OutcomeRetry, Message: "it has not started"}
	}
	if q.DryRun {
		return provider.Result{Outcome: provider.OutcomeDone}
	}
	c.changing++
	s.events++
	c.calls = append(c.calls, simCall{Change: q, node: n.name})
	r := provider.Result{}
	fault := 99
	if !s.calm {
		fault = s.rng.IntN(16)
	}
	var put *provider.Result
	if c.answer != nil {
		put = c.answer(q)
	}
	switch {
	case put != nil:
		r = *put
	case (q.ReadFirst || q.Verb.Acquires()) && q.Verb != capture.Unassign && c.has(q):
		r.Outcome = provider.OutcomeAlready
		n.happens("already so")
	case fault == 0:
		r = provider.Result{Outcome: provider.OutcomeThrottled, Code: "RequestLimitExceeded", RetryAfter: time.Duration(c.changing%2) * 20 * time.Second}
	case fault == 1:
		r = provider.Result{Outcome: provider.OutcomeRetry, Code: "InternalError"}
	case fault == 2:
		r = provider.Result{Outcome: provider.OutcomePermanent, Code: "PrivateIpAddressLimitExceeded", Message: q.NIC + " is full"}
	case fault == 3 || fault == 4:
		c.late = append(c.late, q)
		r.Outcome = provider.OutcomeUnknown
	default:
		r = c.do(q)
	}
	c.calls[len(c.calls)-1].refused = !slices.Contains([]provider.Outcome{provider.OutcomeDone, provider.OutcomeAlready, provider.OutcomeUnknown}, r.Outcome)
	n.happens(string(r.Outcome))
	n.note("%s: %s: %s", n.name, q.ID, r.Outcome)
	n.pause("executed")
	if late() || fault == 5 {
		n.happens("lost answer")
		return provider.Result{Outcome: provider.OutcomeUnknown}
	}
	return r
}

// ReadNIC implements provider.Provider. It may show a NIC as it was a while ago.
func (n *simNode) ReadNIC(ctx context.Context, id string, addresses ...netip.Addr) provider.Reading {
	if n.host != nil {
		return n.host.describe(ctx, id)
	}
	n.pause("describe")
	if ctx.Err() != nil || n.one(20) {
		return provider.Reading{Result: provider.Result{Outcome: provider.OutcomeRetry}}
	}
	on, nic := n.cloud.on, provider.NIC{Forwards: n.cloud.forwards[id]}
	lag := n.cloud.lag
	if n.one(3) {
		n.happens("stale describe")
		lag = time.Duration(n.rng.Int64N(int64(simLag)))
	}
	if lag > 0 {
		on = n.cloud.asOf(n.clock - lag)
	}
	for a, owner := range on {
		if owner == id {
			nic.Addresses = append(nic.Addresses, a)
		}
	}
	slices.SortFunc(nic.Addresses, netip.Addr.Compare)
	r := provider.Reading{Result: provider.Result{Outcome: provider.OutcomeDone}, NIC: &nic}
	if len(addresses) > 0 {
		r.Places = map[netip.Addr][]string{}
	}
	for _, a := range addresses {
		r.Places[a] = nil
		if on[a] != "" {
			r.Places[a] = []string{on[a]}
		}
	}
	n.pause("described")
	return r
}
