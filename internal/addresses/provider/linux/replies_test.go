package linux

import (
	"net/netip"
	"strings"
	"testing"
)

var (
	ownOfSecond = netip.MustParseAddr("10.0.1.11")
	floating    = netip.MustParseAddr("10.0.1.50")
)

// newSecondNIC gives a new namespace the floating address, and eth0 as its second NIC. Then it runs some ip commands.
func newSecondNIC(t *testing.T, commands ...string) {
	newNamespace(t)
	for _, c := range append([]string{
		"link add eth0 type veth peer name eth1", "link set eth0 up", "link set eth1 up", "address add 10.0.1.11/24 dev eth0",
		"address add 10.0.1.50/32 dev lo", "route add default via 10.0.0.2 dev wan0",
	}, commands...) {
		ip(t, strings.Fields(c)...)
	}
}

func setReplyRules(t *testing.T, primaries map[netip.Addr]netip.Addr, want int) {
	t.Helper()
	for range 2 {
		err := Host{}.SetReplyRules(primaries)
		if rules := ip(t, "rule"); err != nil || strings.Count(rules, "proto 116") != want {
			t.Fatalf("%v, want %d rules of tasuki:\n%s", err, want, rules)
		}
	}
}

func astray() error { return Host{}.CheckNIC(ownOfSecond, []netip.Addr{floating})[floating].Astray }

//
func TestRepliesFollowAllRules(t *testing.T) {
	networkManager := []string{
		"route add 10.0.1.0/24 dev eth0 table 30201", "route add default via 10.0.1.1 dev eth0 table 30401",
		"rule add priority 30201 from 10.0.1.11 table 30201", "rule add priority 30350 table main suppress_prefixlength 0",
		"rule add priority 30401 from 10.0.1.11 table 30401",
	}
	const table = "route add default via 10.0.1.1 dev eth0 table 100"
	for name, c := range map[string]struct {
		commands []string
		copies   int
	}{
		"NetworkManager":                    {networkManager, 2},
		"NetworkManager has added one rule": {append([]string{"rule add priority 30201 from 10.0.1.50 table 30201"}, networkManager...), 1},
		"an exception for a network": {[]string{
			table, "rule add priority 90 from 10.0.1.11 to 172.16.0.0/12 table main", "rule add priority 100 from 10.0.1.11 table 100",
		}, 2},
		"the main table without its default route": {[]string{
			table, "route add 172.16.0.0/12 via 10.0.0.2", "rule add priority 90 from 10.0.1.11 table main suppress_prefixlength 0", "rule add priority 100 from 10.0.1.11 table 100",
		}, 2},
		"a rule for the subnet": {[]string{table, "rule add priority 100 from 10.0.1.0/24 table 100"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			newSecondNIC(t, c.commands...)
			setReplyRules(t, map[netip.Addr]netip.Addr{floating: ownOfSecond}, c.copies)
			for _, client := range []string{"10.0.8.2", "10.0.1.7", "172.16.0.1"} {
				got, own := ip(t, "route", "get", client, "from", "10.0.1.50"), ip(t, "route", "get", client, "from", "10.0.1.11")
				if got != strings.Replace(own, "10.0.1.11", "10.0.1.50", 1) {
					t.Errorf("replies take %s and those of the own address %s", got, own)
				}
			}
			if err := astray(); err != nil {
				t.Error(err)
			}
			setReplyRules(t, map[netip.Addr]netip.Addr{floating: {}}, c.copies) // after a restart
			setReplyRules(t, nil, 0)
		})
	}
}

// the own address of the NIC is fine, so only a question about the floating address shows the fault.
func TestRuleOfTheFloatingAddressLeadsAstray(t *testing.T) {
	newSecondNIC(t, "route add default via 10.0.1.1 dev eth0 table 100", "rule add priority 100 from 10.0.1.11 table 100",
		"rule add priority 200 from 10.0.1.50 table 200")
	setReplyRules(t, map[netip.Addr]netip.Addr{floating: ownOfSecond}, 0) // somebody has chosen another table
	if err := astray(); err == nil || !strings.Contains(err.Error(), "eth0") {
		t.Errorf("%v, want that replies miss eth0", err)
	}
	ip(t, strings.Fields("route add default via 10.0.1.1 dev eth0 table 200")...)
	if err := astray(); err != nil {
		t.Error(err)
	}
}
