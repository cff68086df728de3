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
	defer func() {
		for i := range results {
			results[i] = s.FinishResult(results[i], secrets...)
		}
	}()
	var tables map[string]routeTable
	here, err := s.readNIC(ctx, nic)
	if err == nil {
		tables, err = s.findTables(ctx, filtersOf("vpc-id", []string{here.vpc}))
		results = s.checkWayOut(ctx, here, tables, p.lookUp) // also without the right to read the tables
	}
	if err != nil {
		return append(results, provider.Resultf(provider.OutcomeRetry, errorCode(err), subject+"%s", s.Cloud.Explain(err)))
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(s.ways)), func(w provider.Way) bool { return w.Allocation() != "" }) {
		results = append(results, checkWayToInternet(here.subnet, tables))
	}
	for _, pool := range provider.ScopeOf(ctx).Pools {
		usable, _ := usableTables(pool.RouteTables, tables, here)
		if len(usable) == 0 { // the dry run says why
			continue
		}
		if len(usable) < len(pool.RouteTables) {
			results = append(results, s.explainWrongTables(ctx, pool, here)...)
		}
		if r := checkUsersOfTables(pool, usable, tables); r.Outcome != "" {
			results = append(results, r)
		}
	}
	return results
}

// checkWayToInternet says whether the replies of an Elastic IP can leave a subnet.
func checkWayToInternet(subnet string, tables map[string]routeTable) provider.Result {
	const subject = "the way back from the Elastic IP"
	switch id, t := tableOf(subnet, tables); {
	case id == "":
		return provider.Resultf(provider.OutcomeRetry, "", "%s: EC2 shows no route table of %s", subject, subnet)
	case t.internetGateway != "":
		return provider.Resultf(provider.OutcomeDone, "", "%s: %s leads to %s", subject, id, t.internetGateway)
	case t.defaultTarget == "", strings.HasPrefix(t.defaultTarget, "nat-"):
		return provider.Resultf(provider.OutcomePermanent, "", "route table %s of %s has no route to an internet gateway, so clients of the Elastic IP get no replies: add one, or use a public subnet", id, subnet)
	default: // a firewall may pass the replies on
		return provider.Resultf(provider.OutcomeRetry, "", "%s: %s leads to %s, which is no internet gateway", subject, id, t.defaultTarget)
	}
}

// explainWrongTables says which tables of a pool a move leaves out. It reads them by their IDs, because they may be in another VPC.
func (s *session) explainWrongTables(ctx context.Context, pool *capture.Pool, here *nic) []provider.Result {
	tables, err := s.readTables(ctx, pool.RouteTables)
	if err != nil {
		return []provider.Result{s.UnreadResult(err)}
	}
	_, faults := usableTables(pool.RouteTables, tables, here)
	for i := range faults {
		faults[i].Message = "only the other tables move, because " + faults[i].Message
	}
	return faults
}

// checkUsersOfTables says which clients the usable tables of a pool leave out. The result has no outcome if they leave out none.
func checkUsersOfTables(pool *capture.Pool, usable []string, tables map[string]routeTable) provider.Result {
	isUsed := func(id string) bool { return len(tables[id].users) > 0 }
	if !slices.ContainsFunc(usable, isUsed) {
		return provider.Resultf(provider.OutcomePermanent, "", "no subnet or gateway uses %s, so no client reaches the addresses: write the tables of your clients' subnets into routeTables", strings.Join(usable, ", "))
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(tables)), func(id string) bool { return !isUsed(id) || slices.Contains(pool.RouteTables, id) })
	if len(others) > 0 {
		return provider.Resultf(provider.OutcomeRetry, "", "whether MobilityPool %s has clients behind tables that are not in its routeTables: %s", pool.Name, strings.Join(others, ", "))
	}
	return provider.Result{}
}
