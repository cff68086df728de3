package vpc

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/fakes"
)

// startStandby returns the host of a new pair that does not have the address.
func startStandby(t *testing.T, cloud Cloud) *Host {
	n := start(t, cloud, 2)
	n.waitUntilHealthy()
	return n.without(n.WaitForHolder())[0]
}

// wantDoctor waits until doctor prints some words, and ends as expected.
func wantDoctor(t *testing.T, h *Host, findsProblem bool, words ...string) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(500 * time.Millisecond) {
		out, err := h.tryCommand("doctor")
		if (err != nil) == findsProblem && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(out, w) }) {
			t.Log(out)
			return
		}
		if time.Now().After(end) {
			t.Fatalf("want %q, and a problem: %t. Doctor prints:\n%s", words, findsProblem, out)
		}
	}
}

// a standby knows before the first failure that it could not take over.
func TestDoctorChecksRoom(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	ec2 := fakes.StartEC2(t)
	h := startStandby(t, EC2{ec2})
	nic := ec2.NIC(h.NIC)
	nic.Limit = 2
	ec2.AddNIC(nic)
	wantDoctor(t, h, false, "room for 1 more IPv4", "not checked", "the right to assign")
	ec2.PlaceAddress(h.NIC, Address.Next())
	wantDoctor(t, h, true, "cannotTakeOver", "room for 0 more IPv4")
	ec2.DenyAction("DescribeInstanceTypes")
	wantDoctor(t, h, false, "not checked", "ec2:DescribeInstanceTypes")
}

func TestDoctorChecksRights(t *testing.T) {
	tier.Declare(t, tier.CI)
	forBothWays(t, func(t *testing.T, z Zones) {
		h, action := startStandby(t, z), "AssociateAddress"
		if z.IsRouted {
			action = "ReplaceRoute"
		}
		wantDoctor(t, h, false, "by a dry run")
		z.DenyAction(action)
		wantDoctor(t, h, true, "cannotTakeOver", "lacks ec2:"+action)
		changes := slices.DeleteFunc(z.Calls(), func(c fakes.Call) bool { return !c.Accepted || c.NIC != h.NIC })
		if z.IsRouted && len(changes) > 0 && changes[0].Action == "ModifyNetworkInterfaceAttribute" {
			changes = changes[1:]
		}
		if len(changes) > 0 {
			t.Errorf("the standby has changed something: %+v", changes)
		}
	})
}
