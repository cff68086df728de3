package scale

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/test/programs"
)

// The goals of tasuki status.
const (
	mostTimesKubectl = 0.5             // as long as kubectl get pods -A
	mostForShortAge  = 2 * time.Second // of CPU time, for one more pool with ageThreshold 45s
)

// commandRun is what one run of a command has used.
type commandRun struct {
	took, cpu time.Duration
	peak      float64 // MB
}

// run runs a command whose output has to contain a word.
func (p *duePool) run(b *testing.B, word, program string, args ...string) commandRun {
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+p.lab.Kubeconfig())
	began := time.Now()
	out, _ := cmd.CombinedOutput() // the exit code says that nodes are lost
	state := cmd.ProcessState
	if state == nil || !slices.Contains([]int{0, 2, 3, 4, 5}, state.ExitCode()) || !strings.Contains(string(out), word) {
		b.Fatalf("%s %s: %v: %.2000s", program, args[0], state, out)
	}
	return commandRun{time.Since(began), state.UserTime() + state.SystemTime(), float64(state.SysUsage().(*syscall.Rusage).Maxrss) * 1024 / 1e6}
}

func (p *duePool) printRow(situation, command string, r commandRun) {
	fmt.Printf("%5d nodes, %-11s  %-10s  %4.0f MB  %5.1f s of CPU  %5.1f s\n", p.nodes, situation, command, r.peak, r.cpu.Seconds(), r.took.Seconds())
}

// measureCommands runs the commands that read all pods. The windows are far too short for the pool.
func (p *duePool) measureCommands(b *testing.B, tasuki string, s situation) {
	p.prepare(b, situation{surge: s.surge}) // without the cooldown
	for _, c := range []struct {
		most time.Duration
		args []string
	}{
		{15 * time.Second, []string{"status", "--all"}}, {15 * time.Second, []string{"explain", "nodepool", p.poolOf(0)}},
		{30 * time.Second, []string{"plan", "--all"}}, {30 * time.Second, []string{"init", "--window", "Wed,Sat 02:00-06:00", "--timezone", "UTC", p.poolOf(0)}},
	} {
		r := p.run(b, p.poolOf(0), tasuki, c.args...)
		p.printRow(s.name, c.args[0], r)
		if r.cpu > c.most || r.peak > mostMemoryOfCommands {
			b.Errorf("%s: tasuki %s may use %s of CPU and %d MB", s.name, c.args[0], c.most, mostMemoryOfCommands)
		}
	}
}

// BenchmarkStatus compares tasuki status and tasuki explain with kubectl in one large pool. Then it adds a small pool whose nodes are always
// due. It fails if status misses a goal. With -short it only shows that the benchmark works.
func BenchmarkStatus(b *testing.B) {
	kubectl, err := exec.LookPath("kubectl")
	if err != nil {
		b.Skip("needs kubectl")
	}
	ctrl.SetLogger(zap.New(zap.WriteTo(os.Stderr)))
	tasuki, err := programs.Tasuki()
	must(b, err)
	p, runs := duePool{clusterSize: clusterSize{pools: 1, nodes: *dueNodes}}, 3
	if testing.Short() {
		p.nodes, runs = 10, 1
	}
	p.lab, p.config, p.client = startCluster(b, p.clusterSize)
	p.pods = 30 * p.nodes
	must(b, createWorkloads(b.Context(), p.client, p.lab.EtcdURL(), p.clusterSize))
	p.prepare(b, situations[0])
	best := func(situation, command, word, program string, args ...string) commandRun { // other programs only ever add time
		least := p.run(b, word, program, args...)
		for range runs - 1 {
			r := p.run(b, word, program, args...)
			least = commandRun{min(least.took, r.took), min(least.cpu, r.cpu), max(least.peak, r.peak)}
		}
		p.printRow(situation, command, least)
		return least
	}
	pods := best(situations[0].name, "kubectl", everywhere, kubectl, "get", "pods", "-A")
	status := best(situations[0].name, "status", p.poolOf(0), tasuki, "status", "--all")
	best(situations[0].name, "explain", p.poolOf(0), tasuki, "explain", "nodepool", p.poolOf(0))
	p.printRow(situations[0].name, "plan", p.run(b, "workloads", tasuki, "plan", "--fail-on-gaps"))
	p.addPoolWithShortAge(b)
	beside := best("45s beside", "status", shortAgePool, tasuki, "status", "--all")

	ratio, added := status.took.Seconds()/pods.took.Seconds(), beside.cpu-status.cpu
	b.ReportMetric(ratio, "times-kubectl")
	b.ReportMetric(added.Seconds(), "cpu-s-for-45s")
	b.ReportMetric(0, "ns/op")
	if !testing.Short() && (ratio > mostTimesKubectl || added > mostForShortAge) {
		b.Errorf("status takes %.2f times as long as kubectl, and the short age adds %s: want at most %.1f times and %s", ratio, added, mostTimesKubectl, mostForShortAge)
	}
}

const shortAgePool = "short-age"

func (p *duePool) addPoolWithShortAge(b *testing.B) {
	ctx, pool, policy := b.Context(), newNodePool(shortAgePool), newPolicy()
	must(b, p.client.Create(ctx, pool))
	for i := range 3 {
		must(b, createNode(ctx, p.client, newNodeClaim(p.nodes+i, shortAgePool), false))
	}
	policy.Name, policy.Spec.AgeThreshold = shortAgePool, "45s"
	policy.Spec.NodePoolSelector = v1alpha1.NodePoolSelector{Names: []string{shortAgePool}}
	openWindow(policy, time.Now())
	policy.Spec.MaintenanceWindows[0].Start, policy.Spec.MaintenanceWindows[0].End = "00:00", "24:00"
	must(b, p.client.Create(ctx, policy))
	must(b, p.client.Patch(ctx, policy, client.RawPatch("application/merge-patch+json", []byte(`{"spec": {"surge": {"cooldownAfter": "0s", "provisioningEstimate": "1m", "drainEstimate": "1m"}}}`))))
}
