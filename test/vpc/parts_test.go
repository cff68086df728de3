package vpc

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/fakes"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// awaitSecondary waits until the NIC of a host has exactly these secondary addresses.
func (p *largePool) awaitSecondary(h *Host, want ...string) {
	p.t.Helper()
	p.eventually(func() (bool, string) {
		has := fmt.Sprint(slices.SortedFunc(slices.Values(p.zones.NIC(h.NIC).Secondary), netip.Addr.Compare))
		return has == fmt.Sprint(want), fmt.Sprintf("%s has %s, want %s", h.Name, has, want)
	})
}

// expectStillFirstHolder fails if the first address of the pool has ever left a, or if a counts as failed.
func (r *rig) expectStillFirstHolder(first netip.Addr) {
	r.t.Helper()
	r.says(r.a, "doctor", "nothing is wrong")
	r.says(r.a, "status", first.String()+" +held +a +1 ")
}

// each NIC has room for the pool, and for nothing else.
func TestChangedElasticIPLeavesNothing(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	begin := func(t *testing.T) (p *largePool, spec string) {
		t.Parallel()
		p = manyElasticIPs(t, 3)
		for _, h := range p.Hosts {
			limitAddresses(p.zones.EC2.EC2, h, 3)
		}
		p.beginWithoutLastAddress()
		p.awaitSecondary(p.a, "10.0.1.100", "10.0.1.101")
		return p, ", " + checkedService + trio
	}
	t.Run("another Elastic IP with other private addresses", func(t *testing.T) {
		p, spec := begin(t)
		entries := listElasticIPs([]netip.Addr{p.addresses[0], p.lastAddress()})
		p.configure(strings.ReplaceAll(entries, ".101/", ".102/")+spec, p.Hosts...)
		p.awaitSecondary(p.a, "10.0.1.100", "10.0.1.102")
		p.awaitOn(p.lastAddress(), p.a)
		p.expectStillFirstHolder(p.addresses[0])
	})
	t.Run("another Elastic IP with the same private addresses", func(t *testing.T) {
		p, spec := begin(t)
		p.configure(listElasticIPs([]netip.Addr{p.addresses[0], p.lastAddress()})+spec, p.Hosts...)
		p.awaitOn(p.lastAddress(), p.a)
		p.awaitOn(p.addresses[1], nil)
		p.expectStillFirstHolder(p.addresses[0])
		p.awaitLoopback(p.a, netip.MustParseAddr("10.0.1.101"), true)
	})
	t.Run("other private addresses", func(t *testing.T) {
		p, spec := begin(t)
		p.configure(strings.ReplaceAll(listElasticIPs(p.addresses[:2]), ".101/", ".102/")+spec, p.Hosts...)
		p.awaitSecondary(p.a, "10.0.1.100", "10.0.1.102")
		p.awaitOn(p.addresses[1], p.a)
		p.expectStillFirstHolder(p.addresses[0])
	})
	t.Run("a removal while the agents are stopped", func(t *testing.T) {
		p, spec := begin(t)
		p.stopAgents()
		p.configure(listElasticIPs(p.addresses[:1])+spec, p.Hosts...)
		p.startAgents(p.Hosts...)
		p.awaitSecondary(p.a, "10.0.1.100")
	})
}

//
func TestRenumberingOnAFullNIC(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	r, all := newRig(t, "s3", 2, nil), series(Address, 4)
	for _, h := range r.Hosts {
		limitAddresses(r.ec2, h, 4)
	}
	r.begin(listAddresses(all[:3]) + ", " + checkedService + pair)
	r.configure(listAddresses([]netip.Addr{all[0], all[1], all[3]})+", "+checkedService+pair, r.Hosts...)
	r.awaitOn(all[3], r.a)
	r.awaitOn(all[2], nil)
	r.expectStillFirstHolder(all[0])
}

