package main

import "testing"

func TestNoNodeIsLostToCaution(t *testing.T) {
	atLimit := edited(t, shifted(t, caseFile(t, "fallback_at_the_limit"), "2027-02-02T00:00:00Z", caseTime[:len("2027-02-02")]+"T00:00:00Z"),
		"[Wed, Sat]", "[Mon, Tue, Wed, Thu, Fri, Sat, Sun]")
	withRoom := edited(t, atLimit, `limits: {cpu: "4"}`, `limits: {cpu: "40"}`)
	const claim = "name: shop-a, creationTimestamp"
	waits := edited(t, withRoom, claim, `annotations: {noderotation.io/waiting-since: "`+caseTime+`"}, `+claim)
	labelled := edited(t, withRoom, "  name: cart-1\n", "  name: cart-1\n  labels: {noderotation.io/move-in-window: \"true\"}\n")
	checkPlans(t, map[string]planCase{
		"a fallback at the limit":  {atLimit, 4, `shop-a +Tue \S+ 02:00 .* forceful-fallback`, "will expire"},
		"a fallback too late":      {edited(t, atLimit, "[Mon, Tue, Wed, Thu, Fri, Sat, Sun]", "[Tue, Fri]"), 3, "Raise spec.limits", "LOST: eligible"},
		"a wait without an end":    {waits, 4, `at risk: shop-a \(its wait does not end`, ""},
		"a gap at any hour":        {withRoom, 0, "outside the window.*moveInWindow", "forceful-fallback"},
		"a gap only in the window": {labelled, 0, "have a gap", "noderotation.io/move-in-window|moveInWindow"},
	})
}
