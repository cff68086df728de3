package cases

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// In these cases a pod fails beside a hold or a mark. KWOK runs no containers, so the test reports what a kubelet would.
func init() {
	maps.Copy(badWeekCases, scenarios{
		"pod-hangs-beside-a-database": long(podHangsBesideADatabase),
		"first-member-is-broken":      long(firstMemberIsBroken),
		"another-pool-paces":          long(anotherPoolPaces),
		"broken-node-is-rotated":      long(brokenNodeIsRotated),
		"back-off-is-short":           long(backOffIsShort),
	})
}

// The states of a container.
const (
	crashes   = `"restartCount": 3, "state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": {"exitCode": 1}}`
	hangs     = `"state": {"waiting": {"reason": "ContainerCreating"}}`
	recovered = `"restartCount": 4, "ready": true, "state": {"running": {}}`
)

// crashesAfterServing is the state of a container that was ready in its last, short run.
func crashesAfterServing() string {
	now := time.Now().UTC()
	const state = `"restartCount": 5, "state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": {"exitCode": 1, "startedAt": %q, "finishedAt": %q}}`
	return fmt.Sprintf(state, now.Add(-30*time.Second).Format(time.RFC3339), now.Format(time.RFC3339))
}

// reportContainer writes the status of a pod whose container has just got into this state.
func (p *pool) reportContainer(pod *corev1.Pod, state string) {
	p.t.Helper()
	ready := corev1.ConditionFalse
	if state == recovered {
		ready = corev1.ConditionTrue
	}
	status := fmt.Appendf(nil, `{"status": {"conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}],
		"containerStatuses": [{"name": "c", "image": "pause", %s}]}}`, ready, time.Now().UTC().Format(time.RFC3339), state)
	kit.Must(p.t, p.Client.Status().Patch(p.t.Context(), pod, client.RawPatch(types.MergePatchType, status)))
	p.awaitHistory()
}

// awaitPod returns the first pod that has a node, and matches.
func (p *pool) awaitPod(what string, matches func(corev1.Pod) bool) (found *corev1.Pod) {
	p.t.Helper()
	p.await(what, func() bool {
		for _, pod := range p.pods() {
			if pod.Spec.NodeName != "" && matches(pod) {
				found = &pod
				return true
			}
		}
		return false
	})
	return found
}

func (p *pool) isNew(pod corev1.Pod) bool { return !p.old.Has(p.claimOf(pod).Name) }

// followStatus waits until the status needs a person, and runs the commands that it prints to move a pod.
func (p *pool) followStatus(u *kit.User) {
	p.t.Helper()
	var status, commands string
	hasCommands := kit.Poll(7*time.Minute, 10*time.Second, func() bool {
		status = u.Run("bin/tasuki status --all " + p.name)
		commands = regexp.MustCompile(`kubectl cordon [^;]*`).FindString(strings.Join(strings.Fields(status), " "))
		return commands != ""
	})
	if !hasCommands {
		p.t.Fatalf("the status prints no commands:\n%s", status)
	}
	p.expectPerson(u)
	u.Run(commands + " --wait=false")
}

// The drift stands for the revert of a bad image (N-316).
func podHangsBesideADatabase(p *pool) {
	p.deploy(1, p.labelledDatabase("orders", 300)...)
	u := p.adoptWithClosedWindow()
	p.deploy(2, p.workload("storefront", 1).Deployment())
	pod := p.awaitPod("storefront", func(pod corev1.Pod) bool { return pod.Labels["app"] == "storefront" })
	p.reportContainer(pod, hangs)
	p.drift("")
	p.followStatus(u)
	p.awaitPods(2)
	p.expectFewest(map[string]int{"orders": 1})
}

