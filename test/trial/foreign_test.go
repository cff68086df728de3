package trial

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// A pod that tolerates every taint lands on the new node. It is not evicted, and the pool is removed when it has gone.
func TestPodOfTheUserOnAScratchNode(t *testing.T) {
	tier.Declare(t, tier.Long)
	c := useCluster(t)
	run := c.tryUntil(t, []string{"tasuki replaces the node"})
	node := strings.Fields(run.readUntil("joins the cluster"))[2]
	c.applyForTest(t, `{apiVersion: v1, kind: Pod, metadata: {name: job, namespace: default}, spec: {
		nodeName: `+node+`, tolerations: [{operator: Exists}], containers: [{name: job, image: example.com/job}]}}`)
	run.expect(1, "one of your pods runs on a scratch node: pod default/job", "so that these pods are not evicted: pod default/job", "tasuki try --cleanup")
	c.try(t, "", "--cleanup").expect(1, "not evicted: pod default/job")
	var job corev1.Pod
	if err := c.client.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "job"}, &job); err != nil || job.DeletionTimestamp != nil {
		t.Fatalf("the pod is evicted: %v", err)
	}
	must(t, c.client.Delete(t.Context(), &job))
	c.try(t, "", "--cleanup").expect(0, "nothing of "+run.name()+" is left")
}

// A scanner runs a job on each new node. The trial waits for the job before a drain and before the removal, and evicts none.
func TestJobsOfTheUserOnScratchNodes(t *testing.T) {
	tier.Declare(t, tier.Long)
	c := useCluster(t)
	for name, job := range map[string]struct {
		step     string
		endsWith string
		says     []string
	}{
		"before-the-rollback": {"tasuki replaces the node", "waiting: pod default/", []string{"no spare node stays", "The trial has passed"}},
		"during-the-rollback": {"A hook refuses", "waiting: .*not evicted", []string{"kept for a job of yours", "The trial has passed"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run := c.tryUntil(t, []string{job.step})
			node := strings.Fields(run.readUntil("joins the cluster"))[2]
			c.applyForTest(t, fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: default}, spec: {
				nodeName: %s, restartPolicy: Never, tolerations: [{operator: Exists}], containers: [{name: scan, image: example.com/scan}]}}`, name, node))
			run.readUntil(job.endsWith)
			var pod corev1.Pod
			var host corev1.Node
			must(t, c.client.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: name}, &pod))
			must(t, c.client.Get(t.Context(), client.ObjectKey{Name: node}, &host))
			if pod.DeletionTimestamp != nil || host.DeletionTimestamp != nil {
				t.Error("the job or its node is being deleted")
			}
			must(t, c.client.Delete(t.Context(), &pod))
			run.expect(0, job.says...)
		})
	}
}

// Such a pod waits because its own pool is at its limit, and the copy would have room.
func TestWaitingPodWouldGetAScratchNode(t *testing.T) {
	tier.Declare(t, tier.Long)
	c := useCluster(t)
	c.applyForTest(t, `{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: full}, spec: {limits: {cpu: 0}, template: {metadata: {labels: {pool: full}}, spec: {
		nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}, requirements: [{key: kubernetes.io/os, operator: Exists}]}}}}`,
		`{apiVersion: v1, kind: Pod, metadata: {name: typha, namespace: default}, spec: {
		nodeSelector: {pool: full}, tolerations: [{operator: Exists, effect: NoSchedule}], containers: [{name: typha, image: example.com/typha}]}}`)
	eventually(t, "the scheduler has tried the pod", func() bool {
		var pod corev1.Pod
		must(t, c.client.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "typha"}, &pod))
		return len(pod.Status.Conditions) > 0
	})
	run := c.try(t, "", "full", "--yes")
	if report := reportIn(t, run.expect(1, "would move into the scratch pool: pod default/typha", "Give them room")); strings.Contains(report, "typha") {
		t.Errorf("the report names a pod of the user:\n%s", report)
	}
	c.expectNoNode(t, run.name())
	c.try(t, "", "general-purpose", "--dry-run").expect(0, "Nothing is created")
}
