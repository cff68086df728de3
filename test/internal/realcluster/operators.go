package realcluster

import (
	"context"
	"regexp"

	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
)

var postgresOperatorImage = regexp.MustCompile(`\S+/cloudnative-pg:[\d.]+`)

// installOperators applies the manifests that the operators publish. Only the image of CloudNativePG has another name.
func (c *Cluster) installOperators(ctx context.Context) error {
	postgres, err := postgresModule.readFile(ctx, "releases/cnpg-1.31.0.yaml")
	if err != nil {
		return err
	}
	postgres = postgresOperatorImage.ReplaceAll(postgres, []byte(machine.Registry+"/cloudnative-pg"))
	all := [][]byte{postgres}
	for _, file := range []string{"databases.spotahome.com_redisfailovers.yaml", "kustomize/components/rbac/clusterrole.yaml"} {
		manifest, err := redisModule.readFile(ctx, "manifests/"+file)
		if err != nil {
			return err
		}
		all = append(all, manifest)
	}
	return c.Lab.Apply(ctx, all...)
}
