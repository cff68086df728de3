package cluster

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/yaml"
)

func poolWithBudget(t *testing.T, nodes, reasons string) *karpv1.NodePool {
	var pool karpv1.NodePool
	err := yaml.Unmarshal([]byte(`{spec: {disruption: {consolidateAfter: 0s, budgets: [{nodes: "`+nodes+`", reasons: `+reasons+`}]}}}`), &pool)
	if err != nil {
		t.Fatal(err)
	}
	return pool.DeepCopy() // as a cache does
}

// N-38, N-210
func TestWhomABudgetBinds(t *testing.T) {
	for reasons, wantsTasukiBound := range map[string]bool{
		"null":                            true,
		"[]":                              true,
		"[Empty, Drifted, Underutilized]": true,
		"[Drifted, Empty, Underutilized]": false,
		"[Drifted, Underutilized, Empty]": false,
		"[Empty, Drifted, Underutilized, Unhealthy]": false,
		"[Drifted, Underutilized]":                   false,
		"[Drifted]":                                  false,
		"[Empty]":                                    false,
	} {
		closed := poolWithBudget(t, "0", reasons)
		got := NodePoolFrom(closed)
		stops := len(got.NoDisruption) > 0
		limits := len(NodePoolFrom(poolWithBudget(t, "10%", reasons)).NodeBudgets) > 0
		if stops != wantsTasukiBound || limits != wantsTasukiBound {
			t.Errorf("%s stops tasuki: %t; limits it: %t", reasons, stops, limits)
		}
		for why, isStopped := range map[karpv1.DisruptionReason]bool{
			karpv1.DisruptionReasonDrifted:       got.KeepsDrifted,
			karpv1.DisruptionReasonUnderutilized: len(got.NoConsolidation) > 0,
		} {
			if allowed := closed.MustGetAllowedDisruptions(nil, 10, why); isStopped != (allowed == 0) {
				t.Errorf("%s stops %s: %t, but Karpenter allows %d nodes", reasons, why, isStopped, allowed)
			}
		}
	}
}

// N-38
func TestWrittenReasonsNeedProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hasDefault bool
		var failure error
		w := NewWrittenReasons(nil)
		w.readDefault = func(context.Context) (bool, error) { return hasDefault, failure }
		expectStop := func(when, name string, want bool) {
			t.Helper()
			pool := poolWithBudget(t, "0", "[Empty, Drifted, Underutilized]")
			pool.Name = name
			w.reorder(t.Context(), pool)
			if stops := len(NodePoolFrom(pool).NoDisruption) > 0; stops != want {
				t.Errorf("%s: the budget of %s stops tasuki: %t", when, name, stops)
			}
		}
		expectStop("before 1.16", "written", false)
		time.Sleep(schemaMaxAge)
		failure = errors.New("no answer")
		expectStop("without an answer", "written", false)
		expectStop("without an answer", "unknown", true)
		time.Sleep(schemaMaxAge)
		failure = nil
		expectStop("with an answer", "unknown", false)
		hasDefault = true
		expectStop("just after the upgrade", "filled-in", true)
		expectStop("just after the upgrade", "written", true)
	})
}
