package controller

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/internal/nodes/history"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// The last leader has left an entry running. The command trusts a new leader to close it, if the rotation is over (N-271).
func TestNewLeaderClosesWhatHasEnded(t *testing.T) {
	succeeded := map[string]string{record.AnnotationLastRotation: now.Add(-time.Minute).Format(time.RFC3339)}
	for name, tt := range map[string]struct {
		cached, live map[string]string // annotations of the NodePool
		outcome      history.Outcome
		duration     string
	}{
		"nothing shows the end":    {nil, nil, history.Unknown, ""},
		"the pool shows a success": {succeeded, succeeded, history.Success, "59m0s"},
		"the rotation goes on":     {anchorOn(nil), anchorOn(nil), history.Running, ""},
		"the cache is behind":      {nil, anchorOn(nil), history.Running, ""},
	} {
		t.Run(name, func(t *testing.T) {
			stored := &corev1.ConfigMap{Data: map[string]string{
				history.Key: history.Format([]history.Entry{{Time: now.Add(-time.Hour), NodePool: "web", NodeClaim: "a", Outcome: history.Running}}),
			}}
			stored.Namespace, stored.Name = "node-rotation-system", history.ConfigMap
			live := apiServer(interceptor.Funcs{}, pool(tt.live), stored)
			r := newReconciler(apiServer(interceptor.Funcs{}, pool(tt.cached)), live, &eventLog{})
			r.announcer.history = newHistoryWriter(live, stored.Namespace)
			if err := r.completeHistory(t.Context()); err != nil || !r.announcer.history.flush(t.Context()) {
				t.Fatalf("the history is not written: %v", err)
			}
			if err := live.Get(t.Context(), client.ObjectKeyFromObject(stored), stored); err != nil {
				t.Fatal(err)
			}
			if got, _ := history.Parse(stored.Data[history.Key]); len(got) != 1 || got[0].Outcome != tt.outcome || got[0].Duration != tt.duration {
				t.Errorf("the history has %+v, want one entry %s with the duration %q", got, tt.outcome, tt.duration)
			}
		})
	}
}
