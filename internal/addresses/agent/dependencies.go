package agent

import (
	"cmp"
	"context"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/dependency"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// checkDependencies says whether this host needs a floating address to take over. It returns nothing if it does not.
func (a *Agent) checkDependencies(ctx context.Context, c *config.Config) []provider.TakeoverCheck {
	checker := dependency.Checker{Network: a.network}
	var services []dependency.Service
	var region string
	for p, m := range c.MembershipsOf(a.node) {
		checker.Floating = append(checker.Floating, p.AddressesBehindHolder(m.Site)...)
		profile := c.ProfileOf(c.TargetOf(m))
		region = cmp.Or(region, profile.Region)
		cloud := dependency.Cloud(profile)
		if !slices.ContainsFunc(services, func(s dependency.Service) bool { return slices.Equal(s.Endpoints, cloud.Endpoints) }) {
			services = append(services, cloud)
		}
	}
	if a.network == nil || len(checker.Floating) == 0 {
		return nil
	}
	check := provider.TakeoverCheck{NIC: "this host"}
	store, err := dependency.Store(a.openedStore, region)
	if err != nil {
		check.Unchecked = append(check.Unchecked, "where the claims store is: "+err.Error())
	}
	for _, s := range append(services, store) {
		switch obstacle, err := checker.FindObstacle(ctx, s); {
		case err != nil:
			check.Unchecked = append(check.Unchecked, err.Error())
		case obstacle != "":
			check.Obstacles = append(check.Obstacles, obstacle)
		}
	}
	if len(check.Obstacles)+len(check.Unchecked) == 0 {
		return nil
	}
	return []provider.TakeoverCheck{check}
}
