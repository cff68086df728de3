package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const caseTime = "2027-02-01T09:00:00Z" // a Monday

// caseFile returns a file of testdata/cases. The edits are pairs of an old and a new text.
func caseFile(t *testing.T, name string, edits ...string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/cases/" + name + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	return edited(t, string(text), edits...)
}

func edited(t *testing.T, text string, edits ...string) string {
	t.Helper()
	for pair := range slices.Chunk(edits, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("the input has no %q", pair[0])
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return text
}

// inFull lets plan and status give their whole answer. screens_test.go is about what they show without --all.
func inFull(args ...string) []string {
	if args[0] == "plan" || args[0] == "status" {
		return append(slices.Clip(args), "--all")
	}
	return args
}

// runCase returns the exit code of plan or init, and both outputs in full.
func runCase(t *testing.T, objects, line string) (int, string) {
	args := append(inFull(strings.Fields(line)...), "--at", caseTime, "-f", "-")
	if args[0] == "init" {
		args = append(args, "--window", "Wed,Sat 2-6", "--timezone", "UTC")
	}
	var out strings.Builder
	code := run(t.Context(), args, strings.NewReader(objects), &out, &out)
	return code, out.String()
}

func unfolded(text string) string { return strings.Join(strings.Fields(text), " ") }

func matches(pattern, text string) bool {
	return pattern != "" && regexp.MustCompile("(?s)"+pattern).MatchString(text)
}

// withMovePods adds the controller of a chart that has movePods.
const withMovePods = `---
{apiVersion: v1, kind: Pod, metadata: {name: tasuki, namespace: node-rotation-system, labels: {app.kubernetes.io/name: tasuki}, annotations: {noderotation.io/moves-pods: "true"}}}
`

func TestReportedPlans(t *testing.T) {
	const endOfWindows = `end: "06:00"}`
	job := func(edits ...string) string { return caseFile(t, "job", edits...) }
	single := func(edits ...string) string { return caseFile(t, "single_replica", edits...) }
	downSince := func(clock string) string {
		return caseFile(t, "weekly", "kind: Node\n", "kind: Node\nstatus: {conditions: [{type: Ready, status: Unknown, lastTransitionTime: '2027-02-01T"+clock+":00Z'}]}\n")
	}
	night := single("names: [shop]", "names: [other]", "{name: shop}\nspec:\n  nodePool", "{name: other}\nspec:\n  nodePool") + withMovePods
	pod := night[strings.Index(night, "apiVersion: v1\nkind: Pod\n"):strings.Index(night, "apiVersion: policy/v1")]
	noon := edited(t, night, "eplicas: 1", "eplicas: 2", pod, pod+edited(t, pod, "5f6d-x", "5f6d-y"))
	starting := single(endOfWindows, endOfWindows+"\n  surge: {restartSingleReplicas: {enabled: true}}",
		"spec: {nodeName", "status: {phase: Running, conditions: [{type: Ready, status: 'False', lastTransitionTime: '2027-02-01T08:59:00Z'}]}\nspec: {nodeName",
		"spec: {minAvailable", "status: {desiredHealthy: 1, expectedPods: 1}\nspec: {minAvailable") + withMovePods
	barePod := caseFile(t, "bare_pod", "names: [shop]", "names: [other]", "{name: shop}\nspec:\n  nodePool", "{name: other}\nspec:\n  nodePool") + withMovePods
	bareJob := edited(t, barePod, "spec: {nodeName: shop-a,", "spec: {nodeName: shop-a, restartPolicy: Never,")
	preparing := job("activeDeadlineSeconds: 3600, ", "", "phase: Running", "phase: Pending, initContainerStatuses: [{name: fetch, state: {running: {}}}]")
	for name, c := range map[string]struct {
		objects, command string
		code             int
		has, lacks       string
	}{
		"a job of an hour":              {job(), "plan", 0, `\AEvery node is replaced`, "a person|held up|a drain can end"},
		"init beside that job":          {job(), "init builds", 0, "0 lost", "build-17"},
		"a job that ends in the window": {job("3600", "412000"), "plan", 0, `Advice.*build-17.*builds-a +Sat 2027-02-06 03:16`, "a person|waitForPods"},
		"a job of a month":              {job("3600", "2592000"), "plan", 3, `\A1 of 1 node will expire.*let the job end`, "replica|waitForPods"},
		"a job without a deadline":      {job("activeDeadlineSeconds: 3600, ", "", "enabled: true", "enabled: false"), "plan", 0, `expects that to end by Tue.*set surge.waitForPods`, "a person"},
		"a job that hangs":              {job("activeDeadlineSeconds: 3600, ", "", "02-01T08:50", "01-26T08:50"), "plan", 3, `\A1 of 1 node will expire`, ""},
		"a protected server":            {job("restartPolicy: Never, activeDeadlineSeconds: 3600, ", "", "kind: Job", "kind: StatefulSet"), "plan", 3, `3 later nodes.*remove karpenter.sh/do-not-disrupt`, "waitForPods"},
		"a dead Node":                   {downSince("08:10"), "plan", 3, `notReady: weekly-a will expire`, "later node"},
		"a Node that restarts":          {downSince("08:55"), "plan", 0, `\AEvery node is replaced`, "a person"},
		"the longest life":              {caseFile(t, "no_nodes"), "init", 0, `24d 12h on average, and at most 25d\.`, ""},
		"the longest life in JSON":      {caseFile(t, "recreate"), "plan -o json", 0, `"longestLifetime": "600h`, ""},
		"the gaps on the page":          {caseFile(t, "recreate"), "plan -o html", 0, `>Deployment shop/mailer</a>[^\n]*it has a gap while its node is replaced: `, ""},
		"init at night":                 {night, "init", 0, `pacedDrain: {enabled: true}.*restartSingleReplicas: {enabled: true}`, "movePods"},
		"init beside a bare job":        {bareJob, "init", 0, `waitForPods: {enabled: true}`, ""},
		"init beside a bare server":     {barePod, "init", 3, `waitForPods: {enabled: true}`, ""},
		"init at noon":                  {noon, "init", 0, `pacedDrain: {enabled: true}.*restartSingleReplicas: {enabled: true}`, "movePods"},
		"--move-pods for a policy":      {single(), "init shop --move-pods", 0, `pacedDrain:\s+enabled: true\s+restartSingleReplicas:\s+enabled: true.*replaces RotationPolicy shop, and turns on.*needs controller.gentleDrains=true or controller.movePods`, "restartNamespaces"},
		"--move-pods without a surge":   {single(endOfWindows, endOfWindows+"\n  surge: {mode: Never}"), "init shop --move-pods", 3, `cannot move pods`, "restartSingle"},
		"init without the right":        {single(), "init shop", 3, `or set controller.movePods of the chart`, "restartNamespaces"},
		"init with the right":           {single() + withMovePods, "init shop", 0, `turns on`, "controller.movePods"},
		"--move-pods=false":             {single(endOfWindows, endOfWindows+"\n  surge: {restartSingleReplicas: {enabled: false}}") + withMovePods, "init shop --move-pods=false", 3, `set surge.restartSingleReplicas`, "turns on|controller.movePods"},
		"a replica that cannot move":    {single("  template:\n    metadata", "  strategy: {type: Recreate}\n  template:\n    metadata"), "plan", 3, `let the budget allow`, "restartSingle"},
		"a single replica that starts":  {starting, "plan", 0, `\AEvery node is replaced`, "a person"},
		"one that stays down":           {edited(t, starting, "phase: Running,", "phase: Running, containerStatuses: [{name: c, state: {waiting: {reason: CrashLoopBackOff}}}],"), "plan", 3, `repair the pods`, ""},
		"no grace period to force":      {single("terminationGracePeriod: 1h, ", ""), "plan", 3, `let the budget allow`, "forceBlockedNodes"},
		"a pod without an owner":        {single("  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet", "#"), "plan", 3, `let the budget allow`, "second replica"},
		"init prints no policy":         {single("720h", "24h"), "init shop", 2, `no policy was printed`, "this replaces"},
		"two replicas that must stay":   {edited(t, noon, "names: [other]", "names: [shop]", "minAvailable: 1", "maxUnavailable: 0"), "plan", 3, `let the budget allow`, "restartSingle"},
		"an old pod that restarts":      {edited(t, starting, "5f6d-x\n", "5f6d-x\n  creationTimestamp: '2027-02-01T08:05:00Z'\n"), "plan", 0, `\AEvery node is replaced`, "a person"},
		"a pod that is down for long":   {edited(t, starting, "08:59", "08:10"), "plan", 3, `repair the pods`, ""},
		"a long init container":         {preparing, "plan", 0, `\AEvery node is replaced`, "never started"},
		"a name that is taken":          {single("names: [shop]", "names: [other]"), "init --move-pods", 0, `name: "shop-2".*does not replace RotationPolicy shop,.*tie with it`, ""},
	} {
		if code, out := runCase(t, c.objects, c.command); code != c.code || !matches(c.has, out) || matches(c.lacks, out) {
			t.Errorf("%s: want the exit code %d and %q without %q, got %d:\n%.2500s", name, c.code, c.has, c.lacks, code, out)
		}
	}
}

func TestInitNamesPoliciesAfterTheirPools(t *testing.T) {
	nameFor := func(pools ...string) string {
		var objects string
		for _, pool := range pools {
			objects += poolWithNodes(pool, "", monthLong, nil)
		}
		_, out := runCase(t, objects, "init")
		return regexp.MustCompile(`\n  name: .*`).FindString(out)
	}
	name := nameFor("shop", "search")
	if again := nameFor("search", "shop"); name == "" || again != name {
		t.Errorf("the same pools get %s and %s", name, again)
	}
	for _, others := range [][]string{{"batch", "reports"}, {"search", "web"}, {"search", "shop", "web"}, {"search"}} {
		if nameFor(others...) == name {
			t.Errorf("%q get %s, too", others, name)
		}
	}
}
