package cases

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/programs"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// In these cases an attempt ends early, and each test goes on until Karpenter is at rest (N-181, N-311).
func init() {
	maps.Copy(protectionCases, scenarios{
		"freeze-by-hand":             long(personStopsACrash),
		"refusal-shows-too-late":     long(refusalShowsTooLate),
		"successor-fits-no-node":     long(func(p *pool) { successorFitsNoNode(p, "true") }),
		"successor-grows-too-late":   long(func(p *pool) { successorFitsNoNode(p, "!request.dryRun") }),
		"second-release-in-a-move":   long(secondReleaseInAMove),
		"person-keeps-a-marked-node": inCI(personKeepsAMarkedNode),
		"drift-is-allowed-again":     long(driftIsAllowedAgain),
	})
	readmeCases["orphan-and-job-in-the-history"] = long(orphanAndJobInTheHistory)
}

func personStopsACrash(p *pool) {
	driver := p.workload("driver", 1)
	driver.Start = never
	p.deploy(3, p.neighbours()...)
	p.startOnce(driver, driver.Deployment())
	u := p.adopt()
	p.beginChange()
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.await("the moves of the neighbours", func() bool { return p.past().Created(p.changed) == 4 && len(p.handedOver()) == 1 })
	u.Run("bin/tasuki freeze " + p.name + " --until 12h")
	p.awaitEntry(history.TakenBack, "")
	p.awaitRest()
	p.expectKept("driver", "a", "b", "c")
	p.release(u)
}

// expectKept checks that a workload that cannot start again has always had its pod, and that its neighbours have theirs. Consolidation may have
// moved these back to the old node.
func (p *pool) expectKept(sick string, neighbours ...string) {
	p.t.Helper()
	p.expectFewest(map[string]int{sick: 1})
	for _, name := range neighbours {
		if p.app(name).Ready() == 0 {
			p.t.Errorf("%s has no ready pod", name)
		}
	}
}

// release runs the command that status prints for the half-drained node, and checks that the protection ends.
func (p *pool) release(u *kit.User) {
	p.t.Helper()
	status := u.Run("bin/tasuki status --all " + p.name)
	command := regexp.MustCompile(`kubectl annotate node \S+ \S+`).FindString(status)
	if !strings.Contains(command, p.oldClaims()[0].Status.NodeName) || !strings.Contains(status, "Half-drained") {
		p.t.Fatalf("the status does not say how to release the old node:\n%s", status)
	}
	u.Run(command)
	old := p.oldClaims()[0].Status.NodeName
	if !kit.Wait(time.Minute, func() bool {
		return p.countNodes(func(n corev1.Node) bool { return n.Name == old && isProtected(n) }) == 0
	}) {
		p.t.Errorf("%s is still protected", old)
	}
	// The control: the pods fit on one node, so Karpenter had a reason to drain.
	p.patch(p.nodePool(), `{"spec": {"weight": 2}}`) // see WakeConsolidation
	if !kit.Wait(kit.Patience, func() bool { return len(p.claims()) == 1 }) {
		p.t.Errorf("Karpenter does not consolidate %v, so the protection has shown nothing", p.describeNodes())
	}
}

// Admission lets the dry run pass, and refuses the real successor. Its neighbours have moved by then.
func refusalShowsTooLate(p *pool) {
	p.deploy(4, append(p.neighbours(), p.workload("signer", 1).Deployment())...)
	u := p.adopt()
	p.setSurge(`{"readyTimeout": "90s"}`) // instead of 15 minutes
	p.deny("CREATE", "pods", "object.metadata.labels.app == 'signer' && !request.dryRun")
	p.request(&p.claims()[0])
	p.awaitEntry(history.Failure, "not verified")
	p.awaitRest()
	p.expectKept("signer", "a", "b", "c")
	if freeze := p.nodePool().Annotations[record.AnnotationNotRecovered]; freeze != "" || len(p.handedOver()) > 0 {
		p.t.Errorf("the freeze is %q, and %d pods are handed over", freeze, len(p.handedOver()))
	}
	p.release(u)
}

// A recommendation has outgrown every node, and the pool allows an instance type that tasuki has not seen.
func successorFitsNoNode(p *pool, when string) {
	p.deploy(2, p.workload("render", 1).Deployment(), p.workload("plain", 1).Deployment())
	p.Apply(p.t, kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "lab-small", "lab-medium"), kit.Require(corev1.LabelTopologyZone, kit.ZoneB)))
	u := p.adopt()
	p.setSurge(`{"readyTimeout": "90s"}`)
	p.recommend("500", "object.metadata.labels.app == 'render' && "+when)
	plan := u.Run("bin/tasuki plan -o json "+p.name, kit.NeedsPerson)
	if strings.Contains(plan, "cpu=500 instead of 100m") != (when == "true") {
		p.t.Errorf("the plan says:\n%s", plan)
	}
	p.request(&p.claims()[0])
	p.awaitEntry(history.Failure, "requests cpu=500")
	p.awaitRest()
	p.expectKept("render", "plain")
}

