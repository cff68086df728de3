package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// The platform team reaches "none" without an edit to any workload.

func noEditFile(t *testing.T, name string, edits ...string) string {
	return "\n---\n" + caseFile(t, "no_edit/"+name, edits...) + "\n"
}

// holding gives moveInWindow to the policy of a platform. The texts are further fields of it.
func holding(t *testing.T, platform string, more ...string) string {
	return edited(t, platform, "  maintenanceWindows:", "  moveInWindow: {enabled: true, "+strings.Join(more, ", ")+"}\n  maintenanceWindows:")
}

// checkFilesAndCluster wants the same outcomes from the plan of files, and from plan and status of their cluster.
func checkFilesAndCluster(t *testing.T, cases map[string]struct{ objects, want string }) {
	t.Helper()
	for name, c := range cases {
		_, ofFiles := runCase(t, c.objects, "plan -o json")
		answers := map[string]string{"files": ofFiles}
		_, kubeconfig := serveRunning(t, c.objects+nodeOfWeb)
		for _, command := range []string{"plan", "status"} {
			answers[command], _ = ask(t, kubeconfig, command+" -o json")
		}
		for source, out := range answers {
			if got := outcomesIn(t, out); got != c.want {
				t.Errorf("%s, by %s: got %q, want %q", name, source, got, c.want)
			}
		}
	}
}

// N-413
func TestReplicasWithoutABudgetNeedNoEdit(t *testing.T) {
	platform, pair := readmePlatform(t), app("Deployment", 2)
	replicas := noEditFile(t, "replicas-without-a-budget-leave-together")
	slow := func(kind string, seconds int) string {
		return edited(t, app(kind, 2), "{name: c}", fmt.Sprintf("{name: c, readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: %d}}", seconds))
	}
	stopsSlowly := func(kind string) string { return app(kind, 2, "", "", "terminationGracePeriodSeconds: 280") }
	quota := func(pods string) string { return objectOfApp("v1", "ResourceQuota", "hard: {pods: "+pods+"}") }
	const safe, needsBudget = "app safe turns", "app exposed +addBudget"
	checkFilesAndCluster(t, map[string]struct{ objects, want string }{
		"as reported":             {platform + replicas, "storefront safe turns; members safe turns"},
		"without gentle drains":   {platform[:strings.LastIndex(platform, "  conditions:")] + pair, "app exposed +setGentleDrains"},
		"switched off":            {readmePlatform(t, "Replicas: {enabled: true", "Replicas: {enabled: false") + pair, "app exposed +setRestartSingleReplicas"},
		"a short grace period":    {readmePlatform(t, "Period: 1h", "Period: 95s") + pair, "app exposed +raiseGracePeriod"},
		"an opt-out":              {platform + withoutTurns(2), needsBudget},
		"one node for all":        {platform + app("Deployment", 2, "", "", strings.Replace(apartByHost, "podAntiAffinity", "podAffinity", 1)), needsBudget},
		"a start of four minutes": {platform + slow("Deployment", 240), safe},
		"a start of six":          {platform + slow("Deployment", 360), needsBudget},
		"a slow stop":             {platform + stopsSlowly("Deployment"), safe},
		"that of a member":        {platform + stopsSlowly("StatefulSet"), needsBudget},
		"that in a full quota":    {platform + stopsSlowly("Deployment") + quota("2"), needsBudget},
		"that with room":          {platform + stopsSlowly("Deployment") + quota("3"), safe},
	})

	shared := app("Deployment", 2, "", "", mountsClaim) + objectOfApp("v1", "PersistentVolumeClaim", "accessModes: [ReadWriteOnce]")
	checkCommands(t, map[string]commandCase{
		"a shared claim": {platform + shared, "plan --fail-on-gaps", 5, "its own volume", ""},
	})
}

func failForAnHour(pod *corev1.Pod) {
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(time.Now().Add(-time.Hour))}}
}

// The only ready pod does not wait for a standby that never becomes ready.
func TestAStandbyTakesNoTurn(t *testing.T) {
	server, kubeconfig := serveRunning(t, readmePlatform(t)+nodeOfWeb+app("Deployment", 2))
	server.replaceFirstPod(t, failForAnHour)
	expectAnswer(t, kubeconfig, "plan --fail-on-gaps", exitPlanGaps, "Not judged: 1.*only one of its pods is ready", "none of|PodDisruptionBudget with")
}

