package linux

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// A cloud drops a reply that leaves through another NIC than the one with its address. Images give the own addresses of a second NIC
// routing rules for that, but not a floating address, or only a minute later.

// SetReplyRules gives each floating address all routing rules that the own address of its NIC has, and removes the other rules of tasuki.
// The map has the primary address of the NIC for each floating address.
func (Host) SetReplyRules(primaries map[netip.Addr]netip.Addr) error {
	present, err := listAddresses()
	if err != nil {
		return err
	}
	rules, wanted := listSourceRules(), map[netip.Addr][]netlink.Rule{}
	others := slices.DeleteFunc(slices.Clone(rules), func(r netlink.Rule) bool { return r.Protocol == protocol })
	for addr, primary := range primaries {
		own, _ := ownAddress(present, primary, addr.Is6())
		wanted[addr] = missingRules(rulesFor(others, own), rulesFor(others, addr))
	}
	var errs []error
	for _, r := range rules {
		addr := addrOf(r.Src.IP)
		primary, isLocal := primaries[addr]
		switch i := slices.IndexFunc(wanted[addr], hasEffectOf(r)); {
		case r.Protocol != protocol, isLocal && !primary.IsValid(): // after a restart, the NIC is not read yet
		case i >= 0:
			wanted[addr] = slices.Delete(wanted[addr], i, i+1)
		default:
			errs = append(errs, netlink.RuleDel(&r))
		}
	}
	for addr, models := range wanted {
		for _, r := range models {
			r.Src, r.Protocol = hostNetwork(addr), protocol
			errs = append(errs, netlink.RuleAdd(&r))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return kernelError(err, "set the routing rules for replies")
	}
	return nil
}

// missingRules returns the rules of the own address that a floating address does not have. It returns none if somebody has given the
// floating address a table of its own.
func missingRules(own, floating []netlink.Rule) (missing []netlink.Rule) {
	for _, r := range floating {
		if !slices.ContainsFunc(own, func(o netlink.Rule) bool { return o.Table == r.Table }) {
			return nil
		}
	}
	for _, r := range own {
		canCopy := r.Table < 256 || r.SuppressPrefixlen < 0 && r.SuppressIfgroup < 0 // the netlink library would leave these two out
		if canCopy && !slices.ContainsFunc(slices.Concat(floating, missing), hasEffectOf(r)) {
			missing = append(missing, r)
		}
	}
	return missing
}

// hasEffectOf returns a function that reports whether a rule differs from r only in its source and its author.
func hasEffectOf(r netlink.Rule) func(netlink.Rule) bool {
	return func(other netlink.Rule) bool {
		other.Src, other.Protocol = r.Src, r.Protocol
		return reflect.DeepEqual(other, r)
	}
}

// listSourceRules returns the rules of the form "from ADDRESS ... lookup TABLE".
func listSourceRules() []netlink.Rule {
	rules, _ := netlink.RuleList(netlink.FAMILY_ALL) // a kernel without policy routing has none
	return slices.DeleteFunc(rules, func(r netlink.Rule) bool { return r.Src == nil || r.Invert || r.Table == unix.RT_TABLE_UNSPEC })
}

func rulesFor(rules []netlink.Rule, from netip.Addr) (matching []netlink.Rule) {
	for i := range rules {
		if rules[i].Src.Contains(from.AsSlice()) {
			matching = append(matching, rules[i])
		}
	}
	return matching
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
	Astray       error // replies to far clients leave through another interface
}

// CheckNIC returns the faults of the interface with a primary address, for each address from which replies leave. It returns none if this
// host does not have the primary address.
func (Host) CheckNIC(primary netip.Addr, addrs []netip.Addr) map[netip.Addr]NICFaults {
	present, _ := listAddresses()
	_, index := ownAddress(present, primary, false)
	link, err := netlink.LinkByIndex(index)
	if index == 0 || err != nil {
		return nil
	}
	faults, rules, isLocal := map[netip.Addr]NICFaults{}, listSourceRules(), map[netip.Addr]bool{}
	for i := range present {
		isLocal[addrOf(present[i].IP)] = true
	}
	for is6, client := range farClients {
		own, _ := ownAddress(present, primary, is6)
		ofOwn := NICFaults{Down: checkLink(link), NoForwarding: checkForwards(link.Attrs().Name, is6)}
		ofOwn.NoDefault, ofOwn.Astray = checkReplies(link, own, client)
		for _, addr := range addrs {
			f := ofOwn
			switch {
			case addr.Is6() != is6:
				continue
			case len(rules) == 0: // all sources have the same routes
			case isLocal[addr]:
				f.NoDefault, f.Astray = checkReplies(link, addr, client)
			case len(rulesFor(rules, addr)) > 0: // the kernel answers only for an address that the host has
				f.Astray = nil
			}
			faults[addr] = f
		}
	}
	return faults
}

// checkReplies asks the kernel whether a reply to a client would leave through a link.
func checkReplies(link netlink.Link, from, client netip.Addr) (noDefault, astray error) {
	switch routes, err := netlink.RouteGetWithOptions(client.AsSlice(), &netlink.RouteGetOptions{SrcAddr: from.AsSlice()}); {
	case errors.Is(err, unix.ENETUNREACH):
		return errors.New("this host has no default route for replies: add one"), nil
	case len(routes) > 0 && routes[0].LinkIndex != link.Attrs().Index:
		replies := "replies"
		if from.IsValid() {
			replies += " from " + from.String()
		}
		return nil, fmt.Errorf("its traffic arrives at %s, but %s to other subnets leave through another interface, where the cloud drops them", link.Attrs().Name, replies)
	}
	return nil, nil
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
