package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/charts"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// Six pods fill a node. A budget lets one of them be away at a time, and each takes 12 s to become Ready. The rotation
// needs one NodeClaim, and never more than one pod is away.
func TestFullNodeIsReplacedByOneNode(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := newPool(t, useSharedCluster(t), "full")
	web := p.deploy("web", 6, cpuAnd("600m", corev1.ResourceMemory, "256Mi"), slow)
	p.createBudget(web, 1)
	p.waitSettled(1, 6)

	began := p.applyPolicy()
	p.waitRotated()
	p.waitSettled(1, 6)

	p.checkRotated(1)
	p.checkOneSuccess()
	if fewest := p.fewestReady(began); fewest < 5 {
		t.Errorf("at one time only %d of 6 pods were Ready", fewest)
	}
	if paths := p.valuesOf(p.name, surgePath); !slices.Equal(paths, []string{"provisioned"}) {
		t.Errorf("surge path %v, want provisioned", paths)
	}
	if note := p.waitEvent("RotationStarted"); !strings.Contains(note, p.initialClaims[0]) {
		t.Errorf("RotationStarted does not name NodeClaim %s: %s", p.initialClaims[0], note)
	}
	if note := p.waitEvent("RotationCompleted"); !strings.Contains(note, "mode surge") || !strings.Contains(note, "surgePath provisioned") {
		t.Errorf("RotationCompleted does not tell the mode and the surge path: %s", note)
	}
}

// Another node of the pool has room for all pods of the candidate: the rotation launches nothing.
func TestSpareRoomIsUsed(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := newPool(t, useSharedCluster(t), "spare")
	p.deploy("stays", 2, cpu("1"))
	p.waitSettled(1, 2)
	leaves := p.deploy("leaves", 1, cpu("3"))
	p.waitSettled(2, 3)
	p.scale(leaves, 0)
	p.waitSettled(2, 2)

	p.requestRotations(p.claimNames()[0])
	p.applyPolicy(withoutDueNodes)
	p.waitRotated()
	p.waitSettled(1, 2)

	p.checkRotated(0)
	p.checkOneSuccess()
	if note := p.waitEvent("RotationCompleted"); !strings.Contains(note, "surgePath absorbed") {
		t.Errorf("RotationCompleted does not tell the surge path: %s", note)
	}
}

// The API server accepts an extended resource only with limits equal to the requests, and only a GPU node has it.
func TestNodeWithGPUIsReplaced(t *testing.T) {
	tier.Declare(t, tier.CI)
	const gpu corev1.ResourceName = "nvidia.com/gpu"
	p := newPool(t, useSharedCluster(t), "gpu", withRequirement(corev1.LabelInstanceTypeStable, fourCPUs, fourCPUsWithGPU))
	p.deploy("train", 1, cpuAnd("1", gpu, "1"), withLimits)
	p.waitSettled(1, 1)

	p.applyPolicy()
	p.waitRotated()
	p.waitSettled(1, 1)

	p.checkRotated(1)
	for _, placeholder := range p.placeholders() {
		r := placeholder.Spec.Containers[0].Resources
		if request, limit := r.Requests[gpu], r.Limits[gpu]; request.Value() != 1 || limit.Value() != 1 {
			t.Errorf("the placeholder requests %v with limits %v: want one %s in both", r.Requests, r.Limits, gpu)
		}
	}
	if got := p.listNodes()[0].Labels[corev1.LabelInstanceTypeStable]; got != fourCPUsWithGPU {
		t.Errorf("the surge node is a %s, want a %s", got, fourCPUsWithGPU)
	}
}

