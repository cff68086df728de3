// Package real judges tasuki by what the clients of real software see, beside Karpenter alone. docs/comparison.md has the method.
package real

import (
	"flag"
	"io"
	"os"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
	"github.com/tasuki-io/tasuki/internal/test/programs"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
	"github.com/tasuki-io/tasuki/test/internal/realcluster"
)

var clone = flag.String("real.clone", programs.Root(), "clone of tasuki whose image and chart are installed")

// errNoRealNodes is the reason to skip the tests with a cluster, or nil.
var errNoRealNodes error

func TestMain(m *testing.M) {
	flag.Parse()
	// Each machine is a copy of this program, without its flags and variables.
	if tier.CI.Runs() || machine.InSandbox() {
		errNoRealNodes = realcluster.EnterSandbox()
	}
	m.Run()
}

// TestClients is the short form of BenchmarkReal. It has no cluster without tasuki, so it checks the laws that need no comparison.
func TestClients(t *testing.T) {
	r := startRun(t, withTasuki)
	for _, s := range []scenario{drift, window} {
		seen := r.measure(s)
		t.Logf("%s: %s", s.name, seen)
		for _, breach := range judgeAlone(s, seen) {
			t.Errorf("%s: %s", s.name, breach)
		}
	}
}

// setUp says whether a cluster has tasuki.
type setUp string

const (
	withTasuki     setUp = "tasuki"
	karpenterAlone setUp = "karpenter"
)

// run is one cluster, which plays scenarios one after the other.
type run struct {
	testing.TB
	cluster *realcluster.Cluster
	setUp   setUp
	servers []server
	jobs    *jobReports

	// cheaperTypes are the instance types that the NodePools do not allow yet.
	cheaperTypes []string
	// played counts the scenarios, so that each has its own keys, Jobs and template.
	played int
}

func startRun(t testing.TB, s setUp) *run {
	tier.Declare(t, tier.CI)
	if errNoRealNodes != nil {
		t.Skip(errNoRealNodes)
	}
	var progress io.Writer = t.Output()
	if testing.Verbose() {
		progress = os.Stdout
	}
	c, err := realcluster.Start(t.Context(), progress)
	kit.Must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Describe())
		}
		kit.Must(t, c.Close())
	})
	r := &run{TB: t, cluster: c, setUp: s, cheaperTypes: []string{"c-4x-amd64-linux", "c-2x-amd64-linux"}}
	if s == withTasuki {
		r.must(c.InstallTasuki(t.Context(), *clone))
		// By default, a NodePool rests for ten minutes between two rotations.
		r.patchPolicies(`{"op": "add", "path": "/spec/surge/cooldownAfter", "value": "0s"}`)
	}
	r.must(c.AwaitWorkloads(t.Context()))
	r.servers = r.findServers()
	r.jobs = r.serveJobReports()
	return r
}

func (r *run) must(err error) {
	r.Helper()
	kit.Must(r.TB, err)
}

func (r *run) shell(commands string) string {
	r.Helper()
	out, err := r.cluster.Run(r.Context(), commands)
	r.must(err)
	return out
}

func (r *run) await(what string, check func() error) {
	r.Helper()
	r.must(r.cluster.Await(r.Context(), what, check))
}

// measure plays a scenario while the clients send their requests.
func (r *run) measure(s scenario) outcome {
	r.played++
	r.cluster.Logf("== %s, %s", s.name, r.setUp)
	before := r.readProcessors()
	var clients []*steadyClient
	for _, target := range r.servers {
		clients = append(clients, r.startClient(target))
	}
	if s.hasJobs {
		r.startJobs()
	}
	s.play(r)
	var seen outcome
	if s.hasJobs {
		seen.RepeatedSteps = r.finishJobs()
	}
	seen.IdlePercent = r.readProcessors().idlePercentSince(before)
	seen.Clients = map[workload]traffic{}
	for _, c := range clients {
		c.stop()
	}
	for _, c := range clients {
		seen.Clients[c.target.name] = r.evaluate(c)
	}
	return seen
}
