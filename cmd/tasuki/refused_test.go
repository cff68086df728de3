package main

import (
	"fmt"
	"testing"
)

func TestStatusShowsARefusedSuccessor(t *testing.T) {
	const refusal = `conditions: [{type: ReplicaFailure, status: "True", message: "denied by the webhook"}]`
	pod := func(name, metadata, ready string) string {
		return fmt.Sprintf(`---
{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: shop, labels: {app: till, pod-template-hash: a}, creationTimestamp: "AGO(0m)",
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: till-a, uid: a, controller: true}], %s}, spec: {nodeName: node-a}, status: {conditions: [{type: Ready, status: %q}]}}
`, name, metadata, ready)
	}
	leaving := pod("old", `deletionTimestamp: "AGO(-1m)", finalizers: [a.b/c]`, "True")
	for name, c := range map[string]struct {
		replicas          int
		ago, status, pods string
		isRefused         bool
	}{
		"refused a moment ago":              {1, "0m", refusal, "", true},
		"the last replica shuts down":       {1, "0m", refusal, leaving, true},
		"missing without a word":            {1, "1m", "", "", true},
		"evicted a moment ago":              {1, "0m", "", "", false},
		"its successor starts":              {1, "4m", "", pod("new", "", "False"), false},
		"the old pod still fills the quota": {2, "1m", edited(t, refusal, "denied by the webhook", "exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2"), leaving + pod("other", "", "True"), false},
	} {
		rotation := fmt.Sprintf(`noderotation.io/active-rotation: api-old, noderotation.io/active-rotation-state: draining, noderotation.io/draining-at: "AGO(%s)",
  noderotation.io/workloads: Deployment/shop/till=%d`, c.ago, c.replicas)
		objects := edited(t, onePool{rotation, "720h", "1h", ""}.String(), "surge: {", "surge: {verify: {enabled: true, timeout: 10m}, ") + fmt.Sprintf(`---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: till, namespace: shop}, spec: {replicas: %d, selector: {matchLabels: {app: till}}}, status: {%s}}
`, c.replicas, c.status)
		kubeconfig := serveCluster(t, objects+instants(c.pods))
		for _, command := range []string{"status", "plan"} {
			if out, code := ask(t, kubeconfig, command); code == exitFailure || matches(`needs a person\n  SuccessorRefused: .*shop/till`, out) != c.isRefused {
				t.Errorf("%s: %s says:\n%s", name, command, out)
			}
		}
	}
}
