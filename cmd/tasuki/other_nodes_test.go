package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
)

// ofKarpenter matches the words that have no meaning in a cluster without Karpenter.
const ofKarpenter = `(?i)window|nodepool|[ "]karpenter|polic(y|ies) |README`

// removeResources lets the servers of a test lack these definitions.
func removeResources(t *testing.T, names ...string) {
	before := maps.Clone(resources)
	t.Cleanup(func() { resources = before })
	for _, name := range names {
		delete(resources, name)
	}
}

func otherNode(name, labels string) string {
	return fmt.Sprintf("\n---\n{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {%s}}, status: {conditions: [{type: Ready, status: 'True'}]}}\n", name, labels)
}

var nodeGroup = otherNode("node-1", "group: a") + otherNode("node-2", "group: a")

// chartWith returns a pod of the controller that shows these values. It is static, so that it does not count as a workload.
func chartWith(values ...string) string {
	annotations := "kubernetes.io/config.mirror: x"
	for _, value := range append(values, "moves-pods", "gentle-drains") {
		annotations += ", noderotation.io/" + value + `: "true"`
	}
	return `
---
{apiVersion: v1, kind: Pod, metadata: {name: tasuki, namespace: node-rotation-system, annotations: {` + annotations + `},
  ownerReferences: [{apiVersion: v1, kind: Node, name: system, uid: system, controller: true}],
  labels: {app.kubernetes.io/name: tasuki, app.kubernetes.io/component: controller}}, spec: {containers: [{name: c}]},
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
`
}

var chartWithoutKarpenter = chartWith("without-karpenter")

var webhookIsReached = &metav1.Condition{Status: metav1.ConditionTrue, Message: "reached"}

// serveWithLease is serveRunning with a leader that has renewed its lease so long ago. The user may not probe the webhook.
func serveWithLease(t *testing.T, objects string, age time.Duration, probed *metav1.Condition) (*apiServer, string) {
	server, kubeconfig := serveRunning(t, objects)
	addLease(t, server, age, probed)
	return server, kubeconfig
}

func addLease(t *testing.T, server *apiServer, age time.Duration, probed *metav1.Condition) {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: cluster.DefaultNamespace, Name: cluster.LeaseName}}
	lease.Spec = coordinationv1.LeaseSpec{HolderIdentity: new("leader"), RenewTime: &metav1.MicroTime{Time: time.Now().Add(-age)}}
	cluster.SetWebhookCondition(lease, probed)
	if err := server.store.Create(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
}

func serveInstalled(t *testing.T, objects string) string {
	_, kubeconfig := serveWithLease(t, objects, 0, webhookIsReached)
	return kubeconfig
}

