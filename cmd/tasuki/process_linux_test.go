package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigs.k8s.io/yaml"
)

func programCommand(t testing.TB, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Env = append(os.Environ(), asProgram+"=1")
	return cmd
}

// The first signal ends a plan. The test sends SIGTERM, because a shell makes background jobs ignore the SIGINT of Ctrl-C.
func TestSignalEndsAPlan(t *testing.T) {
	cmd := programCommand(t, "plan", "-f", "-")
	stdin, err := cmd.StdinPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	_, err = io.WriteString(stdin, strings.Repeat("# more than a pipe holds\n", 50_000))
	if err := errors.Join(err, cmd.Process.Signal(syscall.SIGTERM)); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { _ = stdin.Close() }).Stop()
	if err := cmd.Wait(); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		t.Errorf("it ended with %v", err)
	}
}

var dumpNodes = flag.Int("nodes", 100, "the size of the larger cluster of BenchmarkDump")

// BenchmarkDump plans for a dump of a cluster with 30 pods on each node, and for one a tenth as large.
func BenchmarkDump(b *testing.B) {
	for _, format := range []string{"yaml", "json", "mistakes"} {
		b.Run(format, func(b *testing.B) {
			for b.Loop() {
				small, large := planDump(b, format, *dumpNodes/10), planDump(b, format, *dumpNodes)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(float64(large.size)/1e6, "input-MB")
				b.ReportMetric(large.wall.Seconds(), "wall-s")
				b.ReportMetric(large.cpu.Seconds(), "cpu-s")
				b.ReportMetric(float64(large.memory)/1e6, "peak-MB")
				b.ReportMetric(float64(large.cpu)/float64(small.cpu), "cpu/tenth")
			}
		})
	}
}

type dumpCost struct {
	wall, cpu    time.Duration
	size, memory int64
}

func planDump(b *testing.B, format string, nodes int) dumpCost {
	file, err := os.Create(filepath.Join(b.TempDir(), "dump"))
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	if err := writeDump(bufio.NewWriter(file), format, nodes); err != nil {
		b.Fatal(err)
	}
	size, _ := file.Seek(0, io.SeekCurrent)
	cmd, began := programCommand(b, "plan", "--all", "--at", "2026-12-01T00:00:00Z", "-f", "-", "-f", file.Name()), time.Now()
	cmd.Stdin = strings.NewReader(`{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: all},
  spec: {nodePoolSelector: {}, maintenanceWindows: [{timezone: Asia/Tokyo, days: [Wed, Sat], start: "02:00", end: "06:00"}]}}`)
	want := "Forecast: "
	if format == "mistakes" {
		want = "unknown field"
	}
	if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
		b.Fatalf("%v: %.1000s", err, out)
	}
	s := cmd.ProcessState
	return dumpCost{time.Since(began), s.UserTime() + s.SystemTime(), size, int64(s.SysUsage().(*syscall.Rusage).Maxrss) << 10}
}

// writeDump writes a list as kubectl does. testdata/dump.json has one object of each kind, with words in capitals for what differs.
func writeDump(out *bufio.Writer, format string, nodes int) error {
	var objects map[string]json.RawMessage
	text, err := os.ReadFile("testdata/dump.json")
	if format == "mistakes" {
		text = []byte(strings.ReplaceAll(string(text), `"uid"`, `"uuid"`))
	}
	if err := errors.Join(err, json.Unmarshal(text, &objects)); err != nil {
		return err
	}
	before, between, after := "apiVersion: v1\nitems:\n", "", "kind: List\n"
	if format == "json" {
		before, between, after = `{"apiVersion": "v1", "items": [`, ",\n", `], "kind": "List"}`
	}
	pools := max(2, nodes/100)
	for _, part := range []struct {
		kind  string
		count int
	}{{"NodePool", pools}, {"NodeClaim", nodes}, {"Node", nodes}, {"Pod", 30 * nodes}, {"PodDisruptionBudget", nodes / 2}} {
		item, err := yaml.Marshal([]json.RawMessage{objects[part.kind]})
		if format == "json" {
			item, err = json.MarshalIndent(objects[part.kind], "        ", "    ")
		}
		if err != nil {
			return err
		}
		for i := range part.count {
			node, app := i%nodes, (i+7*(i/nodes))%nodes
			born := time.Date(2026, 12, 1, 0, -21*24*60*node/nodes, 0, 0, time.UTC).Format(time.RFC3339)
			values := strings.NewReplacer("POOL", fmt.Sprint(node%pools), "NUM", fmt.Sprint(node), "APP", fmt.Sprint(app), "NSP", fmt.Sprint(app%40), "POD", fmt.Sprint(i/nodes), "BORN", born)
			fmt.Fprint(out, before, values.Replace(string(item)))
			before = between
		}
	}
	fmt.Fprint(out, after)
	return out.Flush()
}
