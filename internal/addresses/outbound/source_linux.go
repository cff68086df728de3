package outbound

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// bindSource is a net.Dialer.Control. It leaves a socket alone unless the kernel would choose a floating address for it.
func bindSource(_, address string, socket syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil // an address without a host means this one
	}
	routes, err := netlink.RouteGet(to.Addr().AsSlice())
	if err != nil || len(routes) == 0 {
		return nil // if there is no route, the connection says so
	}
	if !isFloating(addrOf(routes[0].Src)) {
		return nil
	}
	present, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return fmt.Errorf("list the addresses of this host: %w", err)
	}
	source, err := chooseSource(to.Addr(), routes[0], present)
	if err != nil {
		return err
	}
	return bind(socket, source)
}

// chooseSource returns the address to use in place of the floating source of a route. It prefers the interface of the route, because a
// cloud drops packets that leave one NIC with the address of another.
func chooseSource(to netip.Addr, route netlink.Route, present []netlink.Addr) (netip.Addr, error) {
	nextHop := cmp.Or(addrOf(route.Gw), to)
	isOnLink := func(a netlink.Addr) bool { return a.LinkIndex == route.LinkIndex }
	stays := func(a netlink.Addr) bool { return canSend(a, to) && !isFloating(addrOf(a.IP)) }
	for _, fits := range []func(netlink.Addr) bool{
		func(a netlink.Addr) bool { return isOnLink(a) && stays(a) && a.Contains(nextHop.AsSlice()) },
		func(a netlink.Addr) bool { return isOnLink(a) && stays(a) },
		// The only address of an interface is the host's own, even if a pool lists it, as at its home site.
		func(a netlink.Addr) bool { return isOnLink(a) && a.IP.Equal(route.Src) && route.Type != unix.RTN_LOCAL },
		stays, // an unnumbered tunnel borrows an address
	} {
		if i := slices.IndexFunc(present, fits); i >= 0 { // the kernel lists primary addresses first
			return addrOf(present[i].IP), nil
		}
	}
	return netip.Addr{}, fmt.Errorf("only the floating address %s reaches %s: give this host an address of its own in that IP version", route.Src, to)
}

func canSend(a netlink.Addr, to netip.Addr) bool {
	from := addrOf(a.IP)
	if from.Is4() != to.Is4() || a.Flags&unix.IFA_F_TENTATIVE != 0 {
		return false
	}
	return a.Scope == unix.RT_SCOPE_UNIVERSE
}

func bind(socket syscall.RawConn, source netip.Addr) error {
	var local unix.Sockaddr = &unix.SockaddrInet6{Addr: source.As16()}
	if source.Is4() {
		local = &unix.SockaddrInet4{Addr: source.As4()}
	}
	var refusal error
	if err := socket.Control(func(fd uintptr) { refusal = unix.Bind(int(fd), local) }); err != nil {
		return err
	}
	if refusal != nil {
		return fmt.Errorf("send from %s: %w", source, refusal)
	}
	return nil
}

func addrOf(ip net.IP) netip.Addr {
	addr, _ := netip.AddrFromSlice(ip)
	return addr.Unmap()
}
