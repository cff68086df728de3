package linux

import (
	"errors"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// detachRoutes takes an address out of the routes that the host cannot do without. The kernel deletes an IPv4 route together with its
// source address, and the agent could then reach neither its store nor its cloud.
func detachRoutes(source netip.Addr) error {
	if !source.Is4() {
		return nil
	}
	var attached, others []netlink.Route
	err := netlink.RouteListFilteredIter(netlink.FAMILY_V4, &netlink.Route{}, 0, func(r netlink.Route) bool {
		if addrOf(r.Src) == source {
			attached = append(attached, r)
		} else {
			others = append(others, r)
		}
		return true
	})
	errs := []error{err}
	for _, r := range attached {
		if slices.ContainsFunc(others, leadsSameWayAs(r)) { // r was added for the address, and goes with it
			continue
		}
		r.Src = nil
		r.Flags &= unix.RTNH_F_ONLINK // the kernel refuses the flags that report a state
		errs = append(errs, netlink.RouteReplace(&r))
	}
	if err := errors.Join(errs...); err != nil {
		return kernelError(err, "keep the routes that have %s as their source", source)
	}
	return nil
}

func leadsSameWayAs(r netlink.Route) func(netlink.Route) bool {
	return func(other netlink.Route) bool {
		size, _ := r.Dst.Mask.Size()
		otherSize, _ := other.Dst.Mask.Size()
		covers := otherSize <= size && other.Dst.Contains(r.Dst.IP)
		return covers && other.LinkIndex == r.LinkIndex && other.Gw.Equal(r.Gw)
	}
}
