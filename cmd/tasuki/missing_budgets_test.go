package main

import (
	"fmt"
	"testing"
)

func TestPlanNamesReplicasWithoutABudget(t *testing.T) {
	pod := func(app string, number int, label string) string {
		return fmt.Sprintf(`---
{apiVersion: v1, kind: Pod, metadata: {name: %[1]s-%[2]d, namespace: shop, labels: {app: %[1]s, %[3]s},
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: %[1]s, uid: %[1]s, controller: true}]}, spec: {nodeName: a, containers: [{name: c}]}}
`, app, number, label)
	}
	const budget = `---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: cache, namespace: shop}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: cache}}}}`
	database := pod("db", 0, `noderotation.io/move-in-window: "true"`)
	pair := pod("cache", 0, "") + pod("cache", 1, "")
	for name, c := range map[string]struct {
		objects string
		isNamed bool
	}{
		"no budget":             {database + pair, true},
		"a budget":              {database + pair + budget, false},
		"one replica":           {database + pod("cache", 0, ""), false},
		"nobody uses the label": {pair, false},
	} {
		code, out := runCase(t, caseFile(t, "memory_limit", "LIMIT", "64Gi")+c.objects, "plan -o json")
		if code != exitOK || matches("ReplicasWithoutBudget.*any hour: StatefulSet shop/cache\"", out) != c.isNamed {
			t.Errorf("%s: exit code %d:\n%s", name, code, out)
		}
	}
}