// Pods that do not have to move are on the candidate: the placeholder requests only what the others need (N-41).
func TestPlaceholderCountsOnlyPodsThatMove(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := newPool(t, useSharedCluster(t), "moving")
	p.deploy("web", 2, cpuAnd("500m", corev1.ResourceMemory, "64Mi"))
	p.waitSettled(1, 2)
	node := p.listNodes()[0]

	agents := p.podTemplate(cpu("300m"), notWorkload, func(pod *corev1.PodTemplateSpec) {
		pod.Labels["app"] = p.name + "-agent"
		pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	})
	daemons := &appsv1.DaemonSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: workloads, Name: p.name + "-agent"},
		Spec:       appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: agents.Labels}, Template: agents},
	}
	p.create(daemons)
	job := &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Namespace: workloads, Name: p.name + "-job"},
		Spec: batchv1.JobSpec{Template: p.podTemplate(cpu("100m"), notWorkload, func(pod *corev1.PodTemplateSpec) {
			pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		})},
	}
	p.create(job)
	single := []*corev1.Pod{
		p.createPod("mirror", "200m", func(pod *corev1.Pod) {
			pod.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "0123456789abcdef"}
			pod.Spec.NodeName = node.Name
		}),
		p.createPod("static", "250m", func(pod *corev1.Pod) {
			pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}}
			pod.Spec.NodeName = node.Name
		}),
		p.createPod("pinned", "400m", func(pod *corev1.Pod) {
			pod.Spec.NodeSelector[corev1.LabelHostname] = node.Labels[corev1.LabelHostname]
		}),
	}
	p.waitFor("the pods that do not have to move", func() string {
		for _, pod := range single {
			if !p.exists(pod) || !lab.IsReady(pod) || pod.Spec.NodeName != node.Name {
				return fmt.Sprintf("%s is %s on %q", pod.Name, pod.Status.Phase, pod.Spec.NodeName)
			}
		}
		if !p.exists(daemons) || !p.exists(job) || daemons.Status.NumberReady != 1 || job.Status.Succeeded != 1 {
			return "the DaemonSet is not ready, or the Job is not done"
		}
		return ""
	})

	p.applyPolicy()
	p.waitRotated()

	p.checkRotated(1)
	p.checkPlaceholders(1)
	var got []map[string]string
	for _, pod := range p.allPlaceholders() {
		got = append(got, quantities(pod.Spec.Containers[0].Resources.Requests))
	}
	if diff := cmp.Diff(slices.Repeat([]map[string]string{{"cpu": "500m", "memory": "64Mi"}}, 2*len(p.placeholders())), got); diff != "" {
		t.Errorf("requests of the placeholders (-want +got):\n%s", diff)
	}
}

// The volumes of two pods are in zone A. The pool may also launch in zone B, but there the pods could not start.
func TestSurgeIsInTheZoneOfTheVolumes(t *testing.T) {
	tier.Declare(t, tier.CI)
	p := newPool(t, useSharedCluster(t), "volumes", withRequirement(corev1.LabelTopologyZone, zoneA, zoneB))
	const replicas = 2
	app, size := p.name+"-db", corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	for i := range replicas {
		p.create(&corev1.PersistentVolume{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("%s-%d", app, i)},
			Spec: corev1.PersistentVolumeSpec{
				Capacity:                      size,
				AccessModes:                   []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
				PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimRetain,
				PersistentVolumeSource:        corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: "/data"}},
				ClaimRef:                      &corev1.ObjectReference{Namespace: workloads, Name: fmt.Sprintf("data-%s-%d", app, i)},
				NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
					MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{zoneA}}},
				}}}},
			},
		})
	}
	p.create(&appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: workloads, Name: app},
		Spec: appsv1.StatefulSetSpec{
			Replicas: new(int32(replicas)), Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}},
			Template: p.podTemplate(cpu("1"), func(pod *corev1.PodTemplateSpec) {
				pod.Labels["app"] = app
				pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}
			}),
			PersistentVolumeClaimRetentionPolicy: &appsv1.StatefulSetPersistentVolumeClaimRetentionPolicy{WhenDeleted: appsv1.DeletePersistentVolumeClaimRetentionPolicyType},
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{
				ObjectMeta: metav1.ObjectMeta{Name: "data"},
				Spec: corev1.PersistentVolumeClaimSpec{
					StorageClassName: new(""), AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
					Resources: corev1.VolumeResourceRequirements{Requests: size},
				},
			}},
		},
	})
	p.waitSettled(1, replicas)

	p.applyPolicy()
	p.waitRotated()
	p.waitSettled(1, replicas)

	p.checkRotated(1)
	if zone := p.listNodes()[0].Labels[corev1.LabelTopologyZone]; zone != zoneA {
		t.Errorf("the surge node is in %s, want %s", zone, zoneA)
	}
}

