package capture

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestKindsOfDrift(t *testing.T) {
	for _, tt := range []struct {
		name    string
		has     bool
		places  []string
		located time.Duration // after the success; 0 is never
		kind    DriftKind
		on      []string
	}{
		{"on this NIC", true, []string{"eni-a"}, visibleAfter, "", nil},
		{"not searched", false, nil, 0, DriftNotShown, nil},
		{"searched too early", false, []string{"eni-x"}, visibleAfter - 1, DriftNotShown, nil},
		{"on no NIC", false, []string{}, visibleAfter, DriftNoNIC, nil},
		{"on a foreign NIC", false, []string{"eni-x"}, visibleAfter, DriftForeign, []string{"eni-x"}},
		{"on the NIC of a member", false, []string{"eni-b"}, visibleAfter, DriftMember, []string{"eni-b"}},
		{"on a member and a foreign NIC", false, []string{"eni-b", "eni-x"}, visibleAfter, DriftForeign, []string{"eni-b", "eni-x"}},
		{"on two NICs", true, []string{"eni-a", "eni-b"}, visibleAfter, DriftTwo, []string{"eni-b"}},
		{"on two NICs, but read too early", true, []string{"eni-a", "eni-b"}, visibleAfter - 1, "", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n, k, nic := holding()
			done := n.view.History(k).Acquired.At
			shown := NIC{Forwards: true, At: done.Add(visibleAfter)}
			if tt.has {
				shown.Addresses = AddressSet(k.Address)
			}
			if tt.located > 0 {
				shown.Located, shown.Places = done.Add(tt.located), map[netip.Addr][]string{k.Address: tt.places}
			}
			n.nics[nic] = shown
			d := n.decide()
			var kind DriftKind
			var on []string
			if len(d.Drifts) > 0 {
				kind, on = d.Drifts[0].Kind, d.Drifts[0].On
			}
			if kind != tt.kind || !slices.Equal(on, tt.on) || (len(d.Plan.NewActions) > 0) != (tt.kind != "") {
				t.Errorf("%q on %v, imports %v; want %q on %v and a repair for a drift", kind, on, d.Plan.NewActions, tt.kind, tt.on)
			}
		})
	}
}

func TestWatchForLateCalls(t *testing.T) {
	const long = AttemptTimeout + visibleAfter
	for _, tt := range []struct {
		name            string
		scene           func() (*scene, Key, Target)
		epoch           Epoch
		since, returned time.Duration // ago; 0 is never
		late            time.Duration // from now on; 0 is not
	}{
		{"the first epoch", known, 1, time.Second, 0, 0},
		{"taken one second ago", known, 2, time.Second, 0, long - time.Second},
		{"taken long ago", known, 2, long, 0, 0},
		{"taken long ago, and a dead host has just returned", known, 2, time.Hour, time.Second, long - time.Second},
		{"taken after a dead host returned", known, 2, time.Second, time.Minute, long - time.Second},
		{"a dead host returned long ago", known, 2, time.Hour, long, 0},
		{"on a LAN", lan, 2, time.Second, 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n, k, nic := tt.scene()
			if n.masters != nil {
				n.masters["VI_1"] = n.now.Add(-time.Hour)
			}
			n.view.SetClaim(k, Claim{tt.epoch, "a"}, n.now.Add(-tt.since))
			s := n.snapshot()
			if tt.returned > 0 {
				s.Returned = n.now.Add(-tt.returned)
			}
			want := time.Time{}
			if tt.late > 0 {
				want = n.now.Add(tt.late)
			}
			if got := Decide(s, n.now).Late[nic]; !got.Equal(want) {
				t.Errorf("watched until %s, want %s", got, want)
			}
		})
	}
}

