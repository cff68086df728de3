package control

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

func TestFlattenReasons(t *testing.T) {
	at := time.Date(2026, 3, 4, 2, 0, 0, 0, time.UTC)
	backoff := newReason(capture.WaitBackoff, "waits", "", "a", at)
	window := newReason(capture.RuleWindow, "closed", "widen", ByPerson, at.Add(time.Hour))
	approval := newReason(capture.RuleRequireApproval, "pending", "approve", ByPerson, time.Time{})
	const missing = `"missing":[{"rule":"executionWindow","detail":"closed","change":"widen"},{"rule":"requireApproval","detail":"pending","change":"approve"}]`
	for _, tt := range []struct {
		reasons []Reason
		want    string
	}{
		{nil, `{}`},
		{[]Reason{backoff}, `{"wait":"backoff","until":"2026-03-04T02:00:00Z"}`},
		{[]Reason{window, approval}, `{"rule":"executionWindow","detail":"closed","until":"2026-03-04T03:00:00Z",` + missing + `}`},
		{[]Reason{backoff, window, approval}, `{"wait":"backoff","rule":"executionWindow","detail":"closed","until":"2026-03-04T02:00:00Z",` + missing + `}`},
		{[]Reason{newReason(capture.RuleMaxPerRun, "full", "goes on", "a", time.Time{})}, `{"rule":"maxActionsPerRun","detail":"full"}`},
	} {
		if got, err := json.Marshal(flattenReasons(tt.reasons)); err != nil || string(got) != tt.want {
			t.Errorf("%v:\n got %s, %v\nwant %s", tt.reasons, got, err, tt.want)
		}
	}
}
