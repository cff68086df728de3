package recorder_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/history"
)

// N-313: a pod leaves, the watcher finds no other, and the successor is ready, all in one second.
func TestGapThatEndsInItsFirstSecond(t *testing.T) {
	for name, tt := range map[string]struct {
		isForetold bool // the drain has recorded a gap when it began
		endsFirst  bool // the history has the end of the attempt before the watcher sees the ready pod
		want       []string
	}{
		"foretold, and the attempt ends first": {isForetold: true, endsFirst: true, want: []string{"db 54s"}},
		"foretold":                             {isForetold: true, want: []string{"db 54s"}},
		"the attempt ends first":               {endsFirst: true},
		"only the watcher has seen it":         {},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(500 * time.Millisecond) // the watcher now reads in the middle of each second
				p := newWatchedPool(t)
				old := p.start("db", "node-a")
				successor := p.start("db", "other")
				p.setReady(successor, corev1.ConditionFalse)
				p.showOneByOne()

				attempt := history.Entry{Time: time.Now(), NodePool: "web", NodeClaim: "a", Node: "node-a", Outcome: history.Running}
				drainBegan := time.Now().Truncate(time.Second)
				if tt.isForetold {
					attempt.Gaps = []history.Gap{{Kind: "ReplicaSet", Namespace: "db", Name: "db", Time: drainBegan}}
				}
				p.history.Add(history.Change{Entry: attempt}, nil)

				time.Sleep(time.Until(drainBegan.Add(54*time.Second + 200*time.Millisecond)))
				p.end(old)
				p.events <- p.unseen[0]
				p.unseen = nil
				time.Sleep(500 * time.Millisecond)
				if got := p.recorded(); !slices.Equal(got, []string{"db "}) {
					t.Fatalf("the history has %q, want one gap that lasts", got)
				}

				p.setReady(successor, corev1.ConditionTrue)
				if tt.endsFirst {
					attempt.Time, attempt.Outcome, attempt.Gaps = time.Now(), history.Success, nil
					p.history.Add(history.Change{Entry: attempt}, nil)
					p.history.Flush(t.Context())
				}
				p.showOneByOne()
				if got := p.recorded(); !slices.Equal(got, tt.want) {
					t.Errorf("the history has %q, want %q", got, tt.want)
				}
			})
		})
	}
}
