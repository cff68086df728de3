package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// publishReport tells the other members whether this host can serve.
func (a *Agent) publishReport(ctx context.Context) error {
	before := a.reports[a.node]
	r := claims.Report{Pools: map[string]capture.Report{}, Host: before.Host, Probes: a.probesToReport(), Parts: before.Parts, Refusals: before.Refusals}
	if a.hasRecalled {
		r.Parts, r.Refusals = a.sortedParts(), a.sortedRefusals()
	}
	r.Attached = a.addressUses()
	r.Asks, r.Answers = a.questionsAndAnswers()
	var host netip.Addr
	for p, m := range a.config.MembershipsOf(a.node) {
		r.Pools[p.Name], host = a.own[p.Name].Report, cmp.Or(host, a.nicReads[a.config.TargetOf(m)].host)
		r.FormerNICs = append(r.FormerNICs, a.formerNICs(p)...)
		if a.storeState.Members[capture.PoolMember{Pool: p.Name, Node: a.node}].NIC != m.Capture.NIC { // this host replaces another one
			r.Host = netip.Addr{}
		}
	}
	r.Host = cmp.Or(host, r.Host)
	began := a.now()
	if !r.Equal(&before.Report) || before.record.Config != claims.ReportDigest(a.config.Digest) {
		record := r.Record(a.config.Digest)
		if err := a.store.SetMember(ctx, claims.ReportKey(a.node), record); err != nil {
			return fmt.Errorf("write the report of node %s to the claims store: %w", a.node, err)
		}
		a.announcer.announceReports(before.Pools, a.own)
		a.reports[a.node] = storedReport{r, record}
	}
	a.noteAsked(a.now().Sub(began))
	return nil
}

// recallOwnReport takes over what the last agent of this host has left in its report. Other files end its refusals, as a reload would have.
func (a *Agent) recallOwnReport() {
	if a.hasRecalled {
		return
	}
	before := a.reports[a.node]
	a.hasRecalled = true
	a.noteParts(before.Parts)
	if before.record.Config != claims.ReportDigest(a.config.Digest) {
		return
	}
	for _, refusal := range before.Refusals {
		a.refusals[refusal.Address] = refusal
	}
}

// arrivalOf returns capture.Report.Arrival for a pool that this host has last acquired at an epoch.
func (a *Agent) arrivalOf(pool string, epoch capture.Epoch) (arrival int) {
	if before := a.reports[a.node].Pools[pool]; before.Epoch == epoch {
		return before.Arrival
	}
	for _, report := range a.reports {
		for _, r := range report.Pools {
			arrival = max(arrival, r.Arrival)
		}
	}
	return arrival + 1
}

// formerNICs returns the last NICs of members that only the journal knows, because a host was replaced or the store was lost. A new host
// may have to take an address from them.
func (a *Agent) formerNICs(p *capture.Pool) (nics []capture.MemberNIC) {
	const most = 8
	for _, n := range a.memberNICs {
		if n.Pool == p.Name && slices.ContainsFunc(p.Members, func(m capture.Member) bool { return m.Node == n.Node && m.Capture.NIC != n.NIC }) {
			nics = append(nics, n)
		}
	}
	return nics[max(0, len(nics)-most):]
}

// publishMembers writes the NIC of this host for each of its pools. The records remain when the host has died.
func (a *Agent) publishMembers(ctx context.Context) error {
	records := map[capture.PoolMember]claims.Member{}
	for member, record := range a.storeState.Members { // of pools that the host has left; others may still take addresses from its NIC
		if record.Config, record.Unhealthy = "", false; member.Node == a.node {
			records[member] = record
		}
	}
	for p, m := range a.config.MembershipsOf(a.node) {
		r := a.own[p.Name]
		records[capture.PoolMember{Pool: p.Name, Node: a.node}] = claims.Member{
			NIC: m.Capture.NIC, Unhealthy: r.Service != "", Config: a.config.Digest,
		}
	}
	for member, record := range records {
		if record == a.storeState.Members[member] {
			continue
		}
		if err := a.setMember(ctx, member, record); err != nil {
			return err
		}
	}
	return a.forgetMembers(ctx)
}

func (a *Agent) setMember(ctx context.Context, member capture.PoolMember, record claims.Member) error {
	if err := a.store.SetMember(ctx, member, record); err != nil {
		return fmt.Errorf("write what is known about node %s to the claims store: %w", member.Node, err)
	}
	members := map[capture.PoolMember]claims.Member{} // others read the old map
	maps.Copy(members, a.storeState.Members)
	if members[member] = record; record == (claims.Member{}) {
		delete(members, member)
	}
	a.storeState.Members = members
	a.config = a.written.WithPublishedMembers(a.node, members)
	return nil
}

// forgetAfter is how long the record of a dead node stays in a pool with a nodeSelector. Until then, the other members may have to take an
// address from its NIC.
const forgetAfter = 10 * time.Minute

// forgetMembers removes nodes that died from the pools with a nodeSelector, together with their drain and their pre-drain hook. A node that
// returns joins again.
func (a *Agent) forgetMembers(ctx context.Context) error {
	for i := range a.config.Pools {
		p := &a.config.Pools[i]
		for j := range p.Members {
			member := capture.PoolMember{Pool: p.Name, Node: p.Members[j].Node}
			if p.NodeSelector == nil || a.liveness.SilentFor(member.Node, a.now()) < forgetAfter || a.isHolder(member) {
				continue
			}
			for _, name := range []string{claims.ForcedName(member.Node), member.Node} { // a new node may get the same name
				if !slices.Contains(a.storeState.Drained, name) {
					continue
				}
				if err := a.store.SetDrained(ctx, name, false); err != nil {
					return fmt.Errorf("end the drain of node %s, which is gone: %w", member.Node, err)
				}
			}
			if err := a.setMember(ctx, member, claims.Member{}); err != nil {
				return err
			}
			if !hasRecords(a.storeState.Members, member.Node) {
				if err := a.store.SetMember(ctx, claims.ReportKey(member.Node), claims.Member{}); err != nil {
					return fmt.Errorf("remove the report of node %s, which is gone: %w", member.Node, err)
				}
			}
			if a.removeHookFrom != nil {
				a.removeHookFrom(ctx, member.Node)
			}
		}
	}
	return nil
}

// isHolder reports whether a member holds an address of its pool.
func (a *Agent) isHolder(m capture.PoolMember) bool {
	for key, claim := range a.storeState.Claims {
		if key.Pool == m.Pool && claim.Holder == capture.Holder(m.Node) {
			return true
		}
	}
	return false
}
