package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"path"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// outcomesIn returns each entry of a plan in JSON with its outcome, its proofs and its remedies.
func outcomesIn(t *testing.T, out string) string {
	t.Helper()
	var plans []struct{ OutsideWindow exposure.Verdict }
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&plans); err != nil {
		t.Fatal(out)
	}
	v := plans[0].OutsideWindow
	var entries []string
	for _, w := range slices.Concat(v.Workloads, v.NotJudged, v.NotCounted) {
		entry := path.Base(w.Name) + " " + string(w.Outcome)
		for _, proof := range w.Proofs {
			entry += " " + string(proof)
		}
		for _, r := range w.Remedies {
			entry += " +" + string(r.Action)
		}
		entries = append(entries, entry)
	}
	return strings.Join(entries, "; ")
}

// outcomeCase is an input with its exit code under --fail-on-gaps, its outcomes, and patterns for the text.
type outcomeCase struct {
	objects              string
	code                 int
	outcomes, has, lacks string
}

func checkOutcomes(t *testing.T, cases map[string]outcomeCase) {
	t.Helper()
	for name, c := range cases {
		plan := func(format string) (int, string) {
			var out strings.Builder
			args := []string{"plan", "--all", "--fail-on-gaps", "--at", "2027-03-02T12:00:00Z", "-f", "-", "-o", format}
			return run(t.Context(), inFull(args...), strings.NewReader(c.objects), &out, &out), out.String()
		}
		code, out := plan("json")
		if got := outcomesIn(t, out); got != c.outcomes || code != c.code {
			t.Errorf("%s: got %q and the exit code %d, want %q and %d", name, got, code, c.outcomes, c.code)
		}
		checkStillPasses(t, name, c.objects, code)
		_, out = plan("table")
		if !matches(cmp.Or(c.has, "."), out) || matches(c.lacks, out) {
			t.Errorf("%s: want %q without %q:\n%.2500s", name, c.has, c.lacks, out)
		}
	}
}

func verdictFile(t *testing.T, name string, edits ...string) string {
	return caseFile(t, "verdict/"+name, edits...) + "\n"
}

// readmePolicy returns the policy of readmePlatform for another NodePool.
func readmePolicy(t *testing.T, pool string) string {
	platform := readmePlatform(t, "[web]", "["+pool+"]")
	return platform[strings.Index(platform, "---\napiVersion: noderotation"):]
}

// N-340
func TestBudgetsAreJudgedAtEverySize(t *testing.T) {
	cart := func(edits ...string) string {
		return verdictFile(t, "budget-closes-when-the-autoscaler-shrinks", edits...) + readmePolicy(t, "shop")
	}
	const shared = "shared-budget-opens-when-a-neighbour-grows"
	crowded := verdictFile(t, shared, "25%", "1")
	closedSince := func(clock string) string {
		status := `currentHealthy: 1, desiredHealthy: 1, conditions: [{type: DisruptionAllowed, status: "False", lastTransitionTime: "2027-03-02T` + clock + `:00Z"}]`
		return verdictFile(t, "sound-budget-is-said-to-keep-no-pod") + "status: {expectedPods: 2, " + status + "}"
	}
	checkOutcomes(t, map[string]outcomeCase{
		"closed at night":       {cart(), 5, "cart exposed +allowEviction", "allows no eviction at 2 replicas", ""},
		"closed in the middle":  {cart("minReplicas: 2", "minReplicas: 1", "minAvailable: 2", "minAvailable: 80%"), 5, "cart exposed +allowEviction", "", ""},
		"repaired":              {cart("minAvailable: 2", "maxUnavailable: 1"), 0, "cart safe budget", "", ""},
		"from one replica":      {cart("minReplicas: 2", "minReplicas: 1", "minAvailable: 2", "maxUnavailable: 1"), 0, "cart safe handOver budget", "", ""},
		"its neighbour suffers": {cart() + inWindow(t, app("StatefulSet", 1)), 5, "cart exposed +allowEviction; app exposed +saveNode", "blocked by Deployment default/cart.*Allow an eviction", ""},
		"no limit":              {verdictFile(t, "budget-without-a-limit-never-opens"), 5, "wiki exposed +allowEviction", "blocks its node", "do-not-disrupt"},
		"a neighbour grows":     {verdictFile(t, shared), 5, "front exposed +narrowBudget; worker safe budget", "of their own", ""},
		"it does not":           {verdictFile(t, shared, "maxReplicas: 8", "maxReplicas: 2"), 0, "front safe budget; worker safe budget", "", ""},
		"time for all turns":    {readmePlatform(t, "01-26", "02-26") + "---\n" + crowded, 0, "front safe budget; worker safe budget", "", ""},
		"no time for them":      {readmePlatform(t, "01-26", "02-26", "Period: 1h", "Period: 5m") + "---\n" + crowded, 5, "front exposed +narrowBudget; worker safe budget", "its turn", ""},
		"a pod is on its way":   {closedSince("11:55"), 0, "gateway safe budget", "", ""},
		"a pod stays down":      {closedSince("09:00"), 5, "gateway notJudged", "pods are down", ""},
		"a sound budget":        {verdictFile(t, "sound-budget-is-said-to-keep-no-pod"), 0, "gateway safe budget", "", ""},
		"a Rollout":             {verdictFile(t, "autoscaler-of-a-rollout-is-ignored") + readmePolicy(t, "shop"), 5, "offers notJudged +addLabel", "Rollout default/offers.*has not seen its Rollout", ""},
	})
}

