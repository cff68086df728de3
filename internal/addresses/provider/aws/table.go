package aws

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/cloud"
)

// routeTable is what EC2 shows of a route table.
type routeTable struct {
	vpc    string
	ranges []netip.Prefix       // of the VPC
	routes map[netip.Addr]route // to single addresses

	users           []string // its subnets and gateways, and mainTable
	internetGateway string   // of any route
	defaultTarget   string   // of the IPv4 default route

	targets            map[netip.Prefix]string // of the routes that work
	hasGatewayEndpoint bool                    // for S3 or DynamoDB: the table does not say which
}

// mainTable stands for all subnets that have no table of their own.
const mainTable = "main"

type route struct {
	target      string // the ID of a NIC or a gateway
	isBlackhole bool
	isStatic    bool // only such a route can be replaced; it wins over one that a gateway propagates
}

// readTables returns the tables that exist, by their IDs.
func (s *session) readTables(ctx context.Context, ids []string) (map[string]routeTable, error) {
	return s.tableReads.Read(ctx, s.Session, strings.Join(ids, " "), func() (map[string]routeTable, error) {
		return s.findTables(ctx, filtersOf("route-table-id", ids))
	})
}

// findTables returns the tables that match any of the filters, by their IDs.
func (s *session) findTables(ctx context.Context, filters []types.Filter) (map[string]routeTable, error) {
	tables := map[string]routeTable{}
	for _, filter := range filters {
		for pages := ec2.NewDescribeRouteTablesPaginator(s.ec2, &ec2.DescribeRouteTablesInput{Filters: []types.Filter{filter}}); pages.HasMorePages(); {
			page, err := cloud.RepeatRead(ctx, s.Session, func(ctx context.Context) (*ec2.DescribeRouteTablesOutput, error) {
				return pages.NextPage(ctx, s.withID)
			})
			if err != nil {
				return nil, err
			}
			for _, t := range page.RouteTables {
				tables[aws.ToString(t.RouteTableId)] = parseTable(t)
			}
		}
	}
	return tables, nil
}

func parseTable(from types.RouteTable) routeTable {
	t := routeTable{vpc: aws.ToString(from.VpcId), routes: map[netip.Addr]route{}, targets: map[netip.Prefix]string{}}
	for _, a := range from.Associations {
		if aws.ToBool(a.Main) {
			t.users = append(t.users, mainTable)
		} else {
			t.users = append(t.users, firstText(a.SubnetId, a.GatewayId))
		}
	}
	for _, r := range from.Routes {
		target := cmp.Or(firstText(r.NetworkInterfaceId, r.GatewayId, r.NatGatewayId, r.TransitGatewayId, r.VpcPeeringConnectionId,
			r.EgressOnlyInternetGatewayId, r.LocalGatewayId, r.CarrierGatewayId, r.InstanceId), "another-target")
		isBlackhole := r.State == types.RouteStateBlackhole
		if !isBlackhole && r.DestinationIpv6CidrBlock == nil && strings.HasPrefix(target, "igw-") {
			t.internetGateway = target
		}
		if !isBlackhole && aws.ToString(r.DestinationCidrBlock) == "0.0.0.0/0" {
			t.defaultTarget = target
		}
		to, err := netip.ParsePrefix(firstText(r.DestinationCidrBlock, r.DestinationIpv6CidrBlock))
		if err == nil && !isBlackhole {
			t.targets[to] = target
		}
		switch {
		case err != nil: // a prefix list
			t.hasGatewayEndpoint = t.hasGatewayEndpoint || strings.HasPrefix(target, "vpce-")
		case aws.ToString(r.GatewayId) == "local":
			t.ranges = append(t.ranges, to)
		case to.IsSingleIP() && !t.routes[to.Addr()].isStatic:
			t.routes[to.Addr()] = route{target, isBlackhole, r.Origin != types.RouteOriginEnableVgwRoutePropagation}
		}
	}
	return t
}

// tableOf returns the table that a subnet uses, with its ID. The ID is "" if EC2 shows none.
func tableOf(subnet string, tables map[string]routeTable) (string, routeTable) {
	for _, user := range []string{subnet, mainTable} {
		for id, t := range tables {
			if slices.Contains(t.users, user) {
				return id, t
			}
		}
	}
	return "", routeTable{}
}

// targetFor returns the target of the most specific route to an address, "" if there is none.
func (t routeTable) targetFor(a netip.Addr) (target string) {
	bits := -1
	for to, next := range t.targets {
		if to.Contains(a) && to.Bits() > bits {
			target, bits = next, to.Bits()
		}
	}
	return target
}

// firstText returns the first text that is not empty.
func firstText(texts ...*string) string { return cmp.Or(aws.ToStringSlice(texts)...) }

// usableTables returns those of some tables that can lead to the NIC, and why each of the others cannot.
func usableTables(ids []string, tables map[string]routeTable, here *nic) (usable []string, faults []provider.Result) {
	for _, id := range ids {
		switch t, exists := tables[id]; {
		case !exists:
			faults = append(faults, provider.Misconfiguredf("", "route table %s does not exist in this region and account: correct routeTables; aws ec2 describe-route-tables lists them", id))
		case t.vpc != here.vpc:
			faults = append(faults, provider.Resultf(provider.OutcomePermanent, "", "route table %s belongs to %s, and %s to %s: correct routeTables", id, t.vpc, here.id, here.vpc))
		default:
			usable = append(usable, id)
		}
	}
	return usable, faults
}

// checkTables returns the tables that can lead an address to the NIC, or a result if there is none. A wrong table must not keep the clients
// of the others from a failover, so only CheckPaths reports it.
func checkTables(way provider.Way, tables map[string]routeTable, here *nic) ([]string, provider.Result) {
	usable, faults := usableTables(way.RouteTables, tables, here)
	if len(usable) == 0 {
		return nil, cmp.Or(faults...)
	}
	for _, id := range usable {
		if i := slices.IndexFunc(tables[id].ranges, func(p netip.Prefix) bool { return p.Contains(way.Addr) }); i >= 0 {
			return nil, provider.Misconfiguredf("", "%s is inside %s of %s, where EC2 allows no route to one address: choose an address outside of the VPC's ranges, or remove routeTables", way.Addr, tables[id].ranges[i], here.vpc)
		}
	}
	return usable, provider.Result{}
}
