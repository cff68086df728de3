package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
)

// shifted moves all times of a case, so that the moment for which it was written comes at another one.
func shifted(t *testing.T, objects, from, to string) string {
	parse := func(text string) time.Time {
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	return timestamp.ReplaceAllStringFunc(objects, func(text string) string { return parse(text).Add(parse(to).Sub(parse(from))).Format(time.RFC3339) })
}

func TestMisspeltSelectorNeedsAPerson(t *testing.T) {
	misspelt := shifted(t, caseFile(t, "misspelt_pool"), "2026-12-01T00:00:00Z", caseTime)
	const person = `\ANo policy selects.* NodePool web needs a person.*Correct spec.nodePoolSelector`
	other := "---\n" + poolWithNodes("zoo", "", monthLong, nil)
	checkPlans(t, map[string]planCase{
		"a name":                    {misspelt, 4, person, ""},
		"a label is only a doubt":   {edited(t, misspelt, "names: [wbe]", "matchLabels: {team: wbe}"), 0, `\ANo policy selects.*web fits no NodePool`, "a person"},
		"one of two names":          {edited(t, misspelt, "[wbe]", "[wbe, zoo]") + other, 4, `\ANodePool web needs a person.*\nweb +- +1 +0 +- `, ""},
		"only some of the pools":    {edited(t, misspelt, "[wbe]", "[web, zoo]"), 0, `\AEvery node.*zoo, which was not found`, "a person"},
		"a pool that is left alone": {edited(t, misspelt, "[wbe]", "[web]") + other, 0, `\AEvery node.*leaves out 1 NodePool`, "a person"},
	})
}

func TestPlanNamesWhatItHasNotJudged(t *testing.T) {
	fromGit := shifted(t, caseFile(t, "workload_from_git"), "2026-12-01T00:00:00Z", caseTime)
	wiki := "---\n" + fromGit[strings.Index(fromGit, "apiVersion: apps/v1"):]
	const both = `\A[^\n]*leaves these out[^\n]*pods: Deployment docs/wiki; PodDisruptionBudget docs/wiki\.`
	checkPlans(t, map[string]planCase{
		"no pods":                 {fromGit, 0, both, ""},
		"the pods of others":      {caseFile(t, "single_replica") + wiki, 3, both, ""},
		"a StatefulSet":           {edited(t, fromGit, "kind: Deployment", "kind: StatefulSet", "  strategy: {type: Recreate}\n", ""), 0, "pods: .*StatefulSet docs/wiki", ""},
		"a workload with its pod": {caseFile(t, "single_replica"), 3, "held up", "leaves these out"},
	})
}

func TestShortWindowIsOneProblem(t *testing.T) {
	short := shifted(t, caseFile(t, "short_window"), "2027-01-06T12:00:00Z", caseTime)
	const cause, wrong = `no window is long enough.*switch finishInWindow off`, `a workload|Repair the pods|Add hours|to change that.*to change that: Make|finishInWindow off.*finishInWindow off`
	checkPlans(t, map[string]planCase{
		"as reported":           {short, 4, `shop-1, shop-2 at risk.*` + cause, wrong},
		"also without the pace": {edited(t, short, "02:20", "02:10"), 4, cause, wrong},
		"nodes that expire":     {edited(t, short, "Never", "336h"), 3, cause, wrong},
		"ten minutes more":      {edited(t, short, "02:20", "02:30"), 0, `\AEvery node`, "finishInWindow"},
	})
	if all := explain.Assess(problemsOf(t, short)).ForPerson(); len(all) != 1 {
		t.Errorf("want one problem, got %v", all)
	}
}

func TestGapsAreSortedByName(t *testing.T) {
	checkPlans(t, map[string]planCase{"on two nodes": {caseFile(t, "three_gaps"), 0, `is replaced.  StatefulSet shop/accounts:.*shop/mail:.*shop/stock:`, ""}})
}

func TestRemedyFitsItsCase(t *testing.T) {
	paced := edited(t, runningCluster(t), "surge: {", "surge: {pacedDrain: {enabled: true}, ")
	for name, c := range map[string]struct{ objects, has, lacks string }{
		"no PriorityClass": {withRefusal(t, runningCluster(t), `pods "x" is forbidden: no PriorityClass with name low was found`), "create the PriorityClass low", "the rule"},
		"movePods is off":  {paced, "set controller.gentleDrains or controller.movePods", "helm upgrade"},
		"movePods is set":  {paced + withMovePods, "restore the roles", "movePods"},
	} {
		out, _ := ask(t, serveCluster(t, c.objects), "status")
		if !matches(c.has, out) || matches(c.lacks, out) {
			t.Errorf("%s: want %q without %q:\n%s", name, c.has, c.lacks, out)
		}
	}
}

func TestLeaseOfAControllerThatCannotWork(t *testing.T) {
	for holder, needsPerson := range map[string]bool{"a": true, "an-older-release": false} {
		objects := edited(t, runningCluster(t), "namespace: ops}, spec: {", `namespace: ops, annotations: {noderotation.io/leader-fault: "a: not allowed to list nodes"}}, spec: {holderIdentity: `+holder+", ")
		kubeconfig := serveCluster(t, objects)
		for _, command := range []string{"status", "plan", "explain node api-a"} {
			out, _ := ask(t, kubeconfig, command)
			if matches("eeds a person", out) != needsPerson || matches("not allowed to list nodes", out) != needsPerson {
				t.Errorf("the lease is held by %s, and %s says:\n%s", holder, command, out)
			}
		}
	}
}

func TestMoreHoursLoseNoMoreNodes(t *testing.T) {
	initWith := func(windows ...string) string {
		args := []string{"init", "shop", "--timezone", "UTC", "--at", caseTime, "-f", "testdata/cases/eight_of_one_age.yaml"}
		for _, hours := range windows {
			args = append(args, "--window", hours)
		}
		var out strings.Builder
		code := run(t.Context(), inFull(args...), nil, &out, &out)
		if code != exitOK || !matches(` 0 lost.*images still arrive at any hour`, out.String()) {
			t.Errorf("%q has the exit code %d:\n%s", windows, code, &out)
		}
		return out.String()
	}
	initWith("Sat 2-6", "daily 2:00-2:10")
	initWith("daily 0-23")
	if out := initWith("daily 0-24"); !matches("ageThreshold: 539h\n", out) || matches("warnings", out) {
		t.Error(out)
	}
	if out := initWith("Sat 2-8"); matches("ageThreshold", out) {
		t.Error(out)
	}
}

func TestWholeDaysLoseNoMoreNodes(t *testing.T) {
	for _, c := range []struct {
		life, hours, end string
	}{
		{"168h", "Wed,Sat 0-24", "24:00"},
		{"168h", "Wed-Sat 0-24", "23:59"},
		{"168h", "Mon-Sat 0-24", "23:59"},
		{"720h", "Mon-Sat 0-24", "24:00"},
	} {
		pool := poolWithNodes("web", wideBudget, "terminationGracePeriod: 1h, expireAfter: "+c.life, make([]int, 3))
		code, policy, notes := runOnText(t, pool, "init", "--timezone", "UTC", "--window", c.hours)
		isTold := strings.Contains(notes, "a minute earlier")
		if code != exitOK || !strings.Contains(policy, c.end) || isTold != (c.end == "23:59") {
			t.Errorf("%+v has the exit code %d:\n%s%s", c, code, policy, notes)
		}
	}
}

func TestUnseenRightsAreADoubt(t *testing.T) {
	objects := caseFile(t, "single_replica", `end: "06:00"}`, `end: "06:00"}`+"\n  surge: {restartSingleReplicas: {enabled: true}}")
	for controller, isDoubted := range map[string]bool{"": true, withMovePods: false} {
		_, out := runCase(t, objects+controller, "plan -o json")
		if strings.Contains(out, `"kind": "rights"`) != isDoubted {
			t.Errorf("want a doubt: %t\n%s", isDoubted, out)
		}
	}
}

func TestVerdictOfOnePoolSaysNothingOfOthers(t *testing.T) {
	_, out := runCase(t, poolWithNodes("other", "", monthLong, nil)+caseFile(t, "recreate"), "plan -o json")
	if !strings.Contains(out, "No policy selects NodePool other") || strings.Contains(out, "selects a NodePool") {
		t.Error(out)
	}
}

func TestPageNamesTheRemedy(t *testing.T) {
	_, out := runCase(t, caseFile(t, "memory_limit", "LIMIT", "64Gi"), "plan -o html")
	if !strings.Contains(out, "Platform team: Set moveInWindow.enabled") {
		t.Error("the page lists a gap without its remedy")
	}
}

func TestExcludedDatesAreNoLackOfSpeed(t *testing.T) {
	const policy = `{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: web}, spec: {nodePoolSelector: {}, ageThreshold: 168h,
  exclude: [{from: "2026-12-08", to: "2026-12-22"}], maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "02:00", end: "END"}]}}`
	pool := poolWithNodes("web", wideBudget, "expireAfter: Never", slices.Repeat([]int{200}, 20))
	for end, isTooSlow := range map[string]bool{"20:00": false, "02:10": true} {
		_, out, notes := runOnText(t, pool+edited(t, policy, "END", end), "plan")
		if strings.Contains(out, "although ageThreshold") != isTooSlow {
			t.Errorf("with windows until %s, want an alarm: %t\n%s%s", end, isTooSlow, out, notes)
		}
	}
}

func TestStartingPodHasTheGapOfAReadyOne(t *testing.T) {
	const starting = "status: {phase: Running, conditions: [{type: Ready, status: 'False', lastTransitionTime: '2027-02-01T08:59:50Z'}]}\nspec: {nodeName"
	for strategy, hasGap := range map[string]bool{"Recreate": true, "RollingUpdate": false} {
		objects := caseFile(t, "single_replica", "spec: {nodeName", starting, "minAvailable", "maxUnavailable",
			`end: "06:00"}`, `end: "06:00"}`+"\n  surge: {restartSingleReplicas: {enabled: true}}", "  replicas: 1\n", "  replicas: 1\n  strategy: {type: "+strategy+"}\n")
		_, out := runCase(t, objects+withMovePods, "plan")
		if strings.Contains(out, "have a gap") != hasGap {
			t.Errorf("%s: want a gap: %t\n%s", strategy, hasGap, out)
		}
	}
}
