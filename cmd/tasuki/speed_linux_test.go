package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// processorTime runs the program, and returns what that has cost. It fails unless the output has a word.
func processorTime(b *testing.B, word string, args ...string) time.Duration {
	cmd := programCommand(b, args...)
	cmd.Env = append(cmd.Env, "GOGC=") // as users run it
	out, err := cmd.CombinedOutput()
	if !strings.Contains(string(out), word) {
		b.Fatalf("tasuki %s: %v: %.1000s", args[0], err, out)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// crowdedPool has 20 pods on each node, of Deployments with 10 replicas. Every second one has a budget. age says how old each node is.
func crowdedPool(nodes int, age func(node int) time.Duration) string {
	const spec = `{"expireAfter": "336h", "terminationGracePeriod": "1h", "requirements": [], "nodeClassRef": {"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"}}`
	var items []string
	add := func(format string, values ...any) { items = append(items, fmt.Sprintf(format, values...)) }
	add(`{"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": {"name": "shop"}, "spec": {"template": {"spec": %s}, "disruption": {"consolidateAfter": "Never"}}}`, spec)
	for i := range nodes {
		add(`{"apiVersion": "karpenter.sh/v1", "kind": "NodeClaim", "metadata": {"name": "n%d", "creationTimestamp": %q, "labels": {"karpenter.sh/nodepool": "shop"}}, "spec": %s}`, i, beforeScreen(age(i)), spec)
	}
	draw := rand.New(rand.NewPCG(7, 7))
	for round := range 20 {
		for i, node := range draw.Perm(nodes) {
			app := fmt.Sprint("app", (round*nodes+i)/10)
			add(`{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "%s-%d", "namespace": "shop", "labels": {"app": %[1]q, "pod-template-hash": "h"},
				"ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "%[1]s-h", "uid": %[1]q, "controller": true}]},
				"spec": {"nodeName": "n%[2]d", "containers": [{"name": "app", "image": "app"}]}, "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}`, app, node)
			if (round*nodes+i)%20 == 10 {
				add(`{"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": %q, "namespace": "shop"}, "spec": {"maxUnavailable": 1, "selector": {"matchLabels": {"app": %[1]q}}}}`, app)
			}
		}
	}
	return `{"apiVersion": "v1", "kind": "List", "items": [` + strings.Join(items, ",\n") + "]}"
}

// BenchmarkInit compares tasuki init for a pool that is too large for its windows with reading the same file.
func BenchmarkInit(b *testing.B) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		name string
		age  func(int) time.Duration
	}{
		{"one age", func(int) time.Duration { return 10 * day }},
		{"all ages", func(node int) time.Duration { return time.Duration(node%12)*day + time.Duration(node%24)*time.Hour }},
	} {
		b.Run(c.name, func(b *testing.B) {
			file := filepath.Join(b.TempDir(), "pool.json")
			if err := os.WriteFile(file, []byte(crowdedPool(choose(testing.Short(), 10, 200), c.age)), 0o600); err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				reading := processorTime(b, "workloads", "plan", "--days", "1", "-f", file, "--at", beforeScreen(0))
				search := processorTime(b, "RotationPolicy", "init", "--window", "Wed,Sat 02:00-06:00", "--timezone", "UTC", "-f", file, "--at", beforeScreen(0))
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(search.Seconds(), "cpu-s")
				b.ReportMetric(float64(search)/float64(reading), "times-reading")
			}
		})
	}
}

// BenchmarkCommands compares each command that reads a cluster in the two clusters of the screens: 44 workloads, and 1,000 in 30 NodePools.
func BenchmarkCommands(b *testing.B) {
	fixed := screenTime
	b.Cleanup(func() { screenTime = fixed })
	screenTime = time.Now() // most commands have no --at
	small, _ := ordinary{}.draw().serveAt(b, withPolicy)
	large, ofLarge := small, "default"
	if !testing.Short() {
		large, _ = largeCluster().serveAt(b, withPolicy)
		ofLarge = "team-00"
	}
	for _, c := range []struct{ line, word string }{
		{"status", "To do"}, {"status --all", "To do"}, {"plan", "To do"}, {"plan -o html", "To do"}, {"history", "watched"},
		{"explain nodepool POOL", "Verdict"}, {"explain node POOL-a", "Verdict"}, {"init POOL --window Tue,Fri=2-6 --timezone UTC", "RotationPolicy"},
	} {
		b.Run(strings.TrimSpace(strings.Split(c.line, "POOL")[0]), func(b *testing.B) {
			measure := func(kubeconfig, pool string) time.Duration {
				args := strings.Fields(strings.ReplaceAll(c.line, "POOL", pool))
				for i := range args {
					args[i] = strings.ReplaceAll(args[i], "=", " ")
				}
				return processorTime(b, c.word, append(args, "--kubeconfig", kubeconfig)...)
			}
			for b.Loop() {
				inSmall, inLarge := measure(small, "default"), measure(large, ofLarge)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(inLarge.Seconds(), "cpu-s")
				b.ReportMetric(float64(inLarge)/float64(inSmall), "times-small")
			}
		})
	}
}
