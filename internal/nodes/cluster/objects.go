package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Objects are the Kubernetes objects of a plan, read from a cluster or from files.
type Objects struct {
	Policies   []v1alpha1.RotationPolicy
	NodePools  []karpv1.NodePool
	NodeClaims []karpv1.NodeClaim
	Nodes      []corev1.Node
	Pods       []corev1.Pod // at least the placeholders
	Budgets    []policyv1.PodDisruptionBudget

	live          client.Reader // for what only some decisions need
	workloads     *sync.Map     // by workloadKey; those of the files, or those that were read so far
	hasAllPods    bool
	budgetsUnread bool // because of a missing right
}

type workloadKey struct {
	kind string
	client.ObjectKey
}

// ReadCluster reads the objects of a cluster, with all pods and PodDisruptionBudgets.
func ReadCluster(ctx context.Context, from client.Reader) (Objects, error) {
	o, err := (&Observer{SequentialReads: true}).readObjects(ctx, from, nil)
	if err != nil {
		return Objects{}, err
	}
	var budgets policyv1.PodDisruptionBudgetList
	if err = from.List(ctx, &budgets); apierrors.IsForbidden(err) {
		o.budgetsUnread, err = true, nil
	}
	o.Budgets, o.hasAllPods = budgets.Items, true
	return o, err
}

// snapshots returns the snapshots of these NodePools, or of all if there are no names, in the order of their names.
func (o Objects) snapshots(ctx context.Context, r *Observer, names []string, now time.Time) ([]*rotation.Snapshot, error) {
	var out []*rotation.Snapshot
	for i := range o.NodePools {
		pool := &o.NodePools[i]
		if len(names) > 0 && !slices.Contains(names, pool.Name) {
			continue
		}
		s := r.newSnapshot(pool, o, now)
		err := r.ObservePods(ctx, s, now)
		if err == nil && o.hasAllPods {
			err = o.addOtherNodes(ctx, r, s, now)
		}
		if err != nil {
			return nil, err
		}
		s.LastWriteError = o.writeError(pool, s, now)
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b *rotation.Snapshot) int { return cmp.Compare(a.NodePool.Name, b.NodePool.Name) })
	return out, o.checkNames(names)
}

// checkNames returns an error if one of the NodePools does not exist.
func (o Objects) checkNames(names []string) error {
	for _, name := range names {
		if !slices.ContainsFunc(o.NodePools, func(p karpv1.NodePool) bool { return p.Name == name }) {
			return notFoundError{"NodePool", name}
		}
	}
	return nil
}

// addOtherNodes adds what the controller reads only when it is the turn of a node. A forecast needs it for all nodes.
func (o Objects) addOtherNodes(ctx context.Context, r *Observer, s *rotation.Snapshot, now time.Time) error {
	inspected := maps.Clone(s.Pods)
	for i := range o.Pods {
		node := o.Pods[i].Spec.NodeName
		if _, ofPool := s.Nodes[node]; ofPool && inspected[node] == nil {
			s.Pods[node] = append(s.Pods[node], &o.Pods[i])
		}
	}
	s.Budgets, s.BudgetsUnread = budgetsOf(o.Budgets, s.Pods), o.budgetsUnread
	if err := r.observeRoom(ctx, s, now); err != nil {
		return err
	}
	later := *s
	later.NodePool.Annotations = nil // after the rotations under way
	return r.observeWorkloads(ctx, s, slices.DeleteFunc(rotation.WorkloadsToInspect(later, now), func(w pods.Workload) bool {
		return slices.ContainsFunc(s.Workloads, w.Is)
	}))
}
