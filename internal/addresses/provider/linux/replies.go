package linux

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// A cloud drops a reply that leaves through another NIC than the one with its address. Images give the own addresses of a second NIC a
// routing rule for that, but not a floating address, or only a minute later.

// SetReplyRules gives each floating address the routing rule that the own address of its NIC has, and removes the other rules of tasuki.
// The map has the primary address of the NIC for each floating address.
func (Host) SetReplyRules(primaries map[netip.Addr]netip.Addr) error {
	present, err := listAddresses()
	if err != nil {
		return err
	}
	rules, wanted := listSourceRules(), map[netip.Addr]netlink.Rule{}
	others := slices.DeleteFunc(slices.Clone(rules), func(r netlink.Rule) bool { return r.Protocol == protocol })
	for addr, primary := range primaries {
		if own, _ := ownAddress(present, primary, addr.Is6()); ruleFor(others, addr) == nil && ruleFor(others, own) != nil {
			wanted[addr] = *ruleFor(others, own)
		}
	}
	var errs []error
	for _, r := range rules {
		addr := addrOf(r.Src.IP)
		switch primary, isLocal := primaries[addr]; {
		case r.Protocol != protocol:
		case wanted[addr].Table == r.Table, isLocal && !primary.IsValid(): // after a restart, the NIC is not read yet
			delete(wanted, addr)
		default:
			errs = append(errs, netlink.RuleDel(copyRule(&r, addr)))
		}
	}
	for addr, model := range wanted {
		errs = append(errs, netlink.RuleAdd(copyRule(&model, addr)))
	}
	if err := errors.Join(errs...); err != nil {
		return kernelError(err, "set the routing rules for replies")
	}
	return nil
}

func copyRule(model *netlink.Rule, from netip.Addr) *netlink.Rule {
	r := netlink.NewRule()
	r.Src, r.Table, r.Priority, r.Protocol = hostNetwork(from), model.Table, model.Priority, protocol
	return r
}

// listSourceRules returns the rules of the form "from ADDRESS lookup TABLE".
func listSourceRules() []netlink.Rule {
	rules, _ := netlink.RuleList(netlink.FAMILY_ALL) // a kernel without policy routing has none
	return slices.DeleteFunc(rules, func(r netlink.Rule) bool {
		return r.Src == nil || r.Dst != nil || r.Invert || r.Mark != 0 || r.IifName != "" || r.Table == unix.RT_TABLE_UNSPEC || r.Table == unix.RT_TABLE_MAIN
	})
}

func ruleFor(rules []netlink.Rule, from netip.Addr) *netlink.Rule {
	if i := slices.IndexFunc(rules, func(r netlink.Rule) bool { return r.Src.Contains(from.AsSlice()) }); i >= 0 {
		return &rules[i]
	}
	return nil
}

// ownAddress returns the index of the interface with a primary address, and its own address of a family. Both may be zero.
func ownAddress(present []netlink.Addr, primary netip.Addr, is6 bool) (own netip.Addr, link int) {
	widest := 129 // an unnumbered tunnel borrows the address, without its network
	for i := range present {
		if size, _ := present[i].Mask.Size(); addrOf(present[i].IP) == primary && size < widest {
			link, widest = present[i].LinkIndex, size
		}
	}
	for i := range present {
		if a := addrOf(present[i].IP); present[i].LinkIndex == link && a.Is6() == is6 && a.IsGlobalUnicast() && (is6 || a == primary) {
			return a, link
		}
	}
	return netip.Addr{}, link
}

// farClients stand for clients outside of all networks of the host, by Is6. Only the routing table is asked about them.
var farClients = map[bool]netip.Addr{false: netip.MustParseAddr("203.0.113.1"), true: netip.MustParseAddr("2001:db8:ffff::1")}

// NICFaults says what is wrong with the interface at which the traffic of an address arrives.
type NICFaults struct {
	Down         error
	NoDefault    error // replies to far clients have no route
	NoForwarding error
	Astray       error // replies from the own address of the interface leave through another one
	HasOwnRule   bool  // the floating address has a routing rule, so its replies go another way than those
}

// CheckNIC returns the faults of the interface with a primary address, for each floating address. It returns none if this host does not
// have the primary address.
func (Host) CheckNIC(primary netip.Addr, addrs []netip.Addr) map[netip.Addr]NICFaults {
	present, _ := listAddresses()
	_, index := ownAddress(present, primary, false)
	link, err := netlink.LinkByIndex(index)
	if index == 0 || err != nil {
		return nil
	}
	faults, rules := map[netip.Addr]NICFaults{}, listSourceRules()
	for is6, client := range farClients {
		f := NICFaults{Down: checkLink(link), NoForwarding: checkForwards(link.Attrs().Name, is6)}
		own, _ := ownAddress(present, primary, is6)
		switch routes, err := netlink.RouteGetWithOptions(client.AsSlice(), &netlink.RouteGetOptions{SrcAddr: own.AsSlice()}); {
		case errors.Is(err, unix.ENETUNREACH):
			f.NoDefault = errors.New("this host has no default route for replies: add one")
		case len(routes) > 0 && routes[0].LinkIndex != index:
			f.Astray = fmt.Errorf("its traffic arrives at %s (%s), but replies to other subnets leave through another interface, where the cloud drops them",
				link.Attrs().Name, cmp.Or(own, primary))
		}
		for _, addr := range addrs {
			if f.HasOwnRule = ruleFor(rules, addr) != nil; addr.Is6() == is6 {
				faults[addr] = f
			}
		}
	}
	return faults
}

func checkForwards(name string, is6 bool) error {
	i, version := &iface{name: name}, "ipv4"
	if is6 {
		if forced, _ := i.readSwitch("ipv6", "force_forwarding"); forced {
			return nil
		}
		i.name, version = "all", "ipv6"
	}
	if on, err := i.readSwitch(version, "forwarding"); err == nil && !on {
		return fmt.Errorf("net.%s.conf.%s.forwarding is 0: set it to 1", version, i.name)
	}
	return nil
}
