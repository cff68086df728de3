package control

import (
	"cmp"
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
)

// copiesRecur is how long a copy of an address is reported after its removal. The tools that make them run about once a minute.
const copiesRecur = 10 * time.Minute

// findHostProblems lists what is wrong with the name, the programs and the network of this host.
func (s *State) findHostProblems(now time.Time) (findings []Finding) {
	add := func(about string, code capture.Code, detail, remedy string) {
		findings = append(findings, Finding{newReason(code, detail, remedy, ByPerson, time.Time{}), about})
	}
	if r := CheckMembership(s.Config, s.Node); r != nil {
		findings = append(findings, Finding{Reason: *r})
	}
	for _, c := range s.FailedCommands {
		add(c.Key.Address.String(), CommandFails, "its last command of onAcquire or onRelease failed: "+c.Error.Error(),
			"correct the command, and restart the agent to run it again")
	}
	for p := range s.Config.MembershipsOf(s.Node) {
		for _, line := range config.MissingPrograms(p) {
			add(p.Name, CommandFails, line, "install the program, or correct its path")
		}
		for i := range p.Addresses {
			addr := p.Addresses[i].Addr
			if problem := cmp.Or(s.Delivery.NoWay[addr], s.Delivery.Failed[addr]); problem != "" {
				add(addr.String(), capture.BarRoute, problem, "repair the network of this host; until then, other members come first")
			}
			if problem := s.Delivery.LostDefault[addr]; problem != "" {
				add(addr.String(), capture.BarSomeRoutes, problem, "restore the default route, or restart the agent if no client needs it")
			}
			if problem := s.Delivery.Replies[addr]; problem != "" {
				add(addr.String(), RepliesAstray, problem, "give that interface a routing table with a default route, and its own address a rule: ip rule add from ADDRESS lookup TABLE")
			}
			if now.Sub(s.Delivery.Copied[addr]) < copiesRecur {
				add(addr.String(), AddressCopied, "another tool put the address on this host, which stopped its forwarding until the agent removed it",
					"keep amazon-ec2-net-utils or cloud-init from configuring secondary addresses")
			}
		}
	}
	return findings
}

// CheckMembership returns why a node takes no address at all, nil if it is a member or may become one.
func CheckMembership(c *config.Config, node string) *Reason {
	if c.HasMember(node) || c.HasNodeSelector() {
		return nil
	}
	remedy := "add it to the members, or correct --node"
	if member := c.MemberLike(node); member != "" {
		remedy = fmt.Sprintf("start the agent with --node %s, or write node: %s in the pool", member, node)
	}
	r := newReason(InNoPool, fmt.Sprintf("this host is in no pool: no member is called %s", node), remedy, ByPerson, time.Time{})
	return &r
}
