// Package dependency finds out whether a takeover needs the holder: one of its floating addresses, or its own. Then nobody can replace a dead holder.
package dependency

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Service is something that a takeover has to reach. One of its endpoints is enough.
type Service struct {
	Name      string
	Endpoints []string // URLs
	Proxy     func(*http.Request) (*url.URL, error)
}

// Network says how a host finds and reaches others.
type Network interface {
	// NameServers returns the servers that are asked for a name, none if the host knows the name itself.
	NameServers(ctx context.Context, name string) []netip.Addr
	LookUp(ctx context.Context, name string) ([]netip.Addr, error)
	// Router returns the next hop to an address, or the zero Addr if there is none.
	Router(netip.Addr) netip.Addr
}

// Checker follows the ways from a host to services.
type Checker struct {
	Network  Network
	Floating []netip.Addr
	Holder   Holder // zero if only the floating addresses count
}

// Holder is another member whose addresses this host would have to take over.
type Holder struct {
	Node string
	Addr netip.Addr // its own
}

// FindObstacle says how a service depends on the holder, and what to do. It returns "" if it does not, and an error if that
// is not known.
func (c Checker) FindObstacle(ctx context.Context, s Service) (string, error) {
	var causes []string
	var doubt error
	for _, endpoint := range s.Endpoints {
		switch cause, err := c.checkEndpoint(ctx, s, endpoint); {
		case err != nil:
			doubt = fmt.Errorf("whether %s is behind a floating address: %w", s.Name, err)
		case cause == "":
			return "", nil
		default:
			causes = append(causes, cause)
		}
	}
	if doubt != nil || len(causes) == 0 {
		return "", doubt
	}
	return fmt.Sprintf("when the holder dies, this host cannot reach %s to take over: %s", s.Name, strings.Join(slices.Compact(causes), "; ")), nil
}

func (c Checker) checkEndpoint(ctx context.Context, s Service, endpoint string) (cause string, err error) {
	target, err := url.Parse(endpoint)
	if err != nil {
		return "", err
	}
	proxy, err := s.Proxy(&http.Request{URL: target})
	if err != nil {
		return "", err
	}
	if proxy == nil {
		return c.checkHost(ctx, "endpoint", target.Hostname())
	}
	// The proxy has its own name servers and routes, so this host need not find the endpoint.
	if addrs, _ := c.Network.LookUp(ctx, target.Hostname()); all(addrs, c.isOnHolder) {
		return c.describePlace("endpoint", addrs[0]), nil
	}
	return c.checkHost(ctx, "proxy", proxy.Hostname())
}

// checkHost follows the way to the endpoint or the proxy.
func (c Checker) checkHost(ctx context.Context, role, host string) (cause string, err error) {
	servers := c.Network.NameServers(ctx, host)
	if all(servers, c.needsHolder) {
		return fmt.Sprintf("all name servers %v are behind %s: add one that is not", servers, c.describeWay(servers)), nil
	}
	addrs, err := c.Network.LookUp(ctx, host)
	switch {
	case err != nil:
		return "", err
	case all(addrs, c.isOnHolder):
		return c.describePlace(role, addrs[0]), nil
	case all(addrs, c.needsHolder):
		return fmt.Sprintf("the router to its %s %s is %s: add a route through another router", role, host, c.describeWay(addrs)), nil
	case all(servers, func(a netip.Addr) bool { return a.IsLoopback() || c.needsHolder(a) }):
		return "", fmt.Errorf("it is not known whom the name server on this host asks for %s", host)
	}
	return "", nil
}

// describeWay names the reason why some addresses need the holder.
func (c Checker) describeWay(addrs []netip.Addr) string {
	if all(addrs, func(a netip.Addr) bool { return c.isFloating(a) || c.isFloating(c.Network.Router(a)) }) {
		return "a floating address"
	}
	return "the holder " + c.Holder.Node
}

func (c Checker) describePlace(role string, addr netip.Addr) string {
	if !c.isFloating(addr) {
		return fmt.Sprintf("its %s %s is on the holder %s: provide one on another machine, and restart the agent", role, addr.Unmap(), c.Holder.Node)
	}
	return fmt.Sprintf("its %s is at the floating address %s: use an address that does not move, and restart the agent", role, addr.Unmap())
}

func (c Checker) isFloating(a netip.Addr) bool { return slices.Contains(c.Floating, a.Unmap()) }

func (c Checker) isOnHolder(a netip.Addr) bool {
	return c.isFloating(a) || (a.IsValid() && a.Unmap() == c.Holder.Addr)
}

func (c Checker) needsHolder(a netip.Addr) bool {
	return c.isOnHolder(a) || c.isOnHolder(c.Network.Router(a))
}

// all reports whether there are addresses, and each of them fits.
func all(addrs []netip.Addr, fits func(netip.Addr) bool) bool {
	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(a netip.Addr) bool { return !fits(a) })
}