// The ReplicaSet of a pod that is handed over looks unavailable, so the Deployment ends it before that of a release that crashes.
func secondReleaseInAMove(p *pool) {
	w := p.workload("web", 1)
	w.Start = never
	web := w.Deployment()
	release := func(image string) {
		p.patch(web, `{"spec": {"template": {"metadata": {"annotations": {"image": %q}}}}}`, image)
	}
	p.deploy(1, p.workload("mail", 1).Deployment())
	p.startOnce(w, web)
	u := p.adopt()
	p.setSurge(`{"readyTimeout": "90s"}`)
	release("v2")
	p.await("the pod of v2", func() bool { return len(p.pods()) == 3 })
	p.request(&p.claims()[0])
	p.await("the hand-over", func() bool { return p.handedOver()["web"] != nil })
	time.Sleep(5 * time.Second) // the Deployment has to see that
	release("v3")
	p.awaitEntry(history.Failure, "new release")
	p.awaitRest()
	p.expectKept("web", "mail")
	status := u.Run("bin/tasuki status -o json " + p.name)
	for _, want := range []string{p.handedOver()["web"].Name, "rollout undo deployment/web --to-revision=1", `"needsPerson": true`, string(rotation.ForHalfEmpty)} {
		if !strings.Contains(status, want) {
			p.t.Errorf("the status lacks %q:\n%s", want, status)
		}
	}
}

// largeSingles gives the pool so many nodes, each with one pod.
func (p *pool) largeSingles(n int) {
	var all []client.Object
	for i := range n {
		w := p.workload(fmt.Sprint("app", i), 1)
		w.Milli = 1500
		all = append(all, w.Deployment())
	}
	p.deploy(n, all...)
}

func (p *pool) nodeKeptFor(why rotation.Purpose) (name string) {
	p.t.Helper()
	p.await("a node that is kept for "+string(why), func() bool {
		return p.countNodes(func(n corev1.Node) bool {
			if n.Annotations[record.AnnotationKeptFor] == string(why) && !n.Spec.Unschedulable {
				name = n.Name
			}
			return name != ""
		}) > 0
	})
	return name
}

func personKeepsAMarkedNode(p *pool) {
	guide, err := os.ReadFile(filepath.Join(programs.Root(), "docs/nodes/guide.md"))
	kit.Must(p.t, err)
	command := regexp.MustCompile(`kubectl annotate node NODE .*`).Find(guide)
	p.largeSingles(2)
	u := p.adopt()
	p.setSurge(`{"cooldownAfter": "20s"}`)
	p.beginChange()
	u.Run("bin/tasuki rotate nodepool " + p.name)
	kept := p.nodeKeptFor(rotation.ForTurn)
	u.Run(strings.Replace(string(command), "NODE", kept, 1))
	p.awaitEntry(history.Success, "")
	time.Sleep(40 * time.Second) // its turn would have come
	stays := func(n corev1.Node) bool { return n.Name == kept && isProtected(n) && !n.Spec.Unschedulable }
	if p.isRotating() || p.countNodes(stays) != 1 {
		p.t.Errorf("node %s is not kept: the pool has %v", kept, p.nodePool().Annotations)
	}
	u.Run("kubectl annotate node " + kept + " karpenter.sh/do-not-disrupt-")
	p.await("the rotation that only the annotation has held", p.isRotating)
}

// For an urgent image, a person removes the budget that has left drift to tasuki.
func driftIsAllowedAgain(p *pool) {
	p.largeSingles(2)
	pool := func(drifts bool) *karpv1.NodePool {
		return kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "lab-small"), kit.Require(corev1.LabelTopologyZone, kit.ZoneB),
			kit.WithImage("v2"), kit.WithBudget("100%", drifts))
	}
	u := p.adopt() // its cooldown of ten minutes keeps tasuki from the second node
	p.Apply(p.t, pool(false))
	p.beginChange()
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.nodeKeptFor(rotation.ForTurn)
	p.Apply(p.t, pool(true))
	p.awaitReplacement()
}

// The Deployment is deleted during its hand-over, and leaves its ReplicaSet behind. A Job runs on the same node.
func orphanAndJobInTheHistory(p *pool) {
	relay, build := p.workload("relay", 1), p.workload("build", 1)
	relay.Start = 20 * time.Second
	build.Change = func(pod *corev1.PodTemplateSpec) { pod.Labels[lab.EndlessLabel] = "true" }
	p.deploy(2, relay.Deployment(), build.Job())
	u := p.adopt()
	p.request(&p.claims()[0])
	p.await("the hand-over", func() bool { return len(p.handedOver()) == 1 })
	kit.Must(p.t, p.Client.Delete(p.t.Context(), relay.Deployment(), client.PropagationPolicy(metav1.DeletePropagationOrphan)))
	p.awaitReplacement()
	var entries []history.Entry
	isListed := kit.Wait(time.Minute, func() bool {
		kit.Must(p.t, json.Unmarshal([]byte(u.Run("bin/tasuki history -o json "+p.name)), &entries))
		isOfOrphan := func(g history.Gap) bool {
			return g.Name == "relay" && g.Duration != ""
		}
		return len(entries) == 1 && slices.ContainsFunc(entries[0].Gaps, isOfOrphan) && len(entries[0].EndedJobs) == 1
	})
	if text := u.Run("bin/tasuki history " + p.name); !isListed || !strings.Contains(text, p.name+"/build") {
		p.t.Errorf("the pods had the gaps %+v, and the history has %+v:\n%s", p.app("relay").Gaps(p.changed), entries, text)
	}
}
