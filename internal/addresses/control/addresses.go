package control

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/journal"
	"github.com/tasuki-io/tasuki/internal/addresses/vrrp"
)

// Status is what an agent says about itself.
type Status struct {
	Node string `json:"node"`
	// Nodes are all members of the pools.
	Nodes  []string `json:"nodes"`
	Digest string   `json:"config"`
	Files  []string `json:"files"`
	// Refused are the problems of the files as they are now. The configuration before them is in force.
	Refused []string `json:"refused,omitempty"`
	Policy  string   `json:"policy"`
	// Drained are the nodes that were drained by a command. The configuration may drain more.
	Drained []string `json:"drained"`
	Running int      `json:"running"`
	// Outbox counts the releases that are not known to be done.
	Outbox int `json:"outbox"`
	// Failed are the short IDs of the actions whose last attempt failed. Each is tried again.
	Failed []string `json:"failed,omitempty"`
	// NICs are the reasons why NICs could not be read.
	NICs []Reason `json:"nics,omitempty"`
	// Failure is why the last pass failed, or that the first one has not ended. Nothing is begun until one succeeds.
	Failure string `json:"failure,omitempty"`
	// StoreUnread says that the agent has not read the claims store since its start. It does not know the holders and the drains.
	StoreUnread bool `json:"storeUnread,omitempty"`
	// Outages say why clients may not be served, or why this node takes no address at all.
	Outages []Finding `json:"outages,omitempty"`
	// Wake is when time alone is the next reason to act.
	Wake time.Time `json:"wake,omitzero"`
	// Addresses are those that the node may hold.
	Addresses []AddressStatus `json:"addresses"`
}

// AddressStatus is one address in one domain, as the agent of a node sees it.
type AddressStatus struct {
	Pool    string         `json:"pool"`
	Address netip.Addr     `json:"address"`
	Domain  capture.Domain `json:"domain"`
	// Holder is the node that holds it at Epoch, "none", or "" while the epoch is unknown.
	Holder string        `json:"holder"`
	Epoch  capture.Epoch `json:"epoch"`
	// Since is when this process first saw that. It may be its start.
	Since time.Time `json:"since,omitzero"`
	State Phase     `json:"state"`
	Home  Residence `json:"home"`
	// Rule has chosen the holder.
	Rule capture.Rule `json:"rule,omitempty"`
	// RuleUntil is when this rule decides otherwise by itself.
	RuleUntil time.Time `json:"ruleUntil,omitzero"`
	// Pending are the unfinished actions of this node for the address.
	Pending []Action `json:"pending,omitempty"`
	// NIC are the unfinished actions of this node for the whole NIC.
	NIC []Action `json:"nic,omitempty"`
	// NICProblem is why the NIC could not be read.
	NICProblem *Reason `json:"nicProblem,omitempty"`
}

// Phase says in one word how a node stands to an address.
type Phase string

// `status` and `explain` show one of these states for each address. In their tables, HOLDER is the host that should have the address,
// EPOCH counts how often that has changed, and LIVES AT is the home site.
const (
	PhaseHeld      Phase = "held"      // this host has the address, and the provider has confirmed it
	PhaseAcquiring Phase = "acquiring" // this host is the holder, but does not have the address yet
	PhaseReleasing Phase = "releasing" // this host is no longer the holder, but may still have the address
	PhaseElsewhere Phase = "elsewhere" // another host is the holder
	PhaseNone      Phase = "none"      // nobody is the holder
	PhaseUnknown   Phase = "unknown"   // the epoch is not known, so nothing happens
)

// Residence is where an address lives.
type Residence struct {
	Site string `json:"site"`
	Node string `json:"node,omitempty"`
	// Epoch counts the changes at run time. 0 means that the configuration says it.
	Epoch uint64 `json:"epoch"`
	// State is active; holding if it lives nowhere and this node still has to release it; or expired.
	State string `json:"state"`
}

// Explanation is everything that is known about an address.
type Explanation struct {
	AddressStatus
	// Journalled says that Since comes from the journal of this node, and not from a restart.
	Journalled bool `json:"journalled"`
	// Confirmed is when an action of this node for the address last succeeded at this epoch.
	Confirmed time.Time `json:"confirmed,omitzero"`
	Members   []Member  `json:"members"`
	// Outbox are the releases that are not known to be done.
	Outbox []string `json:"outbox,omitempty"`
	// VRRP is the instance whose MASTER this node has to be.
	VRRP *VRRP `json:"vrrp,omitempty"`
	// Shown is what the provider last showed of the NIC of this node.
	Shown *Shown `json:"shown,omitempty"`
	// Attachments are those that the claims store keeps for an address on Azure. An address that is in no pool is explained only while
	// it has some, with an empty Pool.
	Attachments []Attachment `json:"attachments,omitempty"`
}