// An operator has put something on the candidate's Node. That does not stop a rotation (N-23), and a rollback takes back
// only what the rotation has put there (N-51).
func TestMarksOfAnOperator(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	for name, tt := range map[string]struct {
		cordoned    bool
		annotations map[string]any
		overwritten []string // values of do-not-disrupt over time
	}{
		"unmarked":    {false, nil, []string{"true"}},
		"cordoned":    {true, nil, []string{"true"}},
		"unprotected": {false, map[string]any{doNotDisrupt: "false"}, []string{"false", "true"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := useSharedCluster(t)
			for _, rollBack := range []bool{false, true} {
				poolName := fmt.Sprintf("%s-%t", name, rollBack)
				p, claim, node := newPoolWithPod(t, c, poolName, withNodeClass(t, c, poolName))
				if tt.cordoned {
					p.cordonNode(node)
				}
				if tt.annotations != nil {
					p.annotate(p.getNode(node), tt.annotations)
				}
				if !rollBack {
					p.applyPolicy()
					p.waitRotated()
					p.waitSettled(1, 1)
					p.checkRotated(1)
				} else {
					delayNewNodes(t, c, poolName, never)
					began := p.applyPolicy(withReadyTimeout(surgeTimeout))
					p.waitRolledBack(claim)
					if note := p.waitEvent("RotationFailed"); !strings.Contains(note, "is not scheduled") {
						t.Errorf("RotationFailed does not say that the placeholder was not scheduled: %s", note)
					}
					p.checkRolledBack(began)
					own := map[string]string{}
					for key, value := range tt.annotations {
						own[key] = value.(string)
					}
					p.checkNode(p.getNode(node), tt.cordoned, own)
				}
				if diff := cmp.Diff(tt.overwritten, p.valuesOf(node, doNotDisrupt)); diff != "" {
					t.Errorf("%s over time (-want +got):\n%s", doNotDisrupt, diff)
				}
				if ours := len(p.valuesOf(node, cordonedByUs)) > 0; ours == tt.cordoned {
					t.Errorf("tasuki claims the cordon as its own: %t", ours)
				}
				if len(p.valuesOf(node, protectedByUs)) != 1 {
					t.Error("tasuki has not marked its own protection")
				}
			}
		})
	}
}

// surgeTimeout is enough for Karpenter to launch a surge, which then does not register.
const surgeTimeout = 20 * time.Second

// An operator protects the node that is due first. The rotation takes the other one and leaves the protected one alone.
func TestNodeProtectedByAnOperatorIsLeftAlone(t *testing.T) {
	tier.Declare(t, tier.Long)
	p := newPool(t, useSharedCluster(t), "protected")
	p.deploy("first", 1, cpu("3"))
	p.waitSettled(1, 1)
	protected := p.listNodes()[0].Name
	p.deploy("second", 1, cpu("3"))
	p.waitSettled(2, 2)
	p.annotate(p.getNode(protected), map[string]any{doNotDisrupt: "true"})

	p.applyPolicy()
	p.waitRotated()
	p.waitSettled(2, 2)

	if p.claimExists(p.initialClaims[1]) || len(p.claimNames()) != 3 {
		t.Errorf("NodeClaims ever %v: want only %s to be replaced", p.claimNames(), p.initialClaims[1])
	}
	p.checkNode(p.getNode(protected), false, map[string]string{doNotDisrupt: "true"})
	for _, annotation := range []string{surgeFor, cordonedByUs, protectedByUs} {
		if values := p.valuesOf(protected, annotation); len(values) > 0 {
			t.Errorf("the protected Node once had %s=%v", annotation, values)
		}
	}
	if states := p.valuesOf(p.initialClaims[0], claimState); len(states) > 0 {
		t.Errorf("the protected NodeClaim was %v", states)
	}
	p.checkNoPlaceholder()
	p.checkLab()
}

