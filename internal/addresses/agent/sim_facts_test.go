package agent

import (
	"context"
	"net/netip"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// simFacts are what the world has done to a node. The takeover law judges by them, and never by what an agent reports.
type simFacts struct {
	leaves     bool // it was told that its Kubernetes Node is about to be removed
	hindered   bool // by its policy, its disk or the provider
	foundTaken bool // the provider has said that another NIC has an address
}

// simWitness follows the facts of one agent.
type simWitness struct {
	toldToLeave bool
	diskFailed  bool                            // since the last complete pass
	lastAnswers map[simSubject]provider.Outcome // of the provider, as far as they have reached the loop
	heard       map[string]simFacts             // of each node, when it wrote the records that this agent has read last
}

// simSubject is what a call is about. A read has no verb.
type simSubject struct {
	verb    capture.Verb
	nic     string
	address netip.Addr
}

type simAnswer struct {
	simSubject
	outcome provider.Outcome
}

// simRecord is a record of a member in the store.
type simRecord struct {
	capture.PoolMember
	claims.Member
}

// witnessedProvider is the provider of a node. It leaves its last answer with the coroutine that has asked.
type witnessedProvider struct{ *simNode }

func (w witnessedProvider) ChangeNIC(ctx context.Context, q provider.Change) provider.Result {
	r := w.simNode.ChangeNIC(ctx, q)
	w.witness(simSubject{q.Verb, q.NIC, q.Address}, r.Outcome)
	return r
}

func (w witnessedProvider) ReadNIC(ctx context.Context, nic string, addresses ...netip.Addr) provider.Reading {
	r := w.simNode.ReadNIC(ctx, nic, addresses...)
	w.witness(simSubject{nic: nic}, r.Outcome)
	return r
}

func (w witnessedProvider) witness(subject simSubject, outcome provider.Outcome) {
	decides := outcome != provider.OutcomeThrottled && outcome != provider.OutcomeAgain
	if w.current != nil && decides && (subject.verb == "" || takes(subject.verb)) {
		w.current.answer = simAnswer{subject, outcome}
	}
}

func (n *simNode) facts() simFacts {
	f := simFacts{leaves: n.toldToLeave, hindered: n.diskFailed || n.policy.closed != "" && n.policy.closed != "undo" || n.policy.budget == 0}
	for _, outcome := range n.lastAnswers {
		switch outcome {
		case provider.OutcomeRetry, provider.OutcomePermanent, provider.OutcomeUnknown:
			f.hindered = true
		case provider.OutcomeTaken:
			f.foundTaken = true
		}
	}
	return f
}

// hear gives a node the facts behind the records that it has read. A record can be old: then so are its facts.
func (n *simNode) hear(records map[capture.PoolMember]claims.Member) {
	for member, record := range records {
		_, hasReport := records[claims.ReportKey(member.Node)]
		if member == claims.ReportKey(member.Node) || !hasReport {
			n.heard[member.Node] = n.laws.facts[simRecord{member, record}]
		}
	}
}

// hasBeenOn reports whether an address is on a NIC, or ever was.
func (c *simCloud) hasBeenOn(a netip.Addr, nic string) bool {
	return c.on[a] == nic || slices.ContainsFunc(c.history, func(m simMove) bool { return m.addr == a && m.from == nic })
}
