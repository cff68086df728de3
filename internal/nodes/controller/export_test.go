package controller

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// looptest imports this package, so the tests that use both have to be outside of it.

var (
	CacheOptions     = cacheOptions
	DropUnreadFields = dropUnreadFields
)

func (o *Offline) CheckCluster(ctx context.Context) error { return o.checkCluster(ctx) }

func (o *Offline) FollowRights(forDryRuns client.Client) { o.followRights(forDryRuns) }
