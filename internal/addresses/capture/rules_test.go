package capture

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

// each rule decides once. This host is a, and b holds the address unless a case says otherwise.
func TestRules(t *testing.T) {
	serves, failed := Report{Has: HasAll, Placed: true, Epoch: 2}, Report{Has: HasNone, Change: BarFailed}
	sick, dormant := Report{Service: BarHealth}, Report{Service: BarDormant}
	dead := func(reach Reach, onAcquire ...string) func(*scene, Key) {
		return func(s *scene, _ Key) {
			s.dead, s.reach, s.pools[0].OnAcquire = map[string]bool{"b": true}, map[string]Reach{"b": reach}, onAcquire
			s.pools[0].SaysStartsWithAddress = new(len(onAcquire) > 0)
		}
	}
	drained := func(s *scene, _ Key) { s.drained["b"] = true }
	nic, seen := Target{"aws", providerRef, "eni-a"}, map[Rule]bool{}
	firstOn := func(on ...string) func(*scene, Key) {
		return func(s *scene, k Key) {
			s.view = NewView()
			s.view.SetClaim(k, Claim{1, "b"}, s.now)
			s.nics[nic] = NIC{At: s.now, Places: map[netip.Addr][]string{k.Address: on}}
		}
	}
	withOwnPool := func(service string, since time.Duration) func(*scene, Key) {
		return func(s *scene, k Key) {
			s.pool("other", 1, "a", "b").Addresses[0].Addr = addr(9)
			s.pools[0].Service, s.pools[1].Service = service, service
			s.view.SetClaim(Key{"other", addr(9), k.Domain}, Claim{1, "a"}, s.now)
			s.now = s.now.Add(since)
			s.nics[nic] = NIC{At: s.now, Addresses: AddressSet(addr(9)), Forwards: true}
		}
	}
	for i, tt := range []struct {
		a, b Report
		with func(*scene, Key)
		rule Rule
		to   Holder
	}{
		{with: func(s *scene, k Key) { s.view.SetClaim(k, Claim{3, None}, s.now) }, rule: ByVacancy, to: "a"},
		{sick, serves, func(s *scene, _ Key) { s.drained["b"], s.forced["b"] = true, true }, ByForce, "a"},
		{sick, serves, drained, ByNoSuccessor, "b"},
		{dormant, serves, drained, ByDrain, "a"},
		{b: serves, with: func(s *scene, k Key) {
			s.drained["b"], s.dead = true, map[string]bool{"b": true}
			s.setbacks[k] = Setback{}.Failed(1, s.now, s.now, true, "")
		}, rule: ByDrain, to: "a"},
		{b: serves, with: func(s *scene, k Key) {
			s.view.SetClaim(k, Claim{3, "a"}, s.now)
			s.troubles = map[Group]Trouble{{"p", "home"}: {holder: "b", since: s.now}}
		}, rule: ByRecovered, to: "b"},
		{b: Report{Has: HasAll, Service: BarHealth}, with: func(s *scene, _ Key) { s.moveTime = time.Second }, rule: ByMayRecover, to: "b"},
		{sick, serves, dead(ReachDown), ByMayServe, "b"},
		{sick, serves, dead(ReachUnknown, "/start"), ByMayServe, "b"},
		{sick, serves, dead(ReachDown, "/start"), ByDeath, "a"},
		{sick, Report{Service: BarDormant, Has: HasAll}, drained, ByNoSuccessor, "b"},
		{dormant, serves, dead(ReachUp, "/start"), ByMayServe, "b"},
		{dormant, serves, dead(ReachDown, "/start"), ByDeath, "a"},
		{dormant, serves, dead(ReachUnknown, "/start"), ByDeath, "a"},
		{dormant, Report{Has: HasAll, Service: BarHealth}, nil, ByBetterOff, "a"},
		{sick, Report{Service: BarDormant, Change: BarFailed}, nil, ByStaying, "b"},
		{dormant, Report{Has: HasAll, Leaving: true, ShutsDown: true}, nil, ByShutdown, "a"},
		{dormant, Report{Has: HasAll, Leaving: true}, nil, ByStaying, "b"},
		{sick, Report{Has: HasAll, Service: BarHealth}, nil, ByStaying, "b"},
		{Report{Leaving: true, ShutsDown: true}, dormant, nil, ByStaying, "b"},
		{Report{Leaving: true, ShutsDown: true}, serves, drained, ByNoSuccessor, "b"},
		{b: Report{Has: HasComing, Leaving: true}, rule: ByMoving, to: "b"},
		{b: failed, with: firstOn("eni-b"), rule: ByFirstHolder, to: "b"},
		{b: failed, with: firstOn(), rule: ByBetterOff, to: "a"},
		{b: failed, with: func(s *scene, k Key) { s.setbacks[k] = Setback{}.Failed(1, s.now, s.now, true, "") }, rule: ByNextTurn, to: "b"},
		{b: Report{Has: HasForeign}, with: func(s *scene, k Key) {
			s.nics[nic] = NIC{At: s.now, Addresses: AddressSet(k.Address), Forwards: true}
		}, rule: ByAlreadyThere, to: "a"},
		{b: serves, with: func(s *scene, _ Key) { s.pools[0].Members[1].Priority = 1 }, rule: ByRest, to: "b"},
		{b: serves, with: func(s *scene, _ Key) { s.pools[0].Members[1].Priority, s.now = 1, s.now.Add(restAfterMove) }, rule: ByPriority, to: "a"},
		{b: Report{Has: HasAll, Arrival: 1}, with: withOwnPool("shop", 0), rule: ByTogether, to: "b"},
		{b: Report{Has: HasAll, Arrival: 1}, with: withOwnPool("shop", restAfterMove), rule: ByTogether, to: "a"},
		{b: Report{Has: HasAll, Placed: true, Arrival: -1}, with: func(s *scene, k Key) {
			withOwnPool("shop", 0)(s, k)
			s.ofOther = map[string]Report{"b": {Has: HasNone, Leaving: true}}
		}, rule: ByService, to: "a"},
		{b: serves, with: withOwnPool("", restAfterMove), rule: ByStaying, to: "b"},
		{b: Report{Has: HasAll, Arrival: -1}, with: withOwnPool("shop", restAfterMove), rule: ByStaying, to: "b"},
		{b: Report{Has: HasAll, Lacks: true, CannotAttach: true}, rule: ByWhole, to: "a"},
		{b: Report{Has: HasAll, Lacks: true}, rule: ByStaying, to: "b"},
		{b: Report{Has: HasAll, Change: BarProvider}, rule: ByStaying, to: "b"},
	} {
		s, k, _ := known()
		s.pools[0].Health, s.reports, seen[tt.rule] = &HealthCheck{}, map[string]Report{"a": tt.a, "b": tt.b}, true
		if s.view.SetClaim(k, Claim{2, "b"}, s.now); tt.with != nil {
			tt.with(s, k)
		}
		d := s.decide()
		if c := d.Choices[Group{"p", "home"}]; c.Rule != tt.rule || c.To != tt.to || (len(claimChangesOf(d, k)) == 1) != (tt.to == "a" || tt.rule == ByRecovered) {
			t.Errorf("case %d: %+v with %+v, want %s by %s", i, c, d.Plan.ClaimChanges, tt.to, tt.rule)
		}
	}
	for _, r := range holderRules() {
		if !seen[r.name] {
			t.Errorf("no case for the rule %s", r.name)
		}
	}
}