// N-413
func TestDatabasesNeedNoLabel(t *testing.T) {
	platform, databases := readmePlatform(t), noEditFile(t, "database-without-the-label-moves-by-day")
	stopped := strings.Replace(holding(t, platform), "{name: web}", `{name: web, annotations: {noderotation.io/freeze: "2099-01-01T00:00:00Z"}}`, 1)
	database := app("StatefulSet", 1)
	const held = "dns-sync safe hold; accounts safe hold; thumbnails accepted"
	const notHeld = "dns-sync exposed +setMoveInWindow; accounts exposed +setMoveInWindow; thumbnails accepted"
	checkFilesAndCluster(t, map[string]struct{ objects, want string }{
		"as reported":           {holding(t, platform) + databases, held},
		"a stored policy":       {platform + databases, notHeld},
		"an excepted namespace": {holding(t, platform, "exceptNamespaces: [def*]") + databases, notHeld},
		"another namespace":     {holding(t, platform, "exceptNamespaces: [previews]") + databases, held},
		"an exempt pod":         {holding(t, platform) + unheld(database), "app exposed +addLabel"},
		"stop everything":       {stopped + database, "app exposed +unfreeze +saveNode"},
		"that with the label":   {stopped + inWindow(t, database), "app exposed +unfreeze +saveNode"},
	})

	server, kubeconfig := serveRunning(t, holding(t, platform)+nodeOfWeb+database)
	server.replaceFirstPod(t, failForAnHour)
	expectAnswer(t, kubeconfig, "plan --fail-on-gaps", exitPlanGaps, "while it is down, the policy does not keep its node", "label")

	const closed = "allow an eviction"
	guarded := database + budgetOfApp("maxUnavailable: 0")
	checkCommands(t, map[string]commandCase{
		"a closed budget":          {holding(t, platform) + guarded, "plan", 0, "(?i)" + closed + ".*The policy keeps the pod", "label"},
		"that before moveInWindow": {platform + guarded, "plan", 0, `Set moveInWindow.*Once tasuki keeps the pod until the window[^\n]*` + closed, "label"},
		"a bare pod":               {holding(t, platform) + objectOfApp("v1", "Pod", ""), "plan", 0, "Add the label", ""},
	})
}

// N-413
func TestThePlatformTeamComesFirst(t *testing.T) {
	shop := noEditFile(t, "one-budget-instead-of-many-labels-is-not-offered") + chartWith()
	const check = "plan --fail-on-gaps"
	checkCommands(t, map[string]commandCase{
		"as reported":    {shop, check, 5, `3 of 3.*To do for the platform team\s+Set moveInWindow.enabled`, "owners|label"},
		"after that":     {holding(t, shop), check, 0, "none of 3", "To do"},
		"beside a block": {shop + withoutTurns(2) + budgetOfApp("maxUnavailable: 0"), check, 5, "To do for the platform team.*To do for the owners", ""},
	})
}

// podOf returns a pod on the node of readmePlatform. The text has further fields of its metadata.
func podOf(kind, owner, name, more string) string {
	return fmt.Sprintf(`
---
{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: default, ownerReferences: [{apiVersion: example.com/v1, kind: %s, name: %s, uid: %[3]s, controller: true}], %s},
  spec: {nodeName: node-1, containers: [{name: c}]}}
`, name, kind, owner, more)
}

// The forecast has the pods that the controller's own code holds. The verdict must rely on exactly these.
func TestThePlanHoldsWhatTheControllerHolds(t *testing.T) {
	const refuses, accepts = `annotations: {noderotation.io/accept-gaps: "false"}`, "annotations: {noderotation.io/accept-gaps: fine}"
	unpaced := readmePlatform(t, "pacedDrain: {enabled: true}", "pacedDrain: {enabled: false}") // so each workload has a gap in the forecast
	accepting := acceptingNamespace("default", "fine")
	operator := func(more string) string { return podOf("Ledger", "app", "app-a", more) }
	set := func(metadata string) string {
		object := edited(t, app("StatefulSet", 1), "{name: app}", "{name: app, namespace: default, "+metadata+"}")
		return object + strings.Replace(podOf("StatefulSet", "app", "app-0", ""), "example.com/v1", "apps/v1", 1)
	}
	for name, c := range map[string]struct {
		objects string
		isHeld  bool
	}{
		"an operator":           {operator(""), true},
		"its pod accepts gaps":  {operator(accepts), false},
		"its Namespace does":    {operator("") + accepting, false},
		"its pod refuses them":  {operator(refuses) + accepting, false},
		"two roles":             {operator("labels: {role: head}") + podOf("Ledger", "app", "app-b", "labels: {role: worker}"), false},
		"a StatefulSet":         {set(""), true},
		"it accepts gaps":       {set(accepts), false},
		"in such a Namespace":   {set("") + accepting, false},
		"it refuses their gaps": {set(refuses) + accepting, true},
	} {
		_, out := runCase(t, holding(t, unpaced)+c.objects, "plan -o json")
		var plans []struct {
			Gaps          []report.ForetoldGap
			OutsideWindow exposure.Verdict
		}
		if err := json.NewDecoder(strings.NewReader(out)).Decode(&plans); err != nil || len(plans[0].Gaps) == 0 {
			t.Fatalf("%s: %s", name, out)
		}
		byController := !plans[0].Gaps[0].AtAnyHour
		byPlan := slices.Contains(plans[0].OutsideWindow.Workloads[0].Proofs, exposure.ByHold)
		if byController != c.isHeld || byPlan != c.isHeld {
			t.Errorf("%s: held by the controller: %t, and by the plan: %t; want %t", name, byController, byPlan, c.isHeld)
		}
	}
}

