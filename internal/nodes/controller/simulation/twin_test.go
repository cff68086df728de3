package simulation

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

var (
	twinSeed      = flag.Uint64("twin.seed", 1, "the `number` of the first history of TestControllerJudgesItsTwin")
	twinHistories = flag.Int("twin.histories", 150, "how many `histories` it draws")
	twinWith      = flag.String("twin.with", "", "play only the drawn histories whose faults, acts and settings match this `expression`")
	twinStory     = flag.Bool("twin.story", false, "print what has happened in each of them")
)

// Each drawn history is played twice: with the real controller, and with Karpenter alone. The laws are in twin_laws_test.go.
func TestControllerJudgesItsTwin(t *testing.T) {
	tier.Declare(t, tier.CI)
	histories, met := *twinHistories, map[weekPair]int{}
	wanted := regexp.MustCompile(*twinWith)
	played, withExpiries := 0, 0
	var withTasuki, inTwins interruptions
	for n := range uint64(histories) {
		h := drawHistoryWithAllKinds(*twinSeed + n)
		if !wanted.MatchString(h.String()) {
			continue
		}
		t.Run(fmt.Sprint(h.number), func(t *testing.T) {
			w, twin := judgeHistory(t, h)
			played++
			withTasuki.add(w)
			inTwins.add(twin)
			if w.judgesExpiries() {
				withExpiries++
			}
			for fault := range w.met {
				for _, setting := range h.settings {
					met[weekPair{setting, fault}]++
				}
			}
		})
	}
	t.Logf("the weeks have had %+v, and their twins %+v", withTasuki, inTwins)
	if played >= 100 && *twinWith == "" && min(inTwins.gaps, inTwins.lostMajorities, inTwins.endedJobs) == 0 {
		t.Error("a kind of interruption never happens, so no law can judge it")
	}
	t.Logf("expiries were judged in %d of %d histories", withExpiries, played)
	if played >= 100 && *twinWith == "" && withExpiries < played*6/10 {
		t.Error("the law of expiries has too many excuses")
	}
	if never := logPairs(t, met); played >= 1000 && len(never) > 0 { // a rare pair comes once in 150 histories
		t.Errorf("no rotation has met %v", never)
	}
}

// drawHistoryWithAllKinds adds majorities and Jobs to drawFullHistory, so that the number of such a history keeps its meaning.
func drawHistoryWithAllKinds(number uint64) *weekHistory {
	h := drawFullHistory(number)
	h.drawMembers()
	h.drawJobs()
	return h
}

// These histories have pairs that are too rare for a short run.
func TestControllerJudgesRareHistories(t *testing.T) {
	tier.Declare(t, tier.CI)
	for _, number := range []uint64{
		312,      // a dry run is overruled, and was right
		472,      // a short freeze after the first crash
		1142,     // a fallback after a failure that has passed
		15860628, // a node becomes due late in a short window
		27190535, // a node becomes due a moment after the window has opened
		41170524, // a node drifts after it has received pods
		41170539, // the policy is renamed while a drain meets a refusal
		47290179, // a rename skips the check of a drain that has met a refusal, in the last window
		47290963, // a node of a group is ready while a pod of another one crashes
		58610392, // a pod waits for the node that a rollback would delete
		58610577, // pods that crash make a drain stuck
		64420223, // a second attempt begins while a pod of the first is missing
		64420758, // two forced drains last for their grace period
		72930405, // three nodes get a bad image before a pod shows it
		72930426, // the policy is renamed while a group meets a refusal
		72930495, // a spot notice takes the new node
		72930902, // the policy is deleted before the image is reverted
	} {
		t.Run(fmt.Sprint(number), func(t *testing.T) { judgeHistory(t, drawHistory(number)) })
	}
}

// Each of these histories breaks a law if one of the rules about failing pods is missing, or is made simpler.
func TestControllerJudgesRareUntidyHistories(t *testing.T) {
	tier.Declare(t, tier.CI)
	for _, number := range []uint64{
		242,      // a budget keeps the broken node after the revert
		333,      // a stuck replica moves before its sibling
		368,      // a labelled pod backs off for a moment
		503,      // the first member of an ordered set is broken
		544,      // a labelled database replays its log
		743,      // a standby shares the node of its leader
		882,      // pods hang on a protected node
		31850009, // the only pod of a half-drained node has the label, and restarts
		31850062, // the screen has more problems than room
		31850190, // the successor of a hand-over crashes before the pace begins
		31850207, // the policy forces a later member of an ordered set
		52710516, // the node of a leader waits for its last window
		70368164, // a spot notice takes the new node of the second pool during a pace
		70368846, // a spot notice takes the new node, and the evicted pods return to the old one
		94130356, // a node goes in its last window while a successor fails
		95880965, // a stuck replica takes over from a sibling that has moved
	} {
		t.Run(fmt.Sprint(number), func(t *testing.T) { judgeHistory(t, drawUntidyHistory(number)) })
	}
}

