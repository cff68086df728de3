package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// ofCI returns a stage that ".ci/run NAME" repeats.
func ofCI(name, command string) stage {
	return stage{name: name, command: command, repeat: ".ci/run " + name}
}

// tests returns the command that runs the tests of a tier, and of those before it.
func tests(upTo tier.Tier, args string) string {
	return fmt.Sprintf(`make -s test-only TIER=%s ARGS="%s"`, upTo, args)
}

func relative(dirs []string) string { return "./" + strings.Join(dirs, " ./") }

// ofPackages returns a stage that has these packages to itself.
func ofPackages(name string, dirs ...string) stage {
	s := ofCI(name, tests(tier.CI, relative(dirs)))
	s.packages = dirs
	return s
}

// patient gives a stage of ofPackages more time by the clock. One that runs when idle spends most of it waiting for the labs.
func patient(s stage) stage {
	s.command = tests(tier.CI, relative(s.packages)+" -timeout 90m")
	return s
}

// yielding lets a stage give way to those that need little processor time, but need it at once. With autogroups, their own sessions do that.
func yielding(s stage) stage { return withNice(5, s) }

// whenIdle gives a stage only the processor time that the others leave. It is not for tests that count real seconds.
func whenIdle(s stage) stage { return inBackground(19, s) }

// firstWhenIdle is for the longest of these stages. With an equal share, it would end last, alone on one processor.
func firstWhenIdle(s stage) stage { return inBackground(14, s) }

// overlapping lets a stage go on during later phases. Otherwise, they would wait while it uses one processor.
func overlapping(s stage) stage {
	s.overlaps = true
	return s
}

func inBackground(level int, s stage) stage {
	s = withNice(level, s)
	s.command = fmt.Sprintf("echo %d 2>/dev/null >/proc/self/autogroup || true; %s", level, s.command) // with autogroups, nice counts only inside a session
	return s
}

func withNice(level int, s stage) stage {
	s.repeat, s.command = cmp.Or(s.repeat, s.command), fmt.Sprintf("nice -n %d %s", level, s.command)
	return s
}

var install = stage{name: "programs", command: ". .ci/programs && install_programs"}

// ciSchedule says when a package runs, and not which of its tests: those declare their tiers. The stage "rest" has all packages that are not named here.
//
// Labs mostly wait, so the stages that only compute run beside them.
// The stage rest comes after them. Many of its tests count real seconds, and beside three labs it gets too little of a processor.
// The stage vpc has a phase to itself: its clients wait 300 ms for an answer, and lose requests beside a linker or a browser.
// So has the stage real: its cluster needs both processors while nodes start.
var ciSchedule = schedule{
	{{ofCI("verify", "make -s verify-manifests")}}, // it writes files that the others read
	{{ofCI("compile", "make -s compile")}},
	{
		{readmeStage()},
		{yielding(ofCI("race", "make -s test-race"))},
		{overlapping(whenIdle(ofCI("alerts", "make -s alerts $(command -v promtool >/dev/null && echo PROMTOOL=promtool)")))},
	},
	{
		{ofPackages("journey", "test/journey"), ofPackages("quiet", "test/quiet", "test/groups"), ofPackages("lan", "test/lan", "test/chaos")},
		{
			ofPackages("cases", "test/cases"),
			ofPackages("trial", "test/trial", "test/anywhere"),
			ofCI("demos", "make -s test-demos ROOT_DEMOS=demo-addresses"),
			ofPackages("gateway", "test/gateway"), // it plays demo-gateway
			ofPackages("page", "test/page"),
		},
		{ofPackages("e2e", "test/e2e")},
		{overlapping(firstWhenIdle(patient(ofPackages("simulations", "internal/nodes/controller/simulation"))))},
		{whenIdle(ofCI("lint", "make -s lint")), whenIdle(ofCI("release", "make -s test-release"))},
	},
	{{ofCI("rest", "make -s test-skipped")}},
	{{ofPackages("real", "test/real")}},
	{{ofPackages("vpc", "test/vpc")}},
}

// packages returns those that have a stage of their own.
func (s schedule) packages() (dirs []string) {
	for _, st := range s.stages() {
		dirs = append(dirs, st.packages...)
	}
	return dirs
}
