package claims

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// Report is what a node tells the others beyond its Member records.
//
// A report is stored as one more Member record, of a pool that no configuration can have, with JSON in the place of the NIC. So a new
// field needs no new format of the store.
type Report struct {
	Pools      map[string]capture.Report `json:"pools,omitempty"`
	FormerNICs []capture.MemberNIC       `json:"formerNICs,omitempty"` // that the records of the members no longer show
	Parts      []capture.Part            `json:"parts,omitempty"`      // on its NICs; its next agent and the next holder read them
	Refusals   []capture.Refusal         `json:"refusals,omitempty"`   // only its next agent reads them
	Host       netip.Addr                `json:"host,omitzero"`        // at which the others can probe it
	Asks       map[string]int64          `json:"asks,omitempty"`       // a number for each node that has stopped answering probes
	Answers    map[string]int64          `json:"answers,omitempty"`    // the numbers that other nodes have asked this one
	Probes     map[string]capture.Reach  `json:"probes,omitempty"`     // the results of its probes, as far as they show a problem

	// Attached says what the node has to do with each address that has stored attachments, by the Node of its AttachmentsKey.
	Attached map[string]AddressUse `json:"attached,omitempty"`
}

// AddressUse is what one node has to do with an address.
type AddressUse struct {
	// Pool lists the address in the files of the node. It is empty if none does.
	Pool string `json:"pool,omitempty"`
	// Releases means that no pool lists the address, and that the node still has to release it.
	Releases bool `json:"releases,omitempty"`
}

const reportPool = "_report"

// ReportKey returns under which key SetMember stores the report of a node.
func ReportKey(node string) capture.PoolMember {
	return capture.PoolMember{Pool: reportPool, Node: node}
}

// Record returns the report as a Member record. The digest is that of the configuration of the node.
func (r *Report) Record(digest string) Member {
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // a report contains only strings and numbers
	}
	return Member{NIC: string(text), Config: ReportDigest(digest)}
}

// ReportDigest returns the Config of the record of a report. It is never empty.
func ReportDigest(digest string) string { return cmp.Or(digest, "unknown") }

// Equal reports whether two reports say the same.
func (r *Report) Equal(o *Report) bool {
	return r.Host == o.Host && maps.EqualFunc(r.Pools, o.Pools, capture.Report.Equal) && maps.Equal(r.Asks, o.Asks) && maps.Equal(r.Answers, o.Answers) &&
		maps.Equal(r.Probes, o.Probes) && slices.Equal(r.FormerNICs, o.FormerNICs) && slices.Equal(r.Parts, o.Parts) &&
		slices.Equal(r.Refusals, o.Refusals) && maps.Equal(r.Attached, o.Attached)
}

// ParseReport is the reverse of Record. It returns nil if the record has no valid report. Unknown fields are ignored.
func ParseReport(record Member) *Report {
	var r Report
	if record.Config == "" || json.Unmarshal([]byte(record.NIC), &r) != nil {
		return nil
	}
	return &r
}

// forcedSuffix cannot be a part of the name of a node.
const forcedSuffix = ":force"

// ForcedName returns the second entry of State.Drained for a node that releases its addresses even if nobody takes them.
func ForcedName(node string) string { return node + forcedSuffix }

// Drains returns the drained nodes, and those that were drained by force.
func (s *State) Drains() (drained, forced map[string]bool) {
	drained, forced = map[string]bool{}, map[string]bool{}
	for _, name := range s.Drained {
		if node, isForced := strings.CutSuffix(name, forcedSuffix); isForced {
			forced[node] = true
		} else {
			drained[node] = true
		}
	}
	return drained, forced
}