// Somebody else removes the address again after each repair.
// repeated repairs wait longer and longer.
func TestRepairsBecomeRare(t *testing.T) {
	n, k, nic := holding()
	began := n.view.History(k).Acquired.At
	var waits []time.Duration
	last := began
	look := func() bool {
		n.nics[nic] = NIC{Forwards: true, At: n.now}
		for _, a := range n.decide().Plan.NewActions {
			waits, last = append(waits, n.now.Sub(last)), n.now
			a.State, a.Attempts, a.Updated = Succeeded, 1, n.now
			n.view.RecordAction(a)
			return true
		}
		return false
	}
	for n.now = began; n.now.Before(began.Add(2 * time.Hour)); n.now = n.now.Add(30 * time.Second) {
		look()
	}
	m := time.Minute
	if want := []time.Duration{m / 2, m, 2 * m, 4 * m, 8 * m, 15 * m, 15 * m, 15 * m, 15 * m, 15 * m, 15 * m}; !slices.Equal(waits, want) {
		t.Errorf("repairs after %v, want after %v", waits, want)
	}
	n.now = last.Add(visibleAfter)
	if look() {
		t.Error("repaired at once, want it to wait")
	}
	if d := n.decide(); len(d.Drifts) != 1 || !d.Drifts[0].Due.Equal(last.Add(longestRepairDelay)) || !d.Wake.Equal(d.Drifts[0].Due) {
		t.Errorf("drifts %+v, wake %s; want one that is due %s after the last repair", d.Drifts, d.Wake, longestRepairDelay)
	}
	for n.now = last.Add(repairHolds); !look(); n.now = n.now.Add(visibleAfter) {
	}
	if n.now = last.Add(firstRepairDelay); !look() {
		t.Error("not repaired a minute after one that had held for long")
	}
}

// the VPC CNI can remove an address again and again. To wait would only make each outage longer.
func TestRepairsWithoutRivalDoNotWait(t *testing.T) {
	_, k, _ := holding()
	lacking := func(isFree bool) NIC {
		return NIC{Addresses: AddressSet(k.Address), Incomplete: map[netip.Addr]Lack{k.Address: {IsFree: isFree}}}
	}
	for name, c := range map[string]struct {
		shown NIC
		want  int
	}{
		"on no NIC":                      {NIC{Places: map[netip.Addr][]string{k.Address: {}}}, 10},
		"its Elastic IP is free":         {lacking(true), 10},
		"another NIC has its Elastic IP": {lacking(false), 4},
	} {
		n, _, nic := holding()
		repairs := 0
		for range 10 {
			n.now = n.now.Add(time.Minute)
			c.shown.Forwards, c.shown.At, c.shown.Located = true, n.now, n.now
			n.nics[nic] = c.shown
			for _, a := range n.decide().Plan.NewActions {
				a.State, a.Attempts, a.Updated = Succeeded, 1, n.now
				n.view.RecordAction(a)
				repairs++
			}
		}
		if repairs != c.want {
			t.Errorf("%s: %d repairs in ten minutes, want %d", name, repairs, c.want)
		}
	}
}

// somebody undoes each repair after 20 seconds, as terraform apply does.
func TestRepairsOfRoutesDoNotWait(t *testing.T) {
	_, k, _ := holding()
	onMember := NIC{Forwards: true, Places: map[netip.Addr][]string{k.Address: {"eni-b"}}}
	onGateway := NIC{Forwards: true, Places: map[netip.Addr][]string{k.Address: {"tgw-1"}}}
	allowGateway := func(n *scene) { n.pools[0].Addresses[0].TakeFrom = "tgw-1" }
	for name, c := range map[string]struct {
		shown   NIC
		prepare func(*scene)
		want    int
	}{
		"nothing is wrong":               {NIC{Forwards: true, Addresses: AddressSet(k.Address)}, func(*scene) {}, 0},
		"the source check is on":         {NIC{Addresses: AddressSet(k.Address)}, func(*scene) {}, 30},
		"the routes lead to a member":    {onMember, allowGateway, 30},
		"the member has its own claims":  {onMember, func(n *scene) { n.unheard = map[string]bool{"b": true} }, 4},
		"the routes lead to the gateway": {onGateway, allowGateway, 4},
	} {
		n, _, nic := holding()
		n.pools[0].RouteTables = []string{"rtb-1"}
		c.prepare(n)
		repairs := 0
		for range 30 {
			n.now = n.now.Add(20 * time.Second)
			c.shown.At, c.shown.Located = n.now, n.now
			n.nics[nic] = c.shown
			for _, a := range n.decide().Plan.NewActions {
				a.State, a.Attempts, a.Updated = Succeeded, 1, n.now
				n.view.RecordAction(a)
				repairs++
			}
		}
		if repairs != c.want {
			t.Errorf("%s: %d repairs in ten minutes, want %d", name, repairs, c.want)
		}
	}
}
