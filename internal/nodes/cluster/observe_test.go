package cluster

import (
	"testing"
)

// Karpenter explains for each NodePool why a pod does not fit. The placeholder may run in only one of them.
func TestRefusalOfKarpenter(t *testing.T) {
	const other = `incompatible requirements, key karpenter.sh/nodepool, karpenter.sh/nodepool In [web] not in karpenter.sh/nodepool In [api] (NodePool=api)`
	for message, want := range map[string]string{
		"Failed to schedule pod, " + other + "; no instance type has enough resources (NodePool=web); " + other: "Failed to schedule pod, no instance type has enough resources (NodePool=web)",
		"Failed to schedule pod, " + other + "; " + other:                                                       "Failed to schedule pod, as it does not use NodePool web now: see the Events and conditions of the NodePool",
		"Failed to schedule pod, no nodepools found":                                                            "Failed to schedule pod, no nodepools found",
	} {
		if got := ShortenRefusal(message, "web"); got != want {
			t.Errorf("%q becomes %q, want %q", message, got, want)
		}
	}
}
