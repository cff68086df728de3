package scale

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// clusterSize says how many objects a cluster has. Its nodes are spread over its pools, and its pods over its nodes.
type clusterSize struct{ pools, nodes, pods int }

func (s clusterSize) poolOf(node int) string { return fmt.Sprintf("pool-%d", node%s.pools) }

// spareOf returns the node that takes the pods of a node: the last one of its pool. It has opted out, so it is the only one that is not due.
func (s clusterSize) spareOf(node int) int { return node + (s.nodes-1-node)/s.pools*s.pools }

// createCluster creates the objects of a cluster.
func createCluster(ctx context.Context, c client.Client, s clusterSize) error {
	err := inParallel(s.pools, func(i int) error { return c.Create(ctx, newNodePool(s.poolOf(i))) })
	if err != nil {
		return err
	}
	err = inParallel(s.nodes, func(i int) error {
		return createNode(ctx, c, newNodeClaim(i, s.poolOf(i)), s.spareOf(i) == i)
	})
	if err != nil {
		return err
	}
	return inParallel(s.pods, func(i int) error { return c.Create(ctx, newPod(i, nodeName(i%s.nodes))) })
}

// createNode creates a NodeClaim and its Node, both Ready.
func createNode(ctx context.Context, c client.Client, claim *karpv1.NodeClaim, optsOut bool) error {
	status := claim.Status.DeepCopy()
	if err := c.Create(ctx, claim); err != nil {
		return err
	}
	claim.Status = *status
	if err := c.Status().Update(ctx, claim); err != nil {
		return err
	}
	node := newNode(claim)
	if optsOut {
		node.Annotations = map[string]string{karpv1.DoNotDisruptAnnotationKey: "true"}
	}
	ready := node.Status.DeepCopy()
	if err := c.Create(ctx, node); err != nil {
		return err
	}
	node.Spec.Taints = nil // the API server has added not-ready
	if err := c.Update(ctx, node); err != nil {
		return err
	}
	node.Status = *ready
	return c.Status().Update(ctx, node)
}

// inParallel calls create for 0 to n-1 and returns the first error.
func inParallel(n int, create func(int) error) error {
	const workers = 32
	var wg sync.WaitGroup
	var once sync.Once
	var failed error
	for worker := range workers {
		wg.Go(func() {
			for i := worker; i < n; i += workers {
				if err := create(i); err != nil {
					once.Do(func() { failed = err })
					return
				}
			}
		})
	}
	wg.Wait()
	return failed
}

func nodeName(i int) string { return fmt.Sprintf("node-%05d", i) }

func newNodePool(name string) *karpv1.NodePool {
	return &karpv1.NodePool{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"team": "scale"}},
		Spec: karpv1.NodePoolSpec{
			Template: karpv1.NodeClaimTemplate{Spec: karpv1.NodeClaimTemplateSpec{
				ExpireAfter:            karpv1.MustParseNillableDuration("336h"),
				TerminationGracePeriod: &metav1.Duration{Duration: time.Hour},
				NodeClassRef:           kwokNodeClass(),
				Requirements:           nodeRequirements(),
			}},
			Disruption: karpv1.Disruption{ConsolidateAfter: karpv1.MustParseNillableDuration(karpv1.Never)},
		},
	}
}

func kwokNodeClass() *karpv1.NodeClassReference {
	return &karpv1.NodeClassReference{Group: "karpenter.kwok.sh", Kind: "KWOKNodeClass", Name: "default"}
}

func nodeRequirements() []karpv1.NodeSelectorRequirementWithMinValues {
	in := func(key string, values ...string) karpv1.NodeSelectorRequirementWithMinValues {
		return karpv1.NodeSelectorRequirementWithMinValues{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values}
	}
	return []karpv1.NodeSelectorRequirementWithMinValues{
		in(corev1.LabelInstanceTypeStable, "c-32x-amd64-linux", "m-32x-amd64-linux", "r-32x-amd64-linux"),
		in(karpv1.CapacityTypeLabelKey, karpv1.CapacityTypeOnDemand),
		in(corev1.LabelTopologyZone, "test-zone-a", "test-zone-b", "test-zone-c"),
		in(corev1.LabelArchStable, "amd64"),
	}
}

