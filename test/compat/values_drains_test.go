//go:build linux

package compat

import (
	"net/netip"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	past "github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	stored "github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// drainValues are the stored values that came with Jobs, databases, the trials of images, and the parts of an address.
type drainValues struct {
	// These are annotations.
	PoolWithTrials, PoolFrozenForMore map[string]string
	NodeWithJobs, NodeWithDatabase    map[string]string
	ClaimWithOnlyJobs                 map[string]string

	// These are the data of ConfigMaps.
	Drains, Watch map[string]string

	Member, Attachments claims.Member
}

var (
	trials           = stored.Trials{{Namespace: "shop", Set: "queue", Member: "queue-0", Since: valuesTime, Node: "new", Waiting: []string{"old-1", "old-2"}}}
	incompleteFreeze = stored.FreezeCause{Workloads: lostWorkloads, IsIncomplete: true}
	askedNodes       = past.Asked{"old": {From: valuesTime.Add(-time.Minute), Until: valuesTime}}
	damagedLine      = past.DamagedLine{From: valuesTime.Add(-time.Minute), Until: valuesTime, Text: `{"id":`}

	drainsBook = past.GapBook{
		Majorities: listOf(gaps.Record{
			Event: gaps.LostMajority, Kind: "StatefulSet", Name: "queue", Cause: gaps.Repair, Seconds: 40, Ready: 1, Replicas: 3,
		}),
		Jobs:         listOf(gaps.Record{Event: gaps.EndedJob, Kind: "Job", Name: "report", Cause: gaps.Unknown, HasPolicy: true}, damagedLine),
		Turns:        listOf(gaps.Record{Event: gaps.Turn, Kind: "Deployment", Name: "web", Cause: gaps.Consolidation}),
		FinishedJobs: listOf(gaps.Record{Event: gaps.FinishedJob, Kind: "Job", Name: "invoices", Cause: gaps.Drift, IsCounted: true}),
	}

	reportWithParts = claims.Report{
		Pools: map[string]capture.Report{"web": {Epoch: 3, CannotAttach: true, Arrival: 2, Lacks: true}},
		Parts: []capture.Part{
			{Address: attachedAddress.Address, RouteTable: "rtb-1", IsPlaced: true},
			{Address: attachedAddress.Address, Private: netip.MustParseAddr("10.20.0.11")},
		},
		Refusals: []capture.Refusal{capture.NewRefusal(attachedAddress.Address, capture.Target{NIC: "/nic"}, attachments)},
	}
	attachmentsOfRenamedPool = []capture.Attachment{{Kind: "publicIPAddress", ID: "/ip", Pool: "web", FormerPool: "www"}}
)

// listOf returns a list with one record, on the node "old" of the NodePool "api".
func listOf(r gaps.Record, damaged ...past.DamagedLine) past.RecordList {
	r.ID = "id-" + r.Name
	r.Namespace = "shop"
	r.NodePool, r.NodeClaim, r.Node = "api", "api-old", "old"
	r.Time = valuesTime
	return past.RecordList{Since: valuesTime.Add(-time.Hour), Records: []gaps.Record{r}, Damaged: damaged}
}

func writeDrainValues() *drainValues {
	book := map[string]string{}
	drainsBook.Format(past.DrainsVolume, book)
	return &drainValues{
		PoolWithTrials:    map[string]string{stored.AnnotationImageTrials: trials.Format()},
		PoolFrozenForMore: stored.FreezeAnnotations("more than four workloads are down", incompleteFreeze),
		NodeWithJobs: map[string]string{
			stored.AnnotationKeptFor:      string(rotation.ForJobs),
			stored.AnnotationJobsMarkEnds: times.FormatTime(valuesTime),
		},
		NodeWithDatabase:  map[string]string{stored.AnnotationKeptFor: string(rotation.ForDatabase)},
		ClaimWithOnlyJobs: map[string]string{stored.AnnotationOnlyJobsUntil: times.FormatTime(valuesTime)},
		Drains:            book,
		Watch:             map[string]string{past.DrainsVolume.WatchKey: watched.Format(), past.AskedKey: askedNodes.Format()},
		Member:            reportWithParts.Record("digest"),
		Attachments:       claims.AttachmentsRecord(attachmentsOfRenamedPool),
	}
}

func checkDrainValues(t *testing.T, v *drainValues, expect func(what string, got, want any)) {
	expect("the trials", stored.ReadTrials(v.PoolWithTrials), trials)
	expect("the incomplete freeze", stored.ReadFreezeCause(v.PoolFrozenForMore), incompleteFreeze)
	expect("the mark for Jobs", rotation.Purpose(v.NodeWithJobs[stored.AnnotationKeptFor]), rotation.ForJobs)
	expect("the end of that mark", stored.ReadStamp(v.NodeWithJobs, stored.AnnotationJobsMarkEnds).At, valuesTime)
	expect("the mark for a database", rotation.Purpose(v.NodeWithDatabase[stored.AnnotationKeptFor]), rotation.ForDatabase)

	claim := rotation.NodeClaim{Deleting: valuesTime.Add(-time.Minute)}
	claim.Annotations = v.ClaimWithOnlyJobs
	expect("the end of the wait for Jobs", claim.OnlyJobsUntil(), valuesTime)

	expect("the drains", past.ParseGapBook(v.Drains, valuesTime), drainsBook)
	expect("the watched times of the drains", past.ParseWatched(v.Watch[past.DrainsVolume.WatchKey]), watched)
	expect("the nodes whose evictions are asked for", past.ParseAsked(v.Watch[past.AskedKey]), askedNodes)

	if report := claims.ParseReport(v.Member); report == nil || !report.Equal(&reportWithParts) {
		t.Errorf("the report with parts is read as %+v", report)
	}
	attached, _ := claims.ParseAttachments(v.Attachments)
	expect("the attachments of a renamed pool", attached, attachmentsOfRenamedPool)
}
