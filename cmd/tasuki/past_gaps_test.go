package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
)

// withRecord adds a record of ten days, in which nobody has watched for one hour.
func withRecord(objects string, records ...gaps.Record) string {
	now := time.Now()
	var book history.GapBook
	book.Begin(now.Add(-240 * time.Hour))
	for i, r := range records {
		r.ID = fmt.Sprint(i)
		book.Add(r)
	}
	data := map[string]string{}
	book.Format(data)
	watched := history.Watched{}.With(history.Period{From: book.Gaps.Since, Until: now.Add(-3 * time.Hour)}).With(history.Period{From: now.Add(-2 * time.Hour), Until: now.Add(time.Hour)})
	for name, data := range map[string]map[string]string{history.GapsConfigMap: data, history.WatchConfigMap: {history.WatchKey: watched.Format()}} {
		text, _ := json.Marshal(data) // of strings only
		objects += fmt.Sprintf("\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: node-rotation-system}\ndata: %s\n", name, text)
	}
	return objects
}

// N-313
func TestCommandsShowTheRecord(t *testing.T) {
	gap := func(name string, ago time.Duration, cause gaps.Cause, inWindow bool) gaps.Record {
		return gaps.Record{
			Kind: "Deployment", Namespace: "shop", Name: name, NodePool: "api", NodeClaim: "api-" + string(cause), Node: "node-" + string(cause),
			Cause: cause, InWindow: inWindow, Time: time.Now().Add(-ago).UTC().Truncate(time.Second), Seconds: 42,
		}
	}
	onGroup := gap("cart", 30*time.Minute, gaps.NodeDrain, false)
	onGroup.NodePool, onGroup.NodeClaim, onGroup.Seconds = "", "", 0
	objects := instants(textOf(t, "testdata/page/safe-workload.yaml"))
	kubeconfig := serveCluster(t, withRecord(objects,
		gap("web", 9*24*time.Hour, gaps.Spot, false), gap("web", 24*time.Hour, gaps.Drift, false), gap("web", time.Hour, gaps.Rotation, true), onGroup,
		gaps.Record{NodePool: "api", Time: time.Now().Add(-time.Hour), IsAvoided: true},
	))
	for line, want := range map[string]string{
		"status":              `\nGaps in the last 7 days: 2 outside the window, 1 inside\. Gaps that hand-overs prevented: 1\. Nobody watched for 1h\.\n`,
		"status api":          `: 1 outside the window, 1 inside\.`,
		"history":             `shop/web +42s +drift +outside\n.*shop/web +42s +rotation +inside\n.*shop/cart +no end yet +nodeDrain +outside\n.*has watched for gaps since .*Nobody watched from `,
		"history --since 10m": `\ANo rotation, no expiry and no gap is on record for this time\.\nThe controller has watched for gaps since \S+\n\z`,
		"history api -o json": `"outcome": "drained".*"duration": "42s",\s+"cause": "spot",\s+"inWindow": false.*Nobody watched from `,
		"plan":                `Safe workloads that have had a gap outside the window\n.*Deployment shop/web: 2 gaps outside the window, the last by drift at \S+ for 42s\n`,
		"plan -o html":        `Gaps in the last 30 days: 3 outside the window, 1 inside.*spot</strong> 1 outside, 0 inside.*class="window" d="M\d.*class="gap-outside" d="M(699|700) 2v16".*shop/web</a>[^\n]*>safe<[^\n]*2 gaps outside`,
		"plan -o json":        `"outcome": "safe".*"pastGaps": \[\s+\{\s+"time": "\S+",\s+"cause": "spot"`,
	} {
		var out strings.Builder
		run(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig), nil, &out, &out)
		if !matches(want, out.String()) {
			t.Errorf("%s: want %s, got:\n%s", line, want, &out)
		}
	}
	if out, _ := ask(t, serveCluster(t, objects), "history"); !strings.Contains(out, "No controller is known to have watched") {
		t.Errorf("without a record, history says:\n%s", out)
	}
}
