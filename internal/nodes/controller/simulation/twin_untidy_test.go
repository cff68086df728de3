package simulation

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This file draws what real clusters have and tidy ones lack.

const (
	withSecondPool  weekSetting = "a second pool"
	withSlowStarter weekSetting = "a slow starter"

	// Each of these adds a workload, and a node for it.
	withStandby      weekSetting = "a standby"
	withStuckReplica weekSetting = "a stuck replica"
	withOrderedSet   weekSetting = "an ordered set"
	withBrokenMember weekSetting = "a broken member"
	withPair         weekSetting = "a pair"
	withManyReplicas weekSetting = "many replicas"

	// These say how pods fail. Without them, a pod crashes at once on a bad image, and each run takes seconds.
	withHangs       weekSetting = "pods that hang"
	withLateCrash   weekSetting = "a crash after 30s"
	withLatestCrash weekSetting = "a crash after 12m"
	withLongRuns    weekSetting = "long runs between crashes"
)

var untidyChoices = [][]weekSetting{
	{withSecondPool, "", "", ""},
	{withSlowStarter, "", "", "", ""},
	{withStandby, withStuckReplica, withOrderedSet, withBrokenMember, withPair, withManyReplicas, "", "", ""},
	{withHangs, withLateCrash, withLatestCrash, "", ""},
	{withLongRuns, ""},
}

// These faults lie in a workload, and no other node would help it.
const (
	dependencyDown  weekFault = "an outage of a dependency" // one replica is unready, and no new pod gets ready
	crashingReplica weekFault = "a crashing replica"        // its successor would start
	replayedLog     weekFault = "a replayed log"            // the database has restarted once, and is not ready yet
	shortBackOff    weekFault = "a short back-off"
)

// secondPool keeps its image, and has no limits. Its name sorts after weekPool.
const secondPool = "side"

const slowStart = 4 * time.Minute

// drawUntidyHistory adds to drawHistory from a source of its own, so that the number of a tidy history keeps its meaning.
func drawUntidyHistory(number uint64) *weekHistory {
	h := drawHistory(number)
	r := rand.New(rand.NewPCG(number, 96))
	for _, choices := range untidyChoices {
		if s := oneOf(r, choices...); s != "" {
			h.settings = append(h.settings, s)
		}
	}
	if h.has(withoutDrift) && r.IntN(2) == 0 {
		h.settings = append(h.settings, withImagesInWindow)
	}
	h.drawOddWorkload(r)
	h.drawAilment(r)
	if h.has(withSlowStarter) {
		h.workloads[r.IntN(len(h.workloads))].warmUp = slowStart
	}
	if h.has(withSecondPool) {
		h.addSecondPool(h.opening(0).Add(oneOf(r, 20*time.Hour, 44*time.Hour)), h.opening(1).Add(44*time.Hour))
	}
	return h
}

func (h *weekHistory) drawOddWorkload(r *rand.Rand) {
	app := judgedWorkload{name: "odd", replicas: 2, maxUnavailable: -1}
	app.isFragile = r.IntN(2) == 0
	sharesNode := r.IntN(3) == 0
	fault := timed[weekFault]{target: len(h.workloads), at: h.drawMoment(r)}
	switch {
	case h.has(withStandby):
		app.spare = standsBy
	case h.has(withStuckReplica):
		app.spare = isStuck
		app.replicas = oneOf(r, 2, 2, 3)
	case h.has(withOrderedSet), h.has(withBrokenMember):
		app.isStateful, app.isOrdered = true, true
		app.replicas = 3
		app.maxUnavailable = oneOf(r, -1, -1, 1)
	case h.has(withPair):
		fault.what = dependencyDown
		fault.lasts = oneOf(r, 3*time.Hour, 12*time.Hour, 30*time.Hour)
	case h.has(withManyReplicas):
		app.replicas = 5
		fault.what = crashingReplica
		fault.lasts = oneOf(r, 8*time.Hour, 200*time.Hour)
	default:
		return
	}
	if h.has(withBrokenMember) {
		app.brokenMember = memberName(&app, r.IntN(app.replicas))
	}
	if sharesNode && app.replicas <= podsPerNode {
		app.firstNodes = make([]int, app.replicas)
	}
	if fault.what != "" {
		h.faults = append(h.faults, fault)
	}
	h.workloads = append(h.workloads, app)
	h.deadlines = append(h.deadlines, slices.MaxFunc(h.deadlines, time.Time.Compare).Add(24*time.Hour))
}

// drawAilment lets the database be unready for a moment. That matters most on a node that has drifted.
func (h *weekHistory) drawAilment(r *rand.Rand) {
	if r.IntN(6) > 0 {
		return
	}
	f := oneOf(r, timed[weekFault]{what: replayedLog, lasts: 10 * time.Minute}, timed[weekFault]{what: shortBackOff, lasts: 30 * time.Second})
	f.at = h.drawMoment(r)
	h.faults = append(h.faults, f)
	if r.IntN(2) == 0 {
		h.acts = append(h.acts, timed[weekAct]{what: actNewImage, at: f.at.Add(-time.Hour)})
	}
}

// addSecondPool adds nodes whose pods start slowly, so that their paced drains take long.
func (h *weekHistory) addSecondPool(deadlines ...time.Time) {
	h.secondDeadlines = deadlines
	for i := range h.workloads {
		h.workloads[i].pool = weekPool
	}
	traits := weekTraits{pool: secondPool, warmUp: slowStart}
	h.workloads = append(h.workloads, judgedWorkload{name: "slow", replicas: 2*len(deadlines) + 1, maxUnavailable: -1, weekTraits: traits})
}

func (h *weekHistory) pools() []string {
	if len(h.secondDeadlines) > 0 {
		return []string{weekPool, secondPool}
	}
	return []string{weekPool}
}
