package groups

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	table "github.com/tasuki-io/tasuki/internal/nodes/decide/drainer"
)

var (
	firstHistory = flag.Uint64("groups.seed", 1, "the `number` of the first history")
	histories    = flag.Int("groups.histories", 200, "how many `histories` are drawn")
	tellsStory   = flag.Bool("groups.story", false, "print what has happened in each of them")
)

// mostHarm is how much longer a drain or a gap may last than without tasuki, where no successor can come.
const mostHarm = time.Minute

// Each drawn history is played twice: with the real webhook, and without tasuki (N-338, N-339, N-370 to N-374, N-376, N-377, N-390, N-391, N-393).
func TestDrainsBesideTheirTwins(t *testing.T) {
	met := map[string]int{}
	for n := range uint64(*histories) {
		h := drawHistory(*firstHistory + n).withMoreReplicas()
		t.Run(fmt.Sprint(h.number), func(t *testing.T) {
			ours, twin := playHistory(t, h, true), playHistory(t, h, false)
			for _, law := range laws {
				if law.check(t, ours, twin) {
					met[law.name]++
				}
			}
			tellStory(t, ours, twin)
			if t.Failed() {
				t.Logf("%s\nrepeat it with -groups.seed %d -groups.histories 1 -groups.story", h, h.number)
			}
		})
	}
	t.Logf("in how many histories each law had something to judge: %v", met)
	for _, law := range laws {
		if met[law.name] < *histories/20 {
			t.Errorf("the law %q has judged only %d of %d histories", law.name, met[law.name], *histories)
		}
	}
}

func tellStory(t *testing.T, ours, twin *world) {
	if *tellsStory {
		t.Logf("with tasuki:\n%s\nwithout:\n%s", strings.Join(ours.diary, "\n"), strings.Join(twin.diary, "\n"))
	}
}

func playHistory(t *testing.T, h history, hasTasuki bool) (w *world) {
	synctest.Test(t, func(t *testing.T) {
		w = newWorld(t, h, hasTasuki)
		w.play()
	})
	if w == nil {
		t.FailNow()
	}
	return w
}

// law reports whether the history had something to judge.
type law struct {
	name  string
	judge func(t *judgement, ours, twin *world) bool
}

// judgement collects the faults that a law finds.
type judgement struct {
	*testing.T
	faults []string
}

func (j *judgement) Errorf(format string, args ...any) {
	j.faults = append(j.faults, fmt.Sprintf(format, args...))
}

// check fails the test if the law is broken. If room is short, chance says which pods get it. Then a fault is one only if the twin
// escapes it whichever app is the unlucky one.
func (l law) check(t *testing.T, ours, twin *world) (isJudged bool) {
	j := &judgement{T: t}
	isJudged = l.judge(j, ours, twin)
	for _, a := range twin.apps {
		if len(j.faults) == 0 || twin.room == ample || twin.room == growing {
			break
		}
		other := twin.history
		other.slowest = a.name
		j.faults = nil
		l.judge(j, ours, playHistory(t, other, false))
	}
	for _, fault := range j.faults {
		t.Errorf("%s: %s", l.name, fault)
	}
	return isJudged
}

var laws = []law{
	{"every drain ends", everyDrainEnds},
	{"no wait in vain", noWaitInVain},
	{"no gap grows", noGapGrows},
	{"single replicas stay up", singlesStayUp},
	{"replicas without a budget stay up", replicasStayUp},
	{"no hand-over without a node", noHandOverWithoutNode},
	{"no pod stays handed over", noPodStaysHandedOver},
	{"what the plan calls safe has no gap", safeHasNoGap},
	{"no replica misses for longer", noReplicaMissesLonger},
	{"no pod serves without its DaemonSet", noPodServesBare},
	{"no successor sleeps", noSuccessorSleeps},
}

// comparable returns how many drains have met the same pods in both worlds. After the first drain, pods can land on other nodes.
func (h history) comparable() int {
	if h.course == inTurn {
		return 1
	}
	return h.size
}