func TestRemediesWorkForOperators(t *testing.T) {
	ray := verdictFile(t, "advised-budget-blocks-an-operator")
	labelled := edited(t, ray, "node-type: head", `node-type: head, noderotation.io/move-in-window: "true"`)
	budget := func(limit, status string) string {
		return "---\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: ranker, namespace: ml}, spec: {selector: {}, " + limit + "}, status: {" + status + "}}"
	}
	const failed = `observedGeneration: 1, conditions: [{type: DisruptionAllowed, status: "False", reason: SyncFailed, message: no scale}]`
	checkOutcomes(t, map[string]outcomeCase{
		"no budget":          {ray, 5, "ranker exposed +addLabel +addBudget", "minAvailable: 2.*node-type=head", "Budget with maxUnavailable"},
		"only the budget":    {ray + budget("minAvailable: 2", ""), 5, "ranker exposed +addLabel", "", ""},
		"both":               {labelled + budget("minAvailable: 2", ""), 0, "ranker safe label budget", "", ""},
		"it may not open":    {labelled + budget("maxUnavailable: 1", ""), 5, "ranker notJudged", "minAvailable as a number", ""},
		"it does not open":   {labelled + budget("maxUnavailable: 1", failed), 3, "ranker exposed +allowEviction", "minAvailable that is a number.*minAvailable: 2", "with maxUnavailable"},
		"no cordon opens it": {edited(t, labelled, "  surge:\n", "  surge:\n    waitForPods: {enabled: true}\n") + budget("maxUnavailable: 1", failed), 3, "ranker exposed +allowEviction", "", ""},
		"a pair":             {verdictFile(t, "pair-in-two-statefulsets-is-a-false-alarm"), 5, "events-0 notJudged +setMoveInWindow; events-1 notJudged +setMoveInWindow", "stand in for each other", ""},
		"a primary":          {verdictFile(t, "primary-of-three-is-told-to-add-a-replica"), 3, "orders notJudged", "hook.*waitForPods", "second replica"},
		"its hook":           {verdictFile(t, "hook-is-forgotten-for-later-nodes"), 5, "orders notJudged +addLabel", `Every node is replaced.*db-0\+2`, "LOST|a person"},
	})
}

func TestDrainsThatAskNobody(t *testing.T) {
	policy := readmePolicy(t, "shop")
	timed := verdictFile(t, "timed-do-not-disrupt-gets-an-all-clear") + policy
	critical := verdictFile(t, "protected-job-takes-critical-replicas-with-it") + policy
	skipped := verdictFile(t, "webhook-skips-a-namespace-under-an-all-clear") + policy + `---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: tasuki-gentle-drains},
  webhooks: [{namespaceSelector: {matchExpressions: [{key: control-plane, operator: DoesNotExist}]}}]}
`
	checkOutcomes(t, map[string]outcomeCase{
		"twelve hours":        {timed, 5, "importer exposed +leaveImages; notes safe handOver", "outlasts", "keep one PodDisruptionBudget"},
		"half a minute":       {edited(t, timed, "12h", "30s"), 0, "importer safe handOver; notes safe handOver", "", ""},
		"longer than a node":  {app("Deployment", 1, "", "annotations: {karpenter.sh/do-not-disrupt: 2160h}"), 5, "app exposed +allowEviction +addLabel", "blocks its node", ""},
		"critical pods":       {critical, 5, "resolver exposed +leaveImages; report job", "", ""},
		"ordinary pods":       {edited(t, critical, "system-cluster-critical", "high"), 0, "resolver safe budget; report job", "", ""},
		"an ordinary job":     {edited(t, critical, `disrupt: "true"`, `disrupt: "false"`), 0, "resolver safe budget; report job", "", ""},
		"a skipped namespace": {skipped + renamed(objectOfApp("v1", "Namespace", ""), "default"), 5, "notes safe handOver; manager exposed +addLabel", "selector of the webhook", ""},
		"an unseen namespace": {skipped, 5, "manager exposed +addLabel; notes notJudged +addLabel", "", ""},
	})
}

