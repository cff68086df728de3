package moves_test

import (
	"context"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/moves"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/webhook"
)

// When Karpenter drains many nodes at once, lists are the first requests to become slow (N-331).
func TestSingleReplicaWaitsWithoutTheListOfItsNeighbours(t *testing.T) {
	for grace, waits := range map[time.Duration]bool{3 * time.Minute: true, 30 * time.Second: false} {
		var deployment appsv1.Deployment
		var pod corev1.Pod
		looptest.ParseYAML(t, `{metadata: {namespace: shop, name: web}, spec: {replicas: 1, selector: {matchLabels: {app: web}}}, status: {readyReplicas: 1}}`, &deployment)
		looptest.ParseYAML(t, `{metadata: {namespace: shop, name: old, labels: {app: web, pod-template-hash: abc}, ownerReferences: [{kind: ReplicaSet, name: web-abc, controller: true}]},
			spec: {nodeName: node-a, terminationGracePeriodSeconds: 30}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`, &pod)
		claim := looptest.Claim("a", time.Hour, nil)
		claim.Finalizers = []string{"karpenter.sh/termination"}
		claim.DeletionTimestamp = &metav1.Time{Time: looptest.Now}
		claim.Spec.TerminationGracePeriod.Duration = grace
		node := looptest.Node("a", nil)
		node.OwnerReferences = []metav1.OwnerReference{{APIVersion: "karpenter.sh/v1", Kind: "NodeClaim", Name: claim.Name}}
		node.Spec.Unschedulable = true
		policy := looptest.WebPolicy()
		policy.Spec.Surge.RestartSingleReplicas.Enabled = true

		live := looptest.APIServer(interceptor.Funcs{}, &deployment, &pod, claim, node, policy, looptest.Pool(nil))
		busy := interceptor.NewClient(live, interceptor.Funcs{
			List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
				return context.DeadlineExceeded
			},
		})
		leader := looptest.LeaderWithCache(live, live, &looptest.EventLog{})
		leader.HandOverNamespaces = []string{"shop"}
		place, mayWait, err := moves.NewGentleDrains(leader.Writer, nil, busy).Locate(t.Context(), webhook.Eviction{Pod: pods.KeyOf(&pod)})
		if err != nil || mayWait != waits || place.Until.Sub(looptest.Now) > grace-30*time.Second {
			t.Errorf("with a terminationGracePeriod of %s: may wait is %t, until %s; the error is %v", grace, mayWait, place.Until, err)
		}
	}
}