// Two pools have a node that is due. They rotate at the same time (N-36).
func TestTwoPoolsRotateAtTheSameTime(t *testing.T) {
	tier.Declare(t, tier.Long)
	c := useSharedCluster(t)
	var pools []*pool
	for _, name := range []string{"pair-a", "pair-b"} {
		p := newPool(t, c, name)
		p.createBudget(p.deploy("web", 2, cpu("1"), slow), 1)
		pools = append(pools, p)
	}
	for _, p := range pools {
		p.waitSettled(1, 2)
	}
	for _, p := range pools {
		p.applyPolicy()
	}
	var all []pastRotation
	for _, p := range pools {
		all = append(all, p.waitRotations(1)[0])
		p.waitSettled(1, 2)
		p.checkRotated(1)
	}
	if all[0].to < all[1].from || all[1].to < all[0].from {
		t.Errorf("one pool waited for the other: %+v", all)
	}
}

// After a rotation the metrics say what has happened. When the policy is deleted, gauges go and counters stay (N-123).
func TestMetricsOfARotation(t *testing.T) {
	tier.Declare(t, tier.CI)
	p, _, _ := newPoolWithPod(t, useSharedCluster(t), "metrics")
	began := p.applyPolicy()
	p.waitRotated()
	took := time.Since(began)
	p.waitSettled(1, 1)
	p.checkRotated(1)

	counters := map[string]float64{
		`completed_total{outcome="success"}`: 1, `completed_total{outcome="failure"}`: 0, `completed_total{outcome="expired"}`: 0, `completed_total{outcome="notRecovered"}`: 0,
		"forceful_fallback_total": 0, "window_missed_total": 0, "nodes_expired_total": 0,
		`duration_seconds_count{phase="surge_wait"}`: 1, `duration_seconds_count{phase="drain"}`: 1,
	}
	all := map[string]float64{
		"candidates": 1, "in_backoff": 0, "in_progress": 0, // the new node is due, too, but the pool rests
		"window_active": 1, "policy_conflict": 0, "drain_stuck": 0, "drifted_nodes_kept": 0, "freeze_until_timestamp": 0,
		"age_threshold_seconds": 1, "window_period_seconds": 60,
		"t_rot_bound_seconds": (5 + 10 + 2) * 60, // readyTimeout, terminationGracePeriod, buffer
		"rotation_chances":    102,               // (2h - 17m - 1s) / 1m
		"throughput_capacity": 1, "short_lead_nodes": 0, "retry_count": 0, "workloads_not_recovered": 0, "hook_wait_seconds": 0,
		"protected_nodes": 0,
	}
	maps.Copy(all, counters)
	p.waitFor("an estimate from the rotation, and the deadline of the new node", func() string {
		now := p.samples(p.metrics)
		estimate, deadline := now["t_rot_estimate_seconds"], now["next_deadline_timestamp"]
		all["t_rot_estimate_seconds"], all["next_deadline_timestamp"] = estimate, deadline
		if estimate > took.Seconds()+1 || deadline < float64(time.Now().Unix()) {
			return fmt.Sprintf("estimate %v after a rotation of %s, deadline %v", estimate, took, deadline)
		}
		return ""
	})
	all[oldestAge] = time.Since(began).Seconds() + 15
	p.checkAllMetrics(all)
	samples := p.samples(p.metrics)
	for _, phase := range []string{"surge_wait", "drain"} {
		if sum := samples[`duration_seconds_sum{phase="`+phase+`"}`]; sum < 0 || sum > took.Seconds() {
			t.Errorf("%s took %vs of a rotation that took %s", phase, sum, took)
		}
		for _, le := range []string{"1", "86400", "+Inf"} {
			if _, exists := samples[fmt.Sprintf("duration_seconds_bucket{phase=%q,le=%q}", phase, le)]; !exists {
				t.Errorf("duration_seconds of %s has no bucket up to %s", phase, le)
			}
		}
	}

	p.deletePolicy()
	p.checkAllMetrics(counters)
}