// Karpenter turns to critical pods when all others have left, and deletes them together if the node's time is over by then.
func TestCriticalPodsWaitForTheTurnsOfOthers(t *testing.T) {
	alone := verdictFile(t, "protected-job-takes-critical-replicas-with-it", `disrupt: "true"`, `disrupt: "false"`) + readmePolicy(t, "shop")
	beside := alone + app("StatefulSet", 4, "", "")
	checkOutcomes(t, map[string]outcomeCase{
		"three minutes":      {beside, 5, "resolver exposed +raiseGracePeriod; app exposed +raiseGracePeriod; report job", "no time for its budget", ""},
		"after the remedy":   {edited(t, beside, "Period: 3m", "Period: 16m"), 0, "resolver safe budget; app safe turns; report job", "", ""},
		"a hundred replicas": {edited(t, alone, "Period: 3m", "Period: 16m") + app("StatefulSet", 100, "", ""), 0, "resolver safe budget; app safe turns; report job", "", ""},
	})
}

func TestARaisedGracePeriodIsNotAdvisedAgain(t *testing.T) {
	short := readmePlatform(t, "Period: 1h", "Period: 30s", "01-26", "02-26") + app("Deployment", 2) + budgetOfApp("maxUnavailable: 1")
	inTemplate := func(period string) string { return strings.Replace(short, "terminationGracePeriod: 30s,", period, 1) }
	const exposed, raise, replace = "app exposed +raiseGracePeriod", "Raise terminationGracePeriod", "Replace the older nodes of NodePool web"
	checkOutcomes(t, map[string]outcomeCase{
		"not raised":        {short, 5, exposed, raise, replace},
		"raised too little": {inTemplate("terminationGracePeriod: 40s,"), 5, exposed, raise, replace},
		"raised":            {inTemplate("terminationGracePeriod: 1h,"), 5, exposed, replace, raise + "|drifts all"},
		"removed":           {inTemplate(""), 5, exposed, replace, raise},
	})
}

func TestAnAllClearSaysThatItNeedsNodesOfDifferentAges(t *testing.T) {
	documents := strings.Split(readmePlatform(t), "---\n")
	objects := documents[0] + "---\n" + documents[2] + app("Deployment", 1)
	for _, day := range []string{"10", "17", "24"} {
		objects += "---\n" + edited(t, documents[1], "a1b2c", day, "node-1", "node-"+day, "01-26", "02-"+day)
	}
	short := edited(t, objects, `end: "06:00"`, `end: "02:20"`)
	const safe, assumed = "app safe handOver", "differ in age"
	checkOutcomes(t, map[string]outcomeCase{
		"short windows":       {short, 0, safe, assumed + ".*minRotationChances to 3", ""},
		"after the advice":    {edited(t, short, "  surge:", "  minRotationChances: 3\n  surge:"), 0, safe, "", assumed},
		"drift in the window": {edited(t, short, "disruption: {", `disruption: {budgets: [{nodes: "0", reasons: [Drifted], schedule: "20 2 * * *", duration: 23h40m}], `, "[Wed, Sat]", "[Mon, Tue, Wed, Thu, Fri, Sat, Sun]"), 0, "app safe handOver", assumed, ""},
		"long windows":        {objects, 0, safe, "", assumed},
		"no drift":            {edited(t, short, "disruption: {", `disruption: {budgets: [{nodes: "0", reasons: [Drifted]}], `), 0, safe, "", assumed},
	})
}

