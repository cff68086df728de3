package main

import (
	"slices"
	"strings"
	"testing"
)

// platformForDatabases has the README's chart and moveInWindow. Its NodePool has a terminationGracePeriod of an hour.
func platformForDatabases(t *testing.T, override string, edits ...string) string {
	platform := readmePlatform(t, append(edits, "mayEvict: true", "mayEvict: true, mayDelete: true")...)
	if override == "" {
		return holding(t, platform)
	}
	return holding(t, platform, "overrideBudgets: "+override)
}

func postgresCluster(spec string) string {
	return objectOfApp("postgresql.cnpg.io/v1", "Cluster", spec)
}

func paused(cluster string) string {
	return strings.Replace(cluster, "{name: app}", "{name: app, annotations: {cnpg.io/reconciliationLoop: disabled}}", 1)
}

const gracePeriod = "terminationGracePeriod: 1h, "

// N-512, N-515
func TestLoneDatabaseRestartsInTheWindow(t *testing.T) {
	off, like := platformForDatabases(t, ""), platformForDatabases(t, "LikeKarpenter")
	closed := budgetOfApp("minAvailable: 1")
	lone := app("StatefulSet", 1) + closed
	const safe, offered, stands = "app safe hold", "app exposed +setOverrideBudgets", "app exposed +allowEviction"
	managed := `{name: app, ownerReferences: [{apiVersion: example.com/v1, kind: Database, name: db, uid: db}]}`
	checkFilesAndCluster(t, map[string]struct{ objects, want string }{
		"a chart":                   {like + lone, safe},
		"a percentage":              {like + app("StatefulSet", 1) + budgetOfApp("minAvailable: 50%"), safe},
		"a Deployment":              {like + app("Deployment", 1, "", "", mountsClaim) + closed + boundClaim, safe},
		"a stored policy":           {off + lone, offered},
		"Never":                     {platformForDatabases(t, "Never") + lone, offered},
		"no grace period":           {platformForDatabases(t, "LikeKarpenter", gracePeriod, "") + lone, offered},
		"that with Always":          {platformForDatabases(t, "Always", gracePeriod, "") + lone, "app safe noDrain"},
		"an older chart":            {strings.Replace(like, ", mayDelete: true", "", 1) + lone, offered},
		"its owner refuses":         {like + app("StatefulSet", 1) + budgetOfApp("maxUnavailable: 0"), stands},
		"the same on the pod":       {like + app("StatefulSet", 1, "", `annotations: {karpenter.sh/do-not-disrupt: "true"}`) + closed, stands},
		"no volume":                 {like + app("Deployment", 1, "strategy: {type: Recreate}") + closed, stands},
		"data on the node":          {like + app("StatefulSet", 1, "", "", "volumes: [{name: data, hostPath: {path: /data}}]") + closed, stands},
		"data in the pod":           {like + app("StatefulSet", 1, "", "", "volumes: [{name: data, emptyDir: {}}]") + closed, stands},
		"a claim beside that":       {like + app("StatefulSet", 1, "", "", strings.Replace(mountsClaim, "[", "[{name: tmp, emptyDir: {}}, ", 1)) + closed + boundClaim, safe},
		"the budget of an operator": {like + app("StatefulSet", 1) + strings.Replace(closed, "{name: app}", managed, 1), stands},
		"a pod of Zalando's":        {like + strings.Replace(lone, "{labels: {app: app}", "{labels: {app: app, spilo-role: master}", 1), stands},
		"the set of an operator":    {like + strings.Replace(lone, "{name: app}", managed, 1), stands},
		"a standby that sleeps":     {like + lone + strings.Replace(app("StatefulSet", 0), "{name: app}", "{name: standby}", 1), stands + "; standby noReplicas"},
	})
	checkCommands(t, map[string]commandCase{
		"the offer":         {off + lone, "plan --fail-on-gaps", 5, `overrideBudgets: LikeKarpenter in the policy. tasuki then deletes the pod in the window although its budget forbids that`, ""},
		"without Karpenter": {platformForDatabases(t, "", gracePeriod, "") + lone, "plan --fail-on-gaps", 5, `overrideBudgets: Always.*tell its owner`, "LikeKarpenter"},
		"a mistake":         {platformForDatabases(t, "always") + lone, "plan", 1, `overrideBudgets.*write Never, LikeKarpenter or Always`, ""},
	})
}

// N-512, N-515
func TestClustersInFilesAreJudged(t *testing.T) {
	like := platformForDatabases(t, "LikeKarpenter")
	waits := edited(t, like, "surge: {", "surge: {waitForPods: {enabled: true}, ")
	for name, c := range map[string]struct{ objects, want string }{
		"one instance":              {like + postgresCluster("instances: 1"), "app safe hold"},
		"that without the field":    {platformForDatabases(t, "") + postgresCluster("instances: 1"), "app exposed +setOverrideBudgets"},
		"that without its budget":   {platformForDatabases(t, "") + postgresCluster("instances: 1, enablePDB: false"), "app safe hold"},
		"that in maintenance":       {like + postgresCluster("instances: 1, nodeMaintenanceWindow: {inProgress: true, reusePVC: false}"), "app exposed +repairDatabase"},
		"that with its volume kept": {like + postgresCluster("instances: 1, nodeMaintenanceWindow: {inProgress: true}"), "app safe hold"},
		"a second budget":           {like + postgresCluster("instances: 1") + objectOfApp("policy/v1", "PodDisruptionBudget", "maxUnavailable: 1, selector: {matchLabels: {app.kubernetes.io/name: postgresql}}"), "app exposed +allowEviction"},
		"that paused":               {like + paused(postgresCluster("instances: 1")), "app exposed +repairDatabase"},
		"three that are paused":     {waits + paused(postgresCluster("instances: 3")), "app exposed +repairStandby"},
		"three":                     {waits + postgresCluster("instances: 3"), "app safe hold"},
		"that without the cordon":   {like + postgresCluster("instances: 3"), "app exposed +setWaitForPods"},
		"that without budgets":      {waits + postgresCluster("instances: 3, enablePDB: false"), "app notJudged"},
		"that with a long stop":     {waits + postgresCluster("instances: 3, stopDelay: 3600"), "app notJudged"},
	} {
		if _, out := runCase(t, c.objects, "plan -o json"); outcomesIn(t, out) != c.want {
			t.Errorf("%s: got %q, want %q", name, outcomesIn(t, out), c.want)
		}
	}
}

