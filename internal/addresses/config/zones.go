package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

var (
	allocationID = namePattern{regexp.MustCompile(`^eipalloc-[0-9a-f]+$`), 64, "the allocation ID of an Elastic IP, such as eipalloc-0123456789abcdef0"}
	routeTableID = namePattern{regexp.MustCompile(`^rtb-[0-9a-f]+$`), 64, "the ID of a route table, such as rtb-0123456789abcdef0"}
)

// awsFieldOf returns the first field of a pool that only AWS has, "" if there is none.
func awsFieldOf(p *capture.Pool) string {
	if len(p.RouteTables) > 0 {
		return "routeTables"
	}
	for i, a := range p.Addresses {
		switch {
		case a.AllocationID != "":
			return fmt.Sprintf("addresses[%d].allocationID", i)
		case a.ElasticIP != "":
			return fmt.Sprintf("addresses[%d].elasticIP", i)
		}
	}
	return ""
}

// validateWays checks the Elastic IPs and route tables of a pool.
func (v *validator) validateWays(d *document, p *capture.Pool) {
	if d.fields["routeTables"] != nil && len(p.RouteTables) == 0 {
		d.report("routeTables", "is empty: list the route tables of your clients' subnets, or remove the field")
	}
	for i, id := range p.RouteTables {
		path := fmt.Sprintf("routeTables[%d]", i)
		if d.requireName(path, id, routeTableID); slices.Contains(p.RouteTables[:i], id) {
			d.report(path, "%.100q is there twice: keep one", id)
		}
	}
	leadsToPrimary := func(a capture.Address) bool { return a.AllocationID != "" && len(a.PrivateAddresses) == 0 }
	first := slices.IndexFunc(p.Addresses, leadsToPrimary)
	for i, a := range p.Addresses {
		at := fmt.Sprintf("addresses[%d].", i)
		v.validatePrivateAddresses(d, at, a)
		if v.validateElasticIP(d, p, at, a); leadsToPrimary(a) && i > first {
			d.report(at+"allocationID", "would displace %s, because both lead to the primary address of the holder: write privateAddresses, or use another pool with other NICs", p.Addresses[first].Addr)
		}
	}
	if field := awsFieldOf(p); field != "" {
		v.checkMembersOnAWS(d, p, field)
	}
}

func (v *validator) validateElasticIP(d *document, p *capture.Pool, at string, a capture.Address) {
	path, id := at+"allocationID", a.AllocationID
	if d.fields[path] == nil && id == "" {
		path, id = at+"elasticIP", a.ElasticIP
	}
	if d.fields[path] == nil && id == "" {
		if a.ReplaceElasticIP {
			d.report(at+"replaceElasticIP", "has no effect without allocationID or elasticIP: remove it")
		}
		return
	}
	switch {
	case !allocationID.matches(id):
		d.requireName(path, id, allocationID)
	case a.AllocationID != "" && a.ElasticIP != "":
		d.report(path, "does not go together with elasticIP: keep allocationID if %s is the Elastic IP, or elasticIP if it is a private address", a.Addr)
	case len(p.RouteTables) > 0:
		d.report(path, "does not go together with routeTables: put the address into another pool")
	case a.Addr.Is6():
		d.report(path, "is only for IPv4, and the address is %s: remove it", a.Addr)
	case a.AllocationID != "" && a.Addr.IsPrivate():
		d.report(path, "is for a public address, and %s is private: write the Elastic IP as the address, or write elasticIP: %s", a.Addr, id)
	case a.AllocationID != "" && p.Deliver != capture.DeliverToHost:
		d.report(path, "needs deliver: host, because the traffic arrives at the primary address of the holder: write that")
	case v.allocations[id] != "":
		d.report(path, "%s is there twice, at %s as well: keep one", id, v.allocations[id])
	default:
		v.allocations[id] = d.where(path)
	}
}

func (v *validator) validatePrivateAddresses(d *document, at string, a capture.Address) {
	field := at + "privateAddresses"
	switch {
	case d.fields[field] == nil:
		return
	case a.AllocationID == "":
		d.report(field, "has no effect without allocationID: remove it")
	case len(a.PrivateAddresses) == 0:
		d.report(field, "is empty: write one free address of each subnet of the members, such as [10.0.1.50/24, 10.0.2.50/24], or remove the field")
	}
	for i, p := range a.PrivateAddresses {
		path := fmt.Sprintf("%s[%d]", field, i)
		first, isTaken := v.addresses[p.Addr()]
		switch same := slices.IndexFunc(a.PrivateAddresses[:i], p.Overlaps); {
		case !p.IsValid():
			d.require(path, false)
		case !p.Addr().Is4() || p.IsSingleIP() || p == p.Masked():
			d.report(path, "%s is not an IPv4 address with the length of its subnet: write one such as 10.0.1.50/24", p)
		case same >= 0:
			d.report(path, "%s is in the subnet of %s: keep one address for each subnet", p, a.PrivateAddresses[same])
		case isTaken:
			d.report(path, "%s is there twice, in %s as well: keep one", p.Addr(), first)
		default:
			v.addresses[p.Addr()] = fmt.Sprintf("%s %s at %s", d.kind, d.name, d.where(path))
		}
	}
}

// checkMembersOnAWS refuses members of other clouds, and two holders for one Elastic IP or route.
func (v *validator) checkMembersOnAWS(d *document, p *capture.Pool, field string) {
	var refs []string
	domains := map[capture.Domain]bool{}
	if p.NodeSelector != nil {
		refs = slices.Sorted(maps.Keys(v.providers))
	}
	for _, m := range p.Members {
		if m.Capture.Method == capture.SecondaryIP {
			refs, domains[m.Domain()] = append(refs, m.Capture.ProviderRef), true
		}
	}
	for _, ref := range refs {
		if name := v.providers[ref]; name != "" && name != "aws" {
			d.report(field, "exists only on AWS, and profile %s has the provider %.100q: remove it", ref, name)
			return
		}
	}
	if len(domains) > 1 {
		d.report(field, "can lead to one holder, and the members form %d groups with a holder each: give them the same placement.group and providerRef", len(domains))
	}
}
