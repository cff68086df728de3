package capture

import "testing"

//
func TestStandbyPreparesForwarding(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*scene, Target)
		want   bool
	}{
		"a standby for routes": {func(*scene, Target) {}, true},
		"no routes":            {func(n *scene, _ Target) { n.pools[0].RouteTables = nil }, false},
		"drained":              {func(n *scene, _ Target) { n.drained["a"] = true }, false},
		"it forwards already":  {func(n *scene, nic Target) { n.nics[nic] = NIC{Forwards: true, At: n.now} }, false},
		"it is not read yet":   {func(n *scene, nic Target) { delete(n.nics, nic) }, false},
		"it needs an approval": {func(n *scene, _ Target) { n.policy.RequireApproval = true }, false},
		"dry runs only":        {func(n *scene, _ Target) { n.policy.DryRunOnly = true }, false},
	} {
		n, k, nic := known()
		n.pools[0].RouteTables = []string{"rtb-1"}
		n.view.SetClaim(k, Claim{1, "b"}, n.now)
		c.change(n, nic)
		actions := n.decide().Plan.NewActions
		if c.want && (len(actions) != 1 || actions[0].Verb != EnableForwarding) || !c.want && len(actions) > 0 {
			t.Errorf("%s: it plans %+v, want forwarding: %t", name, actions, c.want)
		}
	}
}
