package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// imageArrives is ten hours before the first window.
var imageArrives = firstWindow.Add(-10 * time.Hour)

const ballastPods = 6 * (podsPerNode - 1)

// rolloutWeek has the settings of the README, and six young nodes with one single replica each. Pods that run on any image fill the rest.
func rolloutWeek(traits weekTraits, more ...weekSetting) weekCase {
	c := weekCase{settings: append([]weekSetting{withGentleDrains, withDefaultBudget, withHourOfGrace}, more...)}
	for i := range 6 {
		c.left = append(c.left, 600*time.Hour)
		c.workloads = append(c.workloads, withoutBudget(fmt.Sprint("single", i), 1, traits))
		c.workloads[i].firstNodes = []int{i}
	}
	for i := range 6 {
		c.workloads = append(c.workloads, judgedWorkload{name: fmt.Sprint("ballast", i), replicas: podsPerNode - 1, maxUnavailable: 1})
		c.workloads[6+i].firstNodes = []int{i, i, i}
	}
	return c
}

// N-347, N-348
func TestBadImageHasOneVictim(t *testing.T) {
	tier.RaceAtNight(t)
	const minute, hour = time.Minute, time.Hour
	deployments := weekTraits{isFragile: true}
	// The image stays bad for a time, and the test looks after another.
	bad := func(c weekCase, lasts, looks time.Duration, ready, old int, change ...func(*weekCase)) weekCase {
		c.faults = []timed[weekFault]{{what: badImage, at: imageArrives, lasts: lasts}}
		c.at, c.ready, c.old = imageArrives.Add(looks), ballastPods+ready, old
		c.needsPerson, c.mostDown = ready < 6 && old > 0, time.Duration(max(1, 6-ready))*min(lasts, looks)
		for _, one := range change {
			one(&c)
		}
		return c
	}
	act := func(what weekAct, after time.Duration) func(*weekCase) {
		return func(c *weekCase) { c.acts = []timed[weekAct]{{what: what, at: imageArrives.Add(after), lasts: hour}} }
	}
	withoutWebhook := func(c *weekCase) {
		c.settings = slices.DeleteFunc(c.settings, func(s weekSetting) bool { return s == withGentleDrains })
	}
	playCases(t, map[string]weekCase{
		"pods crash":                 bad(rolloutWeek(deployments), 3*day, 5*hour, 5, 5),
		"a window passes":            bad(rolloutWeek(deployments, withImagesInWindow), 3*day, 20*hour, 5, 5),
		"pods are never ready":       bad(rolloutWeek(deployments, withUnreadyPods), 3*day, 5*hour, 5, 5),
		"StatefulSets crash":         bad(rolloutWeek(weekTraits{isFragile: true, isStateful: true}), 3*day, 5*hour, 5, 5),
		"the image is reverted":      bad(rolloutWeek(deployments), 2*hour, 2*hour+7*minute, 6, 5),
		"the victim is restarted":    bad(rolloutWeek(deployments), 3*day, 5*hour, 5, 5, act(actRelease, hour)),
		"the policy is renamed":      bad(rolloutWeek(deployments), 3*day, 5*hour, 5, 5, act(actRenamePolicy, hour)),
		"a person accepts the image": bad(rolloutWeek(deployments), 3*day, 5*hour, 4, 4, act(actUnfreeze, hour)),
		"the day is almost over":     bad(rolloutWeek(deployments), 3*day, day-hour, 5, 5),
		"without gentle drains":      bad(rolloutWeek(deployments), 3*day, 5*hour, 5, 5, withoutWebhook),
		"the victim returns to an old node": bad(rolloutWeek(deployments), 3*day, 5*hour, 6, 5, func(c *weekCase) {
			c.needsPerson, c.prepare = true, moveVictimBack
			c.ready--
		}),
		"the nodes are about to expire": bad(rolloutWeek(weekTraits{}), 3*day, 29*hour, 6, 0, func(c *weekCase) {
			c.workloads[0].isFragile, c.left = true, hoursLeft(20, 20, 20, 20, 20, 20)
			c.ready, c.mostDown = ballastPods+5, 29*hour
		}),
	})
}

// moveVictimBack does what a person would do first: it makes room on an old node, cordons the new one, and deletes the pod.
func moveVictimBack(w *week) {
	w.playUntil(imageArrives.Add(time.Hour))
	victim := w.podsDownFor(badImage)[0]
	w.cordonByHand(victim.Spec.NodeName)
	w.workloads[len(w.workloads)-1].replicas--
	w.playUntil(w.api.now.Add(time.Minute))
	w.api.end("person", simPods, victim)
}

// N-347, N-350
func TestGoodImagePassesUnrelatedCrashes(t *testing.T) {
	tier.RaceAtNight(t)
	beside := func(traits weekTraits, fault weekFault, looks time.Duration) weekCase {
		c := rolloutWeek(traits)
		c.faults = []timed[weekFault]{{what: fault, at: imageArrives.Add(-time.Hour), lasts: weekLength}}
		c.acts = []timed[weekAct]{{what: actNewImage, at: imageArrives}}
		c.at, c.ready, c.mostDown = imageArrives.Add(looks), ballastPods+5, looks+2*time.Hour
		return c
	}
	playCases(t, map[string]weekCase{
		"a Deployment has crashed for a month": beside(weekTraits{}, oldCrash, 2*time.Hour),
		"a StatefulSet always crashes":         beside(weekTraits{isStateful: true}, oldCrash, day+2*time.Hour),
	})
}

// N-150
func TestPodThatNeverRanIsNotHandedOver(t *testing.T) {
	tier.RaceAtNight(t)
	forgotten := withoutBudget("forgotten", 1, weekTraits{})
	forgotten.isBroken = true
	playCases(t, map[string]weekCase{"it lands on the new node during a hand-over": {
		settings: onlyRotations, left: hoursLeft(600), acts: rotateFirstNode,
		workloads: []judgedWorkload{withoutBudget("web", 1, weekTraits{}), withoutBudget("side", 2, weekTraits{}), forgotten},
		prepare: func(w *week) {
			for len(w.podsWhere(pods.IsHandedOver)) == 0 {
				w.playUntil(times.LaterOf(firstWindow, w.api.now.Add(time.Second)))
			}
			w.restart(w.workloads[2])
			w.workloads[2].restartsAt = time.Time{}
		},
		at: firstWindow.Add(time.Hour), ready: 3, mostDown: 15 * time.Hour,
	}})
}
