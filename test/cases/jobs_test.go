package cases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// The policy is that of tasuki init, and no Job has an annotation (N-500 to N-503). The instance types are KWOK's own, so a notice has two minutes.
// In CI, test/real lets a Job finish in a drift and in a rotation.
func TestJobsFinish(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	c := startCluster(t, false, withGentleDrains, withTimedStops, func(o *kit.Options) { o.Lab.KarpenterVersion = *karpenterVersion })
	for name, play := range map[string]func(*pool){
		"jobs-drift":       jobOutlastsDrift,
		"jobs-rotation":    jobsOutlastRotations,
		"jobs-notice":      noticeEndsJob,
		"jobs-late-notice": noticeEndsWaitForJob,
		"jobs-person":      personEndsWaitForJob,
		"jobs-overlap":     overlappingJobsKeepNoNode,
		"jobs-empty":       longJobKeepsNoEmptyNode,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(c.newPool(t, name))
		})
	}
}

// Karpenter counts a node that is being deleted towards limits.nodes, so the evicted pods would wait for as long as the Job runs (N-501).
func TestJobKeepsNoPodWithoutANode(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := startCluster(t, false, withGentleDrains, withTimedStops, func(o *kit.Options) {
		o.Lab.KarpenterEnv = map[string]string{"FEATURE_GATES": "StaticCapacity=true"}
	}).newPool(t, "jobs-static")
	static := kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "c-2x-amd64-linux"))
	static.Spec.Replicas, static.Spec.Limits = new(int64(1)), karpv1.Limits{"nodes": resource.MustParse("1")}
	p.Apply(t, kit.Namespace(p.name), p.workload("web", 1).Deployment(), static)
	p.awaitPods(1)
	web, job, u := p.podOf("web"), p.startJob("report", 100), p.User(t)
	u.Init(p.name, kit.NeedsPerson, kit.PersonNeeded)
	u.ApplyPolicy()
	p.await("a working webhook", func() bool {
		return strings.Contains(u.Run("kubectl get rotationpolicy "+p.name+" -o json"), v1alpha1.ReasonWebhookReached)
	})
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.expectEvictionWithin(job, time.Minute)
	p.await("web on a new node", func() bool {
		return slices.ContainsFunc(p.pods(), func(pod corev1.Pod) bool {
			return pod.Labels["app"] == "web" && pod.Spec.NodeName != web.Spec.NodeName && lab.IsReady(&pod)
		})
	})
}

// namesReasons reports whether the Karpenter of the lab says why it drains a node.
func namesReasons() bool {
	return *karpenterVersion == "" || version.MustParseGeneric(*karpenterVersion).AtLeast(version.MajorMinor(1, 2))
}

// startJob returns the pod of a Job that runs until finishJob.
func (p *pool) startJob(name string, milli int) corev1.Pod {
	w := p.workload(name, 1)
	w.Milli, w.Start = milli, time.Second
	job := w.Job()
	job.Spec.BackoffLimit = new(int32(0))
	job.Spec.Template.Labels[lab.EndlessLabel] = "true"
	p.Apply(p.t, job)
	var started corev1.Pod
	p.await("the start of "+name, func() bool {
		all := p.pods()
		i := slices.IndexFunc(all, func(pod corev1.Pod) bool { return pod.Labels["app"] == name && lab.IsReady(&pod) })
		if i >= 0 {
			started = all[i]
		}
		return i >= 0
	})
	return started
}

// finishJob reports whether the pod has run until now.
func (p *pool) finishJob(pod corev1.Pod) bool {
	if p.firstDeleted(&pod) != nil {
		return false
	}
	done := client.RawPatch(types.StrategicMergePatchType, []byte(`{"status": {"phase": "Succeeded", "conditions": [{"type": "Ready", "status": "False"}]}}`))
	return p.Client.Status().Patch(p.t.Context(), &pod, done) == nil
}

// deployJob returns when a Job and a single replica run on one node, under the policy of tasuki init.
func (p *pool) deployJob(n drawnNode) (corev1.Pod, *kit.User) {
	n.name = p.name
	p.Apply(p.t, kit.Namespace(p.name), p.workload("web", 1).Deployment(), n.nodePool())
	p.awaitPods(1)
	job := p.startJob("report", 100)
	return job, p.govern()
}

// awaitOnlyJobs returns when each old node is being deleted, and waits for nothing but its Jobs.
func (p *pool) awaitOnlyJobs(nodes int) {
	p.t.Helper()
	p.await("drains that wait only for Jobs", func() bool {
		old := p.oldClaims()
		return len(old) == nodes && !slices.ContainsFunc(old, func(c karpv1.NodeClaim) bool { return c.Annotations[record.AnnotationOnlyJobsUntil] == "" })
	})
}

// expectEvictionWithin allows for Karpenter, which asks every ten seconds.
func (p *pool) expectEvictionWithin(job corev1.Pod, limit time.Duration) {
	p.t.Helper()
	began := time.Now()
	if !kit.Wait(limit, func() bool { return p.firstDeleted(&job) != nil }) {
		p.t.Fatalf("%s still runs after %s", job.Name, limit)
	}
	p.t.Logf("%s is evicted after %.0f s", job.Name, time.Since(began).Seconds())
}

func jobOutlastsDrift(p *pool) {
	job, u := p.deployJob(drawnNode{})
	p.drift("")
	if !namesReasons() {
		p.expectEvictionWithin(job, 2*time.Minute)
		return
	}
	p.awaitOnlyJobs(1)
	p.expectStatus(u, "Job "+p.name+"/report")
	if !p.finishJob(job) {
		p.t.Fatal("the drift has ended the Job")
	}
	p.awaitReplacement()
	p.expectFewest(map[string]int{"web": 1})
	p.await("the record of the Job", func() bool { return strings.Contains(u.Run("bin/tasuki history -o json "+p.name), `"by": "wait"`) })
}

