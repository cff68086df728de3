package real

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// outcome is what the clients and the Jobs have seen in one scenario.
type outcome struct {
	Clients       map[workload]traffic
	RepeatedSteps map[string]int `json:",omitempty"`
	// IdlePercent is the share of the time in which the processors had no work. On a busy machine, pods start later, and more requests fail.
	IdlePercent int
}

func (o outcome) String() string {
	var parts []string
	for _, name := range allWorkloads {
		t := o.Clients[name]
		parts = append(parts, fmt.Sprintf("%s %d of %d failed, %d s silent, %d lost", name, t.Failed, t.Requests, t.SilentSeconds, t.LostWrites))
	}
	return fmt.Sprintf("%s; repeated steps: %v; %d %% idle", strings.Join(parts, "; "), o.RepeatedSteps, o.IdlePercent)
}

// figure reads one number from an outcome.
type figure func(outcome) int

func failedOf(name workload) figure { return func(o outcome) int { return o.Clients[name].Failed } }
func silenceOf(name workload) figure {
	return func(o outcome) int { return o.Clients[name].SilentSeconds }
}
func lostOf(name workload) figure  { return func(o outcome) int { return o.Clients[name].LostWrites } }
func repeatedOf(job string) figure { return func(o outcome) int { return o.RepeatedSteps[job] } }

// runs are the outcomes of one scenario in one set-up.
type runs []outcome

func (all runs) sorted(f figure) (numbers []int) {
	for _, o := range all {
		numbers = append(numbers, f(o))
	}
	slices.Sort(numbers)
	return numbers
}

func (all runs) median(f figure) int { return all.sorted(f)[len(all)/2] }
func (all runs) worst(f figure) int  { return slices.Max(all.sorted(f)) }

// durableStores leaves out Valkey. It acknowledges a write before its standby has it, so any failover can lose some.
var durableStores = []workload{etcd, postgresSingle, postgresPair}

// chance is the number of seconds by which two equal drains can differ, because a kubelet probes a pod only every five or ten seconds.
const chance = 5

// isClearlyWorse allows half as much again, and so much more by chance.
func isClearlyWorse(with, without, byChance int) bool { return with > without*3/2+byChance }

// judge returns the laws that tasuki has broken in a scenario. A lost write and a request to the server with preStop count in any run,
// and the other figures by their medians.
func judge(s scenario, with, without runs) (breaches []string) {
	for _, name := range durableStores {
		if lost := with.worst(lostOf(name)); lost > without.worst(lostOf(name)) {
			breaches = append(breaches, fmt.Sprintf("%s has lost %d acknowledged writes that Karpenter alone keeps", name, lost))
		}
	}
	// One eviction that meets no controller stops the only pod. To refuse it instead, the webhook would have to block every drain while tasuki is down.
	if failed := with.worst(failedOf(nginxPreStop)); failed > 0 && !s.losesWebhook {
		breaches = append(breaches, fmt.Sprintf("%s sleeps before it stops, and has lost %d requests", nginxPreStop, failed))
	}
	for _, name := range allWorkloads {
		failed, baseline := with.median(failedOf(name)), without.median(failedOf(name))
		if isClearlyWorse(failed, baseline, chance*requestsPerSecond) {
			breaches = append(breaches, fmt.Sprintf("%s fares worse: %d requests have failed, and %d with Karpenter alone", name, failed, baseline))
		}
	}
	for _, job := range jobNames {
		repeated, baseline := with.median(repeatedOf(job)), without.median(repeatedOf(job))
		if isClearlyWorse(repeated, baseline, chance) {
			breaches = append(breaches, fmt.Sprintf("the Job %s fares worse: it has repeated %d steps, and %d with Karpenter alone", job, repeated, baseline))
		}
	}
	return breaches
}

// judgeAlone compares a drift or a window with a cluster in which nothing happens. It leaves out the failures that the manual announces:
// those of a failover of Valkey, and those of PostgreSQL in the window.
func judgeAlone(s scenario, seen outcome) []string {
	announced := outcome{Clients: map[workload]traffic{valkey: seen.Clients[valkey]}}
	if s.isInWindow {
		for _, name := range []workload{postgresSingle, postgresPair} {
			announced.Clients[name] = traffic{Failed: seen.Clients[name].Failed}
		}
	}
	return judge(s, runs{seen}, runs{announced})
}

func TestJudge(t *testing.T) {
	of := func(name workload, seen ...traffic) (all runs) {
		for _, one := range seen {
			all = append(all, outcome{Clients: map[workload]traffic{name: one}})
		}
		return all
	}
	nothing := runs{{}}
	for _, c := range []struct {
		name          string
		with, without runs
		want          string
	}{
		{"a write that is lost in one run", of(etcd, traffic{}, traffic{LostWrites: 1}, traffic{}), nothing, "lost 1 acknowledged"},
		{"a write that both lose", of(postgresPair, traffic{LostWrites: 1}), of(postgresPair, traffic{LostWrites: 2}), ""},
		{"a failover of Valkey", of(valkey, traffic{LostWrites: 9}), nothing, ""},
		{"one request with preStop", of(nginxPreStop, traffic{Failed: 1}), of(nginxPreStop, traffic{Failed: 100}), "sleeps before"},
		{"twice the failures", of(valkey, traffic{Failed: 400}), of(valkey, traffic{Failed: 200}), "valkey fares worse"},
		{"one bad run of three", of(nginx, traffic{}, traffic{Failed: 400}, traffic{}), nothing, ""},
		{"an ended Job", runs{{RepeatedSteps: map[string]int{"backup": 20}}}, nothing, "backup fares worse"},
	} {
		got := strings.Join(judge(drift, c.with, c.without), "\n")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the breaches are %q, want %q", c.name, got, c.want)
		}
	}
}
