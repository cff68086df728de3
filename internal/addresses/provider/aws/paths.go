package aws

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// CheckPaths implements provider.PathChecker. EC2 accepts an Elastic IP in a private subnet, and a route in a table that nobody uses. Only
// doctor asks for this, so an unusual network never stops a takeover.
func (p *ec2Provider) CheckPaths(ctx context.Context, nic string) (results []provider.Result) {
	const subject = "the way between clients and this host: "
	ctx, s, secrets, failed := p.beginSession(ctx, provider.Change{NIC: nic})
	if s == nil {
		return []provider.Result{provider.Resultf(provider.OutcomeRetry, failed.Code, subject+"%s", failed.Message)}
	}
	var tables map[string]routeTable
	here, err := s.readNIC(ctx, nic)
	if err == nil {
		tables, err = s.findTables(ctx, filtersOf("vpc-id", []string{here.vpc}))
	}
	if err != nil {
		return []provider.Result{s.FinishResult(provider.Resultf(provider.OutcomeRetry, errorCode(err), subject+"%s", s.Cloud.Explain(err)), secrets...)}
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(s.ways)), func(w provider.Way) bool { return w.Allocation() != "" }) {
		results = append(results, checkWayToInternet(here.subnet, tables))
	}
	for _, pool := range provider.ScopeOf(ctx).Pools {
		if r := checkUsersOfTables(pool, tables); r.Outcome != "" {
			results = append(results, r)
		}
	}
	return results
}

// checkWayToInternet says whether the replies of an Elastic IP can leave a subnet.
func checkWayToInternet(subnet string, tables map[string]routeTable) provider.Result {
	const subject = "the way back from the Elastic IP"
	for _, user := range []string{subnet, mainTable} {
		for id, t := range tables {
			switch {
			case !slices.Contains(t.users, user):
			case t.internetGateway != "":
				return provider.Resultf(provider.OutcomeDone, "", "%s: %s leads to %s", subject, id, t.internetGateway)
			case t.defaultTarget == "", strings.HasPrefix(t.defaultTarget, "nat-"):
				return provider.Resultf(provider.OutcomePermanent, "", "route table %s of %s has no route to an internet gateway, so clients of the Elastic IP get no replies: add one, or use a public subnet", id, subnet)
			default: // a firewall may pass the replies on
				return provider.Resultf(provider.OutcomeRetry, "", "%s: %s leads to %s, which is no internet gateway", subject, id, t.defaultTarget)
			}
		}
	}
	return provider.Resultf(provider.OutcomeRetry, "", "%s: EC2 shows no route table of %s", subject, subnet)
}

// checkUsersOfTables says which clients the routes of a pool leave out. The result has no outcome if they leave out none, or if a
// table is not one of this VPC, which the dry run reports.
func checkUsersOfTables(pool *capture.Pool, tables map[string]routeTable) provider.Result {
	if len(pool.RouteTables) == 0 || slices.ContainsFunc(pool.RouteTables, func(id string) bool { return tables[id].vpc == "" }) {
		return provider.Result{}
	}
	isUsed := func(id string) bool { return len(tables[id].users) > 0 }
	if !slices.ContainsFunc(pool.RouteTables, isUsed) {
		return provider.Resultf(provider.OutcomePermanent, "", "no subnet or gateway uses %s, so no client reaches the addresses: write the tables of your clients' subnets into routeTables", strings.Join(pool.RouteTables, ", "))
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(tables)), func(id string) bool { return !isUsed(id) || slices.Contains(pool.RouteTables, id) })
	if len(others) > 0 {
		return provider.Resultf(provider.OutcomeRetry, "", "whether MobilityPool %s has clients behind tables that are not in its routeTables: %s", pool.Name, strings.Join(others, ", "))
	}
	return provider.Result{}
}