// answersIn returns the outcome, the proofs and the remedies of each workload that the last entry of an answer counts.
func answersIn(t *testing.T, out string) string {
	t.Helper()
	var entries []struct{ OutsideWindow exposure.Verdict }
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&entries); err != nil || len(entries) == 0 {
		t.Fatal(out)
	}
	verdict := entries[len(entries)-1].OutsideWindow
	var lines []string
	for _, w := range append(verdict.Workloads, verdict.NotJudged...) {
		line := path.Base(w.Name) + ": " + string(w.Outcome)
		for _, proof := range w.Proofs {
			line += " " + string(proof)
		}
		for _, r := range w.Remedies {
			line += " +" + string(r.Action)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

// N-377, N-378
func TestRemediesOnOtherNodes(t *testing.T) {
	removeResources(t, "nodepools", "nodeclaims")
	const (
		toleratesAll = "tolerations: [{operator: Exists}]"
		onDemand     = "nodeSelector: {group: a}"
		keeps        = `annotations: {karpenter.sh/do-not-disrupt: "true"}`
		accepts      = "annotations: {noderotation.io/accept-gaps: fine}"
	)
	single, pair, guard := app("Deployment", 1), app("Deployment", 2), budgetOfApp("maxUnavailable: 1")
	spot := otherNode("node-3", "eks.amazonaws.com/capacityType: SPOT")
	waits := func(seconds string) string {
		return edited(t, single, "{name: c}", "{name: c, readinessProbe: {initialDelaySeconds: "+seconds+"}}")
	}
	autoscaler := renamed(app("Deployment", 2)+guard, "cluster-autoscaler")
	for name, c := range map[string]struct{ objects, want, cured string }{
		"one replica":          {objects: single, want: "safe handOver"},
		"under minAvailable":   {objects: single + budgetOfApp("minAvailable: 1"), want: "safe handOver"},
		"spread":               {objects: app("Deployment", 2, "", "", apartByHost), want: "safe spread"},
		"Karpenter's taint":    {objects: app("Deployment", 2, "", "", "tolerations: [{key: karpenter.sh/disrupted, operator: Exists}]") + guard, want: "safe budget"},
		"slow":                 {objects: waits("200"), want: "safe handOver"},
		"slow, scaled down":    {waits("200") + autoscaler, "exposed +addReplica; cluster-autoscaler: safe budget", pair + guard},
		"too slow":             {waits("300"), "exposed +addReplica", pair + guard},
		"no budget":            {pair, "safe turns", ""},
		"nor turns":            {withoutTurns(2), "exposed +addBudget", withoutTurns(2) + guard},
		"a loose budget":       {pair + budgetOfApp("maxUnavailable: 2"), "exposed +narrowBudget", pair + guard},
		"a closed budget":      {pair + budgetOfApp("maxUnavailable: 0"), "exposed +allowEviction", pair + guard},
		"Recreate":             {app("Deployment", 1, "strategy: {type: Recreate}"), "exposed +addReplica", app("Deployment", 1, "strategy: {type: Recreate}", accepts)},
		"a guarded database":   {app("StatefulSet", 1) + budgetOfApp("minAvailable: 1"), "exposed +addReplica", app("StatefulSet", 2) + guard},
		"the label":            {edited(t, app("StatefulSet", 1), "{labels: {", `{labels: {noderotation.io/move-in-window: "true", `), "exposed +addReplica", app("StatefulSet", 2) + guard},
		"do-not-disrupt":       {app("Deployment", 1, "", keeps), "exposed +addReplica", app("Deployment", 2, "", keeps) + guard},
		"tolerates the cordon": {app("Deployment", 1, "", "", toleratesAll), "exposed +narrowTolerations", single},
		"pinned":               {app("Deployment", 1, "", "", "nodeName: node-1"), "exposed +unpin", single},
		"one on spot":          {single + spot, "exposed +useOnDemand", app("Deployment", 1, "", "", onDemand) + spot},
		"two on spot":          {pair + guard + spot, "exposed +spreadReplicas", app("Deployment", 2, "", "", apartByHost) + guard + spot},
		"a node of a NodePool": {single + otherNode("node-3", "karpenter.sh/nodepool: gone"), "exposed +addReplica", pair + guard},
	} {
		t.Run(name, func(t *testing.T) {
			kubeconfig := serveInstalled(t, nodeGroup+chartWithoutKarpenter+c.objects)
			for _, command := range []string{"plan", "status"} {
				out, _ := ask(t, kubeconfig, command+" -o json")
				if got := answersIn(t, out); got != "app: "+c.want {
					t.Errorf("%s: got %q, want %q", command, got, c.want)
				}
			}
			if c.cured == "" {
				return
			}
			threat := "The drain of one node"
			if strings.HasSuffix(name, "on spot") {
				threat = "Only a spot notice"
			}
			foreign := ofKarpenter
			if strings.Contains(name, "NodePool") {
				foreign = "window"
			}
			expectAnswer(t, kubeconfig, "plan --all --fail-on-gaps", exitPlanGaps, threat+" can interrupt 1 of", foreign)
			expectAnswer(t, serveInstalled(t, nodeGroup+chartWithoutKarpenter+c.cured), "plan --fail-on-gaps", exitOK, "has room", "To do")
		})
	}
}

// N-377
func TestClusterWithoutKarpenterAndTasuki(t *testing.T) {
	removeResources(t, "nodepools", "nodeclaims", "rotationpolicies")
	_, kubeconfig := serveRunning(t, nodeGroup+app("Deployment", 1)+renamed(app("Deployment", 2), "pair")+renamed(app("StatefulSet", 1), "db"))
	const outlook = `can interrupt 3 of your 3 workloads\. Installing tasuki protects 2\. Of the rest, 1 needs a second replica\. Next: docs/nodes/other-nodes.md`
	expectAnswer(t, kubeconfig, "plan", exitOK, "controller.withoutKarpenter.*Assumed: .*another node.*has room.*"+outlook, ofKarpenter)
	expectAnswer(t, kubeconfig, "plan --fail-on-gaps", exitPlanGaps, "3 of 3", ofKarpenter)
	expectAnswer(t, kubeconfig, "plan -o html", exitOK, "The drain of one node can interrupt 3 of your 3", "NodePools</h2>|The forecast assumes")
	expectAnswer(t, kubeconfig, "status", exitOK, "tasuki does not run.*3 of 3", ofKarpenter)
	expectAnswer(t, kubeconfig, "cleanup", exitOK, "Objects cleaned up: 0", "trial")
	for _, line := range []string{
		"plan web", "status web", "try web --yes", "rotate node-1", "freeze web --until 2h", "freeze --all --until 2h",
		"unfreeze web", "explain nodepool web", "explain node node-1", "history",
	} {
		expectAnswer(t, kubeconfig, line, exitFailure, "this cluster has no Karpenter.*docs/nodes/other-nodes.md", "no matches|server APIs")
	}
	var out strings.Builder
	code := run(t.Context(), []string{"init", "--window", "Sat 2-6", "--timezone", "UTC", "--kubeconfig", kubeconfig}, nil, &out, &out)
	if code != exitFailure || !strings.Contains(out.String(), "this cluster has no Karpenter") {
		t.Errorf("init: exit code %d:\n%s", code, &out)
	}
}

func TestPolicyWithoutKarpenterIsAnError(t *testing.T) {
	removeResources(t, "nodepools", "nodeclaims")
	platform := readmePlatform(t)
	_, kubeconfig := serveRunning(t, platform[strings.Index(platform, "---\napiVersion: noderotation"):]+nodeGroup+app("Deployment", 1))
	for _, command := range []string{"plan", "status"} {
		expectAnswer(t, kubeconfig, command, exitFailure, "RotationPolicy.*this cluster has no Karpenter", "no matches")
	}
}

// N-379
func TestAllClearOnOtherNodesNeedsEvidence(t *testing.T) {
	removeResources(t, "nodepools", "nodeclaims")
	objects := nodeGroup + chartWithoutKarpenter + app("Deployment", 1)
	working := serveInstalled(t, objects)
	expectAnswer(t, working, "plan --fail-on-gaps", exitOK, "none of 1 workload", ofKarpenter)
	expectAnswer(t, working, "status", exitOK, "Gentle drains work", ofKarpenter)
	expectAnswer(t, working, "status -o json", exitOK, `"gentleDrains": "working"`, "")

	_, broken := serveWithLease(t, objects, 0, &metav1.Condition{Status: metav1.ConditionFalse, Message: "evictions go past it"})
	expectAnswer(t, broken, "plan", exitPlanNeedsPerson, "interrupt 1 of 1.*evictions go past it", "Gentle drains work")
	expectAnswer(t, broken, "status", exitOK, "evictions go past it", "Gentle drains work")

	_, unprobed := serveWithLease(t, objects, 0, nil)
	server, stale := serveWithLease(t, objects, time.Hour, webhookIsReached)
	for _, kubeconfig := range []string{unprobed, stale} {
		expectAnswer(t, kubeconfig, "plan --fail-on-gaps", exitPlanGaps, "It is not known", "Gentle drains work|none of")
	}

	var pod corev1.Pod
	pod.Namespace, pod.Name = cluster.DefaultNamespace, "tasuki"
	if err := server.store.Status().Patch(t.Context(), &pod, client.RawPatch(types.MergePatchType, []byte(`{"status": {"conditions": null}}`))); err != nil {
		t.Fatal(err)
	}
	expectAnswer(t, stale, "plan", exitPlanNeedsPerson, "no controller runs.*Start the controller", ofKarpenter)

	hangingUpgrade := serveInstalled(t, objects+edited(t, chartWith(), "{name: tasuki,", "{name: older,"))
	expectAnswer(t, hangingUpgrade, "plan --fail-on-gaps", exitPlanGaps, "pod older still runs without gentle drains", "Gentle drains work|none of")

	expectAnswer(t, serveInstalled(t, nodeGroup+chartWith()+app("Deployment", 1)), "plan --fail-on-gaps", exitPlanGaps, "Set controller.withoutKarpenter", "Gentle drains work")
}

// N-377
func TestOtherNodesBesideKarpenter(t *testing.T) {
	const onGroup, onPool = "nodeSelector: {eks.amazonaws.com/nodegroup: a}", "nodeSelector: {karpenter.sh/nodepool: web}"
	platform := readmePlatform(t, "nodeName: node-1", "nodeName: node-9")
	group := otherNode("node-1", "eks.amazonaws.com/nodegroup: a")
	addOns := group + app("Deployment", 1, "", "", onGroup) + renamed(app("StatefulSet", 1, "", "", onGroup), "db")

	onlyMovePods := serveInstalled(t, platform+edited(t, chartWith(), `gentle-drains: "true"`, `gentle-drains: "false"`)+addOns)
	expectAnswer(t, onlyMovePods, "plan --fail-on-gaps", exitOK, `2 workloads that no NodePool takes`, "To do|Not judged")

	after := serveInstalled(t, platform+chartWith()+addOns)
	for _, command := range []string{"plan", "status"} {
		expectAnswer(t, after, command, exitOK, "interrupt 1 of 2 workloads.*two replicas.*default/db.*has room", "no NodePool takes|move-in-window")
	}
	expectAnswer(t, after, "plan web --fail-on-gaps", exitOK, "that no NodePool takes", "")

	pool, _, _ := strings.Cut(platform, "---\napiVersion: noderotation")
	for _, nodePools := range []string{pool, ""} {
		kubeconfig := serveInstalled(t, nodePools+group+chartWith()+app("Deployment", 1, "", "", onGroup))
		expectAnswer(t, kubeconfig, "plan --fail-on-gaps", exitOK, "none of 1 workload", "")
		expectAnswer(t, kubeconfig, "status", exitOK, "Gentle drains work", "")
	}

	labelled := func(where string) string {
		return edited(t, app("StatefulSet", 1, "", "", where), "{labels: {", `{labels: {noderotation.io/move-in-window: "true", `)
	}
	both := readmePlatform(t) + nodeOfWeb + otherNode("node-2", "") + chartWith()
	expectAnswer(t, serveInstalled(t, both+labelled("")), "plan --fail-on-gaps", exitPlanGaps, "so that these pods stay on NodePools", "two replicas")
	expectAnswer(t, serveInstalled(t, both+labelled(onPool)), "plan --fail-on-gaps", exitOK, "none of 1 workload", "")

	ignored := serveInstalled(t, readmePlatform(t)+nodeOfWeb+chartWithoutKarpenter+app("Deployment", 1, "", "", onPool))
	expectAnswer(t, ignored, "plan", exitPlanFatal, "controller.withoutKarpenter", "none of 1")
}

func TestFilesWithTheChartForOtherNodes(t *testing.T) {
	code, out := runCase(t, chartWithoutKarpenter+app("Deployment", 1)+renamed(app("StatefulSet", 1), "db"), "plan --fail-on-gaps -o json")
	if got := answersIn(t, out); code != exitPlanGaps || got != "app: safe handOver; db: exposed +addReplica" {
		t.Errorf("exit code %d: %s", code, got)
	}
}

// rolloutOfApp returns a Rollout with one replica, its ReplicaSet, and its pod on node-1, which this owner controls.
func rolloutOfApp(strategy, owner string) string {
	const template = "selector: {matchLabels: {app: app}}, template: {metadata: {labels: {app: app}}, spec: {containers: [{name: c}]}}"
	return `
---
{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: app, namespace: default}, spec: {strategy: {` + strategy + `}, ` + template + `}}
---
{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: app-1, namespace: default, ownerReferences: [` + byRollout + `]}, spec: {` + template + `}}
---
{apiVersion: v1, kind: Pod, metadata: {name: app-1-x, namespace: default, labels: {app: app, rollouts-pod-template-hash: "1"}, ownerReferences: [` + owner + `]},
  spec: {nodeName: node-1, containers: [{name: c}]}}
`
}

const (
	byRollout    = "{apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: app, uid: app, controller: true}"
	byReplicaSet = "{apiVersion: apps/v1, kind: ReplicaSet, name: app-1, uid: app-1, controller: true}"
)

func TestRolloutsOfFiles(t *testing.T) {
	canary := rolloutOfApp("canary: {}", byReplicaSet)
	guarded := func(limit string) string {
		return canary + edited(t, budgetOfApp(limit), "{name: app}", "{name: app, namespace: default}")
	}
	inPool := readmePlatform(t) + nodeOfWeb
	for name, c := range map[string]struct {
		objects string
		isSafe  bool
	}{
		"canary":            {canary, true},
		"handed over":       {rolloutOfApp("blueGreen: {}", byRollout), true},
		"minAvailable: 1":   {guarded("minAvailable: 1"), true},
		"maxUnavailable: 1": {guarded("maxUnavailable: 1"), true},
		"maxUnavailable: 0": {guarded("maxUnavailable: 0"), false},
		"trafficRouting":    {rolloutOfApp("canary: {trafficRouting: {nginx: {}}}", byReplicaSet), false},
		"no surge":          {rolloutOfApp("canary: {maxSurge: 0}", byReplicaSet), false},
	} {
		t.Run(name, func(t *testing.T) {
			for _, platform := range []string{inPool + chartWith(), nodeGroup + chartWithoutKarpenter} {
				_, out := runCase(t, platform+c.objects, "plan -o json")
				got := answersIn(t, out)
				if (got == "app: safe handOver") != c.isSafe || strings.Contains(got, ";") {
					t.Errorf("got %s", got)
				}
				if c.isSafe && strings.Contains(out, `"gaps"`) {
					t.Errorf("the forecast has a gap:\n%s", out)
				}
			}
		})
	}
}