// N-510, N-511, N-515
func TestPrimaryNeedsAStandby(t *testing.T) {
	const at = " --at 2027-01-11T09:00:00Z"
	runAt := func(objects, line string, more ...string) (int, string, string) {
		var out, notes strings.Builder
		code := run(t.Context(), slices.Concat(strings.Fields(line+at), more, []string{"-f", "-"}), strings.NewReader(objects), &out, &notes)
		return code, out.String(), notes.String()
	}
	pair := caseFile(t, "databases/database-with-a-standby-needs-an-edit")
	code, policy, notes := runAt(pair, "init --move-pods --timezone UTC", "--window", "Wed,Sat 02:00-06:00")
	if code != 0 || !strings.Contains(policy, "waitForPods: {enabled: true}") || strings.Contains(policy, "overrideBudgets") || strings.Contains(notes, "holds up") {
		t.Fatalf("init exits with %d:\n%s%s", code, notes, policy)
	}
	const status = `status: {observedGeneration: 1, controller: {namespace: tasuki, mayEvict: true, mayDelete: true, restartNamespaces: ["*"]}}`
	setUp := "---\n" + policy + status
	only := caseFile(t, "databases/only-instance-is-expected-to-switch-over", "waitForPods: {enabled: true}}", "waitForPods: {enabled: true}}\n"+status)
	const cluster = "---\n{apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: {name: notes-db, namespace: notes}, spec: {instances: 1}}"
	overriding := edited(t, only, "moveInWindow: {", "moveInWindow: {overrideBudgets: Always, ")
	const standby = "nodeName: node-two, containers: [{name: postgres, image: registry.k8s.io/pause:3.10}]}\nstatus: {phase: Running, conditions: [{type: Ready, status: \"True\"}]}"
	downSince := func(at string) string {
		return edited(t, pair, standby, strings.Replace(standby, `status: "True"`, `status: "False", lastTransitionTime: "`+at+`"`, 1))
	}
	ofZalando := strings.NewReplacer("cnpg.io/instanceRole: primary", "spilo-role: master", "cnpg.io/instanceRole", "spilo-role",
		"postgresql.cnpg.io/v1, kind: Cluster", "apps/v1, kind: StatefulSet").Replace(pair)
	ofStrimzi := strings.ReplaceAll(pair, "postgresql.cnpg.io/v1, kind: Cluster", "core.strimzi.io/v1beta2, kind: StrimziPodSet")
	for name, c := range map[string]struct {
		objects, want string
		code          int
	}{
		"as reported":            {pair + setUp, "notes-db safe noDrain", 0},
		"Zalando":                {ofZalando + setUp, "notes-db safe noDrain", 0},
		"a standby is down":      {downSince("2027-01-11T07:00:00Z") + setUp, "notes-db exposed +repairStandby", exitPlanLoses},
		"a standby restarts":     {downSince("2027-01-11T08:59:50Z") + setUp, "notes-db notJudged", exitPlanGaps},
		"a standby on its node":  {edited(t, pair, "nodeName: node-two, containers", "nodeName: node-one, containers") + setUp, "notes-db safe noDrain", 0},
		"two claims on its node": {edited(t, pair, "nodeName: node-two", "nodeName: node-one") + setUp, "notes-db exposed +saveNode", exitPlanLoses},
		"Strimzi":                {ofStrimzi + setUp, "notes-db notJudged", exitPlanLoses},
		"the only instance":      {only, "notes-db exposed +allowEviction", exitPlanLoses},
		"that with its Cluster":  {only + cluster, "notes-db exposed +setOverrideBudgets", exitPlanLoses},
		"that overridden":        {overriding + cluster, "notes-db safe noDrain", 0},
		"that of an unseen size": {overriding, "notes-db exposed +allowEviction", exitPlanLoses},
	} {
		code, out, _ := runAt(c.objects, "plan --fail-on-gaps --days 90 -o json")
		if got := outcomesIn(t, out); got != c.want || code != c.code {
			t.Errorf("%s: got %q and the exit code %d, want %q and %d", name, got, code, c.want, c.code)
		}
	}
}

// N-515
func TestInitOverridesOnlyWhereKarpenterWould(t *testing.T) {
	databases := app("StatefulSet", 1) + budgetOfApp("minAvailable: 1") + renamed(postgresCluster("instances: 1"), "notes")
	pool, _, _ := strings.Cut(readmePlatform(t), "---\napiVersion: noderotation")
	checkCommands(t, map[string]commandCase{
		"with a grace period": {pool + databases, "init --move-pods", 0, `overrideBudgets: LikeKarpenter`, "waitForPods"},
		"the names and price": {pool + databases, "init --move-pods", 0, `Cluster\s+default/notes,\s+StatefulSet\s+default/app.*twice\s+as\s+often`, ""},
		"without one":         {edited(t, pool, gracePeriod, "") + databases, "init --move-pods", 0, "moveInWindow", "overrideBudgets"},
		"without databases":   {pool + app("StatefulSet", 1), "init --move-pods", 0, "moveInWindow", "overrideBudgets"},
	})
}
