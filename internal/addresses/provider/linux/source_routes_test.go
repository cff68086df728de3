package linux

import (
	"net/netip"
	"strings"
	"testing"
)

//
func TestRoutesOutliveTheirSource(t *testing.T) {
	source := netip.MustParseAddr("192.0.2.77")
	for route, stays := range map[string]bool{
		"default via 192.0.2.254 dev lan0 metric 100 mtu 1400": true,
		"default via 198.51.100.1 dev lan0 onlink":             true,
		"192.0.2.0/24 dev lan0 scope link":                     true,
		"192.0.2.0/24 dev lan0 scope link metric 5":            false, // the kernel's own route is still there
		"198.51.100.0/24 via 192.0.2.254 dev lan0":             true,
		"192.0.2.128/25 dev lan0 scope link":                   false,
	} {
		t.Run(route, func(t *testing.T) {
			newNamespace(t)
			if err := (Host{}).AddLocalAddress(source); err != nil {
				t.Fatal(err)
			}
			ip(t, strings.Fields("route replace "+route+" src "+source.String())...)
			err := Host{}.RemoveLocalAddress(source)
			if all := ip(t, "route"); err != nil || strings.Contains(all, route) != stays {
				t.Errorf("error %v; want the route to stay: %t\n%s", err, stays, all)
			}
		})
	}
}
