package control

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// Attachment is a public IP address, a backend pool or a NAT rule of an address on Azure.
type Attachment struct {
	ID string `json:"id"`
	// Pool is the last pool in which the address had it.
	Pool string `json:"pool"`
	// BroughtFrom is the pool before that one, or its name before a rename.
	BroughtFrom string `json:"broughtFrom,omitempty"`
	// Missing says that the address has moved without it.
	Missing bool `json:"missing,omitempty"`
	// Until is set if the attachment has retired. It comes back only if the address returns to Pool before this time.
	Until time.Time `json:"until,omitzero"`
}

func describeAttachments(record claims.Attachments, now time.Time) (list []Attachment) {
	for _, a := range record.WithoutEnded(now) {
		described := Attachment{ID: a.ID, Pool: a.Pool, BroughtFrom: a.FormerPool, Missing: a.IsMissing}
		if !a.Retired.IsZero() {
			described.Until = a.Retired.Add(claims.RetiredFor)
		}
		list = append(list, described)
	}
	return list
}

// explainRetired returns an explanation for each domain in which an address that is in no pool has retired attachments.
func (s *State) explainRetired(addr netip.Addr, now time.Time) (list []Explanation) {
	for record, all := range s.Attachments {
		key := claims.SplitAttachmentsKey(record)
		retired := slices.DeleteFunc(describeAttachments(all, now), func(a Attachment) bool { return a.Until.IsZero() })
		if key.Address == addr && len(retired) > 0 {
			status := AddressStatus{Address: addr, Domain: key.Domain, State: PhaseNone, Home: Residence{State: "expired"}}
			list = append(list, Explanation{AddressStatus: status, Members: []Member{}, Attachments: retired})
		}
	}
	slices.SortFunc(list, func(a, b Explanation) int { return cmp.Compare(a.Domain, b.Domain) })
	return list
}
