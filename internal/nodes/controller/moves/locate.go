package moves

import (
	"context"
	"time"

	"golang.org/x/sync/singleflight"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/webhook"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// podLocator finds out whether an eviction may get a 429 at all (N-330). It only reads, so no slow admission can hold it up.
type podLocator struct {
	observer cluster.Observer
	now      func() time.Time
	lists    singleflight.Group // of pods, by node
}

// Locate implements webhook.Judge. It uses the cache where it can, because a slow answer costs a gap. Judge reads everything again.
func (l *podLocator) Locate(ctx context.Context, e webhook.Eviction) (webhook.Place, bool, error) {
	pod, err := l.readPodOfDeployment(ctx, e)
	if pod == nil {
		return webhook.Place{}, false, err
	}
	node, err := l.readDrainedNode(ctx, pod.Spec.NodeName)
	if node == nil {
		return webhook.Place{}, false, err
	}
	isWanted, err := l.mayHandOver(ctx, pod, node.Labels[karpv1.NodePoolLabelKey])
	if !isWanted {
		return webhook.Place{}, false, err
	}
	n := cluster.NodeFrom(node)
	until, err := l.endOfDelay(ctx, pod, n.Claim, e.Grace)
	if err != nil {
		return webhook.Place{}, false, err
	}
	needsJudgement := l.now().Before(until) || pods.IsHandedOver(pod) // that announces a late successor
	return webhook.Place{UID: pod.UID, Node: n.Name, CordonedAt: n.CordonedAt(), Until: until}, needsJudgement, nil
}

// readDrainedNode returns nil unless the Node is being drained. The cache may not show that yet: Karpenter evicts within 200 ms after its taint.
func (l *podLocator) readDrainedNode(ctx context.Context, name string) (*corev1.Node, error) {
	for _, from := range []client.Reader{l.observer.Cache, l.observer.Live} {
		node := &corev1.Node{}
		if _, err := cluster.GetObject(ctx, from, client.ObjectKey{Name: name}, node); err != nil {
			return nil, err
		}
		if isDrainedInPool(node) {
			return node, nil
		}
	}
	return nil, nil
}

func isDrainedInPool(node *corev1.Node) bool {
	return node.Labels[karpv1.NodePoolLabelKey] != "" && cluster.NodeFrom(node).IsDrained()
}

// readPodOfDeployment returns nil unless the eviction would take a pod of a Deployment off a node.
func (l *podLocator) readPodOfDeployment(ctx context.Context, e webhook.Eviction) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	found, err := cluster.GetObject(ctx, l.observer.Live, e.Pod, pod)
	if !found || !e.Means(pod.UID) {
		return nil, err
	}
	owner, _ := pods.WorkloadOf(pod)
	isOnNode := pod.Spec.NodeName != "" && pod.DeletionTimestamp == nil
	if !isOnNode || owner.Kind != "Deployment" {
		return nil, nil
	}
	cluster.TrimPod(pod)
	return pod, nil
}

// mayHandOver reports whether the policy of the NodePool and the Deployment allow a hand-over.
func (l *podLocator) mayHandOver(ctx context.Context, pod *corev1.Pod, poolName string) (bool, error) {
	var pool karpv1.NodePool
	found, err := cluster.GetObject(ctx, l.observer.Cache, client.ObjectKey{Name: poolName}, &pool)
	if !found {
		return false, err
	}
	var policies v1alpha1.RotationPolicyList
	if err := cluster.WithoutCopies(l.observer.Cache).List(ctx, &policies); err != nil {
		return false, err
	}
	owner, _ := pods.WorkloadOf(pod)
	deployment, err := l.observer.ReadWorkload(ctx, rotation.WorkloadNamed{Count: workload.Count{Workload: owner}})
	if err != nil {
		return false, err
	}
	governance := cluster.GoverningPolicy(&pool, policies.Items, l.now(), l.observer.ReadPolicy)
	return governance.MayDelayEviction(pod, deployment, l.observer.HandsOverIn(), l.now()), nil
}

// endOfDelay returns the zero time if the node has no NodeClaim.
func (l *podLocator) endOfDelay(ctx context.Context, pod *corev1.Pod, claimName string, grace int64) (time.Time, error) {
	if claimName == "" {
		return time.Time{}, nil
	}
	var object karpv1.NodeClaim
	found, err := cluster.GetObject(ctx, l.observer.Cache, client.ObjectKey{Name: claimName}, &object)
	if !found {
		return time.Time{}, err
	}
	claim := cluster.NodeClaimFrom(&object)
	asked := claim.WithEndOfNode(workload.Evictions{Grace: map[types.NamespacedName]int64{pods.KeyOf(pod): grace}})
	var onNode []*corev1.Pod
	if !asked.NodeEnds.IsZero() {
		// The other pods can only shorten the delay. If a busy API server does not list them in time, Judge does that.
		onNode, _ = l.podsOn(ctx, pod.Spec.NodeName)
	}
	return asked.EndOfDelay(pod, onNode, l.now()), nil
}

// podsOn makes one list for the evictions of a node that come together.
func (l *podLocator) podsOn(ctx context.Context, node string) ([]*corev1.Pod, error) {
	found, err, _ := l.lists.Do(node, func() (any, error) { return cluster.ListPodsOnNode(ctx, l.observer.Live, node) })
	return found.([]*corev1.Pod), err
}