//
func TestRemovedRoutesAreDeleted(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	begin := func(t *testing.T) *largePool {
		t.Parallel()
		p := manyRoutes(t, 2)
		p.begin(p.spec())
		p.awaitHeld(p.a, 1)
		return p
	}
	t.Run("an address", func(t *testing.T) {
		p := begin(t)
		p.configure(strings.Replace(p.spec(), listAddresses(p.addresses), listAddresses(p.addresses[:1]), 1), p.Hosts...)
		p.awaitOn(p.lastAddress(), nil)
		p.expectStillFirstHolder(p.addresses[0])
	})
	t.Run("a table, at first without the right", func(t *testing.T) {
		p := begin(t)
		p.zones.InjectFault(fakes.Rule{Match: fakes.HasAction("DeleteRoute"), Fault: unauthorized})
		p.configure(strings.Replace(p.spec(), ", rtb-3", "", 1), p.Hosts...)
		p.says(p.a, "doctor", "leftover .*ec2:DeleteRoute.*rtb-3")
		time.Sleep(2 * time.Second)
		p.zones.RemoveFaults()
		p.eventually(func() (bool, string) {
			return p.zones.RouteTarget("rtb-3", p.addresses[0])+p.zones.RouteTarget("rtb-3", p.lastAddress()) == "", "rtb-3 still has a route"
		})
		p.expectStillFirstHolder(p.addresses[0])
	})
	t.Run("the holder leaves the pool", func(t *testing.T) {
		p := begin(t)
		p.configure(strings.Replace(p.spec(), "{node: a}, ", "", 1), p.Hosts...)
		p.awaitAllOn(p.without(p.a)...)
		p.awaitLoopback(p.a, p.lastAddress(), false)
		if slices.ContainsFunc(p.zones.Calls(), fakes.HasAction("DeleteRoute")) {
			t.Error("a has deleted a route that the next holder needs")
		}
	})
}

// no table rtb-33 exists.
func TestMistypedTableDeletesNoRoute(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := manyRoutes(t, 1)
	p.begin(p.spec())
	p.configure(strings.Replace(p.spec(), "rtb-3", "rtb-33", 1), p.Hosts...)
	p.says(p.a, "doctor", "rtb-33 does not exist")
	p.eventually(func() (bool, string) {
		return regexp.MustCompile(`action succeeded.*:repair:1`).MatchString(p.a.Agent.LogTail()), "a has not acted on the new files"
	})
	if target := p.zones.RouteTarget("rtb-3", p.addresses[0]); target != p.a.NIC {
		t.Fatalf("the route in rtb-3 leads to %q", target)
	}
	p.says(p.a, "doctor", "leftover .*rtb-3\n")
	p.configure(p.spec(), p.Hosts...)
	p.expectStillFirstHolder(p.addresses[0])
}

//
func TestRemovalLeavesWhatWasThereBefore(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	expectNamed := func(p *largePool, part string) {
		p.says(p.a, "doctor", "partStays +"+p.lastAddress().String()+" .*"+part)
		p.startAgents(p.a)
		p.says(p.a, "doctor", "partStays")
		p.a.Command("forget", p.lastAddress().String())
		p.expectStillFirstHolder(p.addresses[0])
	}
	t.Run("a private address", func(t *testing.T) {
		t.Parallel()
		p := manyElasticIPs(t, 2)
		p.zones.PlaceAddress(p.a.NIC, netip.MustParseAddr("10.0.1.101"))
		p.begin(p.spec())
		p.awaitHeld(p.a, 1)
		p.configure(listElasticIPs(p.addresses[:1])+", "+checkedService+trio, p.Hosts...)
		p.awaitOn(p.lastAddress(), nil)
		p.awaitSecondary(p.a, "10.0.1.100", "10.0.1.101")
		expectNamed(p, "10.0.1.101")
	})
	t.Run("routes", func(t *testing.T) {
		t.Parallel()
		p := manyRoutes(t, 2)
		p.zones.SetRoute("rtb-1", p.lastAddress(), p.a.NIC)
		p.zones.SetRoute("rtb-2", p.lastAddress(), p.a.NIC)
		p.begin(p.spec())
		p.awaitHeld(p.a, 1)
		p.configure(strings.Replace(p.spec(), listAddresses(p.addresses), listAddresses(p.addresses[:1]), 1), p.Hosts...)
		p.eventually(func() (bool, string) {
			return p.zones.RouteTarget("rtb-3", p.lastAddress()) == "", "the route that a has placed is still there"
		})
		for _, table := range []string{"rtb-1", "rtb-2"} {
			if p.zones.RouteTarget(table, p.lastAddress()) != p.a.NIC {
				t.Fatalf("the route in %s is gone", table)
			}
		}
		expectNamed(p, "rtb-1")
	})
}

