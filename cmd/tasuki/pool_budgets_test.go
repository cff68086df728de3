package main

import (
	"strings"
	"testing"
)

// N-38
func TestReasonsOfABudget(t *testing.T) {
	const filledIn = "[Empty, Drifted, Underutilized]"
	pool := caseFile(t, "budget_with_default_reasons")
	for reasons, want := range map[string]string{
		filledIn:                          `will expire.*Karpenter 1.16 fills in.*set reasons: \[Drifted, Underutilized\]`,
		"[]":                              `will expire.*it stops only tasuki`,
		"[Drifted, Underutilized]":        `\AEvery node`,
		"[Drifted, Empty, Underutilized]": `\AEvery node`,
		"[Drifted, Underutilized, Empty]": `\AEvery node`,
	} {
		var out strings.Builder
		run(t.Context(), strings.Fields("plan --all -f - --at 2027-01-04T09:00:00Z"), strings.NewReader(edited(t, pool, filledIn, reasons)), &out, &out)
		if !matches(want, out.String()) {
			t.Errorf("with %s, the plan lacks %s:\n%s", reasons, want, &out)
		}
	}
}

func TestEmptyReasonsDoNotConfineKarpenter(t *testing.T) {
	_, out := runCase(t, caseFile(t, "empty_reasons_stop_nothing"), "plan")
	if !matches("interrupt 1 of 1.*drift", out) {
		t.Error(out)
	}
}

// N-38
func TestFileGetsNoReasonsThatItLacks(t *testing.T) {
	pool := edited(t, caseFile(t, "budget_with_default_reasons"), "[Empty, Drifted, Underutilized]", "null")
	var out strings.Builder
	run(t.Context(), strings.Fields("plan --all -f - --at 2027-01-04T09:00:00Z"), strings.NewReader(pool), &out, &out)
	if !matches("will expire", out.String()) || matches("fills in", out.String()) {
		t.Errorf("a closed budget without reasons has to stop tasuki, and the plan must not quote a list:\n%s", &out)
	}
}
