package kit

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
)

// Workload describes pods and builds their owner. The pods have its name as their label "app".
type Workload struct {
	Namespace, Name string
	Pool            string // on which it runs; empty means the one that is named like the namespace
	Replicas        int

	Milli, Mebibytes int           // what a pod requests; 0 requests nothing
	Start            time.Duration // until a pod is Ready; 0 means PodReadyDelay of the lab

	Change func(*corev1.PodTemplateSpec) // may be nil
}

// Namespace returns a namespace.
func Namespace(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
}

func (w Workload) meta() metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: w.Namespace, Name: w.Name}
}

func (w Workload) replicas() *int32 { return new(int32(w.Replicas)) }

// Selector selects the pods.
func (w Workload) Selector() *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": w.Name}}
}

// Template returns the template of the pods.
func (w Workload) Template() corev1.PodTemplateSpec {
	requests := corev1.ResourceList{}
	if w.Milli > 0 {
		requests[corev1.ResourceCPU] = *resource.NewMilliQuantity(int64(w.Milli), resource.DecimalSI)
	}
	if w.Mebibytes > 0 {
		requests[corev1.ResourceMemory] = *resource.NewQuantity(int64(w.Mebibytes)<<20, resource.BinarySI)
	}
	t := corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": w.Name, lab.SlowLabel: "true"}, Annotations: map[string]string{}},
		Spec: corev1.PodSpec{
			NodeSelector: map[string]string{karpv1.NodePoolLabelKey: cmp.Or(w.Pool, w.Namespace)},
			Containers:   []corev1.Container{{Name: "c", Image: "pause", Resources: corev1.ResourceRequirements{Requests: requests}}},
		},
	}
	if w.Start > 0 {
		t.Annotations[lab.StartAnnotation] = strconv.Itoa(int(w.Start.Seconds()))
	}
	if w.Change != nil {
		w.Change(&t)
	}
	return t
}

// Deployment returns the workload as a Deployment.
func (w Workload) Deployment() *appsv1.Deployment {
	return &appsv1.Deployment{ObjectMeta: w.meta(), Spec: appsv1.DeploymentSpec{Replicas: w.replicas(), Selector: w.Selector(), Template: w.Template()}}
}

// ReplicaSet returns the workload as a ReplicaSet.
func (w Workload) ReplicaSet() *appsv1.ReplicaSet {
	return &appsv1.ReplicaSet{ObjectMeta: w.meta(), Spec: appsv1.ReplicaSetSpec{Replicas: w.replicas(), Selector: w.Selector(), Template: w.Template()}}
}

// Operator returns a ReplicationController. Like an operator, it owns its pods directly, and tasuki may not read it.
func (w Workload) Operator() *corev1.ReplicationController {
	return &corev1.ReplicationController{ObjectMeta: w.meta(), Spec: corev1.ReplicationControllerSpec{Replicas: w.replicas(), Template: new(w.Template())}}
}

// DaemonSet returns the workload as a DaemonSet.
func (w Workload) DaemonSet() *appsv1.DaemonSet {
	return &appsv1.DaemonSet{ObjectMeta: w.meta(), Spec: appsv1.DaemonSetSpec{Selector: w.Selector(), Template: w.Template()}}
}

// Job returns the workload as a Job. In a lab, its pod ends as soon as it has started.
func (w Workload) Job() *batchv1.Job {
	job := &batchv1.Job{ObjectMeta: w.meta(), Spec: batchv1.JobSpec{Template: w.Template()}}
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	return job
}

// StatefulSet returns the workload as a StatefulSet. Each replica needs its Volume.
func (w Workload) StatefulSet() *appsv1.StatefulSet {
	return &appsv1.StatefulSet{ObjectMeta: w.meta(), Spec: appsv1.StatefulSetSpec{
		Replicas: w.replicas(), Selector: w.Selector(), Template: w.Template(),
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: claimSpec()}},
	}}
}

func claimSpec() corev1.PersistentVolumeClaimSpec {
	return corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: new(""),
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
	}
}

// Volume returns the disk of one replica of the StatefulSet, and then its claim.
func (w Workload) Volume(replica int, zone string) []client.Object {
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: fmt.Sprintf("data-%s-%d", w.Name, replica)}, Spec: claimSpec()}
	claim.Spec.VolumeName = w.Namespace + "-" + claim.Name
	return []client.Object{&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: claim.Spec.VolumeName}, Spec: corev1.PersistentVolumeSpec{
		AccessModes: claim.Spec.AccessModes, Capacity: claim.Spec.Resources.Requests, ClaimRef: &corev1.ObjectReference{Namespace: w.Namespace, Name: claim.Name},
		PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "disk.example.com", VolumeHandle: claim.Spec.VolumeName}},
		NodeAffinity:           &corev1.VolumeNodeAffinity{Required: InZones(zone)},
	}}, claim}
}

// Budget returns a PodDisruptionBudget for the pods.
func (w Workload) Budget(maxUnavailable int) *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{ObjectMeta: w.meta(), Spec: policyv1.PodDisruptionBudgetSpec{Selector: w.Selector(), MaxUnavailable: new(intstr.FromInt(maxUnavailable))}}
}

// ClosedBudget returns the PodDisruptionBudget with which charts and operators protect a single replica. It allows no eviction.
func (w Workload) ClosedBudget() *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{ObjectMeta: w.meta(), Spec: policyv1.PodDisruptionBudgetSpec{Selector: w.Selector(), MinAvailable: new(intstr.FromInt(1))}}
}

// InZones selects the nodes of some zones.
func InZones(zones ...string) *corev1.NodeSelector {
	return &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{
		{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: zones},
	}}}}
}