// the holder of most addresses takes the others, and a new address joins them.
func TestSplitPoolIsJoined(t *testing.T) {
	for holders, taken := range map[[3]Holder]int{{"a", "b", "a"}: 1, {"a", "b", "b"}: 0, {None, "b", None}: 0, {None, "a", None}: 2} {
		s, k, _ := known()
		s.pools = nil
		s.pool("p", 3, "a", "b")
		for i, h := range holders {
			s.view.SetClaim(Key{"p", addr(byte(i + 1)), k.Domain}, Claim{2, h}, s.now)
		}
		got := slices.DeleteFunc(s.decide().Plan.ClaimChanges, func(c ClaimChange) bool { return !c.Key.Address.IsValid() })
		if len(got) != taken {
			t.Errorf("%v: %+v, want %d changes", holders, got, taken)
		}
	}
}

// The best member does not replace a dead holder, for example because its configuration lacks the pool.
func TestNextMemberActsAfterOneTurn(t *testing.T) {
	s, k, _ := known()
	s.pools = nil
	s.pool("p", 1, "a", "b", "c").Members[0].Priority = 1
	s.view.SetClaim(k, Claim{2, "c"}, s.now)
	s.dead = map[string]bool{"c": true}
	d := s.decide()
	if len(d.Plan.ClaimChanges) > 0 || !d.Wake.Equal(s.now.Add(turnTime)) {
		t.Fatalf("it does not wait for b: %+v", d)
	}
	s.choices, s.now = d.Choices, d.Wake
	if got := claimChangesOf(s.decide(), k); len(got) != 1 || got[0].To.Holder != "a" {
		t.Errorf("after the turn of b: %+v", got)
	}
}

// A member with claims of its own cannot know that this host is unfit, so nobody would take the address if this host left it to that member.
func TestVacancyIsNotLeftToAMemberThatCannotKnow(t *testing.T) {
	for name, tt := range map[string]struct {
		with func(*scene)
		want Holder
	}{
		"the policy forbids changes": {func(s *scene) { s.policy = Policy{} }, "a"},
		"the service fails":          {func(s *scene) { s.unhealthy[PoolMember{"p", "a"}] = true }, "a"},
		"c reads the report":         {func(s *scene) { s.policy, s.unheard["c"] = Policy{}, false }, "c"},
		"b has a better priority":    {func(s *scene) { s.pools[0].Members[0].Priority = 1 }, "b"},
		"a is drained":               {func(s *scene) { s.pools[0].Members[0].Drain = true }, "b"},
	} {
		s := newScene()
		s.pool("p", 1, "a", "b", "c")
		s.unheard = map[string]bool{"b": true, "c": true}
		tt.with(s)
		if c := s.decide().Choices[Group{"p", "home"}]; c.Rule != ByVacancy || c.To != tt.want {
			t.Errorf("%s: %+v, want %s", name, c, tt.want)
		}
	}
}

// a host that delays its takeover says why. Host a has the better priority.
func TestDelaysHaveNames(t *testing.T) {
	for want, with := range map[Rule]func(*scene, Key){
		ByPriority: func(*scene, Key) {},
		ByNotReady: func(s *scene, _ Key) { clear(s.nics) },
		ByContest: func(s *scene, k Key) {
			for turn := range Epoch(freeTurns + 2) {
				s.view.SetClaim(k, Claim{3 + turn, []Holder{"a", "b"}[turn%2]}, s.now)
			}
		},
	} {
		s, k, _ := known()
		s.pools[0].Members[1].Priority, s.reports = 1, map[string]Report{"b": {Has: HasAll}}
		s.view.SetClaim(k, Claim{2, "b"}, s.now)
		with(s, k)
		d := s.decide()
		if c := d.Choices[Group{"p", "home"}]; c.Rule != want || c.To != "a" || (len(claimChangesOf(d, k)) == 1) != (want == ByPriority) {
			t.Errorf("%+v with %+v, want the rule %s", c, d.Plan.ClaimChanges, want)
		}
	}
}