func everyDrainEnds(t *judgement, ours, twin *world) bool {
	for i, d := range twin.drains[:min(len(twin.drains), twin.comparable())] {
		if d.hasEnded && !ours.drains[i].hasEnded {
			t.Errorf("the drain of %s ends after %s without tasuki, and has not ended with it after %s", d.node, d.took, ours.drains[i].took)
			break
		}
	}
	return twin.drains[0].hasEnded
}

// hasNoSuccessors reports whether no single replica can get a second pod that runs, and no replica without a budget a new one.
func (h history) hasNoSuccessors() bool {
	hasNoNode := h.lastNodeDies || h.room == full || h.room == atItsMax || h.room != growing && (h.size == 1 || h.course == asAWhole)
	mayRun := func(a app) bool {
		isAwaited := (a.replicas == 1 && a.kind != statefulSet) || a.takesTurns()
		return isAwaited && slices.Contains([]ailment{healthy, needsLock, exitsWithoutLock}, a.ailment)
	}
	// That a successor crashes shows only on its node. While an autoscaler adds that node, the successor can still come.
	return hasNoNode || h.room != growing && !slices.ContainsFunc(h.apps, mayRun)
}

func noWaitInVain(t *judgement, ours, twin *world) bool {
	if !twin.hasNoSuccessors() {
		return false
	}
	for i, d := range twin.drains[:min(len(twin.drains), len(ours.drains), twin.comparable())] {
		if d.hasEnded && ours.drains[i].took > d.took+mostHarm {
			t.Errorf("no successor can come, and the drain of %s takes %s instead of %s", d.node, ours.drains[i].took, d.took)
		}
	}
	return twin.drains[0].hasEnded
}

func noGapGrows(t *judgement, ours, twin *world) (isJudged bool) {
	hasFailed := func(d drain) bool { return !d.hasEnded }
	if twin.course == inTurn || slices.ContainsFunc(twin.drains, hasFailed) {
		return false
	}
	for _, a := range twin.apps {
		neverReturns := slices.Contains([]ailment{crashes, lacksSecret, isRefused, isTooLarge, lacksClaim}, a.ailment) || twin.lastNodeDies
		// Replicas without a budget have a gap if two drains happen to follow each other closely.
		dependsOnLuck := a.replicas > 1 && a.budget == noBudget && twin.course != oneNode
		if !neverReturns && !dependsOnLuck && ours.down[a.name] > twin.down[a.name]+mostHarm {
			t.Errorf("%s is down for %s instead of %s", a.name, ours.down[a.name], twin.down[a.name])
		}
		isJudged = isJudged || twin.down[a.name] > 0
	}
	return isJudged
}

// singlesStayUp is the purpose of gentle drains: a healthy single replica with room elsewhere has no gap, if it starts within the drainer's time.
func singlesStayUp(t *judgement, ours, twin *world) bool {
	return stayUp(t, ours, twin, func(a app) bool { return a.replicas == 1 && a.kind != statefulSet })
}

// replicasStayUp says the same of replicas without a budget.
func replicasStayUp(t *judgement, ours, twin *world) bool {
	return stayUp(t, ours, twin, app.takesTurns)
}

// endsDelays reports whether the app can be down until the nodes are back (N-373).
func (a app) endsDelays() bool { return a.needsItsNode() || a.ailment == isForgotten }

