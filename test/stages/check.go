package main

import (
	"fmt"
	"slices"
	"strings"
)

const agent, controller = "cmd/tasuki-agent", "cmd/tasuki-controller"

// sample is the part of a large package that "make check" runs.
type sample struct {
	name, dir string
	tests     []string // none means all
	flags     string
	ofAgent   bool // it runs only if the agent or the test has changed, and after the others: its clients lose requests on a busy machine
}

// samples are few on purpose: all of them have to end within 15 minutes, beside the small tests.
var samples = []sample{
	{name: "scenarios", dir: "test/cases", flags: "-cases.quick"},
	{name: "crashes", dir: "test/e2e", tests: []string{"TestReadmeControllerIsKilledAtEachWrite", "TestMetricsOfARotation", "TestPoolGoesOnBesideAStuckNode"}},
	{name: "packets", dir: "test/vpc", tests: []string{"TestTrafficFindsTheService", "TestNoNeedlessMove", "TestQuickSwitchBack", "TestStandbys"}, ofAgent: true},
	{name: "gateway", dir: "test/gateway", ofAgent: true},
}

func (s sample) stage() stage {
	args := strings.TrimSpace("./" + s.dir + " " + s.flags)
	if len(s.tests) > 0 {
		args += " -run '" + strings.Join(s.tests, "|") + "'"
	}
	return stage{name: s.name, command: tests(args)}
}

// chooseCheck returns the stages for the affected packages, and a note that says what is left out.
func chooseCheck(r reach, files, large []string) (schedule, string) {
	affected := r.tests
	touches := func(prefixes ...string) bool {
		return slices.ContainsFunc(files, func(file string) bool {
			return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(file, prefix) })
		})
	}
	small := slices.DeleteFunc(slices.Clone(affected), func(dir string) bool { return slices.Contains(large, dir) })
	partly, notAtAll := []string{}, slices.DeleteFunc(slices.Clone(affected), func(dir string) bool { return slices.Contains(small, dir) })
	var labs, packets phase
	for _, s := range samples {
		if !slices.Contains(affected, s.dir) || s.ofAgent && !r.code[agent] && !touches(s.dir) {
			continue
		}
		notAtAll = slices.DeleteFunc(notAtAll, func(dir string) bool { return dir == s.dir })
		if len(s.tests) > 0 || s.flags != "" {
			partly = append(partly, s.dir)
		}
		if s.ofAgent {
			packets = append(packets, lane{s.stage()})
		} else {
			labs = append(labs, lane{s.stage()})
		}
	}
	args := "-p 3 ./" + strings.Join(small, " ./")
	skipped := ""
	switch hasAgent, hasController := r.code[agent], r.code[controller] || r.code["cmd/tasuki"]; { // test/compat has both parts
	case hasAgent && !hasController && !touches("test/compat"):
		skipped = "TestStoredRotations"
	case hasController && !hasAgent && !touches("test/compat"):
		skipped = "TestStoredAddresses"
	}
	unaffected := "all other packages"
	if skipped != "" {
		args, unaffected = args+" -skip "+skipped, unaffected+", and "+skipped+" of test/compat"
	}
	s := schedule{
		{{{name: "compile", command: "go list -test -export ./" + strings.Join(affected, " ./") + " >/dev/null", repeat: "make compile"}}},
		append(labs, lane{yielding(stage{name: "small", command: tests(args)})}, lane{whenIdle(stage{name: "lint", command: "make -s lint"})}),
		packets,
	}
	others := "the race detector, the demos, the alerts and the release"
	if touches("api/", "charts/", "deploy/", "go.mod", "go.sum") {
		s = slices.Insert(s, 0, phase{{{name: "verify", command: "make -s verify"}}})
	} else {
		others = "make verify, " + others
	}
	note := "Left out, because the change cannot affect them: " + unaffected + ".\n" + leftToCI(partly, notAtAll, others)
	for _, dir := range slices.Concat(partly, notAtAll) {
		if touches(dir + "/") {
			note += fmt.Sprintf("You have changed %s. To run its other tests: %s\n", dir, tests("./"+dir+" -run NAME"))
		}
	}
	return s, note + "Left to make test-long: long simulations, benchmarks, other versions of Karpenter, and test/awsprovider.\n\n"
}

func leftToCI(partly, notAtAll []string, others string) string {
	note := "Left to .ci/run:\n"
	if len(partly) > 0 {
		note += fmt.Sprintf("  the other tests of %s\n", strings.Join(partly, ", "))
	}
	if len(notAtAll) > 0 {
		note += fmt.Sprintf("  all tests of %s\n", strings.Join(notAtAll, ", "))
	}
	return note + "  " + others + "\n"
}
