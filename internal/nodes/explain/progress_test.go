package explain

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	. "github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// TestProgress shows that the phase follows from the decision, and its start from the annotations.
func TestProgress(t *testing.T) {
	at := time.Date(2026, 6, 10, 2, 0, 0, 0, time.UTC)
	now := at.Add(time.Hour)
	started := map[string]string{record.AnnotationState: record.StatePending, record.AnnotationStartedAt: times.FormatTime(at), record.AnnotationSurgeClaim: "b"}
	unreadable := map[string]string{record.AnnotationState: record.StatePending, record.AnnotationStartedAt: "noon"}
	anchor := map[string]string{record.AnnotationActive: "a"}
	draining := map[string]string{record.AnnotationActive: "a", record.AnnotationActiveState: record.StateDraining, record.AnnotationDrainingAt: times.FormatTime(at)}
	fallback := map[string]string{record.AnnotationActive: "a", record.AnnotationActiveState: record.StateDraining, record.AnnotationDrainingAt: times.FormatTime(at), record.AnnotationMode: record.ModeFallback}
	for name, c := range map[string]struct {
		pool, claim map[string]string
		reason      Code
		want        *Progress
	}{
		"surge":             {anchor, started, reason.AwaitingSurge, &Progress{NodeClaim: "a", Surge: "b", Mode: record.ModeSurge, Phase: PhaseSurge, Since: at, Until: at.Add(time.Minute)}},
		"frozen":            {anchor, started, reason.Frozen, &Progress{NodeClaim: "a", Surge: "b", Mode: record.ModeSurge, Phase: PhaseSurge, Since: at, Until: at.Add(time.Minute)}},
		"unreadable start":  {anchor, unreadable, reason.AwaitingSurge, &Progress{NodeClaim: "a", Mode: record.ModeSurge, Phase: PhaseSurge, Since: now, Until: now.Add(time.Minute)}},
		"drain":             {draining, started, reason.AwaitingDrain, &Progress{NodeClaim: "a", Surge: "b", Mode: record.ModeSurge, Phase: PhaseDrain, Since: at}},
		"drain by fallback": {fallback, nil, reason.AwaitingDrain, &Progress{NodeClaim: "a", Mode: record.ModeFallback, Phase: PhaseDrain, Since: at}},
		"rollback":          {anchor, started, "", &Progress{NodeClaim: "a", Surge: "b", Mode: record.ModeSurge, Phase: PhaseFinish}},
	} {
		t.Run(name, func(t *testing.T) {
			s := Snapshot{Reads: NothingElse(), NodePool: NodePool{Annotations: c.pool}, NodeClaims: []NodeClaim{{Object: Object{Name: "a"}, Annotations: c.claim}}}
			s.Governance.Policy = &Policy{Settings: terms.Settings{ReadyTimeout: time.Minute}}
			got := describeRotation(s.Underway(s.Rotations(), now)[0], Decision{Reason: Reason{Code: c.reason}}, Evidence{}, now)
			if diff := cmp.Diff(c.want, got, cmpopts.IgnoreFields(Progress{}, "WaitsFor", "Pods", "Blockers")); diff != "" {
				t.Errorf("rotation (-want +got):\n%s", diff)
			}
		})
	}
}