// Member is a member of a pool, and why it cannot hold an address.
type Member struct {
	Node     string       `json:"node"`
	Site     string       `json:"site"`
	Priority int          `json:"priority"`
	Bar      capture.Code `json:"bar,omitempty"`
	// Probes says whether its host answers on the network: answers, silent or unanswered. Only hosts that may have an address are probed.
	Probes capture.Reach `json:"probes,omitempty"`
	// Until is when the bar of this node ends by itself.
	Until time.Time `json:"until,omitzero"`
}

// ProbesUnanswered means that a host has never answered a probe.
const ProbesUnanswered = capture.ReachNever

// Shown says whether a NIC has an address, and whether it forwards.
type Shown struct {
	NIC      string    `json:"nic"`
	Has      bool      `json:"has"`
	Forwards bool      `json:"forwards"`
	Seen     time.Time `json:"seen"`
	// Stale says that the NIC was read before Confirmed, or so soon after it that the provider need not show the result yet.
	Stale bool `json:"stale,omitempty"`
}

// VRRP is what keepalived says about an instance.
type VRRP struct {
	Instance string    `json:"instance"`
	Word     vrrp.Word `json:"word"` // keepalived's last valid state
	Proven   bool      `json:"proven"`
	Reason   string    `json:"reason,omitempty"` // why it is not proven to be MASTER
	Priority int       `json:"priority,omitempty"`
	Since    time.Time `json:"since,omitzero"` // of the word
}

// VisibleAfter is how long a cloud may take to show a change.
const VisibleAfter = 30 * time.Second

// Summarize returns the answer to "status".
func (s *State) Summarize(now time.Time) Status {
	out := Status{
		Node: s.Node, Nodes: s.Config.Nodes(), Digest: s.Config.Digest, Files: s.Config.Files, Refused: s.ConfigProblems, Policy: SummarizePolicy(&s.Config.Policy),
		Drained: append([]string{}, slices.Sorted(maps.Keys(s.absent().Drained))...), Running: s.Running, Outbox: len(s.Releases), Wake: s.Decision.Wake, Addresses: []AddressStatus{},
	}
	for i := range s.Open {
		if s.Open[i].State == capture.Failed {
			out.Failed = append(out.Failed, ShortID(s.Open[i].ID()))
		}
	}
	for i := range s.NICs {
		if r := s.nicProblem(&s.NICs[i]); r != nil {
			out.NICs = append(out.NICs, *r)
		}
	}
	if s.StoreUnread {
		out.StoreUnread, out.Failure = true, errStoreUnread.Error()
	}
	if s.PassFailure != nil {
		out.Failure = s.PassFailure.Error()
	}
	if r := CheckMembership(s.Config, s.Node); r != nil {
		out.Outages = append(out.Outages, Finding{Reason: *r})
	}
	open := s.openActions(now)
	for p, m := range s.Config.MembershipsOf(s.Node) {
		out.Outages = append(out.Outages, s.describeOutages(p, m)...)
		for i := range p.Addresses {
			out.Addresses = append(out.Addresses, s.describeAddress(p, m, &p.Addresses[i], open))
		}
	}
	return out
}

// Explain returns everything that is known about an address, once for each domain in which this node may hold it. The rows are
// those of the journal for this address: they know more than a process that has just started.
func (s *State) Explain(addr netip.Addr, rows []journal.Row, now time.Time) (list []Explanation, err error) {
	open := s.openActions(now)
	for p, m := range s.Config.MembershipsOf(s.Node) {
		for i := range p.Addresses {
			if p.Addresses[i].Addr == addr {
				e := s.explainAddress(p, m, &p.Addresses[i], open, rows)
				e.Attachments = describeAttachments(s.Attachments[claims.AttachmentsKey(keyOf(p, m, &p.Addresses[i]))], now)
				list = append(list, e)
			}
		}
	}
	if len(list) == 0 {
		list = s.explainRetired(addr, now)
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("address %s is in no pool of node %s: `tasuki-agent status` shows those that are", addr, s.Node)
	}
	return list, nil
}