// Each of these histories has once broken a law beside a new image.
func TestControllerJudgesRareImageHistories(t *testing.T) {
	tier.Declare(t, tier.CI)
	for number, what := range map[uint64]string{
		292:      "a labelled pod restarts beside one that crashes",
		396:      "a release begins during the outage of a dependency",
		31120637: "the policy is renamed during a drain, days after the last one",
		31120663: "nobody reverts a bad image, and pods move to nodes of the day before",
		61710038: "a successor lands on a node with a reverted image",
		64210227: "a leader and its standby are never ready on a reverted image",
		64210479: "the image is reverted after the suspect node has gone",
		64210992: "a replica that lacks its lock anyway is never ready on a bad image",
		82100635: "a pod crashes two days after its move, and a day after a forced drain has ended",
	} {
		t.Run(what, func(t *testing.T) { judgeHistory(t, drawImageHistory(number)) })
	}
}

// Each of these histories has once broken a law beside pods that need each other, or that a policy holds.
func TestControllerJudgesRareFullHistories(t *testing.T) {
	tier.Declare(t, tier.CI)
	for number, what := range map[uint64]string{
		12:       "a freeze finds the last serving pod of a workload on the new node",
		106:      "a node has both pods of a workload whose dependency is down",
		77310030: "the scheduler forgets a successor in the rotation of a node that a person has cordoned",
		77310577: "a rotation moves only a broken member, and Karpenter then drains the others",
		77320622: "the parts of a database move in their last window, and the nodes have a day of grace",
		77320860: "a held pod of the second pool expires while the controller is dead",
		78430307: "a window of 20 minutes gives one held node a day its image",
		78430946: "a person restarts a database during a drift",
		91300006: "two nodes have their last window while an image keeps a workload down",
		91300301: "a budget holds up a drifted node, and Karpenter may not replace it in any window",
		93000017: "the policy forces blocked nodes, and admission refuses a workload",
		93000019: "the policy forces blocked nodes, and an ordered set has a broken member",
		93000037: "the policy forces blocked nodes beside a pod that would not come back",
	} {
		t.Run(what, func(t *testing.T) { judgeHistory(t, drawFullHistory(number)) })
	}
}

// Each of these histories has once broken a law beside majorities or Jobs.
func TestControllerJudgesRareHistoriesWithAllKinds(t *testing.T) {
	tier.Declare(t, tier.CI)
	for number, what := range map[uint64]string{
		93000188: "a rotation that a person wants now waits for a standby",
		93000866: "a spot notice takes a member beside one that always crashes, while the image is suspect",
	} {
		t.Run(what, func(t *testing.T) { judgeHistory(t, drawHistoryWithAllKinds(number)) })
	}
}

type weekPair struct {
	setting weekSetting
	fault   weekFault
}

// logPairs returns the pairs that have never met a rotation.
func logPairs(t *testing.T, met map[weekPair]int) (never []weekPair) {
	t.Logf("how often these faults have met a rotation: %q", weekFaults)
	for _, setting := range slices.Compact(slices.Concat(weekChoices...)) {
		if setting == "" {
			continue
		}
		var counts []int
		for _, fault := range weekFaults {
			counts = append(counts, met[weekPair{setting, fault}])
		}
		t.Logf("%-22s %3d", setting, counts)
		if i := slices.Index(counts, 0); i >= 0 {
			never = append(never, weekPair{setting, weekFaults[i]})
		}
	}
	return never
}

// playHistory returns both weeks, with the laws that ours breaks.
func playHistory(t *testing.T, h *weekHistory) (ours, twin *week) {
	ours, twin = newWeek(t, h, true), newWeek(t, h, false)
	ours.playWeek()
	twin.playWeek()
	if untimely := ours.untimely; len(untimely) > 0 {
		ours = newWeek(t, h, true)
		ours.warnings = map[time.Time][]string{}
		for _, began := range untimely {
			ours.warnings[began] = nil
		}
		ours.playWeek()
	}
	ours.judgeRecovery(twin)
	ours.judgeMissing(twin)
	ours.judgeDowntime(twin)
	ours.judgeExpiries()
	ours.judgeData(twin)
	if *twinStory {
		t.Logf("deadlines: %v\n%s", h.deadlines, strings.Join(ours.diary, "\n"))
	}
	return ours, twin
}

// judgeHistory fails the test for each law that a history breaks. It returns both weeks.
func judgeHistory(t *testing.T, h *weekHistory) (ours, twin *week) {
	ours, twin = playHistory(t, h)
	for _, b := range ours.broken {
		t.Error(b.text)
	}
	if t.Failed() {
		t.Logf("%s; repeat it with -twin.seed %d -twin.histories 1 -twin.story -run %s$", h, h.number, t.Name())
	}
	return ours, twin
}

func (h *weekHistory) String() string {
	var events []string
	for _, f := range h.faults {
		events = append(events, string(f.what))
	}
	for _, a := range h.acts {
		events = append(events, string(a.what))
	}
	return fmt.Sprintf("%q and the reaction %q with %q", events, h.reaction.what, h.settings)
}