func TestReadyPodsWithoutRequests(t *testing.T) {
	const autoMode, gateways = "auto-mode-has-another-label-for-readiness-gates", "gateways-leave-the-load-balancer-together"
	checkOutcomes(t, map[string]outcomeCase{
		"Auto Mode":       {verdictFile(t, autoMode), 0, "portal safe handOver", "", "readiness-gate"},
		"the other label": {verdictFile(t, autoMode, "eks.amazonaws.com/pod", "elbv2.k8s.aws/pod"), 0, "portal safe handOver", "eks.amazonaws.com/pod-readiness-gate-inject=enabled", ""},
		"a NodePort":      {verdictFile(t, "node-port-with-local-traffic-gets-an-all-clear"), 5, "portal exposed +addLabel", "externalTrafficPolicy", ""},
		"two at once":     {verdictFile(t, gateways), 5, "proxy exposed +addLabel", "drain at once", ""},
		"all at once":     {verdictFile(t, gateways, "'2'", "100%"), 5, "proxy exposed +addLabel", "", ""},
		"one at a time":   {verdictFile(t, gateways, "'2'", "'1'"), 0, "proxy safe budget", "", ""},
		"no probe":        {verdictFile(t, "no-probe-needs-no-change"), 0, "tickets safe handOver", "readiness probe.*town/tickets", "needs? no change"},
		"a probe":         {verdictFile(t, "no-probe-needs-no-change", "{name: c,", "{name: c, startupProbe: {tcpSocket: {port: 80}},"), 0, "tickets safe handOver", "", "readiness probe"},
	})
}

// N-341
func TestNothingDropsOut(t *testing.T) {
	tasks := verdictFile(t, "none-while-consolidation-kills-tasks")
	checkOutcomes(t, map[string]outcomeCase{
		"tasks":             {tasks, 0, "console safe budget; load-orders job +setFinishJobs; nightly job +setFinishJobs", "2 running jobs that a drain can end.*finishJobs", ""},
		"long tasks":        {edited(t, tasks, "Policy: Never", "Policy: Never\n  activeDeadlineSeconds: 259200"), 0, "console safe budget; load-orders job +protectJob +addLabel; nightly job +protectJob +addLabel", "2 running jobs that a drain can end.*do-not-disrupt", ""},
		"a protected task":  {edited(t, tasks, "{app: task}", "{app: task}\n  annotations: {karpenter.sh/do-not-disrupt: 'true'}"), 0, "console safe budget; load-orders job +addLabel; nightly job +setFinishJobs", "", ""},
		"short tasks":       {edited(t, tasks, "Policy: Never", "Policy: Never\n  activeDeadlineSeconds: 600"), 0, "console safe budget; load-orders job +setFinishJobs; nightly job +setFinishJobs", "", ""},
		"Flux and Argo CD":  {verdictFile(t, "none-beside-unjudged-kinds"), 5, "kiosk safe handOver; archive notJudged; ledger-db notJudged; figures notJudged", "Not judged: 3.*helm template", "none of|does not need"},
		"an unknown kind":   {app("Deployment", 1) + objectOfApp("example.com/v1", "Widget", ""), 0, "app safe handOver; app unknownKind", "custom kinds.*Widget", "does not need"},
		"only a DaemonSet":  {objectOfApp("apps/v1", "DaemonSet", ""), 0, "app daemonSet", "", ""},
		"only a CronJob":    {objectOfApp("batch/v1", "CronJob", ""), 0, "app job", "", ""},
		"only a Flux chart": {objectOfApp("helm.toolkit.fluxcd.io/v2", "HelmRelease", ""), 5, "app notJudged", "helm template", ""},
	})
}

func TestAcceptedGaps(t *testing.T) {
	const accept = "annotations: {noderotation.io/accept-gaps: a cache}"
	accepted := func(object string) string { return edited(t, object, "{name: app}", "{name: app, "+accept+"}") }
	database := accepted(app("StatefulSet", 1))
	checkOutcomes(t, map[string]outcomeCase{
		"on the workload": {database, 0, "app accepted", "Accepted: 1.*a cache", ""},
		"on the template": {app("StatefulSet", 1, "", accept), 0, "app accepted", "", ""},
		"on an operator":  {accepted(objectOfApp("monitoring.coreos.com/v1", "Prometheus", "")), 0, "app accepted", "", ""},
		"beside a gap":    {database + renamed(unheld(app("StatefulSet", 1)), "b"), 5, "app accepted; b exposed +addLabel", "1 of 1", ""},
		"no reason":       {edited(t, unheld(database), "a cache", `""`), 5, "app exposed +addLabel", "write the reason", ""},
		"a blocked node":  {database + budgetOfApp("minAvailable: 1"), 5, "app exposed +allowEviction +addLabel", "does not excuse", ""},
	})
}

