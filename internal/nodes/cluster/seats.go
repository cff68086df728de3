package cluster

import (
	"context"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/seat"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// This file reads what the seats of one node depend on.

// ReadSite returns a node with its owners, from the cache. It reads the rest of the NodePool only if withPool is set.
func (r *Observer) ReadSite(ctx context.Context, name string, withPool bool) (seat.Site, error) {
	site := seat.Site{Node: &corev1.Node{}, Claim: &karpv1.NodeClaim{}, Pool: &karpv1.NodePool{}}
	if found, err := GetObject(ctx, r.Cache, client.ObjectKey{Name: name}, site.Node); !found {
		return seat.Site{}, err
	}
	node := NodeFrom(site.Node)
	site.IsInService = node.Claim != "" && !node.IsDrained() && node.Ready
	if !site.IsInService {
		return seat.Site{}, nil
	}
	if found, err := GetObject(ctx, r.Cache, client.ObjectKey{Name: node.Claim}, site.Claim); !found {
		return seat.Site{}, err
	}
	pool := node.Labels[karpv1.NodePoolLabelKey]
	if found, err := GetObject(ctx, r.Cache, client.ObjectKey{Name: pool}, site.Pool); !found {
		return seat.Site{}, err
	}
	if !withPool {
		return site, nil
	}
	var nodes corev1.NodeList
	var claims karpv1.NodeClaimList
	for _, list := range []client.ObjectList{&nodes, &claims} {
		if err := WithoutCopies(r.Cache).List(ctx, list, client.MatchingLabels{karpv1.NodePoolLabelKey: pool}); err != nil {
			return seat.Site{}, err
		}
	}
	site.PoolNodes = nodes.Items
	site.PoolClaims = claims.Items
	return site, nil
}

// ReadSuccessor returns a selector for the next pod after one that stops on this node. It returns nil if the pod gets no seat (N-420).
func (r *Observer) ReadSuccessor(ctx context.Context, pod *corev1.Pod, node *corev1.Node, now time.Time) (*metav1.LabelSelector, error) {
	isHeld, err := r.isHeldOn(ctx, pod, NodeFrom(node), now)
	if err != nil {
		return nil, err
	}
	if !isHeld {
		return r.readSuccessorOfReplica(ctx, pod, node)
	}
	parent := pods.ParentOf(pod)
	key := client.ObjectKey{Namespace: parent.Namespace, Name: parent.Name}
	owner := metav1.GetControllerOfNoCopy(pod)
	switch {
	case parent.Kind == "Deployment":
		var deployment appsv1.Deployment
		if found, err := GetObject(ctx, r.Live, key, &deployment); !found || seat.PrefersOtherNode(&deployment.Spec.Template.Spec, node) {
			return nil, err
		}
		return seat.SuccessorInDeployment(&deployment), nil
	case owner.APIVersion != appsv1.SchemeGroupVersion.String():
		if seat.PrefersOtherNode(&pod.Spec, node) {
			return nil, nil
		}
		return seat.SuccessorOfOperator(pod), nil
	case owner.Kind == "StatefulSet":
		successor, _, err := r.readSuccessorInSet(ctx, pod, node)
		return successor, err
	}
	// Any other ReplicaSet has created the next pod already.
	return nil, nil
}

// isHeldOn reports whether a stopping pod moves only in a window, and its node is kept for that.
func (r *Observer) isHeldOn(ctx context.Context, pod *corev1.Pod, node rotation.Node, now time.Time) (bool, error) {
	if !node.IsKeptForWindow() {
		return false, nil
	}
	own, err := r.readOwnersOf(ctx, r.Cache, node, now)
	return err == nil && r.WindowPods.holdsStopping(pod, own.poolWithoutNodes(), now), err
}

// readSuccessorOfReplica is about a pod that is not held. That of a StatefulSet comes seconds after its room is free, just like a held pod, and
// would prefer the larger room of that one.
func (r *Observer) readSuccessorOfReplica(ctx context.Context, pod *corev1.Pod, node *corev1.Node) (*metav1.LabelSelector, error) {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner.APIVersion != appsv1.SchemeGroupVersion.String() || owner.Kind != "StatefulSet" {
		return nil, nil
	}
	var pool corev1.NodeList
	err := WithoutCopies(r.Cache).List(ctx, &pool, client.MatchingLabels{karpv1.NodePoolLabelKey: node.Labels[karpv1.NodePoolLabelKey]})
	if err != nil || !slices.ContainsFunc(pool.Items, func(n corev1.Node) bool { return NodeFrom(&n).IsKeptForWindow() }) {
		return nil, err
	}
	successor, set, err := r.readSuccessorInSet(ctx, pod, node)
	if successor == nil {
		return nil, err
	}
	onNode, err := ListPodsOnNode(ctx, r.Live, node.Name)
	if err != nil || seat.MaySpread(pod, set, onNode) {
		return nil, err
	}
	return successor, nil
}

func (r *Observer) readSuccessorInSet(ctx context.Context, pod *corev1.Pod, node *corev1.Node) (*metav1.LabelSelector, *appsv1.StatefulSet, error) {
	set, key := &appsv1.StatefulSet{}, client.ObjectKey{Namespace: pod.Namespace, Name: pods.ParentOf(pod).Name}
	if found, err := GetObject(ctx, r.Live, key, set); !found || seat.PrefersOtherNode(&set.Spec.Template.Spec, node) {
		return nil, nil, err
	}
	return seat.SuccessorInStatefulSet(pod, set), set, nil
}

// Releases returns the Deployments whose new template has no pod yet.
func (w *WindowPods) Releases() []*seat.Release {
	if w == nil {
		return nil
	}
	return w.owners.releases()
}

// holdsStopping reports whether a pod that stops, or has just gone, is one that moves only in a window.
func (w *WindowPods) holdsStopping(pod *corev1.Pod, s *rotation.Snapshot, now time.Time) bool {
	p := windowPodFrom(pod)
	if !p.dependsOnOwner(s, pod.Namespace, now) {
		return p.hasLabel
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	parent := pods.ParentOf(pod)
	owner, isKnown := w.owners.known(parent)
	if isKnown && !owner.exists && isCounted(parent) {
		count := 1
		if others := w.workloads[parent]; others != nil {
			count += others.running()
		}
		return p.holding.IsHeldWith(workload.HoldingOfOwner(countedOwner(count)))
	}
	return isKnown && p.holding.IsHeldWith(owner.holding)
}
