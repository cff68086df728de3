package main

import (
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
)

func TestHistoryListsGaps(t *testing.T) {
	at := time.Date(2026, 12, 2, 2, 0, 0, 0, time.UTC)
	var out strings.Builder
	err := writeHistory(&out, []history.Entry{{Time: at, NodePool: "api", NodeClaim: "api-a", Outcome: history.NotRecovered, Gaps: []history.Gap{
		{Kind: "StatefulSet", Namespace: "shop", Name: "db", Time: at, Duration: "41s"},
		{Kind: "Deployment", Namespace: "shop", Name: "till", Time: at, Duration: "10m0s", IsOpen: true},
	}}}, time.UTC, false)
	const want = `Workloads that had no ready pod
TIME                  WORKLOAD              GAP            CAUSE  NODE
Wed 2026-12-02 02:00  StatefulSet shop/db   41s            -      api-a
Wed 2026-12-02 02:00  Deployment shop/till  more than 10m  -      api-a

These are the interruptions by drains. Releases and crashes are left out.

Rotations and expiries
`
	if err != nil || !strings.HasPrefix(out.String(), want) {
		t.Errorf("%v:\n%s", err, &out)
	}
}

func TestHistoryNamesNodeClaims(t *testing.T) {
	kubeconfig := serveCluster(t, onePool{"", "720h", "1h", ""}.String()+`---
apiVersion: v1
kind: ConfigMap
metadata: {name: tasuki-history, namespace: node-rotation-system}
data:
  `+history.Key+`: |
    {"time":"2026-11-01T02:00:00Z","nodePool":"api","nodeClaim":"api-x","node":"node-a","successor":"node-y","outcome":"success"}
    {"time":"2026-11-20T02:00:00Z","nodePool":"api","nodeClaim":"api-y","node":"node-y","successor":"node-a","outcome":"success"}
`)
	if out, _ := ask(t, kubeconfig, "history"); !matches(`api-x +- +api-y .*api-y +- +api-a `, out) {
		t.Error(out)
	}
	if out, _ := ask(t, kubeconfig, "history -o json"); !matches(`"successor": "node-y"`, out) {
		t.Error(out)
	}
}