func newNodeClaim(i int, pool string) *karpv1.NodeClaim {
	claim := &karpv1.NodeClaim{
		ObjectMeta: metav1.ObjectMeta{
			Name:       fmt.Sprintf("%s-claim-%05d", pool, i),
			Labels:     nodeLabels(nodeName(i), pool),
			Finalizers: []string{"karpenter.sh/termination"},
		},
		Spec: karpv1.NodeClaimSpec{
			ExpireAfter: karpv1.MustParseNillableDuration("336h"), TerminationGracePeriod: &metav1.Duration{Duration: time.Hour},
			NodeClassRef: kwokNodeClass(), Requirements: nodeRequirements(),
		},
	}
	claim.Status.NodeName = nodeName(i)
	claim.Status.ProviderID = "kwok://" + nodeName(i)
	claim.Status.Capacity, claim.Status.Allocatable = nodeCapacity(), nodeCapacity()
	for _, c := range []string{karpv1.ConditionTypeLaunched, karpv1.ConditionTypeRegistered, karpv1.ConditionTypeInitialized} {
		claim.StatusConditions().SetTrue(c)
	}
	return claim
}

func nodeLabels(name, pool string) map[string]string {
	labels := map[string]string{
		karpv1.NodePoolLabelKey: pool, karpv1.CapacityTypeLabelKey: karpv1.CapacityTypeOnDemand,
		corev1.LabelHostname: name, corev1.LabelTopologyZone: "test-zone-a", corev1.LabelArchStable: "amd64",
		corev1.LabelOSStable: "linux", corev1.LabelInstanceTypeStable: "m-32x-amd64-linux",
	}
	for i := range 23 { // as many as the provider for AWS adds
		labels[fmt.Sprintf("karpenter.k8s.aws/instance-property-%d", i)] = "value"
	}
	return labels
}

func nodeCapacity() corev1.ResourceList {
	return corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("32"), corev1.ResourceMemory: resource.MustParse("128Gi"),
		corev1.ResourcePods: resource.MustParse("234"), corev1.ResourceEphemeralStorage: resource.MustParse("200Gi"),
	}
}

// newNode returns the Node of a NodeClaim, with a status as large as that of a kubelet. The API server stores 16 KB.
func newNode(claim *karpv1.NodeClaim) *corev1.Node {
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{
			Name: claim.Status.NodeName, Labels: claim.Labels,
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "karpenter.sh/v1", Kind: "NodeClaim", Name: claim.Name, UID: claim.UID}},
		},
		Spec: corev1.NodeSpec{ProviderID: claim.Status.ProviderID},
	}
	n.Status.Capacity, n.Status.Allocatable = nodeCapacity(), nodeCapacity()
	for _, t := range []corev1.NodeConditionType{corev1.NodeReady, corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure} {
		status := corev1.ConditionFalse
		if t == corev1.NodeReady {
			status = corev1.ConditionTrue
		}
		n.Status.Conditions = append(n.Status.Conditions, corev1.NodeCondition{
			Type: t, Status: status, Reason: "KubeletHasSufficient", Message: "kubelet has sufficient resources available",
			LastHeartbeatTime: metav1.Now(), LastTransitionTime: metav1.Now(),
		})
	}
	for i := range 50 {
		n.Status.Images = append(n.Status.Images, corev1.ContainerImage{
			Names: []string{
				fmt.Sprintf("123456789012.registry.eu-central-1.example.com/team/application-%d@sha256:%064d", i, i),
				fmt.Sprintf("123456789012.registry.eu-central-1.example.com/team/application-%d:v1.2.3-%016d", i, i),
			}, SizeBytes: 1 << 28,
		})
	}
	return n
}

// newPod returns a pod of about 4 KB.
func newPod(i int, node string) *corev1.Pod {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault, Name: fmt.Sprintf("app-%d-%05d", i%100, i),
			Labels:      map[string]string{"app": fmt.Sprintf("app-%d", i%100), "pod-template-hash": "7d9f8c6b5d"},
			Annotations: map[string]string{"example.com/config-checksum": strings.Repeat("0123456789abcdef", 4)},
		},
		Spec: corev1.PodSpec{
			NodeName: node,
			Containers: []corev1.Container{{
				Name: "app", Image: "registry.example.com/team/application:v1.2.3",
				Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{
					corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("256Mi"),
				}},
			}},
		},
	}
	for v := range 12 {
		p.Spec.Containers[0].Env = append(p.Spec.Containers[0].Env, corev1.EnvVar{
			Name: fmt.Sprintf("APPLICATION_SETTING_%d", v), Value: strings.Repeat("value-", 8),
		})
	}
	return p
}
