package cases

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// No Job ends by itself here, so a wait that does not yield lasts for the limit of an hour (N-506, N-507).
func TestWaitsHarmNoNeighbour(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	c := startCluster(t, false, withGentleDrains, withTimedStops, func(o *kit.Options) {
		o.Lab.KarpenterEnv = map[string]string{"FEATURE_GATES": "StaticCapacity=true,TerminateFirstDrift=true"}
	})
	c.Apply(t, &storagev1.CSIDriver{ObjectMeta: metav1.ObjectMeta{Name: "disk.example.com"}, Spec: storagev1.CSIDriverSpec{AttachRequired: new(true)}})
	// Most of each case is a wait, so they run at once, however few cores the machine has.
	var all sync.WaitGroup
	for name, play := range map[string]func(*pool){
		"waits-volume-rotation": rotationBeginsAfterBackup,
		"waits-volume-drift":    driftEndsBackup,
		"waits-pipeline":        pipelineFailsEarly,
	} {
		all.Go(func() { t.Run(name, func(t *testing.T) { play(c.newPool(t, name)) }) })
	}
	all.Wait()
	// This case comes last, because Karpenter begins no drift in other pools while it lasts.
	t.Run("waits-slot", func(t *testing.T) { jobFreesTheOnlySlot(c.newPool(t, "waits-slot")) })
}

// longestWaitForJob has the two minutes, and the time until Karpenter asks again.
const longestWaitForJob = 3 * time.Minute

// plainGap is enough for a database to stop, to get its volume on another node, and to start.
const plainGap = time.Minute

func joining(label, value string) *corev1.Affinity {
	term := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{label: value}}}
	return &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}}
}

// deployBackup returns when a Job mounts the volume of a database, under the policy of tasuki init.
func (p *pool) deployBackup() (corev1.Pod, *kit.User) {
	wiki, backup := p.workload("wiki", 1), p.workload("backup", 1)
	wiki.Change = func(t *corev1.PodTemplateSpec) {
		// KWOK does not start such a pod, which leaves that to mountVolumes.
		missing := &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: "tasuki-never-starts-this-placeholder"}}
		t.Spec.Volumes = []corev1.Volume{{Name: "gate", VolumeSource: corev1.VolumeSource{ConfigMap: missing}}}
	}
	backup.Change = func(t *corev1.PodTemplateSpec) {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-wiki-0"}
		t.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
		t.Spec.Affinity = joining("app", "wiki")
		t.Labels[lab.EndlessLabel] = "true"
	}
	np := drawnNode{name: p.name}.nodePool()
	np.Spec.Template.Annotations = map[string]string{"volumes.kubernetes.io/controller-managed-attach-detach": "true"}
	p.Apply(p.t, kit.Namespace(p.name))
	p.Apply(p.t, wiki.Volume(0, kit.ZoneA)...)
	p.Apply(p.t, wiki.StatefulSet(), np)
	var driver sync.WaitGroup
	driver.Go(func() { p.mountVolumes(p.t.Context()) })
	p.t.Cleanup(driver.Wait)
	p.awaitPods(1)
	job := backup.Job()
	job.Spec.BackoffLimit = new(int32(0))
	p.Apply(p.t, job)
	p.awaitPods(2)
	return p.podOf("backup"), p.govern()
}

// mountVolumes plays the driver and the kubelet. Kubernetes itself decides to which node the volume may be attached. The next round repeats a
// request that fails.
func (p *pool) mountVolumes(ctx context.Context) {
	const started = `{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": %q}]}}`
	for ctx.Err() == nil {
		var attachments storagev1.VolumeAttachmentList
		var waiting corev1.PodList
		_ = p.Client.List(ctx, &attachments)
		_ = p.Client.List(ctx, &waiting, client.InNamespace(p.name), client.MatchingLabels{"app": "wiki"}, client.MatchingFields{"status.phase": "Pending"})
		for _, a := range attachments.Items {
			if *a.Spec.Source.PersistentVolumeName != p.name+"-data-wiki-0" {
				continue
			}
			if !a.Status.Attached {
				_ = p.Client.Status().Patch(ctx, &a, client.RawPatch(types.MergePatchType, []byte(`{"status": {"attached": true}}`)))
			}
			for _, pod := range waiting.Items {
				if pod.Spec.NodeName == a.Spec.NodeName {
					patch := fmt.Appendf(nil, started, time.Now().UTC().Format(time.RFC3339))
					_ = p.Client.Status().Patch(ctx, &pod, client.RawPatch(types.StrategicMergePatchType, patch))
				}
			}
		}
		time.Sleep(time.Second)
	}
}