// N-414
func TestThePriceOfHoldingIsToldFirst(t *testing.T) {
	documents := strings.Split(readmePlatform(t), "---\n")
	pool, policy := documents[0], "\n---\n"+documents[2]
	for _, node := range []string{"1", "2", "3"} {
		pool += "---\n" + edited(t, documents[1], "a1b2c", node, "node-1", "node-"+node)
	}
	onNode := func(node, pod string) string { return strings.Replace(pod, "node-1", "node-"+node, 1) }
	const label = `labels: {noderotation.io/move-in-window: "true"}`
	pool += podOf("Ledger", "a", "a-0", "") + podOf("Ledger", "b", "b-0", "") +
		onNode("2", podOf("Ledger", "c", "c-0", "")+onNode("2", podOf("Ledger", "d", "d-0", label)))
	const price = `moveInWindow would keep 2 of today's 3 nodes from consolidation between windows, 1 for pods that cannot run twice and 1 for the label`
	whenEmpty := edited(t, pool, "OrUnderutilized", "")
	checkCommands(t, map[string]commandCase{
		"no policy":             {pool, "plan", 0, price, ""},
		"a stored policy":       {pool + policy, "plan", 0, price, ""},
		"in JSON":               {pool + policy, "plan -o json", 0, `"kept": 0,\s+"wouldKeep": 1,\s+"nodes": 3`, ""},
		"a policy that holds":   {pool + holding(t, policy), "plan", 0, "tasuki keeps 2 of today's 3 nodes", ""},
		"an excepted namespace": {pool + holding(t, policy, "exceptNamespaces: [default]"), "plan", 0, "Take the namespace out.*keeps 1 of today's 3 nodes[^.]* windows, for the label", "would keep"},
		"no consolidation":      {whenEmpty + policy, "plan", 0, "Set moveInWindow", "of today's"},
		"init":                  {pool, "init", 0, `moveInWindow: [^\n]*\s+enabled: true.*` + price, ""},
		"init keeps it off":     {pool + policy, "init web", 0, "kind: RotationPolicy", "moveInWindow"},
		"init keeps it on":      {pool + holding(t, policy), "init web", 0, `moveInWindow:\s+enabled: true`, "would keep"},
	})
}

// N-413, N-543
func TestADatabaseBesideANodeGroupGetsOneTask(t *testing.T) {
	const toleratesAddons = "tolerations: [{key: CriticalAddonsOnly, operator: Exists}]"
	both := holding(t, readmePlatform(t)) + nodeOfWeb + otherNode("node-2", "eks.amazonaws.com/nodegroup: base") + chartWith()
	addOn := func(more string) string {
		return renamed(app("Deployment", 1, "", "", "nodeSelector: {eks.amazonaws.com/nodegroup: base}, "+more), "add-on")
	}
	toNodeGroup := func(pod *corev1.Pod) { pod.Spec.NodeName = "node-2" }
	const taint, affinity = "taint CriticalAddonsOnly", "Keep the pods on NodePools"
	for name, c := range map[string]struct {
		objects    string
		change     func(*corev1.Pod)
		has, lacks string
	}{
		"on a NodePool":         {app("StatefulSet", 1), nil, taint, "owners"},
		"it tolerates that":     {app("StatefulSet", 1, "", "", toleratesAddons), nil, affinity, "platform team"},
		"on the node group":     {app("StatefulSet", 1), toNodeGroup, taint + ".*restart the pods", "affinity|two replicas|label noderotation"},
		"only its pod is there": {app("StatefulSet", 1, "", "", "nodeSelector: {karpenter.sh/nodepool: web}"), toNodeGroup, "Restart the pods", "affinity|platform team"},
		"beside an add-on":      {app("StatefulSet", 1) + addOn(toleratesAddons), toNodeGroup, taint, "owners"},
		"one that would be out": {app("StatefulSet", 1) + addOn(""), toNodeGroup, affinity, "platform team"},
	} {
		t.Run(name, func(t *testing.T) {
			server, kubeconfig := serveWithLease(t, both+c.objects, 0, webhookIsReached)
			if c.change != nil {
				server.replaceFirstPod(t, c.change)
			}
			expectAnswer(t, kubeconfig, "plan --fail-on-gaps", exitPlanGaps, c.has, c.lacks)
		})
	}
}
