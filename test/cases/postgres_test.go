package cases

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// postgres stands in for CloudNativePG 1.31, which talks to its instances, and so cannot run on simulated nodes. It has the operator's labels,
// owners, budgets and grace period. It switches over at a cordon or at Karpenter's taint, if all instances are ready and no
// standby shares the node of the primary.
type postgres struct {
	*pool
	switchovers, failovers atomic.Int32

	isSilent atomic.Bool // it does nothing
	running  sync.WaitGroup
}

const clusterDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: clusters.postgresql.cnpg.io}
spec:
  group: postgresql.cnpg.io
  scope: Namespaced
  names: {kind: Cluster, plural: clusters}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    subresources: {status: {}, scale: {specReplicasPath: .spec.instances, statusReplicasPath: .status.instances}}
`

const roleLabel = "cnpg.io/instanceRole"

// postgresCluster is one database of the operator.
type postgresCluster struct {
	kit.Workload
	owners    []metav1.OwnerReference
	primary   string
	placement placement

	object client.Object
	ready  metav1.ConditionStatus // as the object shows it
}

// startPostgres runs Clusters with so many instances until the test ends.
func (p *pool) startPostgres(instances map[string]int) *postgres {
	kit.Must(p.t, p.Lab.Apply(p.t.Context(), []byte(clusterDefinition)))
	operator := &postgres{pool: p}
	p.t.Cleanup(operator.running.Wait)
	operator.start()
	for name, n := range instances {
		operator.run(operator.create(name, n, staysApart))
	}
	return operator
}

// placement is the podAntiAffinityType of a Cluster.
type placement int

const (
	staysApart placement = iota
	mayShareNode
)

func (o *postgres) run(c *postgresCluster) {
	o.running.Go(func() {
		wait.UntilWithContext(o.t.Context(), func(ctx context.Context) { o.reconcile(ctx, c) }, 500*time.Millisecond)
	})
}

// ownPod has the label of the operator's manifest and of its chart.
func ownPod() *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "cnpg-system", Name: "cnpg-controller-manager", Labels: map[string]string{"app.kubernetes.io/name": "cloudnative-pg"}},
		Spec:       corev1.PodSpec{NodeName: kit.SystemNode, Containers: []corev1.Container{{Name: "manager", Image: "cloudnative-pg"}}},
	}
}

func (o *postgres) start() {
	o.Apply(o.t, kit.Namespace(ownPod().Namespace))
	o.await("the pod of the operator", func() bool { return client.IgnoreAlreadyExists(o.Client.Create(o.t.Context(), ownPod())) == nil })
	o.isSilent.Store(false)
}

// stop leaves the status of the Clusters as it is.
func (o *postgres) stop() {
	o.isSilent.Store(true)
	kit.Must(o.t, o.Client.Delete(o.t.Context(), ownPod(), client.GracePeriodSeconds(0)))
}

func (o *postgres) create(name string, instances int, where placement) *postgresCluster {
	object := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"instances": int64(instances)}}}
	object.SetGroupVersionKind(databases.CloudNativePG.Owner)
	object.SetNamespace(o.name)
	object.SetName(name)
	o.await("the Cluster "+name, func() bool { return o.Client.Create(o.t.Context(), object) == nil })
	c := &postgresCluster{Workload: o.workload(name, instances), primary: name + "-1", placement: where, object: object}
	c.owners = []metav1.OwnerReference{*metav1.NewControllerRef(object, databases.CloudNativePG.Owner)}
	for role, isNeeded := range map[string]bool{"primary": true, "replica": instances == 3} {
		budget := c.ClosedBudget()
		budget.Name, budget.OwnerReferences, budget.Spec.Selector.MatchLabels[roleLabel] = name+"-"+role, c.owners, role
		if isNeeded {
			o.Apply(o.t, budget)
		}
	}
	return c
}

// reconcile leaves each error to its next round.
func (o *postgres) reconcile(ctx context.Context, c *postgresCluster) {
	var list corev1.PodList
	if o.isSilent.Load() || o.Client.List(ctx, &list, client.InNamespace(o.name), client.MatchingLabels{"app": c.Name}) != nil {
		return
	}
	serves := func(pod corev1.Pod) bool { return lab.IsReady(&pod) && pod.DeletionTimestamp == nil }
	primary := slices.IndexFunc(list.Items, func(pod corev1.Pod) bool { return pod.Name == c.primary })
	standby := slices.IndexFunc(list.Items, func(pod corev1.Pod) bool { return pod.Name != c.primary && serves(pod) && !o.isDrained(ctx, pod) })
	isComplete := len(list.Items) == c.Replicas && !slices.ContainsFunc(list.Items, func(pod corev1.Pod) bool { return !serves(pod) })
	sharesNode := func(pod corev1.Pod) bool {
		return pod.Name != c.primary && pod.Spec.NodeName == list.Items[primary].Spec.NodeName
	}
	o.showReadiness(ctx, c, isComplete)
	switch {
	case standby < 0:
	case primary < 0 || list.Items[primary].DeletionTimestamp != nil:
		c.primary = list.Items[standby].Name
		o.failovers.Add(1)
	case isComplete && o.isDrained(ctx, list.Items[primary]) && !slices.ContainsFunc(list.Items, sharesNode):
		c.primary = list.Items[standby].Name
		o.switchovers.Add(1)
	}
	for serial := 1; serial <= c.Replicas; serial++ {
		pod := c.podNumber(serial)
		i := slices.IndexFunc(list.Items, func(other corev1.Pod) bool { return other.Name == pod.Name })
		if i < 0 {
			_ = o.Client.Create(ctx, pod)
		} else if role := pod.Labels[roleLabel]; list.Items[i].Labels[roleLabel] != role {
			_ = o.Client.Patch(ctx, pod, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata": {"labels": {%q: %q}}}`, roleLabel, role)))
		}
	}
}

// showReadiness sets the condition Ready of the Cluster, which follows its phase.
func (o *postgres) showReadiness(ctx context.Context, c *postgresCluster, isHealthy bool) {
	ready, phase := metav1.ConditionTrue, "Cluster in healthy state"
	if !isHealthy {
		ready, phase = metav1.ConditionFalse, "Waiting for the instances to become active"
	}
	const status = `{"status": {"phase": %q, "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, status, phase, ready, time.Now().UTC().Format(time.RFC3339)))
	if c.ready != ready && o.Client.Status().Patch(ctx, c.object, patch) == nil {
		c.ready = ready
	}
}

func (o *postgres) isDrained(ctx context.Context, pod corev1.Pod) bool {
	var n corev1.Node
	isTaint := func(t corev1.Taint) bool { return t.Key == karpv1.DisruptedTaintKey }
	return o.Client.Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &n) == nil && (n.Spec.Unschedulable || slices.ContainsFunc(n.Spec.Taints, isTaint))
}

func (c *postgresCluster) podNumber(serial int) *corev1.Pod {
	template := c.Template()
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Namespace, pod.Name, pod.OwnerReferences = c.Namespace, fmt.Sprint(c.Name, "-", serial), c.owners
	pod.Labels[roleLabel] = "replica"
	if pod.Name == c.primary {
		pod.Labels[roleLabel] = "primary"
	}
	pod.Spec.TerminationGracePeriodSeconds = new(int64(1800))
	if c.placement == mayShareNode {
		return pod
	}
	apart := corev1.PodAffinityTerm{LabelSelector: c.Selector(), TopologyKey: corev1.LabelHostname}
	pod.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{apart}}}
	return pod
}