// expectMoveWithin waits until a single replica is ready on a new node, and checks for how long it was down.
func (p *pool) expectMoveWithin(old corev1.Pod, limit time.Duration) {
	p.t.Helper()
	p.await("the eviction of "+old.Name, func() bool { return p.firstDeleted(&old) != nil })
	left := time.Now()
	isBack := func(pod corev1.Pod) bool {
		return pod.Labels["app"] == old.Labels["app"] && pod.Spec.NodeName != old.Spec.NodeName && lab.IsReady(&pod)
	}
	if !kit.Wait(limit, func() bool { return slices.ContainsFunc(p.pods(), isBack) }) {
		p.t.Fatalf("%s is still down after %s", old.Labels["app"], limit)
	}
	p.t.Logf("%s is down for %.0f s", old.Labels["app"], time.Since(left).Seconds())
}

// expectEndedJob checks that the history names a Job as ended, and none as prevented.
func (p *pool) expectEndedJob(u *kit.User, name string) {
	p.t.Helper()
	var history string
	p.await("the record of "+name, func() bool {
		history = u.Run("bin/tasuki history -o json " + p.name)
		_, ended, _ := strings.Cut(history, `"endedJobs"`)
		return strings.Contains(ended, name)
	})
	if strings.Contains(history, `"by": "wait"`) {
		p.t.Errorf("the history lists an ended Job as prevented:\n%s", history)
	}
}

func rotationBeginsAfterBackup(p *pool) {
	job, u := p.deployBackup()
	wiki := p.podOf("wiki")
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.await("a rotation that waits for the backup", func() bool {
		if p.firstDeleted(&wiki) != nil {
			p.t.Fatal("wiki has left while the backup mounts its volume")
		}
		return strings.Contains(u.Run("bin/tasuki explain nodepool "+p.name), "may finish first, because")
	})
	p.expectStatus(u, "a rotation begins after it")
	if !p.finishJob(job) || p.firstDeleted(&wiki) != nil {
		p.t.Fatal("the rotation has not waited for the backup")
	}
	p.expectMoveWithin(wiki, plainGap)
	p.awaitReplacement()
}

func driftEndsBackup(p *pool) {
	job, u := p.deployBackup()
	wiki := p.podOf("wiki")
	p.patch(&v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: p.name}}, `{"spec": {"moveInWindow": {"enabled": false, "overrideBudgets": null}}}`)
	p.drift("")
	p.expectMoveWithin(wiki, plainGap)
	p.expectEvictionWithin(job, time.Second)
	p.expectEndedJob(u, "backup")
}

// The Job of another team has nothing that the pipeline needs, so it goes on.
func pipelineFailsEarly(p *pool) {
	inPipeline := func(name string) *corev1.Pod {
		template := p.workload(name, 1).Template()
		pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		pod.Namespace, pod.Name, pod.Labels["pipeline"] = p.name, name, "41"
		pod.Spec.RestartPolicy, pod.Spec.Affinity = corev1.RestartPolicyNever, joining("pipeline", "41")
		return pod
	}
	p.Apply(p.t, kit.Namespace(p.name), inPipeline("test-database"), drawnNode{name: p.name}.nodePool())
	p.awaitPods(1)
	service, other := p.podOf("test-database"), p.startJob("report", 100)
	u := p.govern()
	p.drift("")
	p.awaitOnlyJobs(1)
	p.Apply(p.t, inPipeline("step-1"))
	began := time.Now()
	p.expectEvictionWithin(service, longestWaitForJob)
	if waited := time.Since(began); waited < 110*time.Second {
		p.t.Errorf("the service pod had only %s", waited)
	}
	p.expectEndedJob(u, "test-database")
	if events := u.Run("kubectl get events -n " + p.name + " --field-selector reason=JobIsInTheWay"); !strings.Contains(events, "step-1") {
		p.t.Errorf("no Event names the pod that has waited:\n%s", events)
	}
	if !p.finishJob(other) {
		p.t.Error("the drain has ended a Job that was in nobody's way")
	}
}

func jobFreesTheOnlySlot(p *pool) {
	static := kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "c-2x-amd64-linux"))
	static.Spec.Replicas, static.Spec.Limits = new(int64(1)), karpv1.Limits{"nodes": resource.MustParse("1")}
	p.Apply(p.t, kit.Namespace(p.name), p.workload("inference", 1).Deployment(), static)
	p.awaitPods(1)
	server, job, u := p.podOf("inference"), p.startJob("evaluate", 100), p.User(p.t)
	u.Init(p.name, kit.NeedsPerson, kit.PersonNeeded)
	u.ApplyPolicy()
	p.await("a working webhook", func() bool {
		return strings.Contains(u.Run("kubectl get rotationpolicy "+p.name+" -o json"), v1alpha1.ReasonWebhookReached)
	})
	p.drift("")
	p.expectMoveWithin(server, longestWaitForJob+plainGap)
	p.expectEvictionWithin(job, time.Second)
}
