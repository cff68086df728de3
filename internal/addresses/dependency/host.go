package dependency

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/tasuki-io/tasuki/internal/addresses/outbound"
)

// Host is the Network of this host.
type Host struct{}

// NameServers implements Network. It sends nothing: the resolver reads its files, and tries each server in vain.
func (Host) NameServers(ctx context.Context, name string) []netip.Addr {
	var mu sync.Mutex
	var servers []netip.Addr
	resolver := net.Resolver{PreferGo: true, Dial: func(_ context.Context, _, address string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		if server, err := netip.ParseAddrPort(address); err == nil {
			servers = append(servers, serversBehind(server.Addr(), resolvedServers)...)
		}
		return nil, errors.ErrUnsupported
	}}
	if _, err := resolver.LookupNetIP(context.WithoutCancel(ctx), "ip", name); err == nil {
		return nil
	}
	slices.SortFunc(servers, netip.Addr.Compare)
	return slices.Compact(servers)
}

// resolvedServers is the file in which systemd-resolved lists the servers that it asks.
const resolvedServers = "/run/systemd/resolve/resolv.conf"

var (
	resolvedStubs  = []netip.Addr{netip.MustParseAddr("127.0.0.53"), netip.MustParseAddr("127.0.0.54")}
	nameServerLine = regexp.MustCompile(`(?m)^nameserver\s+(\S+)`)
)

// serversBehind replaces systemd-resolved with the servers in its file. It returns any other server as it is.
func serversBehind(server netip.Addr, file string) (servers []netip.Addr) {
	if slices.Contains(resolvedStubs, server) {
		text, _ := os.ReadFile(file) // a container does not have it
		for _, line := range nameServerLine.FindAllStringSubmatch(string(text), -1) {
			if addr, err := netip.ParseAddr(line[1]); err == nil {
				servers = append(servers, addr)
			}
		}
	}
	if len(servers) == 0 {
		return []netip.Addr{server}
	}
	return servers
}

// lookUpTime leaves time for the name of the proxy if that of the endpoint gets no answer.
const lookUpTime = 4 * time.Second

// LookUp implements Network.
func (Host) LookUp(ctx context.Context, name string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, lookUpTime)
	defer cancel()
	return outbound.Resolver.LookupNetIP(ctx, "ip", name)
}

// Router implements Network.
func (Host) Router(to netip.Addr) netip.Addr {
	routes, err := netlink.RouteGet(to.AsSlice())
	if err != nil || len(routes) == 0 {
		return netip.Addr{}
	}
	router, _ := netip.AddrFromSlice(routes[0].Gw)
	return router
}
