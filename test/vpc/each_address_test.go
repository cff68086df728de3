package vpc

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/fakes"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// b cannot get the second address, and c not the third.
func TestEachAddressFindsAMember(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	for name, leave := range map[string]func(*Host){
		"a power loss": (*Host).Die,
		"a shutdown":   func(h *Host) { h.Command("handover", "--timeout", "90s") },
		"a drain":      func(h *Host) { h.Command("drain", h.Name, "--wait") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := manyElasticIPs(t, 3)
			c := p.Hosts[2]
			p.begin(p.spec())
			p.zones.AddNIC(fakes.Interface{ID: "nic-x", Subnet: "subnet-2", VPC: "vpc-1", Primary: netip.MustParseAddr("10.0.2.101")})
			p.zones.AddNIC(fakes.Interface{ID: "nic-y", Subnet: "subnet-3", VPC: "vpc-1", Primary: netip.MustParseAddr("10.0.3.102")})
			p.says(p.b, "doctor", "nic-x")
			p.says(c, "doctor", "nic-y")
			p.says(p.a, "doctor", "(?s)cannotTakeOver +b .*cannotTakeOver +c ")
			leave(p.a)
			p.awaitOn(p.addresses[1], c)
			p.awaitOn(p.addresses[2], p.b)
			p.WaitForHolder(p.b, c)
		})
	}
}

// awaitOn waits until an address leads to one host, or with nil to none.
func (r *rig) awaitOn(a netip.Addr, h *Host) {
	r.t.Helper()
	var want []string
	if h != nil {
		want = []string{h.NIC}
	}
	r.eventually(func() (bool, string) {
		on := r.Cloud.NICsWith(a)
		return slices.Equal(on, want), fmt.Sprintf("%s is on %v, want %v", a, on, want)
	})
}

//
func TestDrainBesideAnAddressThatNobodyHas(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := manyElasticIPs(t, 4)
	p.beginWithoutLastAddress()
	p.refuseLastAddress(unauthorized, p.Hosts...)
	p.configure(p.spec(), p.Hosts...)
	p.says(p.a, "doctor", "actionFails +"+p.lastAddress().String())
	time.Sleep(10 * time.Second)
	if out := p.a.Command("drain", "a", "--wait", "--timeout", "70s"); !strings.Contains(out, "no member serves "+p.lastAddress().String()) {
		t.Errorf("the drain does not name the address that is down:\n%s", out)
	}
	if left := p.zones.NIC(p.a.NIC).Secondary; len(left) > 0 {
		t.Errorf("a keeps %v", left)
	}
}

// the service of a fails for a while, and b cannot get the address of one pool during that time.
func TestPartedPoolsComeTogether(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r, inner := newRig(t, "s3", 2, nil), Address.Next()
	const oneService = "service: proxy, "
	r.configureTwo(oneService+service+pair, "inner", fmt.Sprintf("addresses: [%s], ", inner)+oneService+checkedService+pair)
	r.startAgents(r.Hosts...)
	r.WaitForHolder(r.a)
	r.awaitOn(inner, r.a)
	r.WaitForHealth(r.b)

	// Both pools use one NIC here, so a joint request has to be split first.
	r.ec2.InjectFault(fakes.Rule{
		Match: func(c fakes.Call) bool { return c.IsChange() && c.NIC == r.b.NIC && len(c.Addresses) > 1 },
		Fault: fakes.Fault{Status: 400, Code: "InvalidParameterValue", Message: "One of the addresses is refused."},
	})
	r.ec2.InjectFault(fakes.Rule{Fault: internalError, Match: func(c fakes.Call) bool {
		return c.IsChange() && c.NIC == r.b.NIC && slices.Contains(c.Addresses, inner)
	}})
	r.a.StopService()
	r.awaitOn(Address, r.b)
	r.a.StartService()
	r.says(r.a, "status", inner.String()+" +held +a +[3-9] ")
	r.ec2.RemoveFaults()
	returned := time.Now()
	r.eventually(func() (bool, string) {
		on := r.Cloud.NICsWith(Address)
		return len(on) == 1 && slices.Equal(on, r.Cloud.NICsWith(inner)), "the pools are still apart"
	})
	// The other pool follows without its rest of 30 seconds.
	if apart := time.Since(returned); apart > 10*time.Second {
		t.Errorf("the pools have stayed apart for another %s", apart)
	}
}

// b serves, and a pool of another service is added. Its name is the first one.
func TestPoolDoesNotFollowAnUnrelatedOne(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r, api := newRig(t, "s3", 2, nil), Address.Next()
	r.begin(service + pair)
	r.a.Command("drain", "a", "--wait")
	r.a.Command("undrain", "a")
	r.configureTwo(service+pair, "api", fmt.Sprintf("addresses: [%s], ", api)+checkedService+pair)
	r.awaitOn(api, r.a)
	r.staysOn(r.b, 45*time.Second) // longer than the rest after a move
	r.says(r.b, "doctor", "nothing is wrong")
}