// oldestAge grows while a test waits, so checkAllMetrics takes it as an upper limit.
const oldestAge = "oldest_node_age_seconds"

// checkAllMetrics waits until these are all samples about the pool but the sums and buckets of durations.
func (p *pool) checkAllMetrics(want map[string]float64) {
	p.t.Helper()
	p.waitWithin(15*time.Second, "metrics of NodePool "+p.name, func() string {
		got := p.samples(p.metrics)
		if age := got[oldestAge]; 0 < age && age <= want[oldestAge] {
			got[oldestAge] = want[oldestAge]
		}
		maps.DeleteFunc(got, func(name string, _ float64) bool {
			ofRecord := []string{"gap", "lost_majorities_total", "ended_jobs_total", "finished_jobs_total", "turns_total"} // no rotation counts these
			isOfRecord := slices.ContainsFunc(ofRecord, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
			return isOfRecord || strings.HasPrefix(name, "duration_seconds_sum") || strings.HasPrefix(name, "duration_seconds_bucket")
		})
		return cmp.Diff(want, got)
	})
}

// The API server accepts all objects that Helm renders and admits the pods of the Deployment. A controller with the
// arguments of that Deployment and the rights of its ServiceAccount rotates a node.
func TestChartRenderedByHelm(t *testing.T) {
	tier.Declare(t, tier.Long)
	c := useExclusiveCluster(t)
	manifest, err := charts.Tool("../..", "helm", "template", "tasuki", "charts/tasuki", "-n", lab.ControllerNamespace, "--include-crds",
		"--set", "namespace.create=true,networkPolicy.enabled=true,metrics.dashboards.enabled=true",
		"--set", "controller.nodeSelector.e2e=nowhere") // its pods stay unscheduled
	if err != nil {
		t.Fatal(err)
	}
	p := newPool(t, c, "chart")
	in := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: lab.ControllerNamespace, Name: name}
	}
	deployment := &appsv1.Deployment{ObjectMeta: in("tasuki-controller")}
	p.created = append(p.created, deployment, &networkingv1.NetworkPolicy{ObjectMeta: in("tasuki-controller")},
		&corev1.ConfigMap{ObjectMeta: in("tasuki-controller-dashboard")})
	if err := c.lab.Apply(ctx, []byte(manifest)); err != nil {
		t.Fatal(err)
	}
	if !p.exists(deployment) {
		t.Fatal("the chart has no Deployment")
	}
	p.waitFor("two pods of the Deployment", func() string {
		var pods corev1.PodList
		p.list(&pods, client.InNamespace(lab.ControllerNamespace), client.MatchingLabels(deployment.Spec.Selector.MatchLabels))
		if len(pods.Items) != 2 {
			return fmt.Sprintf("there are %d", len(pods.Items))
		}
		return ""
	})
	c.startController(t, "", slices.DeleteFunc(deployment.Spec.Template.Spec.Containers[0].Args, func(arg string) bool {
		return strings.Contains(arg, "-bind-address=") // every process of a lab needs ports of its own
	})...)
	p.deploy("web", 1, cpu("1"))
	p.waitSettled(1, 1)

	p.applyPolicy()
	p.waitRotated()
	p.waitSettled(1, 1)

	p.checkRotated(1)
	p.waitEvent("RotationCompleted")
}
