package main

import (
	"cmp"
	"fmt"
)

// ofCI returns a stage that ".ci/run NAME" repeats.
func ofCI(name, command string) stage { return stage{name, command, ".ci/run " + name} }

func tests(args string) string { return `make -s test-only ARGS="` + args + `"` }

// yielding lets a stage give way to those that need little processor time, but need it at once. With autogroups, their own sessions do that.
func yielding(s stage) stage { return withNice(5, s) }

// whenIdle gives a stage only the processor time that the others leave. It is not for tests that count real seconds.
func whenIdle(s stage) stage {
	s = withNice(19, s)
	s.command = "echo 19 2>/dev/null >/proc/self/autogroup || true; " + s.command // with autogroups, nice counts only inside a session
	return s
}

func withNice(level int, s stage) stage {
	s.repeat, s.command = cmp.Or(s.repeat, s.command), fmt.Sprintf("nice -n %d %s", level, s.command)
	return s
}

var install = stage{"programs", ". .ci/programs && install_programs", ". .ci/programs && install_programs"}

// judges are the longest of the small tests. Their clock is simulated, so they can run while the labs wait.
const judges = "^TestControllerJudges"

// ciSchedule keeps two cores busy. The many labs of test/e2e and test/cases slow down every API server. The trials and the webhook of gentle drains
// miss their short timeouts beside them, and the clients of the address tests lose requests. So these come in later phases.
var ciSchedule = schedule{
	{{ofCI("verify", "make -s verify")}}, // it writes files that the others read
	{{ofCI("compile", "make -s compile")}},
	{
		{yielding(ofCI("e2e", withoutVariants("test/e2e"))), yielding(ofCI("cases", withoutVariants("test/cases", "TestGentleDrains", "TestGentleDrainsAlone")))},
		{ofCI("twins", tests("./test/twins")), yielding(ofCI("release", "make -s test-release")), whenIdle(ofCI("lint", "make -s lint"))},
		{whenIdle(ofCI("alerts", "make -s alerts $(command -v promtool >/dev/null && echo PROMTOOL=promtool)"))},
		{whenIdle(ofCI("judges", tests("./internal/nodes/controller -run "+judges)))},
		{withoutMake(whenIdle(ofCI("plain", "go list -test -export ./... >/dev/null")))}, // for readme: with cgo, Go compiles most packages again
	},
	{{readmeStage()}}, // alone, because Go gives each package only ten minutes
	{
		{yielding(ofCI("skipped", "make -s test-skipped SMALL_FLAGS=-skip="+judges))},
		{ofCI("trial", withoutVariants("test/trial"))},
		{ofCI("platform", tests("./test/platform")), ofCI("gentle", variantsIn["test/cases"].othersIn("test/cases -run ^TestGentleDrains"))},
		{ofCI("journey", withoutVariants("test/journey")), ofCI("demos", "make -s test-demos ROOT_DEMOS=demo-addresses")}, // test/gateway plays demo-gateway
	},
	{
		// page comes late, because it adds the simulator to tasuki. Each later stage would have to build that again.
		{ofCI("lan", tests("./test/lan ./test/chaos")), ofCI("page", tests("./test/page ./test/scheduler"))},
		{ofCI("gateway", tests("./test/gateway"))},
		{yielding(ofCI("race", "make -s test-race"))},
	},
	{{ofCI("vpc", withoutVariants("test/vpc"))}}, // alone, because it counts every lost request
}
