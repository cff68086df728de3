package cluster

import (
	"testing"
	"time"

	"github.com/awslabs/operatorpkg/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
)

// N-500. Two equal policies tie, and then rotate nothing, but still protect the Jobs (N-115).
func TestWhichPoliciesAwaitJobs(t *testing.T) {
	now := time.Date(2027, 1, 4, 10, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		holds, hasGentleDrains bool
		enabled                *bool
		want                   time.Duration
	}{
		"moveInWindow":                     {holds: true, hasGentleDrains: true, want: time.Hour},
		"it is switched off":               {holds: true, hasGentleDrains: true, enabled: new(false)},
		"the chart has no gentle drains":   {holds: true},
		"neither field":                    {hasGentleDrains: true},
		"finishJobs alone":                 {hasGentleDrains: true, enabled: new(true), want: time.Hour},
		"finishJobs without gentle drains": {holds: true, enabled: new(true), want: time.Hour},
	} {
		var policy v1alpha1.RotationPolicy
		policy.Spec.MoveInWindow.Enabled = c.holds
		policy.Spec.FinishJobs.Enabled = c.enabled
		observer := Observer{HasGentleDrains: c.hasGentleDrains}
		for _, policies := range [][]v1alpha1.RotationPolicy{{policy}, {policy, policy}} {
			if got := observer.NewSnapshot(&karpv1.NodePool{}, Lists{Policies: policies}, now).JobLimit(now); got != c.want {
				t.Errorf("%s, in %d policies: the limit is %s, want %s", name, len(policies), got, c.want)
			}
		}
	}
}

// N-501
func TestDrainWaitsWhereverKarpenterNamesItsReason(t *testing.T) {
	now := time.Date(2027, 1, 4, 10, 0, 0, 0, time.UTC)
	var policy v1alpha1.RotationPolicy
	policy.Spec.FinishJobs.Enabled = new(true)
	s := (&Observer{}).NewSnapshot(&karpv1.NodePool{}, Lists{Policies: []v1alpha1.RotationPolicy{policy}}, now)
	for name, c := range map[string]struct {
		reason, message string
		waits           bool
	}{
		"drift in 1.2":               {"DisruptionReason", "Drifted", true},
		"consolidation in 1.2":       {"DisruptionReason", "Underutilized", true},
		"drift from 1.3.1 on":        {"Drifted", "Drifted", true},
		"no reason at all":           {"DisruptionReason", "", false},
		"a repair, whatever it says": {"Unhealthy", "Drifted", false},
	} {
		var claim karpv1.NodeClaim
		claim.DeletionTimestamp = new(metav1.NewTime(now))
		claim.Status.Conditions = []status.Condition{
			{Type: karpv1.ConditionTypeDisruptionReason, Status: metav1.ConditionTrue, Reason: c.reason, Message: c.message},
		}
		if until := s.WaitForJobs(new(NodeClaimFrom(&claim))).Until; until.After(now) != c.waits {
			t.Errorf("%s: the drain waits for Jobs until %s", name, until)
		}
	}
}
