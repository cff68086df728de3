package cluster

import (
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
)

// renameTime is how long before a NodePool its policy may let go of it. To rename a NodePool, Helm first changes the policy, and deletes last.
const renameTime = 10 * time.Minute

// FormerPolicies remembers what has governed each NodePool, so that the nodes of a deleted one keep their gentle drains (N-375).
type FormerPolicies struct {
	mu     sync.Mutex
	byPool map[string]governedPool
}

// governedPool is a NodePool with all policies, as they were when one of them last selected it.
type governedPool struct {
	pool     metav1.ObjectMeta
	policies []v1alpha1.RotationPolicy
	at       time.Time
}

// Refresh notes the NodePools that have a policy now. It forgets those that have gone on without one, and those whose last node is gone.
func (f *FormerPolicies) Refresh(ctx context.Context, cache client.Reader, now time.Time) error {
	var pools karpv1.NodePoolList
	var policies v1alpha1.RotationPolicyList
	var claims karpv1.NodeClaimList
	for _, list := range []client.ObjectList{&pools, &policies, &claims} {
		if err := WithoutCopies(cache).List(ctx, list); err != nil {
			return err
		}
	}
	hasNodes := sets.New[string]()
	for i := range claims.Items {
		hasNodes.Insert(claims.Items[i].Labels[karpv1.NodePoolLabelKey])
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	kept := map[string]governedPool{}
	for name, former := range f.byPool {
		if hasNodes.Has(name) {
			kept[name] = former
		}
	}
	for i := range pools.Items {
		pool := &pools.Items[i]
		switch {
		case len(MatchingPolicies(pool, policies.Items)) > 0:
			kept[pool.Name] = governedPool{metav1.ObjectMeta{Name: pool.Name, Labels: pool.Labels}, policies.Items, now}
		case pool.DeletionTimestamp == nil && now.Sub(kept[pool.Name].at) > renameTime:
			delete(kept, pool.Name)
		}
	}
	f.byPool = kept
	return nil
}

// recall returns a deleted NodePool and the policies as they were. It returns its arguments if it remembers nothing, or f is nil.
func (f *FormerPolicies) recall(pool metav1.ObjectMeta, policies []v1alpha1.RotationPolicy) (metav1.ObjectMeta, []v1alpha1.RotationPolicy) {
	if f == nil {
		return pool, policies
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if former, isKnown := f.byPool[pool.Name]; isKnown {
		return former.pool, former.policies
	}
	return pool, policies
}
