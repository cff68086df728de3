package main

import (
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
)

// N-467: both pods of web are on node api-a, and the pod of cart has left it.
func TestStatusNamesAStuckDrain(t *testing.T) {
	const (
		node       = "metadata: {name: api-a, labels: {karpenter.sh/nodepool: api}}"
		cordoned   = node + "\nspec: {unschedulable: true}"
		deleted    = `metadata: {name: api-a, deletionTimestamp: "AGO(20m)", finalizers: [karpenter.sh/termination], labels: {karpenter.sh/nodepool: api}}`
		open       = "status: {disruptionsAllowed: 1, currentHealthy: 2, desiredHealthy: 1, expectedPods: 2}"
		closed     = "status: {disruptionsAllowed: 0, currentHealthy: 2, desiredHealthy: 2, expectedPods: 2}"
		recovering = "status: {disruptionsAllowed: 0, currentHealthy: 2, desiredHealthy: 2, expectedPods: 3}"
		guardedJob = `
---
{apiVersion: v1, kind: Pod, metadata: {name: import-a, namespace: shop, labels: {app: import}, ownerReferences: [{apiVersion: batch/v1, kind: Job, name: import, uid: import, controller: true}]},
  spec: {nodeName: api-a, restartPolicy: Never, containers: [{name: c}]}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: import, namespace: shop}, spec: {minAvailable: 9999, selector: {matchLabels: {app: import}}},
  status: {disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 9999, expectedPods: 1}}`
	)
	thirdPod := func(age string) string {
		return "\n---\n{apiVersion: v1, kind: Pod, metadata: {name: web-5f6d-c, namespace: shop, labels: {app: web}, creationTimestamp: '" + instants("AGO("+age+")") + "'}, spec: {containers: [{name: c}]}, status: {phase: Pending}}"
	}
	now := time.Now()
	going := history.Period{From: now.Add(-20 * time.Minute), Until: now}
	ended := history.Period{From: now.Add(-20 * time.Minute), Until: now.Add(-2 * time.Minute)}
	for name, c := range map[string]struct {
		node, budget, more string
		asked              history.Period
		isStuck            bool
	}{
		"kubectl asks in vain":        {cordoned, closed, "", going, true},
		"Karpenter waits":             {deleted, closed, "", history.Period{}, true},
		"a successor gets no node":    {cordoned, recovering, thirdPod("10m"), going, true},
		"a successor is on its way":   {cordoned, recovering, thirdPod("1m"), going, false},
		"nobody drains the node":      {cordoned, closed, "", history.Period{}, false},
		"the drainer has given up":    {cordoned, closed, "", ended, false},
		"the node is back":            {node, closed, "", going, false},
		"the drain has just begun":    {cordoned, closed, "", history.Period{From: now.Add(-10 * time.Second), Until: now}, false},
		"a budget holds a Job":        {cordoned, open, guardedJob, going, false},
		"the budget lets the pods go": {cordoned, open, "", going, false},
	} {
		ofOtherPool := gaps.Record{Kind: "Deployment", Namespace: "batch", Name: "report", NodePool: "batch", Node: "batch-a", Time: going.From.Add(-time.Minute)}
		record := recordOfTenDays(history.Volumes, ofOtherPool, gaps.Record{Kind: "Deployment", Namespace: "shop", Name: "cart", NodePool: "api", Node: "api-a", Time: going.From})
		record[history.WatchConfigMap][history.AskedKey] = history.Asked{"api-a": c.asked}.Format()
		objects := edited(t, edited(t, textOf(t, "testdata/page/safe-workload.yaml"), node, c.node), open, c.budget) + c.more
		kubeconfig := serveCluster(t, withConfigMaps(instants(objects), record))
		if text := screenOf(t, kubeconfig, "status"); matches(`To do .*\d\. The drain of node api-a has been stuck .*PodDisruptionBudget shop/web\.`, text) != c.isStuck {
			t.Errorf("%s: %s", name, text)
		}
		for _, line := range []string{"status", "status api -o json"} {
			out, code := ask(t, kubeconfig, line)
			isNamed := matches(`drain of node api-a has been stuck since [^\n]*: PodDisruptionBudget shop/web: .*protects shop/web-5f6d-a, shop/web-5f6d-b\. Meanwhile, Deployment shop/cart has no ready pod`, out)
			if isNamed != c.isStuck || (code == exitPlanNeedsPerson) != c.isStuck {
				t.Errorf("%s: tasuki %s exits with %d:\n%.1500s", name, line, code, out)
			}
		}
	}
}
