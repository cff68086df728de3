package moves_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// N-375
func TestNodesOfADeletedPoolKeepTheirGentleDrains(t *testing.T) {
	byName := v1alpha1.NodePoolSelector{Names: []string{"web"}}
	for name, c := range map[string]struct {
		selector    v1alpha1.NodePoolSelector
		letsGo      time.Duration // how long before the deletion the policy is changed; 0 means never
		isRestarted bool
		want        bool
	}{
		"selected by labels":                {selector: looptest.WebPolicy().Spec.NodePoolSelector, want: true},
		"renamed":                           {selector: byName, letsGo: time.Minute, want: true},
		"long without a policy":             {selector: byName, letsGo: time.Hour},
		"never had a policy":                {selector: v1alpha1.NodePoolSelector{Names: []string{"other"}}},
		"a new replica knows its name":      {selector: byName, isRestarted: true, want: true},
		"a new replica does not guess more": {selector: looptest.WebPolicy().Spec.NodePoolSelector, isRestarted: true},
	} {
		must := func(err error) {
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		policy, pool := looptest.WebPolicy(), looptest.Pool(nil)
		policy.Spec.NodePoolSelector = c.selector
		server := looptest.APIServer(interceptor.Funcs{}, policy, pool, looptest.Claim("a", time.Hour, nil))
		observer := cluster.Observer{Live: server, Cache: server, FormerPolicies: &cluster.FormerPolicies{}}
		must(observer.FormerPolicies.Refresh(t.Context(), server, looptest.Now.Add(-c.letsGo)))
		if c.letsGo > 0 {
			policy.Spec.NodePoolSelector.Names = []string{"web-v2"}
			must(server.Update(t.Context(), policy))
			must(observer.FormerPolicies.Refresh(t.Context(), server, looptest.Now))
		}
		must(server.Delete(t.Context(), pool))
		if c.isRestarted {
			observer.FormerPolicies = &cluster.FormerPolicies{}
		}
		later := looptest.Now.Add(24 * time.Hour)
		must(observer.FormerPolicies.Refresh(t.Context(), server, later))

		node := cluster.NodeFrom(looptest.Node("a", nil))
		node.Claim, node.Taints = "a", []corev1.Taint{{Key: "karpenter.sh/disrupted"}}
		_, isGentle, err := observer.FindDrainedNode(t.Context(), node, later)
		must(err)
		if isGentle != c.want {
			t.Errorf("%s: the drain is gentle: %t", name, isGentle)
		}
	}
}

// The watch cache drops the managed fields of a Node, but they show who drains it (N-370).
func TestCacheKeepsWhoHasCordoned(t *testing.T) {
	var node corev1.Node
	looptest.ParseYAML(t, `{spec: {unschedulable: true}, metadata: {managedFields: [
		{manager: kubelet, fieldsV1: {"f:spec": {"f:providerID": {}}}}, {manager: node-termination-handler, fieldsV1: {"f:spec": {"f:unschedulable": {}}}}]}}`, &node)
	cluster.Trim(&node)
	drained, _ := rotation.DrainedNodeOf(cluster.NodeFrom(&node), nil, rotation.Governance{})
	if len(drained.Callers) != 1 || drained.Callers[0].Lasts != 2*time.Minute || len(node.ManagedFields) != 1 {
		t.Errorf("the drainers have the patience %+v, and the cache keeps %v", drained.Callers, node.ManagedFields)
	}
}
