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

// recordOfTenDays returns the ConfigMaps of a record in which nobody has watched for one hour.
func recordOfTenDays(volumes []history.Volume, records ...gaps.Record) map[string]map[string]string {
	now := time.Now()
	began := now.Add(-240 * time.Hour)
	var book history.GapBook
	for i, r := range records {
		r.ID = fmt.Sprint(i)
		book.Add(r)
	}
	watched := history.Watched{}.With(history.Period{From: began, Until: now.Add(-3 * time.Hour)}).With(history.Period{From: now.Add(-2 * time.Hour), Until: now.Add(time.Hour)})
	all := map[string]map[string]string{history.WatchConfigMap: {}}
	for _, v := range volumes {
		all[v.ConfigMap] = map[string]string{}
		book.Begin(v, began)
		book.Format(v, all[v.ConfigMap])
		all[history.WatchConfigMap][v.WatchKey] = watched.Format()
	}
	return all
}

func withConfigMaps(objects string, all map[string]map[string]string) string {
	for name, data := range all {
		text, _ := json.Marshal(data) // of strings only
		objects += fmt.Sprintf("\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: node-rotation-system}\ndata: %s\n", name, text)
	}
	return objects
}

func withRecord(objects string, records ...gaps.Record) string {
	return withConfigMaps(objects, recordOfTenDays(history.Volumes, records...))
}

// expectOutputs runs some commands, and compares both streams with a pattern.
func expectOutputs(t *testing.T, kubeconfig string, patterns map[string]string) {
	t.Helper()
	for line, want := range patterns {
		var out strings.Builder
		run(t.Context(), append(inFull(strings.Fields(line)...), "--kubeconfig", kubeconfig), nil, &out, &out)
		if !matches(want, out.String()) {
			t.Errorf("%s: want %s, got:\n%s", line, want, &out)
		}
	}
}

// N-461, N-466
func TestCommandsShowEveryKindOfRecord(t *testing.T) {
	record := func(event gaps.Event, kind, name, node string) gaps.Record {
		return gaps.Record{
			Event: event, Kind: kind, Namespace: "shop", Name: name, NodePool: "api", NodeClaim: node, Node: node, Cause: gaps.Drift,
			Time: time.Now().Add(-time.Hour).UTC().Truncate(time.Second),
		}
	}
	majority := record(gaps.LostMajority, "StatefulSet", "registry", "a")
	majority.Ready, majority.Replicas, majority.Seconds = 1, 3, 46
	job := record(gaps.EndedJob, "Job", "nightly-import", "b")
	objects := withRecord(instants(textOf(t, "testdata/page/safe-workload.yaml")), majority, job, job, record(gaps.HandOver, "Deployment", "web", "spared"), record(gaps.Turn, "Deployment", "cart", "spared"))
	expectOutputs(t, serveCluster(t, objects), map[string]string{
		"status": `: 0 outside the window, 0 inside\. Gaps that hand-overs prevented: 1\. Nobody watched for 1h\.\nLost majorities: 1\. Ended pods of Jobs: 2\. Interruptions that turns prevented: 1\.\n`,
		"history": `\AStatefulSets that lost their majority\n.*StatefulSet shop/registry +1/3 +46s +drift +a +outside\n.*Job shop/nightly-import +2 +drift +b +outside\n.*` +
			`Interruptions that tasuki has prevented\n.*shop/web +hand-over +drift\n.*shop/cart +turn +drift\n\nTimes are`,
		"history --since 10m": `\ANo rotation`,
		"history -o json":     `"lostMajorities": .*"duration": "46s",.*"ready": 1,\s+"replicas": 3.*"endedJobs": .*"pods": 2,\s+"cause": "drift".*"prevented": .*"by": "handOver".*"by": "turn"`,
		"plan -o html":        `Lost majorities: 1.*nightly-import, lost a running pod, by drift.*registry, without its majority for 46s`,
	})
}

// N-463, N-465
func TestCommandsSayWhatTheRecordLacks(t *testing.T) {
	objects := instants(textOf(t, "testdata/page/safe-workload.yaml"))
	ofOldRelease := recordOfTenDays([]history.Volume{history.GapsVolume})
	expectOutputs(t, serveCluster(t, withConfigMaps(objects, ofOldRelease)), map[string]string{
		"status":  `0 inside\..*\nLost majorities and ended Jobs: not known\.\n`,
		"history": `has watched for gaps since .*No controller is known to have watched for lost majorities and ended Jobs`,
	})

	job := func(ago time.Duration) gaps.Record {
		return gaps.Record{Event: gaps.EndedJob, Kind: "Job", Name: "import", Time: time.Now().Add(-ago).UTC().Truncate(time.Second)}
	}
	damaged := recordOfTenDays(history.Volumes, job(50*time.Hour), job(48*time.Hour), job(46*time.Hour))
	jobs := damaged[history.DrainsConfigMap]
	jobs["jobs-1.jsonl"] = strings.Replace(jobs["jobs-1.jsonl"], `{"id":"1"`, `{"id:"1"`, 1)
	expectOutputs(t, serveCluster(t, withConfigMaps(objects, damaged)), map[string]string{
		"status": `But 1 line of the ConfigMap node-rotation-system/tasuki-drains cannot be read\. Nobody watched for 1h\.\n.*Ended pods of Jobs: 2\..* Nobody watched for 5h`,
	})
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
		gaps.Record{Event: gaps.HandOver, NodePool: "api", Time: time.Now().Add(-time.Hour)},
	))
	expectOutputs(t, kubeconfig, map[string]string{
		"status":              `\nGaps in the last 7 days: 2 outside the window, 1 inside\. Gaps that hand-overs prevented: 1\. Nobody watched for 1h\.\n`,
		"status api":          `: 1 outside the window, 1 inside\.`,
		"history":             `shop/web +42s +drift +api-drift +outside\n.*shop/web +42s +rotation +api-rotation +inside\n.*shop/cart +no end yet +nodeDrain +node-nodeDrain +outside\n.*has watched for interruptions since .*Nobody watched from `,
		"history --since 10m": `\ANo rotation, no expiry and no interruption is on record for this time\.\nThe controller has watched for interruptions since \S+\n\z`,
		"history api -o json": `"outcome": "drained".*"duration": "42s",\s+"cause": "spot",\s+"inWindow": false.*Nobody watched from `,
		"plan":                `Safe workloads that have had a gap outside the window\n.*Deployment shop/web: 2 gaps outside the window, the last by drift at \S+ for 42s\n`,
		"plan -o html":        `Cluster there, \w+ \d+-.*Last 30 days: 3 gaps outside the window, 1 inside.*Gaps by a spot notice.*<td>0 outside, 0 inside</td><td>1 outside, 0 inside.*class="window" d="M\d.*class="gap-outside" d="M[67]\d\d 20v-3".*shop/web</a>[^\n]*>safe<[^\n]*2 gaps outside`,
		"plan -o json":        `"outcome": "safe".*"pastGaps": \[\s+\{\s+"time": "\S+",\s+"cause": "spot"`,
	})
	if out, _ := ask(t, serveCluster(t, objects), "history"); !strings.Contains(out, "No controller is known to have watched") {
		t.Errorf("without a record, history says:\n%s", out)
	}
}
