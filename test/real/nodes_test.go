package real

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/internal/realcluster"
)

var allPools = []string{realcluster.WebPool, realcluster.CachePool, realcluster.DataPool}

// nodesOf returns the names of the nodes that some NodePools have now.
func (r *run) nodesOf(pools ...string) (names []string) {
	var nodes corev1.NodeList
	r.must(r.cluster.Client.List(r.Context(), &nodes))
	for _, node := range nodes.Items {
		if slices.Contains(pools, node.Labels[karpv1.NodePoolLabelKey]) {
			names = append(names, node.Name)
		}
	}
	return names
}

// nodeOf returns the node of the first pod with these labels.
func (r *run) nodeOf(labels client.MatchingLabels) string {
	var pods corev1.PodList
	r.must(r.cluster.Client.List(r.Context(), &pods, labels, client.MatchingFields{"status.phase": string(corev1.PodRunning)}))
	if len(pods.Items) == 0 {
		r.Fatalf("no running pod has the labels %v", labels)
	}
	return pods.Items[0].Spec.NodeName
}

// awaitRemoval shows that the drains have really happened. Otherwise, a tasuki that stops them all would win each comparison.
func (r *run) awaitRemoval(old []string) {
	r.await("the old nodes are gone", func() error {
		for _, node := range r.nodesOf(allPools...) {
			if slices.Contains(old, node) {
				return fmt.Errorf("node %s is still there", node)
			}
		}
		return nil
	})
}

// Karpenter looks for work every ten seconds, and checks a consolidation again after 15 more. So it has no more work after these times.
const (
	calmAfterDrains        = 15 * time.Second
	calmAfterConsolidation = 30 * time.Second
)

// awaitCalm returns when no node has come or gone for this time, and all workloads have been ready and have answered.
func (r *run) awaitCalm(length time.Duration) {
	since := time.Now()
	var lastCause error
	r.await("the cluster is calm", func() error {
		if cause := r.checkCalm(); cause != nil {
			since, lastCause = time.Now(), cause
		}
		if time.Since(since) < length {
			return fmt.Errorf("last: %v", lastCause)
		}
		return nil
	})
}

func (r *run) checkCalm() error {
	var claims karpv1.NodeClaimList
	r.must(r.cluster.Client.List(r.Context(), &claims))
	for _, claim := range claims.Items {
		conditions := claim.StatusConditions()
		isLeaving := claim.DeletionTimestamp != nil || conditions.IsTrue(karpv1.ConditionTypeDisruptionReason)
		if isLeaving || !conditions.IsTrue(karpv1.ConditionTypeInitialized) {
			return fmt.Errorf("NodeClaim %s comes or goes", claim.Name)
		}
	}
	if err := r.cluster.CheckWorkloads(r.Context()); err != nil {
		return err
	}
	for _, s := range r.servers {
		if err := s.ask(r.Context(), "calm"); err != nil {
			return fmt.Errorf("%s does not answer: %w", s.name, err)
		}
	}
	return nil
}
