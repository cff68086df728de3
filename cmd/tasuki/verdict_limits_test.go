package main

import (
	"strings"
	"testing"
)

var (
	groupOfEKS = otherNode("a", "eks.amazonaws.com/nodegroup: main") + otherNode("b", "eks.amazonaws.com/nodegroup: main")
	keepsOne   = budgetOfApp("maxUnavailable: 1")
)

// withContainer gives the container of app further fields.
func withContainer(t *testing.T, objects, fields string) string {
	return edited(t, objects, "containers: [{name: c}]", "containers: [{name: c, "+fields+"}]")
}

// N-468
func TestPlanNamesWhatADrainCutsShort(t *testing.T) {
	workers := func(grace string) string {
		return app("Deployment", 3, "", "", "terminationGracePeriodSeconds: "+grace) + keepsOne
	}
	autoscaler := renamed(app("Deployment", 1), "cluster-autoscaler")
	slow := withContainer(t, app("Deployment", 3), "readinessProbe: {initialDelaySeconds: 400}") + keepsOne
	const cut = "cuts short"
	checkOutcomes(t, map[string]outcomeCase{
		"workers on EKS": {chartWithoutKarpenter + groupOfEKS + workers("3600"), 0, "app safe budget; system daemonSet",
			cut + `.*default/app: its pods may need 1h to stop, but after 15m, the drainer for node groups of EKS fails the update; after 5m, EKS \(when it deletes`, ""},
		"beside cluster-autoscaler": {chartWithoutKarpenter + nodeGroup + autoscaler + workers("601"), 0, "app safe budget; cluster-autoscaler safe handOver; system daemonSet",
			"after 10m, cluster-autoscaler kills the pods", "EKS"},
		"within its limit":     {chartWithoutKarpenter + nodeGroup + autoscaler + workers("600"), 0, "app safe budget; cluster-autoscaler safe handOver; system daemonSet", "", cut},
		"kubectl has no limit": {chartWithoutKarpenter + nodeGroup + workers("3600"), 0, "app safe budget; system daemonSet", "", cut},
		"without the chart":    {otherNode("a", "cloud.google.com/gke-nodepool: a") + workers("7200"), 0, "app safe budget", "after 1h, the drainer for node pools of GKE ends the pods", ""},

		"slow replicas on EKS":     {chartWithoutKarpenter + groupOfEKS + slow, 5, "app notJudged; system daemonSet", "may need 6m 55s to replace a pod.*after 5m", ""},
		"members that stop slowly": {chartWithoutKarpenter + groupOfEKS + app("StatefulSet", 3, "", "", "terminationGracePeriodSeconds: 280") + keepsOne, 5, "app notJudged; system daemonSet", "", ""},
		"slow replicas elsewhere":  {chartWithoutKarpenter + nodeGroup + slow, 0, "app safe budget; system daemonSet", "", "EKS"},
	})
}

// N-469
func TestFilesGiveNoFalseAllClear(t *testing.T) {
	single, database := app("Deployment", 1), app("StatefulSet", 1)
	postStart := func(objects, hook string) string {
		return withContainer(t, objects, "lifecycle: {postStart: {"+hook+"}}")
	}
	quota := func(hard string) string { return objectOfApp("v1", "ResourceQuota", "hard: {"+hard+"}") }
	limitRange := func(item string) string {
		return objectOfApp("v1", "LimitRange", "limits: [{type: Container, "+item+"}]")
	}
	cron := func(policy string) string {
		return objectOfApp("batch/v1", "CronJob", "concurrencyPolicy: "+policy+", jobTemplate: {spec: {template: {metadata: {labels: {app: app}}}}}")
	}
	three := app("Deployment", 3) + budgetOfApp("minAvailable: 2")
	postgres := func(spec string) string {
		return withMetadata(t, objectOfApp("postgresql.cnpg.io/v1", "Cluster", spec), acceptsGaps)
	}
	spotOfKarpenter := otherNode("k", "karpenter.sh/nodepool: web, karpenter.sh/capacity-type: spot")
	checkOutcomes(t, map[string]outcomeCase{
		"a database on a node group": {nodeGroup + database, 5, "app exposed +addReplica", "The drain of one node can interrupt 1 of 1", "Karpenter's defaults"},
		"a replica on a node group":  {nodeGroup + single, 0, "app safe handOver", "", ""},
		"no Node suits the database": {nodeGroup + app("StatefulSet", 1, "", "", "nodeSelector: {pool: db}"), 0, "app safe hold", "", ""},
		"spot nodes of Karpenter":    {spotOfKarpenter + single, 5, "app exposed +useOnDemand", "Only a spot notice", "on-demand nodes with"},

		"a hook runs a program":   {postStart(single, "exec: {command: [warm-up]}"), 5, "app notJudged +addLabel", "postStart hook of container c", ""},
		"a hook sleeps for long":  {postStart(single, "sleep: {seconds: 600}"), 5, "app exposed +addLabel", "needs 10m 15s", ""},
		"a hook sleeps briefly":   {postStart(single, "sleep: {seconds: 5}"), 0, "app safe handOver", "", ""},
		"a budget waits for it":   {postStart(three, "exec: {command: [warm-up]}"), 0, "app safe budget", "", ""},
		"a default fills a quota": {single + quota("requests.cpu: 1500m") + limitRange("default: {cpu: 1}"), 5, "app exposed +addLabel", "ResourceQuota", ""},
		"a default leaves room":   {single + quota("requests.cpu: 1500m") + limitRange("default: {cpu: 1}, defaultRequest: {cpu: 500m}"), 0, "app safe handOver", "", ""},

		"runs overlap in a budget": {three + cron("Allow"), 5, "app notJudged +addLabel; app job", "CronJob default/app can overlap", ""},
		"one run in a budget":      {three + cron("Forbid"), 0, "app safe budget; app job", "", ""},
		"runs overlap in a quota":  {single + quota("pods: 3") + cron("null"), 5, "app notJudged +addLabel; app job", "room for a second pod in ResourceQuota app", ""},
		"one run in a quota":       {single + quota("pods: 3") + cron("Replace"), 0, "app safe handOver; app job", "", ""},

		"an operator adds a budget": {postgres("instances: 1"), 5, "app notJudged", "its operator adds a PodDisruptionBudget", ""},
		"that budget is off":        {postgres("instances: 1, enablePDB: false"), 0, "app accepted", "", ""},
	})
}

// N-469: the budget is open from 01:00 to 05:00 UTC. That is the window in winter, and an hour after it in summer.
func TestBudgetHoursAreCheckedForAWholeYear(t *testing.T) {
	const platform = `
---
{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: web}, spec: {
  disruption: {consolidateAfter: 0s, budgets: [{nodes: "0", schedule: "0 5 * * *", duration: 20h}]},
  template: {spec: {expireAfter: Never, requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}],
    nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}}}}
---
{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: web}, spec: {nodePoolSelector: {names: [web]}, ageThreshold: 336h,
  maintenanceWindows: [{timezone: ZONE, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "02:00", end: "06:00"}]}}
`
	for zone, want := range map[string]string{"Africa/Lagos": "app safe noDrain", "Europe/Berlin": "app exposed +setMoveInWindow"} {
		var out strings.Builder
		objects := strings.Replace(platform, "ZONE", zone, 1) + app("StatefulSet", 1)
		run(t.Context(), strings.Fields("plan --at 2027-01-08T12:00:00Z -o json -f -"), strings.NewReader(objects), &out, &out)
		if got := outcomesIn(t, out.String()); got != want {
			t.Errorf("%s: got %q, want %q", zone, got, want)
		}
	}
}
