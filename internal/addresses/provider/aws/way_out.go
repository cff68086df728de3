package aws

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ec2"

	"github.com/tasuki-io/tasuki/internal/addresses/outbound"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// lookUp returns the addresses of a host name.
type lookUp func(ctx context.Context, network, host string) ([]netip.Addr, error)

// checkWayOut says whether this host would still reach EC2 and the claims store after an Elastic IP has left its primary address. EC2
// releases the host's own public address when the Elastic IP arrives there. It returns nothing if no Elastic IP leads there.
func (s *session) checkWayOut(ctx context.Context, here *nic, tables map[string]routeTable, resolve lookUp) []provider.Result {
	var floating netip.Addr
	for a, way := range s.ways {
		if way.AllocationID != "" && len(way.PrivateAddresses) == 0 {
			floating = a
		}
	}
	const subject = "the way to EC2 and the claims store without the Elastic IP"
	public := cmp.Or(here.public, here.elasticIPOf(here.Primary).public)
	id, table := tableOf(here.subnet, tables)
	switch {
	case !floating.IsValid():
		return nil
	case !public.IsValid():
		return []provider.Result{provider.Resultf(provider.OutcomeDone, "", "%s: this host uses no public address", subject)}
	case id == "" && !here.public.IsValid(): // nothing says that the subnet is a public one
		return []provider.Result{provider.Resultf(provider.OutcomeRetry, "", "%s: EC2 shows no route table of %s", subject, here.subnet)}
	}
	if resolve == nil {
		resolve = outbound.Resolver.LookupNetIP
	}
	var lost []string
	for name, endpoints := range map[string][]string{"EC2": {s.endpoint(ctx)}, "the claims store": provider.ScopeOf(ctx).Store} {
		for _, endpoint := range endpoints {
			needs, err := needsPublicAddress(ctx, endpoint, table, resolve)
			if err != nil {
				return []provider.Result{provider.Resultf(provider.OutcomeRetry, "", "%s: %v", subject, err)}
			}
			if needs {
				lost = append(lost, name)
				break
			}
		}
	}
	switch slices.Sort(lost); {
	case len(lost) == 0 && len(provider.ScopeOf(ctx).Store) == 0:
		return []provider.Result{provider.Resultf(provider.OutcomeRetry, "", "%s: EC2 needs no public address, and the configuration does not say where the store is", subject)}
	case len(lost) == 0:
		return []provider.Result{provider.Resultf(provider.OutcomeDone, "", "%s: neither needs a public address", subject)}
	}
	return []provider.Result{provider.Resultf(provider.OutcomePermanent, "",
		"this host will lose its way out when Elastic IP %s leaves it: it reaches %s through its public address %s. EC2 releases the host's own public address when the Elastic IP arrives, "+
			"and gives no new one to a host with several NICs: write privateAddresses for %[1]s, or create VPC endpoints for EC2 and S3", floating, strings.Join(lost, " and "), public)}
}

// endpoint returns the URL of EC2.
func (s *session) endpoint(ctx context.Context) string {
	o := s.ec2.Options()
	e, _ := o.EndpointResolverV2.ResolveEndpoint(ctx, ec2.EndpointParameters{ // the read of the NIC has resolved it, too
		Region: &o.Region, Endpoint: o.BaseEndpoint,
		UseFIPS:      aws.Bool(o.EndpointOptions.UseFIPSEndpoint == aws.FIPSEndpointStateEnabled),
		UseDualStack: aws.Bool(o.EndpointOptions.UseDualStackEndpoint == aws.DualStackEndpointStateEnabled),
	})
	return e.URI.String()
}

var s3Host = regexp.MustCompile(`(^|\.)s3[.-]([a-z0-9.-]+\.)?amazonaws\.com(\.cn)?$`)

// needsPublicAddress reports whether requests to a URL, or to its proxy, leave through an internet gateway. Without a table, it assumes
// that all public destinations do.
func needsPublicAddress(ctx context.Context, endpoint string, table routeTable, resolve lookUp) (bool, error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return false, err
	}
	if proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: u}); proxy != nil {
		u = proxy
	}
	if table.hasGatewayEndpoint && s3Host.MatchString(u.Hostname()) {
		return false, nil
	}
	addrs, err := resolve(ctx, "ip", u.Hostname())
	return !slices.ContainsFunc(addrs, func(a netip.Addr) bool {
		a = a.Unmap()
		target := table.targetFor(a)
		return a.IsPrivate() || target != "" && (a.Is6() || !strings.HasPrefix(target, "igw-")) // IPv6 needs no public IPv4 address
	}), err
}
