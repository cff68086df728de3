package main

import (
	"strings"
	"testing"
)

// sayings is what a plan has to say about some objects, and what it must not say.
type sayings struct {
	objects     string
	says, omits []string
}

func checkSayings(t *testing.T, cases map[string]sayings) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			_, out, notes := runOnText(t, c.objects, "plan")
			words := strings.Join(strings.Fields(out), " ")
			for _, text := range c.says {
				if !strings.Contains(words, text) {
					t.Errorf("the plan lacks %q", text)
				}
			}
			for _, text := range c.omits {
				if strings.Contains(words, text) {
					t.Errorf("the plan says %q", text)
				}
			}
			if t.Failed() {
				t.Log(notes + out)
			}
		})
	}
}

// N-505. The pool has no nodes, so the plan assumes 100.
func TestPlanSaysWhatAWaitCosts(t *testing.T) {
	const (
		room   = "the room that Karpenter launches for the Job"
		empty  = "empty nodes that it may not remove"
		advice = `add the disruption budget {nodes: "100%", reasons: [Empty]} to NodePool ci`
	)
	policy := edited(t, policyForJobs, "[apps]", "[ci]")
	with := func(edits ...string) string { return caseFile(t, "jobs/one-budget-for-all", edits...) + policy }
	withBudgets := func(budgets string) string { return with("[{nodes: 10%}]", "["+budgets+"]") }
	const advised = `{nodes: "100%", reasons: [Empty]}, {nodes: 50%, reasons: [Drifted, Underutilized]}`
	checkSayings(t, map[string]sayings{
		"as reported":          {with(), []string{room, empty, advice}, nil},
		"the default budget":   {with(", budgets: [{nodes: 10%}]", ""), []string{empty, advice}, nil},
		"a small own budget":   {withBudgets(`{nodes: "2", reasons: [Empty]}`), []string{empty, advice}, nil},
		"after the advice":     {withBudgets(advised), []string{room, "a new image can come 2h later"}, []string{empty, advice}},
		"with a nightly stop":  {withBudgets(advised + `, {nodes: "0", schedule: "0 20 * * *", duration: 1h}`), []string{room}, []string{empty, advice}},
		"empty nodes never go": {with("consolidateAfter: 30s", "consolidateAfter: Never"), []string{room}, []string{empty, advice}},
		"their budget is shut": {withBudgets(`{nodes: 10%}, {nodes: "0", reasons: [Empty]}`), []string{room}, []string{empty, advice}},
		"a GPU":                {with("requests: {cpu: 1500m}", "limits: {nvidia.com/gpu: 1}"), []string{room + ", with its nvidia.com/gpu"}, nil},
		"no drain waits":       {edited(t, with(), "enabled: true", "enabled: false"), []string{"With finishJobs"}, []string{room, advice}},
	})
}

// N-505
func TestPlanPromisesOnlyTheWaitsThatHappen(t *testing.T) {
	const drainsWait, jobIsSafe = "Drains wait up to 1h", "consolidation, drift and rotations wait for it"
	with := func(edits ...string) string { return caseFile(t, "jobs/karpenter-1-2", edits...) }
	gates := func(value string) []string {
		return []string{"1.2.5", "1.16.0", "name: controller,", "name: controller, env: [{name: FEATURE_GATES, value: '" + value + "'}],"}
	}
	noDrift := []string{"spec:\n  template:\n    spec:\n      expireAfter", "spec:\n  disruption: {consolidateAfter: 0s, budgets: [{nodes: '0', reasons: [Drifted]}]}\n  template:\n    spec:\n      expireAfter"}
	onlyMovesPods := edited(t, chartWith(), `, noderotation.io/gentle-drains: "true"`, "")
	checkSayings(t, map[string]sayings{
		"Karpenter 1.2":                {with() + chartWith(), []string{drainsWait, jobIsSafe, "unless a call of the webhook fails"}, nil},
		"Karpenter 1.1":                {with("1.2.5", "1.1.5") + chartWith(), []string{"Only rotations wait up to 1h"}, []string{drainsWait, jobIsSafe}},
		"no gentle drains":             {with() + onlyMovesPods, []string{"With controller.gentleDrains in the chart"}, []string{drainsWait, jobIsSafe}},
		"InPlaceDrift":                 {with(gates("NodeRepair=false,InPlaceDrift=true")...) + chartWith(), []string{"InPlaceDrift waits for no Job"}, []string{jobIsSafe}},
		"that gate is off":             {with(gates("InPlaceDrift=false")...) + chartWith(), []string{jobIsSafe}, []string{"InPlaceDrift"}},
		"Karpenter leaves drift alone": {with(append(gates("InPlaceDrift=true"), noDrift...)...) + chartWith(), []string{jobIsSafe}, []string{"InPlaceDrift"}},
	})
}