func (s *State) explainAddress(p *capture.Pool, m *capture.Member, addr *capture.Address, open map[capture.Key][]Action, rows []journal.Row) Explanation {
	e := Explanation{AddressStatus: s.describeAddress(p, m, addr, open)}
	if v, ok := s.VRRP[m.Capture.Instance]; ok {
		e.VRRP = &VRRP{v.Instance, v.Word, v.Proven, v.Reason, v.Priority, v.Since}
	}
	for _, member := range capture.RankMembers(p, m.Domain(), e.Home.Site, s.absent()) {
		if member.Member.Node == s.Node && member.Bar == "" && e.VRRP != nil && !e.VRRP.Proven {
			member.Bar = capture.BarMaster
		}
		if member.Bar == "" {
			member.Bar = member.LastResort
		}
		described := Member{Node: member.Node, Site: member.Site, Priority: member.Priority, Bar: member.Bar}
		if reach, isProbed := s.Absent.Reach[member.Node]; isProbed {
			if described.Probes = cmp.Or(reach, ProbesUnanswered); reach == capture.ReachCut {
				described.Probes = capture.ReachDown
			}
		}
		if obstacle := s.Own[p.Name].Obstacle; member.Node == s.Node && member.Bar == obstacle.Code {
			described.Until = obstacle.Until
		}
		e.Members = append(e.Members, described)
	}
	for _, release := range s.Releases {
		if release.Key == keyOf(p, m, addr) {
			e.Outbox = append(e.Outbox, release.ID())
		}
	}
	for i := range rows {
		if r := &rows[i]; r.Key.Pool == e.Pool && r.Key.Domain == e.Domain && r.Epoch == e.Epoch {
			e.Journalled = true
			if r.Created.Before(e.Since) {
				e.Since = r.Created
			}
			if r.State == capture.Succeeded && r.Updated.After(e.Confirmed) {
				e.Confirmed = r.Updated
			}
		}
	}
	if nic := s.nic(s.Config.TargetOf(m)); nic != nil && !nic.Shown.At.IsZero() {
		e.Shown = &Shown{NIC: nic.Target.NIC, Has: nic.Shown.Addresses[addr.Addr], Forwards: nic.Shown.Forwards, Seen: nic.Shown.At}
		visible := e.Confirmed
		if nic.Target.Provider != capture.Linux {
			visible = visible.Add(VisibleAfter)
		}
		e.Shown.Stale = !e.Confirmed.IsZero() && nic.Shown.At.Before(visible)
	}
	return e
}

func keyOf(p *capture.Pool, m *capture.Member, addr *capture.Address) capture.Key {
	return capture.Key{Pool: p.Name, Address: addr.Addr, Domain: m.Domain()}
}

func (s *State) describeAddress(p *capture.Pool, m *capture.Member, addr *capture.Address, open map[capture.Key][]Action) AddressStatus {
	key, target := keyOf(p, m, addr), s.Config.TargetOf(m)
	known := s.Addresses[key]
	a := AddressStatus{Pool: p.Name, Address: addr.Addr, Domain: key.Domain, Epoch: known.Claim.Epoch, Pending: open[key], Since: known.Since}
	if known.Claim.Epoch > 0 {
		a.Holder = known.Claim.Holder.String()
	}
	// An unfinished assignment at the current epoch is a repair: what was once confirmed is no longer true.
	repairing := slices.ContainsFunc(a.Pending, func(a Action) bool { return a.Verb.Acquires() && a.Epoch == known.Claim.Epoch })
	switch self := capture.Holder(s.Node); {
	case known.Claim.Epoch == 0, known.IsLost:
		a.State = PhaseUnknown
	case known.Claim.Holder == self && known.Acquired.Epoch == known.Claim.Epoch && known.Acquired.Target == target && !repairing:
		a.State = PhaseHeld
	case known.Claim.Holder == self:
		a.State = PhaseAcquiring
	case known.MayHave:
		a.State = PhaseReleasing
	case known.Claim.Holder == capture.None:
		a.State = PhaseNone
	default:
		a.State = PhaseElsewhere
	}
	location := s.Store.HomeOf(p, addr)
	choice := s.Decision.Choices[capture.Group{Pool: p.Name, Home: location.Site}]
	a.Rule, a.RuleUntil = choice.Rule, choice.Until
	a.Home = Residence{Site: location.Site, Node: location.Node, Epoch: location.Epoch, State: "active"}
	if location.Site == "" && p.Deliver != capture.DeliverToHost {
		a.Home.State = "expired"
		if a.State == PhaseHeld || a.State == PhaseAcquiring || a.State == PhaseReleasing {
			a.Home.State = "holding"
		}
	}
	for k, actions := range open {
		if !k.Address.IsValid() && actions[0].target == target {
			a.NIC = actions
		}
	}
	if nic := s.nic(target); nic != nil {
		a.NICProblem = s.nicProblem(nic)
	}
	return a
}
