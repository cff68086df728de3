package capture

import (
	"net/netip"
	"time"
)

// scene has everything that host a needs for a decision.
type scene struct {
	now       time.Time
	pools     []Pool
	policy    Policy
	drained   map[string]bool
	dead      map[string]bool
	unheard   map[string]bool
	unhealthy map[PoolMember]bool
	leaving   map[string]bool
	masters   map[string]time.Time
	homes     map[Home]string
	forced    map[string]bool
	reach     map[string]Reach
	reports   map[string]Report // of the other members of pool p
	ofOther   map[string]Report // the same of the pool other
	setbacks  map[Key]Setback
	choices   map[Group]Choice
	troubles  map[Group]Trouble
	moveTime  time.Duration
	probes    map[string]map[string]Reach
	view      *View
	nics      map[Target]NIC

	beginsToFail bool // the service of a
}

const (
	providerRef = "cloud-a"

	assign   = ":assign-secondary-ip:10.0.0.1:epoch:"
	unassign = ":unassign-secondary-ip:10.0.0.1:epoch:"
)

var providers = map[string]string{providerRef: "aws"}

// open returns a policy that allows everything.
func open() Policy {
	return Policy{
		Enabled: true, Providers: []string{"aws"}, ProviderRefs: []string{providerRef}, Verbs: Verbs(), AllowUndo: true,
		CIDRs: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}, MaxPerRun: 100,
	}
}

func newScene() *scene {
	return &scene{
		now: time.Date(2026, 3, 4, 2, 0, 0, 0, time.UTC), policy: open(), drained: map[string]bool{}, unhealthy: map[PoolMember]bool{}, homes: map[Home]string{},
		view: NewView(), forced: map[string]bool{}, setbacks: map[Key]Setback{}, nics: map[Target]NIC{},
	}
}

// pool adds a pool. Its members are in one group and have the same priority.
func (s *scene) pool(name string, addresses int, members ...string) *Pool {
	p := Pool{Name: name, Prefix: netip.MustParsePrefix("10.0.0.0/16"), Hold: 10 * time.Second}
	for n := range addresses {
		p.Addresses = append(p.Addresses, Address{Addr: addr(byte(n + 1)), Owner: Location{Site: "home"}})
	}
	for _, m := range members {
		p.Members = append(p.Members, Member{
			Node: m, Site: "cloud", Role: RoleCloud, Placement: Placement{Group: "g"},
			Capture: Capture{Method: SecondaryIP, ProviderRef: providerRef, NIC: "eni-" + m},
		})
	}
	s.pools = append(s.pools, p)
	return &s.pools[len(s.pools)-1]
}

func addr(n byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, n}) }

func (s *scene) snapshot() *Snapshot {
	reports := map[PoolMember]Report{}
	for _, node := range []string{"a", "b", "c"} {
		r := s.reports[node]
		if r.Leaving = r.Leaving || s.leaving[node]; s.unhealthy[PoolMember{"p", node}] {
			r.Service = BarHealth
		}
		reports[PoolMember{"p", node}] = r
		if r, isSet := s.ofOther[node]; isSet {
			reports[PoolMember{"other", node}] = r
		}
	}
	own := reports[PoolMember{"p", "a"}]
	snapshot := &Snapshot{
		Node: "a", Pools: s.pools, Providers: providers, Policy: s.policy, Masters: s.masters, Homes: s.homes, View: s.view, NICs: s.nics, LastChoices: s.choices,
		MoveTimes: map[string]time.Duration{providerRef: s.moveTime}, LastTroubles: s.troubles,
		Absent: Absent{Drained: s.drained, Forced: s.forced, Dead: s.dead, Unheard: s.unheard, Reach: s.reach, Reports: reports, Probes: s.probes},
		Host:   Host{Fitness: map[string]Fitness{"p": {Service: own.Service, BeginsToFail: s.beginsToFail}}, Leaving: own.Leaving, ShutsDown: own.ShutsDown, Setbacks: s.setbacks},
	}
	for pool, r := range snapshot.OwnReports(s.now) {
		reports[PoolMember{pool, "a"}] = r.Report
	}
	return snapshot
}

func (s *scene) decide() Decision { return Decide(s.snapshot(), s.now) }

// known returns a scene with one address, its key, and the NIC of host a.
func known() (*scene, Key, Target) {
	s := newScene()
	p, nic := s.pool("p", 1, "a", "b"), Target{"aws", providerRef, "eni-a"}
	s.nics[nic] = NIC{At: s.now.Add(-24 * time.Hour)}
	return s, Key{"p", addr(1), p.Members[0].Domain()}, nic
}
