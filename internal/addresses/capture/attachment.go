package capture

import (
	"hash/crc32"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Attachment is a resource that leads traffic to an address, and that the provider forgets when the address leaves its NIC. On Azure,
// these are public IP addresses, backend pools and NAT rules.
type Attachment struct {
	// Kind is the provider's name for the place of the attachment. IsListed means that this place can have several.
	Kind     string `json:"kind"`
	IsListed bool   `json:"listed,omitempty"`
	ID       string `json:"id"`
	// IsMissing means that the provider has refused it, and the address has moved without it.
	IsMissing bool `json:"missing,omitempty"`

	// The next fields are set only in the records of the claims store.

	// Pool is the last pool in which the address had it. FormerPool is the pool before that one, or its name before a rename, which some
	// hosts may still use.
	Pool       string `json:"pool,omitempty"`
	FormerPool string `json:"formerPool,omitempty"`
	// IsOwed means that the address has been in a pool ever since it had the attachment. So it gets the attachment in any pool.
	IsOwed bool `json:"owed,omitempty"`
	// Retired is when the address has left every pool, by the wall clock of the host that noticed it.
	Retired time.Time `json:"retired,omitzero"`
}

// ForgetsAttachments reports whether the provider leaves it to the agent to carry the attachments of an address.
func (t Target) ForgetsAttachments() bool { return t.Provider == "azure" }

// MovesInTwoSteps reports whether the provider takes an address off one NIC before it adds the address to another.
func (t Target) MovesInTwoSteps(a netip.Addr) bool {
	return t.Provider == "azure" || (t.Provider == "aws" && a.Is6())
}

// IsSame reports whether two attachments are one resource.
func (a Attachment) IsSame(o Attachment) bool {
	return a.Kind == o.Kind && strings.EqualFold(a.ID, o.ID)
}

// IsAmong reports whether one of some attachments takes the place of this one.
func (a Attachment) IsAmong(others []Attachment) bool {
	return slices.ContainsFunc(others, func(o Attachment) bool {
		return o.Kind == a.Kind && (!a.IsListed || strings.EqualFold(o.ID, a.ID))
	})
}

// UpdateAttachments returns what belongs to an address that a NIC shows with some attachments. Others were detached by a person, unless a
// move has left them behind.
func UpdateAttachments(stored, shown []Attachment) []Attachment {
	all := slices.Clone(shown)
	for _, a := range stored {
		if a.IsMissing && !a.IsAmong(shown) {
			all = append(all, a)
		}
	}
	return all
}

// WithoutAttachments returns the attachments that are not among some others.
func WithoutAttachments(all, others []Attachment) []Attachment {
	return slices.DeleteFunc(slices.Clone(all), func(a Attachment) bool { return slices.ContainsFunc(others, a.IsSame) })
}

// SplitAttachments separates the attachments that an address has from the missing ones.
func SplitAttachments(all []Attachment) (present, missing []Attachment) {
	for _, a := range all {
		if a.IsMissing {
			missing = append(missing, a)
		} else {
			present = append(present, a)
		}
	}
	return present, missing
}

// Refusal says that the provider has refused a real write of an address, or of its attachments, to this host. No check shows whether it
// would do so again, and each try interrupts the clients.
type Refusal struct {
	Address netip.Addr `json:"address"`
	// Write is a checksum of the NIC and the attachments. The refusal says nothing about another write.
	Write uint32 `json:"write"`
}

// NewRefusal returns the refusal of an address with some attachments.
func NewRefusal(address netip.Addr, t Target, all []Attachment) Refusal {
	ids := []string{t.NIC}
	for _, a := range all {
		ids = append(ids, strings.ToLower(a.ID))
	}
	slices.Sort(ids)
	return Refusal{address, crc32.ChecksumIEEE([]byte(strings.Join(ids, " ")))}
}

// preferWhole takes the addresses from a holder that has tried in vain to attach something, if another member could.
func preferWhole(e *election) *verdict {
	if !e.current.Lacks || !e.current.CannotAttach || e.pool.HasPrimary() {
		return nil
	}
	whole := e.othersThat((*RankedMember).isFit)
	if len(whole) == 0 {
		return nil
	}
	// The first return does not rest, because clients of the attachment get no answer. A service that keeps failing there has to.
	if moves := e.trouble.failures[whole[0].Node].moves; moves > 1 && e.now.Before(e.restEnds(moves-1)) {
		return &verdict{holder: e.holder, until: e.restEnds(moves - 1), optional: true}
	}
	return &verdict{holder: first(whole), optional: true}
}

// hasServingMember reports whether another live member has addresses of the group, and its service works. Then no client needs a move
// that leaves an attachment behind.
func (e *election) hasServingMember() bool {
	return slices.ContainsFunc(e.ranked, func(m RankedMember) bool {
		isThere := m.Placed || m.Has == HasAll
		willStay := !e.Absent.Dead[m.Node] && !m.ShutsDown && !e.isForced(&m)
		return m.Node != e.Node && isThere && willStay && m.Service == ""
	})
}
