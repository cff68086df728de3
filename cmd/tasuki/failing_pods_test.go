package main

import (
	"strings"
	"testing"
)

// N-153, N-155, N-156
func TestPlansWithFailingPods(t *testing.T) {
	const (
		duringLoop, duringPace = "2026-12-01T00:00:00Z", "2027-03-01T12:00:00Z"
		oneExpires, allGo      = "1 of 2 nodes will expire", "Every node is replaced"
	)
	inPhase := func(state string) string { return caseFile(t, "crash_loop", "state: {running: {}}", "state: "+state) }
	asMembers := func(spec string) string {
		return caseFile(t, "crash_loop", "kind: Deployment", "kind: StatefulSet", "kind: ReplicaSet, name: api-x", "kind: StatefulSet, name: api", "name: api-2", "name: api-0", "replicas: 2,", spec)
	}
	for name, c := range map[string]struct {
		objects, at string
		code        int
		says        string
	}{
		"the container runs":      {caseFile(t, "crash_loop"), duringLoop, 3, oneExpires},
		"the container backs off": {inPhase("{waiting: {reason: CrashLoopBackOff}}"), duringLoop, 3, oneExpires},
		"the container has ended": {inPhase("{terminated: {exitCode: 1}}"), duringLoop, 3, oneExpires},
		"a standby":               {caseFile(t, "crash_loop", "restartCount: 9", "restartCount: 0"), duringLoop, 0, allGo},
		"a standby has restarted once, and moves first": {
			caseFile(t, "crash_loop", "restartCount: 9", "restartCount: 1", "11-28T", "11-19T", "11-12T", "11-06T"), duringLoop, 0, allGo,
		},

		"the first member does not end": {
			edited(t, asMembers("replicas: 2,"), "name: api-0,", `name: api-0, deletionTimestamp: "2026-11-29T00:00:00Z",`), duringLoop, 3, "it does not end",
		},
		"the first member of an ordered set": {asMembers("replicas: 2,"), duringLoop, 3, "earlier member is not ready"},
		"the first member of a parallel set": {asMembers("replicas: 2, podManagementPolicy: Parallel,"), duringLoop, 0, allGo},

		"a successor is not created yet": {caseFile(t, "successor_not_created"), duringPace, 0, allGo},
	} {
		var out strings.Builder
		code := run(t.Context(), []string{"plan", "--all", "-f", "-", "--at", c.at}, strings.NewReader(c.objects), &out, &out)
		if code != c.code || !strings.Contains(out.String(), c.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", name, code, c.code, c.says, &out)
		}
	}
}
