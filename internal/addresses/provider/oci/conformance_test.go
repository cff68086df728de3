package oci

import (
	"testing"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/cloud"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/providertest"
)

func TestConformance(t *testing.T) {
	var first *ociProvider // lends its identity to the others, because the SDK generates an RSA key for each one
	providertest.Run(t, func(p provider.Profile, c cloud.Clock) provider.Provider {
		opened := &ociProvider{profile: p, clock: c}
		if first == nil {
			first = opened
		} else if connected := first.client.Load(); connected != nil {
			lent := *connected
			lent.Host = p.Endpoint
			opened.client.Store(&lent)
		}
		return opened
	}, providertest.NewOCI)
}