// Kubernetes would not create the later members again. Both nodes are in their last window.
func firstMemberIsBroken(p *pool) {
	quorum := p.workload("quorum", 3)
	quorum.Milli = 400
	set := quorum.StatefulSet()
	set.Spec.VolumeClaimTemplates = nil
	web := p.workload("web", 1)
	web.Milli = 1500
	p.deployOnLastDay(time.Hour, 3, set)
	p.deployOnLastDay(time.Hour, 4, web.Deployment())
	u := p.adoptFrozen(`{"cooldownAfter": "0s"}`)
	first := p.awaitPod("quorum-0", func(pod corev1.Pod) bool { return pod.Name == "quorum-0" })
	p.reportContainer(first, crashes)
	u.Run("bin/tasuki unfreeze " + p.name)

	plan := u.Run("bin/tasuki plan --all "+p.name, kit.NeedsPerson)
	if !strings.Contains(plan, "will expire") || !strings.Contains(plan, "quorum-0") {
		p.t.Errorf("the plan does not say that quorum-0 costs a node:\n%s", plan)
	}
	p.await("the replacement of the other node", func() bool { return len(p.oldClaims()) == 1 && !p.isRotating() })
	p.expectMoves(1)
	p.expectFewest(map[string]int{"quorum": 2})

	p.reportContainer(first, recovered)
	p.awaitReplacement()
}

// adoptWithImages leaves new images to tasuki.
func (p *pool) adoptWithImages(surge string) *kit.User {
	u := p.adopt()
	p.closeBudget(`["Drifted"]`)
	p.patch(&p.policies()[0], `{"spec": {"reasons": ["Age", "Drift"], "surge": %s}}`, surge)
	return u
}

// The first database crashes on the new image after its rotation. A drain in another pool does not excuse that.
func anotherPoolPaces(p *pool) {
	other := p.newPool(p.t, p.name+"-web")
	pages := other.workload("pages", 5)
	pages.Start = 20 * time.Second
	other.deploy(5, pages.Deployment())
	other.adopt()
	p.deploy(2, slices.Concat(p.labelledDatabase("orders", 1200), p.labelledDatabase("mail", 1200))...)
	u := p.adoptWithImages(`{"cooldownAfter": "1h"}`)
	p.drift("")
	p.await("the first rotation", func() bool { return len(p.oldClaims()) == 1 && !p.isRotating() })
	moved := p.awaitPod("the moved database", p.isNew)
	p.reportContainer(moved, crashes)
	p.setSurge(`{"cooldownAfter": "0s"}`)

	other.requestRotation()
	other.awaitReplacement()
	p.expectMoves(1)
	p.expectStatus(u, moved.Name)

	p.reportContainer(moved, recovered)
	p.awaitReplacement()
}

// The hold does not keep the node on which the missing pod fails.
func brokenNodeIsRotated(p *pool) {
	database := p.labelledDatabase("orders", 300)
	p.deploy(1, database...)
	p.patch(database[len(database)-1], `{"spec": {"minReadySeconds": 20}}`) // it crashes before it counts
	u := p.adoptWithImages(`{"cooldownAfter": "0s", "failurePause": "1s", "verify": {"timeout": "1m"}}`)
	p.setWindow(-time.Hour, 3*time.Hour) // drift makes no node due in the window of its launch
	p.drift("")
	p.requestRotation()
	moved := p.awaitPod("the moved database", func(pod corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning && p.isNew(pod) })
	p.reportContainer(moved, crashes)
	isFrozen := kit.Wait(kit.Patience, func() bool { return p.nodePool().Annotations[record.AnnotationNotRecovered] != "" })
	if !isFrozen {
		p.t.Fatal("the crash has not frozen the pool")
	}

	p.drift("")
	u.Run("bin/tasuki unfreeze " + p.name)
	u.Run("bin/tasuki rotate --now " + moved.Spec.NodeName)
	isBack := kit.Wait(kit.Patience, func() bool { return p.app("orders").Ready() == 1 })
	if !isBack {
		p.t.Errorf("the database stays down:\n%s", u.Run("bin/tasuki status "+p.name))
	}
}

// N-316
func backOffIsShort(p *pool) {
	control := p.control()
	p.deploy(1, p.labelledDatabase("orders", 300)...)
	p.adoptWithClosedWindow()
	pod := &p.pods()[0]
	node := pod.Spec.NodeName
	p.drift("")
	p.reportContainer(pod, crashes)
	p.expectOnlyControlGoes(control)
	p.reportContainer(pod, recovered)
	p.expectUnbrokenMark(node)
	p.expectMoves(0)
}
