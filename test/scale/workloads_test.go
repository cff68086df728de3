package scale

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	replicas   = 10
	namespaces = 50
	everywhere = "everywhere" // the Deployment with a pod on each node
)

// createWorkloads gives each node one pod of the Deployment everywhere, and fills it up with Deployments of ten replicas. Every second of these
// has a budget. They go directly into etcd: the API server would need two writes for each running pod, and a quarter of an hour in all.
func createWorkloads(ctx context.Context, c client.Client, etcdURL string, s clusterSize) error {
	for i := range namespaces {
		if err := c.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespaceOf(i)}}); err != nil {
			return err
		}
	}
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{etcdURL}})
	if err != nil {
		return err
	}
	defer etcd.Close()
	random := rand.New(rand.NewPCG(1, 1))
	var slots []int
	for range s.pods/s.nodes - 1 {
		slots = append(slots, random.Perm(s.nodes)...)
	}
	placements := append([][]int{random.Perm(s.nodes)}, slices.Collect(slices.Chunk(slots, replicas))...)
	encoder := protobuf.NewSerializer(c.Scheme(), c.Scheme())
	return inParallel(len(placements), func(i int) error {
		name := fmt.Sprintf("app-%d", i)
		if i == 0 {
			name = everywhere
		}
		d := newDeployment(namespaceOf(i), name, len(placements[i]))
		objects := []client.Object{d}
		if i%2 == 1 {
			objects = append(objects, newBudget(d, 1))
		}
		for n, node := range placements[i] {
			objects = append(objects, newReplica(d, n, nodeName(node)))
		}
		for some := range slices.Chunk(objects, 100) {
			var puts []clientv3.Op
			for _, o := range some {
				data, err := runtime.Encode(encoder, o)
				if err != nil {
					return err
				}
				kind := strings.ToLower(o.GetObjectKind().GroupVersionKind().Kind)
				puts = append(puts, clientv3.OpPut(fmt.Sprintf("/registry/%ss/%s/%s", kind, o.GetNamespace(), o.GetName()), string(data)))
			}
			if _, err := etcd.Txn(ctx).Then(puts...).Commit(); err != nil {
				return err
			}
		}
		return nil
	})
}

func namespaceOf(workload int) string { return fmt.Sprintf("team-%d", workload%namespaces) }

func storedMeta(kind, namespace, name string, labels map[string]string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, UID: types.UID(kind + "-" + name), Labels: labels, CreationTimestamp: metav1.Now()}
}

func newDeployment(namespace, name string, size int) *appsv1.Deployment {
	n, labels := int32(size), map[string]string{"app.kubernetes.io/name": name, "app.kubernetes.io/part-of": namespace}
	d := &appsv1.Deployment{
		TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}, ObjectMeta: storedMeta("deployment", namespace, name, labels),
		Spec:   appsv1.DeploymentSpec{Replicas: &n, Selector: &metav1.LabelSelector{MatchLabels: labels}},
		Status: appsv1.DeploymentStatus{Replicas: n, UpdatedReplicas: n, ReadyReplicas: n, AvailableReplicas: n},
	}
	d.Spec.Template.Labels, d.Spec.Template.Spec = labels, newPod(0, "").Spec
	return d
}

func newBudget(d *appsv1.Deployment, allowed int32) *policyv1.PodDisruptionBudget {
	n := *d.Spec.Replicas
	return &policyv1.PodDisruptionBudget{
		TypeMeta: metav1.TypeMeta{APIVersion: "policy/v1", Kind: "PodDisruptionBudget"}, ObjectMeta: storedMeta("budget", d.Namespace, d.Name, nil),
		Spec:   policyv1.PodDisruptionBudgetSpec{Selector: d.Spec.Selector, MaxUnavailable: new(intstr.FromInt32(allowed))},
		Status: policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: allowed, CurrentHealthy: n, DesiredHealthy: n - allowed, ExpectedPods: n},
	}
}

// newReplica returns a running pod with what the API server and a kubelet add.
func newReplica(d *appsv1.Deployment, n int, node string) *corev1.Pod {
	p, hash := newPod(n, node), fmt.Sprintf("%x", d.Name)
	annotations, set := p.Annotations, d.Name+"-"+hash
	p.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}
	p.ObjectMeta = storedMeta("pod", d.Namespace, fmt.Sprintf("%s-%d", set, n), map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: hash})
	maps.Copy(p.Labels, d.Labels)
	p.Annotations, p.ManagedFields = annotations, managedFields(40, "kube-controller-manager", "kubelet")
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: set, UID: types.UID("set-" + set), Controller: new(true)}}
	for _, taint := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Key: taint, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(300))})
	}
	token := fmt.Sprintf("kube-api-access-%05d", n)
	p.Spec.Volumes = []corev1.Volume{{Name: token, VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{
		{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Path: "token"}},
		{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "kube-root-ca.crt"}}},
	}}}}}
	c := &p.Spec.Containers[0]
	c.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}
	c.VolumeMounts = []corev1.VolumeMount{{Name: token, MountPath: "/var/run/secrets/kubernetes.io/serviceaccount", ReadOnly: true}}
	c.ReadinessProbe = &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: "/ready", Port: intstr.FromInt32(8080)}}}
	began := metav1.NewTime(p.CreationTimestamp.Add(-time.Duration(n) * time.Second)) // replicas differ in their times
	p.Status = corev1.PodStatus{Phase: corev1.PodRunning, StartTime: &began, PodIP: "10.0.0.1", ContainerStatuses: []corev1.ContainerStatus{{
		Name: c.Name, Ready: true, Image: c.Image, ImageID: fmt.Sprintf("%s@sha256:%064d", c.Image, 0), ContainerID: fmt.Sprintf("containerd://%064d", n),
		State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: began}}, Resources: &c.Resources, AllocatedResources: c.Resources.Requests,
	}}}
	for _, t := range []corev1.PodConditionType{corev1.PodReadyToStartContainers, corev1.PodInitialized, corev1.PodReady, corev1.ContainersReady, corev1.PodScheduled} {
		p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: t, Status: corev1.ConditionTrue, LastTransitionTime: began})
	}
	return p
}

// managedFields returns entries that own so many fields each.
func managedFields(fields int, managers ...string) (entries []metav1.ManagedFieldsEntry) {
	var owned []string
	for i := range fields {
		owned = append(owned, fmt.Sprintf(`"f:example.com/field-%d":{}`, i))
	}
	for _, manager := range managers {
		entries = append(entries, metav1.ManagedFieldsEntry{
			Manager: manager, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: "v1", FieldsType: "FieldsV1",
			FieldsV1: metav1.NewFieldsV1(`{"f:metadata":{"f:annotations":{` + strings.Join(owned, ",") + `}}}`),
		})
	}
	return entries
}