func stayUp(t *judgement, ours, twin *world, isMeant func(app) bool) (isJudged bool) {
	// Such a pod cannot stay, and is then down until the node is back. That ends all delays (N-373).
	mustLeaveAtOnce := func(a app) bool { return a.endsDelays() && a.grace() >= twin.timeForDrain() }
	if slices.ContainsFunc(twin.apps, mustLeaveAtOnce) {
		return false
	}
	hasRoom := twin.room == ample || twin.room == growing
	hasOpenNode := twin.size > 1 && twin.course != asAWhole && !twin.lastNodeDies
	waitsForOtherDrains := twin.course == allButOne && slices.ContainsFunc(twin.apps, app.endsDelays)
	if !hasRoom || !hasOpenNode || waitsForOtherDrains || twin.quotaRoom > 0 { // the plan's law judges quotas
		return false
	}
	for _, a := range twin.apps {
		needs := a.start + 15*time.Second
		if twin.room == growing {
			needs += twin.boot + 10*time.Second
		}
		if a.kind == statefulSet {
			needs += a.stop
		}
		hasTime := needs <= 5*time.Minute && needs+a.grace()+30*time.Second <= twin.timeForDrain() && !twin.drainer.asksOnce
		if !isMeant(a) || a.ailment != healthy || !hasTime {
			continue
		}
		if ours.down[a.name] > 0 {
			t.Errorf("%s is down for %s, although its successor could have come first", a.name, ours.down[a.name])
		}
		isJudged = isJudged || twin.down[a.name] > 0
	}
	return isJudged
}

// noReplicaMissesLonger judges the drain of one node. Among nodes that are cordoned together, only a workload that is down ends the delays (N-373).
func noReplicaMissesLonger(t *judgement, ours, twin *world) (isJudged bool) {
	if twin.course != oneNode || !twin.drains[0].hasEnded || twin.lastNodeDies {
		return false
	}
	for _, a := range twin.apps {
		if a.replicas == 1 || (a.ailment != healthy && a.ailment != staysApart) {
			continue
		}
		// If there is room for only some pods, the order of the evictions says which one waits. That is chance, also without tasuki.
		hasOnlyChangedPlaces := twin.room == tight && ours.missingOf(twin.apps) <= twin.missingOf(twin.apps)+mostHarm
		// While the last replica keeps serving, all others can wait for its node.
		allowed := time.Duration(a.replicas-1) * (mostHarm + max(0, twin.down[a.name]-ours.down[a.name]))
		if ours.missing[a.name] > twin.missing[a.name]+allowed && !hasOnlyChangedPlaces {
			t.Errorf("replicas of %s are missing for %s instead of %s", a.name, ours.missing[a.name], twin.missing[a.name])
		}
		isJudged = isJudged || twin.missing[a.name] > 0
	}
	return isJudged
}

// oneRound is how long a drainer or the sweep takes to look at a pod again.
const oneRound = 12 * time.Second

func noPodServesBare(t *judgement, ours, twin *world) bool {
	if ours.bare > twin.bare+oneRound {
		t.Errorf("pods serve without the DaemonSet of their node for %s instead of %s", ours.bare, twin.bare)
	}
	return twin.drainer.isAutoscaler && ours.handOvers > 0
}

func noSuccessorSleeps(t *judgement, ours, twin *world) bool {
	for _, a := range twin.apps {
		if slept := ours.overslept[a.name]; slept > time.Duration(len(ours.drains))*oneRound {
			t.Errorf("the successor of %s sleeps for %s after the old pod has gone", a.name, slept)
		}
	}
	return len(ours.movedAt) > 0
}

func noHandOverWithoutNode(t *judgement, ours, twin *world) bool {
	hasNoOpenNode := twin.room != growing && (twin.size == 1 || twin.course == asAWhole)
	if hasNoOpenNode && ours.handOvers > 0 {
		t.Errorf("all nodes are cordoned, and %d pods are handed over", ours.handOvers)
	}
	return hasNoOpenNode
}

func noPodStaysHandedOver(t *judgement, ours, _ *world) bool {
	for _, p := range ours.podsWhere(hasLeftItsSet) {
		t.Errorf("pod %s stays handed over", p.Name)
	}
	return ours.handOvers > 0
}

func TestEachDrainerIsDrawn(t *testing.T) {
	for _, known := range table.All {
		if !slices.ContainsFunc(append(drainers, ansible), func(d drainer) bool { return d.name == known.Name }) {
			t.Errorf("the simulation does not draw %s", known.Name)
		}
	}
}
