package outbound

import (
	"net"
	"net/netip"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// enterHost moves the test into a network namespace with two NICs that lead nowhere, and runs some commands of ip there.
func enterHost(t *testing.T, commands string) {
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs iproute2")
	}
	runtime.LockOSThread() // the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("network namespaces need root: %v", err)
	}
	const host = `link add eth1 type veth peer name eth0; link set lo up; link set eth0 up; link set eth1 up
		address add 10.0.0.10/24 dev eth0; address add 10.0.1.50/32 dev lo; address add fd00:1::50/128 dev lo nodad;`
	ip := exec.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader(strings.ReplaceAll(host+commands, ";", "\n"))
	if out, err := ip.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

//
func TestSource(t *testing.T) {
	Avoid(netip.MustParseAddr("10.0.1.50"), netip.MustParseAddr("10.0.1.51"), netip.MustParseAddr("fd00:1::50"))
	const (
		own       = "address add 10.0.1.10/24 dev eth1;"
		floats    = "route add default via 10.0.1.1 src 10.0.1.50;"
		floatsSix = "route add ::/0 via fe80::1 dev eth1 src fd00:1::50;"
	)
	for name, tt := range map[string]struct{ commands, to, want string }{
		"the NIC of the route":         {own + floats, "10.9.9.9", "10.0.1.10"},
		"a route through the other":    {own + floats + "route add 10.9.0.0/16 via 10.0.0.1", "10.9.9.9", "10.0.0.10"},
		"the subnet of the router":     {"address add 10.0.7.10/24 dev eth1;" + own + floats, "10.9.9.9", "10.0.1.10"},
		"a router in no subnet":        {own + "route add default via 10.0.8.1 dev eth1 onlink src 10.0.1.50", "10.9.9.9", "10.0.1.10"},
		"another floating one first":   {"address add 10.0.1.51/24 dev eth1;" + own + floats, "10.9.9.9", "10.0.1.10"},
		"a peer":                       {own + "route replace 10.0.1.0/24 dev eth1 src 10.0.1.50", "10.0.1.11", "10.0.1.10"},
		"another table":                {own + "route add default via 10.0.1.1 src 10.0.1.50 table 7; rule add table 7", "10.9.9.9", "10.0.1.10"},
		"a source that the user chose": {own + "address add 10.0.1.20/24 dev eth1; route add default via 10.0.1.1 src 10.0.1.20", "10.9.9.9", "10.0.1.20"},
		"an unnumbered tunnel":         {"route add default dev eth1", "10.9.9.9", "10.0.0.10"},
		"the home of an address":       {"address add 10.0.1.51/24 dev eth1", "10.0.1.11", "10.0.1.51"},
		"a store on this host":         {own + floats, "10.0.1.50", "10.0.0.10"},
		"loopback":                     {own + floats, "127.0.0.1", "127.0.0.1"},
		"IPv6":                         {own + "address add fd00:1::10/64 dev eth1 nodad;" + floatsSix, "fd00:9::9", "fd00:1::10"},
		"no own address in IPv6":       {own + floatsSix, "fd00:9::9", "only the floating address fd00:1::50 reaches fd00:9::9"},
	} {
		t.Run(name, func(t *testing.T) {
			enterHost(t, tt.commands)
			conn, err := NewDialer(0).Dial("udp", net.JoinHostPort(tt.to, "53")) // sends nothing
			if err != nil {
				if !strings.Contains(err.Error(), tt.want+": give this host") {
					t.Errorf("%v, want %s", err, tt.want)
				}
				return
			}
			defer conn.Close()
			if from := conn.LocalAddr().(*net.UDPAddr).IP; from.String() != tt.want {
				t.Errorf("the source is %s, want %s", from, tt.want)
			}
		})
	}
}
