package claims

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// attachmentsPool is the pool of the Member records that hold attachments. As with a Report, no configuration can have it, and JSON is in
// the place of the NIC.
const attachmentsPool = "_attached"

// AttachmentsKey returns under which key SetMember stores the attachments of an address, for all pools that have had it.
func AttachmentsKey(k capture.Key) capture.PoolMember {
	return capture.PoolMember{Pool: attachmentsPool, Node: k.Address.String() + "@" + string(k.Domain)}
}

// SplitAttachmentsKey is the reverse of AttachmentsKey. The key that it returns has no pool.
func SplitAttachmentsKey(record capture.PoolMember) capture.Key {
	text, domain, _ := strings.Cut(record.Node, "@")
	address, _ := netip.ParseAddr(text) // no pool lists the zero address
	return capture.Key{Address: address, Domain: capture.Domain(domain)}
}

// IsAttachmentsKey reports whether a record holds attachments.
func IsAttachmentsKey(key capture.PoolMember) bool { return key.Pool == attachmentsPool }

// AttachmentRecords has the attachments of each address by its AttachmentsKey.
type AttachmentRecords map[capture.PoolMember]Attachments

// Of returns the attachments of an address in its pool.
func (r AttachmentRecords) Of(k capture.Key) []capture.Attachment {
	return r[AttachmentsKey(k)].In(k.Pool)
}

// Attachments is the record of one address. Its methods return changed copies.
type Attachments []capture.Attachment

// NoPool is the pool of the attachments that a release has stored which did not name one.
const NoPool = ""

// RetiredFor is how long the attachments of an address are kept after it has left every pool. That is enough to undo a mistyped edit.
const RetiredFor = time.Hour

func belongsTo(a capture.Attachment, pool string) bool {
	return a.Pool == pool || (a.FormerPool == pool && pool != NoPool)
}

// isDueIn reports whether an address gets an attachment in a pool. One that is neither owed nor retired is kept for its own pool only.
func isDueIn(a capture.Attachment, pool string) bool {
	return (a.IsOwed && pool != NoPool) || (a.Retired.IsZero() && belongsTo(a, pool))
}

// hasEnded reports whether the time of a retired attachment is over. A time far in the future comes from a wrong clock, and must not keep
// the attachment for longer.
func hasEnded(a capture.Attachment, now time.Time) bool {
	return !a.Retired.IsZero() && now.Sub(a.Retired).Abs() >= RetiredFor
}

// In returns the attachments that the address gets in a pool.
func (all Attachments) In(pool string) (list []capture.Attachment) {
	for _, a := range all {
		if isDueIn(a, pool) {
			list = append(list, capture.Attachment{Kind: a.Kind, IsListed: a.IsListed, ID: a.ID, IsMissing: a.IsMissing})
		}
	}
	return list
}

// NotIn returns the attachments that the address does not get in a pool.
func (all Attachments) NotIn(pool string) Attachments {
	return slices.DeleteFunc(slices.Clone(all), func(a capture.Attachment) bool { return isDueIn(a, pool) || a.Pool == NoPool })
}

// With returns the record in which the address gets exactly these attachments in a pool. Other retired ones stay as they are.
func (all Attachments) With(pool string, list []capture.Attachment) Attachments {
	changed := capture.WithoutAttachments(all.NotIn(pool), list)
	for _, a := range list {
		a.Pool, a.IsOwed = pool, true
		if i := slices.IndexFunc(all, a.IsSame); i >= 0 && all[i].Pool != NoPool {
			a.Pool, a.FormerPool = all[i].Pool, all[i].FormerPool
		}
		changed = append(changed, a)
	}
	return changed
}

// ListedIn returns the record of an address that a pool lists now. The attachments that have retired from this pool return to it. One
// whose place another attachment has taken ends.
//
// The files of this host may be old. So a listing lets no attachment go to another pool: only a NIC that shows the address does.
func (all Attachments) ListedIn(pool string, now time.Time) (changed Attachments) {
	due := all.In(pool)
	for _, a := range all {
		isReplaced := !a.Retired.IsZero() && belongsTo(a, pool) && a.IsAmong(due)
		switch {
		case hasEnded(a, now), isReplaced:
			continue
		case isDueIn(a, pool), belongsTo(a, pool):
			a.Retired = time.Time{}
		default:
			a = retire(a, now)
		}
		changed = append(changed, a)
	}
	return changed
}

// Unlisted returns the record of an address that no pool lists now.
func (all Attachments) Unlisted(now time.Time) (changed Attachments) {
	for _, a := range all.WithoutEnded(now) {
		changed = append(changed, retire(a, now))
	}
	return changed
}

// RetiredWith returns the record of an address that no pool lists, and that a NIC still shows with some attachments. Those that have
// retired already keep their time. One that the NIC no longer shows was detached by a person.
func (all Attachments) RetiredWith(pool string, shown []capture.Attachment, now time.Time) Attachments {
	changed := all.ListedIn(pool, now).With(pool, shown).Unlisted(now)
	for i, a := range changed {
		if j := slices.IndexFunc(all, a.IsSame); j >= 0 && !all[j].Retired.IsZero() {
			changed[i].Retired = all[j].Retired
		}
	}
	return changed
}

// Released returns the record of an address that has left its NIC and the files of its holder. Another host may still list it, so the
// attachments do not retire yet. But they are no longer in use, and go to no other pool.
func (all Attachments) Released() Attachments {
	changed := slices.Clone(all)
	for i := range changed {
		changed[i].IsOwed = false
	}
	return changed
}

// WithoutEnded returns the record without the retired attachments whose time is over.
func (all Attachments) WithoutEnded(now time.Time) Attachments {
	return slices.DeleteFunc(slices.Clone(all), func(a capture.Attachment) bool { return hasEnded(a, now) })
}

func retire(a capture.Attachment, now time.Time) capture.Attachment {
	if a.Retired.IsZero() {
		// Without a zone and a monotonic reading, the time is the same after the store has returned it.
		a.IsOwed, a.FormerPool, a.Retired = false, "", now.UTC().Truncate(time.Second)
	}
	return a
}

// Renamed returns the record in which the attachments of a pool have another pool, or its new name.
func (all Attachments) Renamed(from, to string) Attachments {
	changed := slices.Clone(all)
	for i, a := range changed {
		if a.Pool == from {
			changed[i].Pool, changed[i].FormerPool = to, from
		}
	}
	return changed
}

// BroughtInto returns the record in which the owed attachments name a pool as their last one.
func (all Attachments) BroughtInto(pool string) Attachments {
	changed := slices.Clone(all)
	for i, a := range changed {
		if a.IsOwed && a.Pool != pool {
			changed[i].Pool, changed[i].FormerPool = pool, a.Pool
		}
	}
	return changed
}

// AdoptedBy returns the record in which the attachments of NoPool, if there are any, belong to a pool.
func (all Attachments) AdoptedBy(pool string) Attachments {
	if list := all.In(NoPool); len(list) > 0 {
		return all.With(pool, list)
	}
	return all
}

// AttachmentsRecord returns attachments as a Member record.
func AttachmentsRecord(all []capture.Attachment) Member {
	text, err := json.Marshal(all)
	if err != nil {
		panic(err) // attachments contain only strings, flags and times
	}
	return Member{NIC: string(text)}
}

// ParseAttachments is the reverse of AttachmentsRecord. It reports false if the record has no valid list.
func ParseAttachments(record Member) (all []capture.Attachment, isValid bool) {
	err := json.Unmarshal([]byte(record.NIC), &all)
	return all, err == nil
}