// a user goes back to keepalived, whose script then moves the address.
func TestObservingHostGivesUpAnAddressThatHasLeft(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r := newRig(t, "s3", 2, nil)
	r.begin(service + pair)
	r.configure(strings.Replace(service, "automatic", "observe", 1)+pair, r.Hosts...)
	r.staysOn(r.a, 30*time.Second) // a read that is closer to the assignment proves nothing
	r.awaitLoopback(r.a, Address, true)
	r.ec2.PlaceAddress(r.b.NIC, Address)
	r.says(r.a, "doctor", "onMemberNIC")
	time.Sleep(10 * time.Second)
	r.awaitLoopback(r.a, Address, false)
}

// a person has created the route in rtb-1, and a the others. Then b takes all of them.
func TestOnlyTheCreatorOfARouteCounts(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := manyRoutes(t, 1)
	p.zones.SetRoute("rtb-1", p.lastAddress(), p.a.NIC)
	p.begin(p.spec())
	p.a.Command("drain", "a", "--wait")
	h := p.WaitForHolder(p.without(p.a)...)
	p.configure(strings.Replace(p.spec(), "rtb-1, rtb-2, ", "", 1), p.Hosts...)
	p.eventually(func() (bool, string) {
		return p.zones.RouteTarget("rtb-2", p.lastAddress()) == "", "the route that a has created is still there"
	})
	p.says(h, "doctor", "partStays .*rtb-1")
	if target := p.zones.RouteTarget("rtb-1", p.lastAddress()); target != h.NIC {
		t.Errorf("the route in rtb-1 leads to %q", target)
	}
}

// the client is behind rtb-1, and no table rtb-11 exists.
func TestDrainWithAMistypedTable(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := manyRoutes(t, 1)
	p.begin(p.spec())
	p.configure(strings.Replace(p.spec(), "rtb-1", "rtb-11", 1), p.Hosts...)
	for _, h := range p.Hosts {
		p.says(h, "doctor", "rtb-11 does not exist")
	}
	p.a.Command("drain", "a", "--wait")
	h := p.WaitForHolder(p.without(p.a)...)
	p.says(h, "doctor", "leftover .*rtb-1\n")
	if out, _ := p.a.tryCommand("doctor"); strings.Contains(out, "partStays") {
		t.Errorf("a names a route that has left it:\n%s", out)
	}
}

// the old route still serves the client.
func TestMistypedOnlyTableIsNoCertainOutage(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := manyRoutes(t, 1)
	spec := strings.Replace(p.spec(), ", rtb-2, rtb-3", "", 1)
	p.configure(spec, p.Hosts...)
	p.startAgents(p.Hosts...)
	p.WaitForHolder(p.a)
	p.says(p.a, "status", p.lastAddress().String()+" +held +a ")
	p.configure(strings.Replace(spec, "rtb-1", "rtb-11", 1), p.Hosts...)
	p.says(p.a, "doctor", "serviceUnknown .*still has routes in other tables")
	p.WaitForHolder(p.a)
}

// each Elastic IP waits for the private address of the other.
func TestSwappedPrivateAddressesGetARemedy(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := manyElasticIPs(t, 2)
	p.begin(p.spec())
	p.awaitHeld(p.a, 1)
	p.configure(strings.NewReplacer(".100/", ".101/", ".101/", ".100/").Replace(p.spec()), p.Hosts...)
	p.says(p.a, "doctor", "If the two swap their privateAddresses")
	p.WaitForHolder(p.a)
}

// a person has assigned a private address on the holder and one on a standby. The third host has room to replace its own.
func TestPrivateAddressOfOthersOnAFullNIC(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := manyElasticIPs(t, 2)
	c := p.Hosts[2]
	for i, h := range p.Hosts {
		limitAddresses(p.zones.EC2.EC2, h, max(3, 2+i))
		p.zones.PlaceAddress(h.NIC, netip.AddrFrom4([4]byte{10, 0, byte(1 + i), 101}))
	}
	p.begin(p.spec())
	p.says(c, "doctor", "nothing is wrong")
	for _, h := range p.without(c) {
		p.says(h, "doctor", "partTakesRoom +"+p.lastAddress().String())
		h.Command("forget", p.lastAddress().String())
		p.says(h, "doctor", "nothing is wrong")
		p.startAgents(h)
		p.says(h, "doctor", "nothing is wrong")
	}
	p.configure(listElasticIPs(p.addresses[:1])+", "+checkedService+trio, p.Hosts...)
	p.awaitOn(p.lastAddress(), nil)
	p.says(p.a, "doctor", "partStays .*10.0.1.101")
	p.awaitSecondary(p.a, "10.0.1.100", "10.0.1.101")
}
