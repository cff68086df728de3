package capture

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Epoch counts the changes of the holder of a key. Zero means unknown.
type Epoch uint64

// Holder is the node that holds an address.
type Holder string

const (
	// None is the holder of an address that nobody should hold.
	None Holder = ""
	// Unknown stands for the holder of an epoch that is only known from a release.
	Unknown Holder = "?"
)

// String returns the name of the node, or "none".
func (h Holder) String() string { return cmp.Or(string(h), "none") }

// Domain is a placement group, or a member without one. An address has one holder in each domain.
type Domain string

// Key identifies what has a holder and an epoch: an address of a pool in a domain. The forwarding
// switch of a NIC has a key, too, without pool and address, because all pools share it.
type Key struct {
	Pool    string
	Address netip.Addr
	Domain  Domain
}

// String returns "pool/address@domain".
func (k Key) String() string {
	return fmt.Sprintf("%s/%s@%s", cmp.Or(k.Pool, "-"), k.addressText(), k.Domain)
}

func (k Key) addressText() string { return cmp.Or(FormatAddress(k.Address), "-") }

// FormatAddress returns the text under which an address is stored. The key of a NIC has no address: its text is empty.
func FormatAddress(address netip.Addr) string {
	text, _ := address.MarshalText() // never fails
	return string(text)
}

// Compare orders keys by pool, address and domain.
func (k Key) Compare(o Key) int {
	return cmp.Or(strings.Compare(k.Pool, o.Pool), k.Address.Compare(o.Address), cmp.Compare(k.Domain, o.Domain))
}

// idScope returns the part of a key that the IDs of its actions contain. Two keys with the same scope,
// for example after a placement group was renamed, must not use the same epochs.
func (k Key) idScope() Key {
	if k.Address.IsValid() {
		return Key{Pool: k.Pool, Address: k.Address}
	}
	_, nic, _ := strings.Cut(string(k.Domain), ":nic:")
	return Key{Domain: Domain(nic)}
}

// Claim is the holder of a key, and the epoch in which it became the holder. The zero value is a key
// that was never claimed.
type Claim struct {
	Epoch  Epoch
	Holder Holder
}

// String returns "holder (epoch N)".
func (c Claim) String() string { return fmt.Sprintf("%s (epoch %d)", c.Holder, c.Epoch) }

// SaysMoreThan reports whether a claim has a higher epoch than another claim of the same key, or names
// the holder that the other one does not know.
func (c Claim) SaysMoreThan(o Claim) bool {
	return c.Epoch > o.Epoch || c.Epoch == o.Epoch && o.Holder == Unknown && c.Holder != Unknown
}

// ClaimChange is a new holder for a key, at a higher epoch.
type ClaimChange struct {
	Key      Key
	From, To Claim
	Why      Cause
}

// Cause says why an epoch rises.
type Cause string

// The log line `holder changed` names one of these causes.
const (
	CauseFirst  Cause = "first"  // the address was never claimed before
	CauseHolder Cause = "holder" // another member should hold the address
	CauseReseed Cause = "reseed" // the store has lost epochs that this host knows
)

// lastHolder returns the holder of a key, also if the claims store has lost it. Epochs continue when a pool or a group is renamed, so the
// newest claim of a member counts, under whichever name.
func (d *decider) lastHolder(k *keyState) Holder {
	last := k.LastClaim()
	if last.Holder == Unknown {
		last.Holder = k.Claim.Holder
	}
	for _, other := range d.former[k.key.Address] {
		c := d.histories[other].Claim
		isMember := slices.ContainsFunc(k.pool.Members, func(m Member) bool { return Holder(m.Node) == c.Holder && m.Domain() == k.key.Domain })
		if isMember && (c.Epoch > last.Epoch || last.Holder == None) {
			last = c
		}
	}
	return last.Holder
}

// changeClaim raises the epoch if this host gains or loses the key. A change between two other hosts is
// theirs to write.
func (d *decider) changeClaim(k *keyState, holder Holder) {
	from, cause := k.Claim, Cause("")
	keeps := from.Holder == d.self && holder == d.self && from.Epoch > 0
	switch {
	case k.storeIsBehind(), keeps && from.Epoch <= k.relatedEpoch:
		cause = CauseReseed
	case from.Holder == holder || from.Holder != d.self && holder != d.self:
		return
	case from.Epoch < k.relatedEpoch:
		cause = CauseReseed
	case from.Epoch == 0:
		cause = CauseFirst
	default:
		cause = CauseHolder
	}
	k.claim, k.since = Claim{Epoch: max(from.Epoch, k.Known.Epoch, k.relatedEpoch, k.formerEpoch) + 1, Holder: holder}, d.now
	d.Plan.ClaimChanges = append(d.Plan.ClaimChanges, ClaimChange{Key: k.key, From: from, To: k.claim, Why: cause})
}
