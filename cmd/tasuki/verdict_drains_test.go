package main

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// The plan asks the same function as the webhook, so it promises only what a drain does (N-340, N-377).

func drainsFile(t *testing.T, name string, edits ...string) string {
	return caseFile(t, "drains/"+name, edits...) + "\n"
}

// groupOf returns two nodes with a label, and the chart for them.
func groupOf(label string) string {
	return otherNode("node-1", label) + otherNode("node-2", label) + chartWithoutKarpenter + "---\n"
}

// checkBesideChart is checkOutcomes for inputs that have the static pod of chartWith.
func checkBesideChart(t *testing.T, cases map[string]outcomeCase) {
	t.Helper()
	for name, c := range cases {
		c.outcomes += "; system daemonSet"
		cases[name] = c
	}
	checkOutcomes(t, cases)
}

const quotaOfChart = `---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: tasuki-controller, namespace: node-rotation-system},
  spec: {hard: {pods: 10}, scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [system-cluster-critical]}]}}}
`

const ofEKS = "eks.amazonaws.com/nodegroup: team"

// N-331, N-377
func TestWaitAndGracePeriodFitIntoTheDrain(t *testing.T) {
	builds := func(grace string) string {
		return drainsFile(t, "long-grace-period-gets-a-false-all-clear", "900", grace)
	}
	handler := renamed(app("DaemonSet", 1), "aws-node-termination-handler")
	search := drainsFile(t, "hosted-autoscaler-is-not-seen")
	const slowStart = "slow-start-is-called-safe-under-cluster-autoscaler"
	hosted := edited(t, groupOf("a: b"), "status: {conditions: [{type: Ready, status: 'True'}]}", "spec: {providerID: 'gce://shop/zone/node'}")
	checkBesideChart(t, map[string]outcomeCase{
		"900 seconds on EKS":       {groupOf(ofEKS) + builds("900"), 5, "builds exposed +addReplica", "which has 5m for that and for a grace period of 15m", ""},
		"300 seconds on EKS":       {groupOf(ofEKS) + builds("300"), 5, "builds exposed +addReplica", "EKS .when it deletes a node group., which has 5m", ""},
		"200 seconds on EKS":       {groupOf(ofEKS) + builds("200"), 0, "builds safe handOver", "", ""},
		"900 seconds with kubectl": {groupOf("a: b") + builds("900"), 0, "builds safe handOver", "", ""},
		"a termination handler":    {groupOf("a: b") + builds("120") + handler, 5, "builds exposed +addReplica; aws-node-termination-handler daemonSet", "", ""},

		"a probe on GKE":          {groupOf("cloud.google.com/gke-nodepool: a") + search, 5, "search exposed +addReplica", "probes wait 2m 10s.*cluster-autoscaler waits only 1m 40s", ""},
		"a probe on AKS":          {groupOf("kubernetes.azure.com/agentpool: a") + search, 5, "search exposed +addReplica", "", ""},
		"only the provider shows": {hosted + search, 5, "search exposed +addReplica", "", ""},
		"several rounds of a probe": {
			groupOf("kubernetes.azure.com/agentpool: a") + edited(t, search, "initialDelaySeconds: 130", "periodSeconds: 60, successThreshold: 4"),
			5, "search exposed +addReplica", "probes wait 3m", "",
		},
		"beside the quota of the chart": {groupOf(ofEKS) + search + quotaOfChart, 0, "search safe handOver", "", "Not checked: ResourceQuota"},
		"a probe on EKS":                {groupOf(ofEKS) + search, 0, "search safe handOver", "", ""},

		"a slow last start":  {drainsFile(t, slowStart) + chartWithoutKarpenter, 5, "cluster-autoscaler safe handOver; invoices exposed +addReplica", "its last start took 4m", ""},
		"a quick last start": {drainsFile(t, slowStart, "09:04:00Z", "09:00:40Z") + chartWithoutKarpenter, 0, "cluster-autoscaler safe handOver; invoices safe handOver", "", ""},
	})
}

// N-377
func TestBudgetDoesNotOutlastTheDeletionOfAGroup(t *testing.T) {
	const (
		advice = "Drain a node group of EKS before you delete it.*after 5m, whatever a PodDisruptionBudget says"
		budget = "---\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: app}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: app}}}}\n"
	)
	replicas := app("Deployment", 2, "", "", "terminationGracePeriodSeconds: 300") + budget
	checkBesideChart(t, map[string]outcomeCase{
		"on EKS":                {groupOf(ofEKS) + replicas, 0, "app safe budget", advice, ""},
		"EKS beside other ones": {groupOf("a: b") + otherNode("node-3", ofEKS) + replicas, 0, "app safe budget", advice, ""},
		"on GKE":                {groupOf("cloud.google.com/gke-nodepool: a") + replicas, 0, "app safe budget", "", "EKS"},
	})
}

// N-377
func TestSuccessorsTakeTurnsInAQuota(t *testing.T) {
	five := func(room string) string {
		rest, api, _ := strings.Cut(drainsFile(t, "quota-turns-outlast-the-delay", `pods: "6"`, "pods: "+room), "---\napiVersion: apps/v1")
		for n := range 5 {
			rest += "---\napiVersion: apps/v1" + strings.ReplaceAll(api, "api-1", fmt.Sprint("api-", n))
		}
		return rest + chartWithoutKarpenter
	}
	for room, want := range map[string]string{"6": "exposed +raiseQuota", "5": "exposed +raiseQuota", "10": "safe handOver"} {
		_, out := runCase(t, five(room), "plan -o json")
		if got := answersIn(t, out); strings.Count(got, want) != 5 || strings.Contains(out, "takes turns") != (room == "6") {
			t.Errorf("with room for %s pods: got %s", room, got)
		}
	}
}