func TestTheFirstStepForetellsTheLast(t *testing.T) {
	const chart = `---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: tasuki}, spec: {template: {spec: {nodeSelector: {system: "true"}},
  metadata: {labels: {app.kubernetes.io/name: tasuki}, annotations: {noderotation.io/moves-pods: "true", noderotation.io/gentle-drains: "true"}}}}}`
	policy, _, _ := strings.Cut(holding(t, readmePolicy(t, "main")), "status:")
	for value, want := range map[string]struct{ first, last string }{
		"true":  {"would leave 1, and 4 that only the expiry", "interrupt 1 of 5 [^.]*. Only the expiry of a blocked node can interrupt 4 more"},
		"false": {`would leave 0\.`, "interrupt none of 5"},
	} {
		objects := verdictFile(t, "step-one-promises-too-much", "disrupt: 'true'", "disrupt: '"+value+"'", "01-04T", "01-26T")
		_, first := runCase(t, objects, "plan")
		_, last := runCase(t, objects+policy+chart, "plan")
		if !matches(want.first, first) || !matches(want.last, last) || matches("does not show controller.movePods", last) {
			t.Errorf("want %q:\n%.1000s\n%.1000s", want, first, last)
		}
	}
}

func TestOutcomesInACluster(t *testing.T) {
	toNodeGroup := func(pod *corev1.Pod) { pod.Spec.NodeName = "group-1" }
	stop := func(pod *corev1.Pod) { pod.Finalizers = []string{"example.com/stops"} }
	die := func(pod *corev1.Pod) { pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted"} }
	exempt := func(pod *corev1.Pod) { pod.Labels[pods.LabelMoveInWindow] = "false" }
	ledger := verdictFile(t, "pods-on-a-node-group")
	mailer := verdictFile(t, "recreate-release-gives-an-all-clear", "nodepool: api", "nodepool: web")
	for name, c := range map[string]struct {
		objects       string
		change        func(*corev1.Pod)
		outcomes, has string
	}{
		"a node group":     {ledger, toNodeGroup, "ledger exposed +setMoveInWindow", "NodePool web may take its next pod"},
		"tied to it":       {ledger + "      nodeSelector: {eks.amazonaws.com/nodegroup: base}", toNodeGroup, "ledger otherNodes", "1 workload that no NodePool takes"},
		"a stopping pod":   {mailer, stop, "mailer exposed +setMoveInWindow", "1 of 1"},
		"no pod":           {mailer, die, "mailer exposed +setMoveInWindow", "1 of 1"},
		"a dead neighbour": {verdictFile(t, "sound-budget-is-said-to-keep-no-pod", "nodepool: api", "nodepool: web"), die, "gateway safe budget", "none of 1"},
		"OnDelete":         {inWindow(t, verdictFile(t, "label-with-on-delete")), exempt, "strongbox exposed +labelPods", "but pod strongbox-0 does not: label or delete the pod"},
	} {
		t.Run(name, func(t *testing.T) {
			server, kubeconfig := serveRunning(t, readmePlatform(t)+nodeOfWeb+c.objects)
			server.replaceFirstPod(t, c.change)
			out, _ := ask(t, kubeconfig, "plan -o json")
			if got := outcomesIn(t, out); got != c.outcomes || !matches(c.has, out) {
				t.Errorf("got %q, want %q and %q:\n%.2500s", got, c.outcomes, c.has, out)
			}
		})
	}
}

// replaceFirstPod leaves a pod that gets a finalizer stopping.
func (s *apiServer) replaceFirstPod(t *testing.T, change func(*corev1.Pod)) {
	t.Helper()
	var all corev1.PodList
	if err := s.store.List(t.Context(), &all); err != nil {
		t.Fatal(err)
	}
	pod := all.Items[0].DeepCopy()
	pod.ResourceVersion = ""
	change(pod)
	err := errors.Join(s.store.Delete(t.Context(), &all.Items[0]), s.store.Create(t.Context(), pod))
	if err == nil && len(pod.Finalizers) > 0 {
		err = s.store.Delete(t.Context(), pod)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestABudgetWithoutALimitCostsItsNode(t *testing.T) {
	const pod = `---
{apiVersion: v1, kind: Pod, metadata: {name: wiki-1-a, namespace: default, labels: {app: wiki, pod-template-hash: "1"},
  ownerReferences: [{kind: ReplicaSet, name: wiki-1, controller: true}]}, spec: {nodeName: node-1}}`
	objects := readmePlatform(t) + nodeOfWeb + verdictFile(t, "budget-without-a-limit-never-opens") + pod
	checkPlans(t, map[string]planCase{"one replica": {objects, exitPlanLoses, "neither minAvailable nor maxUnavailable.*give the budget maxUnavailable: 1", "none of"}})
}
