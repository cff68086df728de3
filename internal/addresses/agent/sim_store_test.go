package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// simStore is a claims store: what is acknowledged is there for every later read.
type simStore struct {
	*sim
	name    string
	claims  map[capture.Key]capture.Claim
	homes   map[capture.Home]claims.HomeRecord
	members map[capture.PoolMember]claims.Member
	drained []string
	history []simChange
	beats   map[string]time.Duration // until when each node that was ever alive is so
}

// simChange is one write.
type simChange struct {
	claims  map[capture.Key]capture.Claim
	homes   map[capture.Home]claims.HomeRecord
	members map[capture.PoolMember]claims.Member
	drained []string // all that are, after it
}

var errSim = errors.New("it does not answer")

func (st *simStore) clear() {
	st.claims, st.homes, st.drained = map[capture.Key]capture.Claim{}, map[capture.Home]claims.HomeRecord{}, nil
	st.members = map[capture.PoolMember]claims.Member{}
}

func (st *simStore) revision() string { return fmt.Sprint(st.name, len(st.history)) }

func (st *simStore) wrote(c simChange) {
	c.drained = st.drained
	st.history = append(st.history, c)
	st.events++
}

// restore puts a backup in the place of the store.
func (st *simStore) restore(to int) {
	st.name += "+"
	history := st.history[:to:to]
	st.clear()
	for _, c := range history {
		maps.Copy(st.claims, c.claims)
		maps.Copy(st.homes, c.homes)
		maps.Copy(st.members, c.members)
		st.drained = c.drained
	}
	maps.DeleteFunc(st.members, func(_ capture.PoolMember, record claims.Member) bool { return record == claims.Member{} })
	st.history = history
	for _, n := range st.nodes { // a backup has the leases of its time, which begin anew or are gone
		if st.one(3) {
			delete(st.beats, n.name)
		} else if st.one(2) {
			st.beats[n.name] = st.clock + simTTL
		}
	}
	st.laws.restored()
}

func (st *simStore) drain(node string, drained bool) {
	if slices.Contains(st.drained, node) == drained {
		return
	}
	if st.drained = slices.Clone(st.drained); drained {
		st.drained = append(st.drained, node)
		slices.Sort(st.drained)
	} else {
		st.drained = slices.DeleteFunc(st.drained, func(o string) bool { return o == node })
	}
	st.wrote(simChange{})
}

// drainByForce drains a node even if nobody takes its addresses.
func (st *simStore) drainByForce(node string) {
	st.drain(claims.ForcedName(node), true)
	st.drain(node, true)
}

func (st *simStore) own(h capture.Home, site string) {
	home := st.homes[h]
	if home.Epoch > 0 && home.Site == site {
		return
	}
	home = claims.HomeRecord{Location: capture.Location{Site: site}, Epoch: home.Epoch + 1}
	st.homes[h] = home
	st.wrote(simChange{homes: map[capture.Home]claims.HomeRecord{h: home}})
}

// simCut is how a node is cut off from the store, while others are not: nothing arrives, or
// no answer does.
type simCut int

const (
	simDeafened simCut = iota + 1
	simMuted
)

// simHandle is the store as one node reaches it.
type simHandle struct {
	*simStore
	node *simNode
}

var _ claims.Store = simHandle{}

// fails is the way to the store, there and back.
func (h simHandle) fails(at string) bool {
	if h.node.cut == simDeafened && at == "before" || h.node.cut == simMuted && at == "after" {
		h.happens("cut off " + at)
		h.note("%s: the store is cut off %s", h.node.name, at)
		return true
	}
	if h.one(40) {
		h.happens("store fails " + at)
		h.note("%s: the store does not answer %s", h.node.name, at)
		return true
	}
	return false
}

func (h simHandle) ReadState(context.Context) (claims.State, error) {
	h.pause("changes")
	if h.fails("before") {
		return claims.State{}, errSim
	}
	state := claims.State{
		Revision: h.revision(), Claims: maps.Clone(h.claims), Homes: maps.Clone(h.homes), Members: maps.Clone(h.members), Drained: h.drained, Alive: h.alive(),
	}
	h.pause("changed")
	if h.fails("after") {
		return claims.State{}, errSim
	}
	h.node.alive = state.Alive
	h.node.hear(state.Members)
	return state, nil
}

func (h simHandle) ReadClaim(ctx context.Context, k capture.Key) (capture.Claim, error) {
	p := h.current
	h.pause("claim")
	if h.fails("before") || ctx.Err() != nil {
		return capture.Claim{}, errSim
	}
	c := h.claims[k]
	h.pause("claimed")
	if h.fails("after") {
		return capture.Claim{}, errSim
	}
	if p != nil {
		p.read = &c
	}
	return c, nil
}

func (h simHandle) RaiseEpochs(_ context.Context, bumps []capture.ClaimChange) ([]bool, error) {
	if err := claims.CheckChanges(bumps); err != nil {
		panic(err)
	}
	h.pause("bump")
	done := make([]bool, len(bumps))
	if h.fails("before") {
		return done, errSim
	}
	change := simChange{claims: map[capture.Key]capture.Claim{}}
	for i, b := range bumps {
		if done[i] = h.claims[b.Key] == b.From; done[i] {
			h.bumped(h.node, b)
			h.claims[b.Key], change.claims[b.Key] = b.To, b.To
			h.note("%s: %s is now %s", h.node.name, b.Key, b.To)
		} else {
			h.happens("overtaken bump")
		}
	}
	if len(change.claims) > 0 {
		h.wrote(change)
	}
	h.pause("bumped")
	if h.fails("after") {
		return make([]bool, len(bumps)), errSim
	}
	return done, nil
}

func (h simHandle) WaitForChange(context.Context, claims.State) error {
	panic("the schedule waits")
}

func (h simHandle) SetDrained(_ context.Context, n string, drained bool) error {
	h.drain(n, drained)
	return nil
}

func (h simHandle) SetHome(_ context.Context, address capture.Home, location capture.Location) (claims.HomeRecord, error) {
	h.own(address, location.Site)
	return h.homes[address], nil
}

func (h simHandle) SetMember(_ context.Context, m capture.PoolMember, record claims.Member) error {
	h.pause("member")
	if h.fails("before") {
		return errSim
	}
	if h.members[m] = record; record == (claims.Member{}) {
		delete(h.members, m)
	}
	h.laws.facts[simRecord{m, record}] = h.node.facts()
	if m == claims.ReportKey(m.Node) {
		h.note("%s reports %s", m.Node, record.NIC)
	}
	h.wrote(simChange{members: map[capture.PoolMember]claims.Member{m: record}})
	h.pause("wrote member")
	if h.fails("after") {
		return errSim
	}
	return nil
}

// Renew grants a lease by the clock of the store; the node reckons from before it asked.
func (h simHandle) RenewLease(ctx context.Context, node string, ttl time.Duration) (time.Time, error) {
	asked, began := h.node.now(), h.clock
	h.pause("renew")
	if h.fails("before") || ctx.Err() != nil {
		return time.Time{}, errSim
	}
	if until, ever := h.beats[node]; ever && until <= h.clock {
		h.happens("revived")
	}
	h.beats[node] = h.clock + ttl
	h.pause("renewed")
	if h.fails("after") {
		return time.Time{}, errSim
	}
	h.node.until = max(h.node.until, began+ttl)
	return asked.Add(ttl), nil
}

// alive are the nodes whose lease has not ended.
func (st *simStore) alive() (nodes []string) {
	for node, until := range st.beats {
		if until > st.clock {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
func (h simHandle) Close() error { return nil }
