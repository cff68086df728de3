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
	return s.findTables(ctx, filtersOf("route-table-id", ids))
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
	t := routeTable{vpc: aws.ToString(from.VpcId), routes: map[netip.Addr]route{}}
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
		switch to, err := netip.ParsePrefix(firstText(r.DestinationCidrBlock, r.DestinationIpv6CidrBlock)); {
		case err != nil: // a prefix list
		case aws.ToString(r.GatewayId) == "local":
			t.ranges = append(t.ranges, to)
		case to.IsSingleIP() && !t.routes[to.Addr()].isStatic:
			t.routes[to.Addr()] = route{target, isBlackhole, r.Origin != types.RouteOriginEnableVgwRoutePropagation}
		}
	}
	return t
}

// firstText returns the first text that is not empty.
func firstText(texts ...*string) string { return cmp.Or(aws.ToStringSlice(texts)...) }

// checkTables returns a result if the configuration names a table that cannot lead an address to the NIC.
func checkTables(way provider.Way, tables map[string]routeTable, here *nic) provider.Result {
	for _, id := range way.RouteTables {
		t, exists := tables[id]
		switch i := slices.IndexFunc(t.ranges, func(p netip.Prefix) bool { return p.Contains(way.Addr) }); {
		case !exists:
			return provider.Misconfiguredf("", "route table %s does not exist in this region and account: correct routeTables; aws ec2 describe-route-tables lists them", id)
		case t.vpc != here.vpc:
			return provider.Resultf(provider.OutcomePermanent, "", "route table %s belongs to %s, and %s to %s: correct routeTables", id, t.vpc, here.id, here.vpc)
		case i >= 0:
			return provider.Misconfiguredf("", "%s is inside %s of %s, where EC2 allows no route to one address: choose an address outside of the VPC's ranges, or remove routeTables", way.Addr, t.ranges[i], t.vpc)
		}
	}
	return provider.Result{}
}
