// Package seats restarts held pods beside a real scheduler and Karpenter. The pods must return to their nodes, no other pod may wait longer than
// one launch for that, and none may be preempted.
package seats

import (
	"os"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/process"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// versions differ in what wakes a waiting pod. That changed with Kubernetes 1.32 and 1.36.
var versions = []struct {
	name string
	tier tier.Tier
}{
	{"1.30", tier.Long},
	{"1.34", tier.Long},
	{"v1.36.3", tier.Long},
	{lab.PinnedKubernetes, tier.CI},
}

// scenario is one case. Its name is that of its NodePool.
type scenario struct {
	name string
	tier tier.Tier
	play func(*pool)
}

// atFirst are the cases that need a cluster in which no pod has the priority 0. The last one leaves such a pod.
var atFirst = []scenario{
	{"default-class", tier.Long, barWorksWithDefaultClass},
	{"default-raised", tier.Long, defaultChangesBesideBar(1000, 2000)},
	{"default-deleted", tier.Long, defaultChangesBesideBar(1000, 0)},
}

// sideBySide are the cases that do not disturb each other.
var sideBySide = []scenario{
	{"stateful-set", tier.CI, statefulSetReturns},
	{"labelled-deployment", tier.Long, labelledDeploymentReturns},
	{"not-held", tier.CI, otherPodStrays},
	{"replica", tier.CI, replicaLeavesTheRoom},
	{"local-volume", tier.Long, replicaWithLocalVolumeReturns},
	{"waiting-pod", tier.CI, waitingPodGetsItsOwnNode},
	{"new-pods", tier.CI, newPodsLeaveTheRoom},
	{"first-of-release", tier.Long, firstPodOfReleaseLeavesTheRoom},
	{"operator", tier.Long, podOfOperatorReturns},
	{"own-preference", tier.Long, podFollowsItsOwnPreference},
	{"later-pods", tier.Long, laterPodsPassTheBar},
	{"endless-restarts", tier.Long, endlessRestartsKeepNobodyWaiting},
	{"scaled-to-zero", tier.Long, scaleDownGetsNoSeat},
	{"deleted", tier.Long, deletionGetsNoSeat},
	{"grown", tier.Long, grownPodGetsAnotherNode},
	{"last-slots", tier.Long, lastSlotsStayFree},
	{"cordon", tier.Long, cordonEndsTheSeat},
}

// inTurn are the cases that need the cluster alone. A new node of another pool would wake a pod that the scheduler has forgotten, and one pod
// with a negative priority changes all bars.
var inTurn = []scenario{
	{"late-successor", tier.CI, lateSuccessorPassesTheBar},
	{"at-the-limit", tier.Long, poolAtItsLimitGetsNoBar},
	{"fits-beside", tier.Long, barredPodThatFitsPasses},
	{"release-pins", tier.Long, pinnedPodOfReleasePasses},
	{"release-raises-priority", tier.Long, urgentPodOfReleasePasses},
	{"only-node", tier.Long, onlyNodeGetsNoBar},
	{"launch", tier.Long, launchWakesBarredPod},
	{"killed-controller", tier.Long, nextControllerSweeps},
	{"never-returns", tier.Long, endOfBarWakesPod},
	{"default-created", tier.Long, defaultChangesBesideBar(0, 1000)},
	{"older-than-default", tier.Long, olderPodsGetNoBar},
	{"lower-priority", tier.Long, nobodyIsPreempted}, // the last one: its pod stays
}

func TestMain(m *testing.M) { kit.Main(m) }

func TestSeats(t *testing.T) {
	tier.Declare(t, tier.CI)
	if chosen := os.Getenv(lab.KubernetesVariable); chosen != "" {
		playAll(t, chosen)
		return
	}
	for _, v := range versions {
		t.Run(v.name, func(t *testing.T) {
			tier.Declare(t, v.tier)
			t.Parallel()
			playAll(t, v.name)
		})
	}
}

// cluster has the chart's defaults, and a controller that a case may kill.
type cluster struct {
	*kit.Cluster
	whole      *testing.T
	controller *process.Process
}

func (c *cluster) startController(t *testing.T) {
	var err error
	c.controller, err = c.StartController(c.whole.Context(), "", "--leader-elect=false")
	kit.Must(t, err)
}

func playAll(t *testing.T, version string) {
	options := kit.Options{WithoutController: true, Lab: lab.Options{KubernetesVersion: version, PodDeleteDelay: time.Second}}
	c := &cluster{Cluster: kit.New(t, options), whole: t}
	c.startController(t)
	c.playInTurn(t, atFirst)
	t.Run("side-by-side", func(t *testing.T) {
		for _, s := range sideBySide {
			t.Run(s.name, func(t *testing.T) {
				tier.Declare(t, s.tier)
				t.Parallel()
				c.play(t, s)
			})
		}
	})
	c.playInTurn(t, inTurn)
}

func (c *cluster) playInTurn(t *testing.T, all []scenario) {
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) {
			tier.Declare(t, s.tier)
			c.play(t, s)
		})
	}
}

func (c *cluster) play(t *testing.T, s scenario) {
	p := c.newPool(t)
	s.play(p)
	p.expectNoTrace()
}
