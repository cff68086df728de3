package agent

import (
	"testing"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

func TestRecordCountsOnlyWithoutAValidReport(t *testing.T) {
	withoutPools := (&claims.Report{}).Record("1")
	outdated := withoutPools
	outdated.Config = "" // as an earlier release leaves it
	member := capture.PoolMember{Pool: "p", Node: "b"}
	for name, c := range map[string]struct {
		report claims.Member
		leaves bool
	}{
		"it has left the pool":             {withoutPools, false},
		"it runs an earlier release again": {outdated, true},
	} {
		a := &Agent{}
		a.storeState.Members = a.learnReports(map[capture.PoolMember]claims.Member{member: {Leaving: true}, claims.ReportKey("b"): c.report})
		if got := a.memberReports()[member].Leaving; got != c.leaves {
			t.Errorf("%s: leaving is %t", name, got)
		}
	}
}