// N-340
func TestInterruptibleReservationCountsAsSpot(t *testing.T) {
	pool := func(edits ...string) string {
		return drainsFile(t, "interruptible-reservation-gets-none", edits...) + chartWith()
	}
	checkBesideChart(t, map[string]outcomeCase{
		"interruptible": {pool(), 5, "shop exposed +useOnDemand", "", ""},
		"not so":        {pool(`values: ["true"]`, `values: ["false"]`), 0, "shop safe handOver", "", ""},
	})
}

// N-340
func TestLabelIsAProofOnlyInTheTemplate(t *testing.T) {
	const pod = `---
{apiVersion: v1, kind: Pod, metadata: {name: orders-0, namespace: default, labels: {app: orders, noderotation.io/move-in-window: "true"},
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: orders, uid: orders, controller: true}]}, spec: {containers: [{name: main}]}}
`
	checkBesideChart(t, map[string]outcomeCase{
		"only the pod": {drainsFile(t, "label-on-the-pod-only-gets-none") + pod + chartWith(), 5, "orders exposed +setMoveInWindow", "its next pod will lack the label that pod orders-0 has", ""},
		"the template": {drainsFile(t, "none-but-kubectl-drain-interrupts") + pod + chartWith(), 0, "orders safe label", "kubectl drain", ""},
	})
}

// N-378
func TestBlockersAreNamedWithoutANodePool(t *testing.T) {
	const crashing, single = "crashing-pods-block-the-drain-under-none", "single-statefulset-blocks-the-drain-unnamed"
	const accepts = "metadata: {name: ledger, namespace: books, annotations: {noderotation.io/accept-gaps: fine}}\nspec:\n  replicas"
	accepted := drainsFile(t, single, "metadata: {name: ledger, namespace: books}\nspec:\n  replicas", accepts)
	checkBesideChart(t, map[string]outcomeCase{
		"crashing pods": {
			drainsFile(t, crashing) + chartWithoutKarpenter, 5, "cart exposed +allowUnhealthyEviction; mailer exposed +allowUnhealthyEviction",
			"PodDisruptionBudget review-41/cart.*AlwaysAllow|AlwaysAllow.*PodDisruptionBudget review-41/cart", "",
		},
		"their remedy": {
			drainsFile(t, crashing, "Unavailable: 1,", "Unavailable: 1, unhealthyPodEvictionPolicy: AlwaysAllow,", "Available: 1,", "Available: 1, unhealthyPodEvictionPolicy: AlwaysAllow,") + chartWithoutKarpenter,
			0, "cart safe budget; mailer safe handOver", "", "",
		},
		"a single StatefulSet": {drainsFile(t, single) + chartWithoutKarpenter, 5, "ledger exposed +addReplica", "blocks its node.*PodDisruptionBudget books/ledger", ""},
		"it accepts gaps":      {accepted + chartWithoutKarpenter, 5, "ledger exposed +allowEviction", "PodDisruptionBudget books/ledger", ""},
		"its budget opens":     {edited(t, accepted, "minAvailable", "maxUnavailable") + chartWithoutKarpenter, 0, "ledger accepted", "", ""},
	})
}

// N-337
func TestWorkloadThatIsDownAfterAMoveNeedsAPerson(t *testing.T) {
	removeResources(t, "nodepools", "nodeclaims")
	ago := func(d time.Duration) string { return time.Now().Add(-d).UTC().Format(time.RFC3339) }
	crashed := func(released time.Duration) string {
		return nodeGroup + chartWithoutKarpenter + `---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: help, namespace: default},
  spec: {selector: {matchLabels: {app: help}}, template: {metadata: {labels: {app: help}}, spec: {containers: [{name: c}]}}},
  status: {replicas: 1, updatedReplicas: 1, conditions: [{type: Progressing, status: "True", reason: NewReplicaSetAvailable, lastUpdateTime: "` + ago(released) + `"}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: help-1-b, namespace: default, creationTimestamp: "` + ago(20*time.Minute) + `", labels: {app: help, pod-template-hash: "1"},
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: help-1, uid: help, controller: true}]}, spec: {nodeName: node-2, containers: [{name: c}]},
  status: {phase: Running, conditions: [{type: Ready, status: "False", lastTransitionTime: "` + ago(20*time.Minute) + `"}],
    containerStatuses: [{name: c, restartCount: 7, state: {waiting: {reason: CrashLoopBackOff}}}]}}
`
	}
	const named = "Needs a person.*default/help.*help-1-b does not start on node node-2"
	serve := func(objects string) string {
		server, kubeconfig, err := newAPIServer(t.TempDir(), strings.TrimPrefix(objects, "\n---\n"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Close)
		server.allow("create pods", false) // the user may only read
		server.allow("patch pods", false)
		addLease(t, server, 0, webhookIsReached)
		return kubeconfig
	}
	moved := serve(crashed(48 * time.Hour))
	expectAnswer(t, moved, "plan --fail-on-gaps", exitPlanNeedsPerson, named, "none of 1")
	expectAnswer(t, moved, "status", exitOK, named, "none of 1")
	expectAnswer(t, serve(crashed(10*time.Minute)), "status", exitOK, "Gentle drains work", "Needs a person") // a release has brought that pod
}

func TestPlanPromisesNoPolicyThatInitRefuses(t *testing.T) {
	objects := drainsFile(t, "plan-promises-what-init-refuses")
	if code, out := runCase(t, objects, "init --move-pods"); code == exitOK {
		t.Fatalf("init writes a policy:\n%s", out)
	}
	if _, out := runCase(t, objects, "plan"); !matches(`disruption budget with nodes "0"`, out) || matches("would leave 0", out) {
		t.Errorf("the plan does not name the budget, or promises too much:\n%s", out)
	}
}
