package linux

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// iface is an interface of this host.
type iface struct {
	name  string
	index int
	mac   net.HardwareAddr
	up    bool
}

// noInterface is the code of an interface that does not exist.
const noInterface = "NoInterface"

func findInterface(name string) (*iface, error) {
	link, err := netlink.LinkByName(name)
	switch {
	case errors.As(err, &netlink.LinkNotFoundError{}):
		return nil, faultf(provider.OutcomeRetry, noInterface, "this host has no interface %s: correct capture.interface, or bring it up", name)
	case err != nil:
		return nil, kernelError(err, "look for the interface %s", name)
	}
	a := link.Attrs()
	return &iface{name: a.Name, index: a.Index, mac: a.HardwareAddr, up: a.Flags&net.FlagUp != 0}, nil
}

// primaryAddress returns the first address of the interface, or none.
func (i *iface) primaryAddress() (netip.Addr, error) {
	addrs, err := netlink.AddrList(&netlink.GenericLink{LinkAttrs: netlink.LinkAttrs{Index: i.index}}, netlink.FAMILY_ALL)
	if err != nil {
		return netip.Addr{}, kernelError(err, "list the addresses of %s", i.name)
	}
	at := slices.IndexFunc(addrs, func(a netlink.Addr) bool { return a.IP.IsGlobalUnicast() })
	if at < 0 {
		return netip.Addr{}, nil
	}
	return addrOf(addrs[at].IP), nil
}

// checkRoute returns an error if this host has no route to an address, or only one through the interface itself: for those
// addresses the kernel answers nobody.
func (i *iface) checkRoute(a netip.Addr) error {
	routes, err := netlink.RouteGet(a.AsSlice())
	switch {
	case errors.Is(err, unix.ENETUNREACH) || errors.Is(err, unix.EHOSTUNREACH) || errors.Is(err, unix.EINVAL) || err == nil && len(routes) == 0:
		return faultf(provider.OutcomeRetry, "NoRoute", "this host has no route to %s, which it would answer for on %s: the overlay has to bring one", a, i.name)
	case err != nil:
		return kernelError(err, "look for the route to %s", a)
	}
	for _, r := range routes {
		switch {
		case r.Type == unix.RTN_LOCAL:
			return faultf(provider.OutcomePermanent, "AddressIsLocal", "%s is an address of this host: remove it before another site's is captured on %s", a, i.name)
		case r.Type != unix.RTN_UNICAST:
			return faultf(provider.OutcomeRetry, "NoRoute", "the route of this host to %s leads nowhere (type %d): the overlay has to bring one", a, r.Type)
		case r.LinkIndex == i.index:
			return faultf(provider.OutcomeRetry, "NoRoute", "the route of this host to %s leads out of %s, where it would answer for it: the overlay has to bring a more specific one", a, i.name)
		}
	}
	return nil
}

// checkForwarding returns an error if the kernel would not answer for an address, or drop what is sent to it.
func (i *iface) checkForwarding(a netip.Addr) error {
	version := "ipv4"
	if a.Is6() {
		version = "ipv6"
	}
	on, err := i.readSwitch(version, "forwarding")
	if err != nil {
		return err
	}
	if !on {
		return faultf(provider.OutcomeRetry, "ForwardingOff", "net.%s.conf.%s.forwarding is 0: the kernel does not answer for %s before ensure-forwarding-enabled (for IPv6, accept_ra has to be 0 or 2)", version, i.name, a)
	}
	if a.Is4() {
		return nil
	}
	all, err := (&iface{name: "all"}).readSwitch(version, "forwarding")
	if err != nil {
		return err
	}
	if forced, _ := i.readSwitch(version, "force_forwarding"); !all && !forced { // since Linux 6.17
		return faultf(provider.OutcomeRetry, "ForwardingOff", "net.ipv6.conf.all.forwarding is 0: this host would answer for %s on %s and drop what is sent to it: set it to 1", a, i.name)
	}
	return nil
}

func (i *iface) switchPath(version, name string) string {
	return "/proc/sys/net/" + version + "/conf/" + i.name + "/" + name
}

// readSwitch reads a sysctl of the interface.
func (i *iface) readSwitch(version, name string) (on bool, err error) {
	data, err := os.ReadFile(i.switchPath(version, name))
	if err != nil {
		return false, kernelError(err, "read net.%s.conf.%s.%s", version, i.name, name)
	}
	return strings.TrimSpace(string(data)) != "0", nil
}

// setSwitch sets a sysctl of the interface.
func (i *iface) setSwitch(version, name string, on bool) (changed bool, err error) {
	if is, err := i.readSwitch(version, name); err != nil || is == on {
		return false, err
	}
	value := "0"
	if on {
		value = "1"
	}
	if err := os.WriteFile(i.switchPath(version, name), []byte(value), 0); err != nil {
		return false, kernelError(err, "set net.%s.conf.%s.%s to %s", version, i.name, name, value)
	}
	return true, nil
}

// WatchLink calls up whenever an interface has come up, until ctx ends. After an error the caller has to call it again, and to
// assume that the interface has come up in the meantime.
func WatchLink(ctx context.Context, name string, up func()) error {
	updates, done := make(chan netlink.LinkUpdate), make(chan struct{})
	defer close(done)
	var lost error
	err := netlink.LinkSubscribeWithOptions(updates, done, netlink.LinkSubscribeOptions{ErrorCallback: func(err error) { lost = err }})
	if err != nil {
		return kernelError(err, "watch the interface %s", name)
	}
	i, err := net.InterfaceByName(name)
	was := err == nil && i.Flags&net.FlagRunning != 0
	for {
		select {
		case <-ctx.Done():
			return nil
		case u, ok := <-updates:
			if !ok {
				return kernelError(lost, "watch the interface %s", name)
			}
			if u.Attrs().Name != name {
				continue
			}
			is := u.Header.Type == unix.RTM_NEWLINK && u.Attrs().RawFlags&unix.IFF_RUNNING != 0
			if is && !was {
				up()
			}
			was = is
		}
	}
}