// The policy replaces one node at a time, and each node has a Job.
func jobsOutlastRotations(p *pool) {
	first, u := p.deployJob(drawnNode{})
	second := p.startJob("large", 1800)
	p.beginChange()
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.awaitOnlyJobs(2)
	p.await("the end of both rotations", func() bool { return len(record.ActiveClaims(p.nodePool().Annotations)) == 0 })
	// Karpenter asks again, now without the cordon of the rotation.
	time.Sleep(12 * time.Second)
	if !p.finishJob(first) || !p.finishJob(second) {
		p.t.Fatal("a rotation has ended a Job")
	}
	p.awaitReplacement()
	p.expectFewest(map[string]int{"web": 1})
}

// Karpenter answers a notice with the deletion of the NodeClaim.
func noticeEndsJob(p *pool) {
	job, _ := p.deployJob(drawnNode{hasNotice: true})
	kit.Must(p.t, p.Client.Delete(p.t.Context(), &p.claims()[0]))
	// The Job stays beside the single replica until that one has its successor (N-338).
	p.expectEvictionWithin(job, spotNotice-30*time.Second)
}

// beginWaitForJob uses a rotation, because every Karpenter waits in that.
func (p *pool) beginWaitForJob(n drawnNode) (corev1.Pod, *kit.User) {
	job, u := p.deployJob(n)
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.awaitOnlyJobs(1)
	p.await("the end of the rotation", func() bool { return len(record.ActiveClaims(p.nodePool().Annotations)) == 0 })
	return job, u
}

func noticeEndsWaitForJob(p *pool) {
	job, _ := p.beginWaitForJob(drawnNode{hasNotice: true})
	claim := p.oldClaims()[0]
	p.Apply(p.t, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: claim.Name + ".notice"},
		InvolvedObject: corev1.ObjectReference{Kind: "NodeClaim", Name: claim.Name}, Reason: "SpotInterrupted", FirstTimestamp: metav1.Now(),
	})
	p.expectEvictionWithin(job, 30*time.Second)
}

func personEndsWaitForJob(p *pool) {
	job, u := p.beginWaitForJob(drawnNode{})
	u.Run("kubectl drain --ignore-daemonsets --timeout 30s " + job.Spec.NodeName)
	p.expectEvictionWithin(job, time.Second)
}

// deployConsolidating returns when a pool with Karpenter's consolidation has two nodes, and the pods of both fit on one.
func (p *pool) deployConsolidating(limit string) (onFirst, onSecond corev1.Pod) {
	np := drawnNode{name: p.name}.nodePool()
	p.Apply(p.t, kit.Namespace(p.name), np)
	onFirst = p.startJob("first", 100)
	fillers := []corev1.Pod{p.startJob("filler-1", 1750), p.startJob("filler-2", 1700)}
	onSecond = p.startJob("second", 200)
	p.govern()
	p.patch(&v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: p.name}}, `{"spec": {"finishJobs": {"limit": %q}}}`, limit)
	p.patch(np, `{"spec": {"disruption": {"consolidationPolicy": "WhenEmptyOrUnderutilized", "consolidateAfter": "0s"}}}`)
	p.await("marks on two nodes", func() bool { return p.countNodes(isProtected) == 2 })
	for _, filler := range fillers {
		p.finishJob(filler)
	}
	return onFirst, onSecond
}

// Each Job runs for 40 seconds, and the scheduler spreads them, so both nodes always have one.
func overlappingJobsKeepNoNode(p *pool) {
	first, second := p.deployConsolidating("90s")
	running, ended := []corev1.Pod{first, second}, 0
	for i := 0; len(p.oldClaims()) == 2; i++ {
		if time.Since(p.changed) > 6*time.Minute {
			p.t.Fatal("the Jobs keep both nodes")
		}
		running = append(running, p.startJob(fmt.Sprint("run-", i), 100))
		time.Sleep(8 * time.Second)
		if len(running) > 4 {
			if !p.finishJob(running[0]) {
				ended++
			}
			running = running[1:]
		}
	}
	for _, pod := range running {
		if !p.finishJob(pod) {
			ended++
		}
	}
	p.t.Logf("one node has gone after %.0f s, and has ended %d Jobs", time.Since(p.changed).Seconds(), ended)
	if ended > 0 && namesReasons() {
		p.t.Error("want none")
	}
}

// The budget allows one node at a time. A node that waited for its Job would keep the other one when that is empty.
func longJobKeepsNoEmptyNode(p *pool) {
	first, second := p.deployConsolidating("1h")
	// Without the marks, Karpenter would have chosen a node by now.
	time.Sleep(35 * time.Second)
	if !p.finishJob(second) {
		p.t.Fatal("consolidation has ended the second Job")
	}
	p.await("the end of the empty node", func() bool { return len(p.claims()) == 1 })
	if p.firstDeleted(&first) != nil {
		p.t.Fatal("consolidation has ended the first Job")
	}
	kit.Must(p.t, p.Client.Delete(p.t.Context(), &v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: p.name}}))
	hasTrace := func(n corev1.Node) bool { return isProtected(n) || n.Annotations[record.AnnotationJobsMarkEnds] != "" }
	p.await("the end of all marks", func() bool { return p.countNodes(hasTrace) == 0 })
}
