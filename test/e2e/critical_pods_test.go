package e2e

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// GKE admits system-cluster-critical only with a ResourceQuota. The chart installs there, on one node. Without its quota, status says why no
// controller runs.
func TestCriticalPodsNeedAQuota(t *testing.T) {
	tier.Declare(t, tier.Long)
	config, err := filepath.Abs("testdata/critical-pods-need-a-quota.yaml")
	kit.Must(t, err)
	for name, value := range map[string]string{"with Karpenter": kit.GentleDrains, "without Karpenter": kit.WithoutKarpenter} {
		t.Run(name, func(t *testing.T) {
			hasKarpenter := value == kit.GentleDrains
			c := kit.New(t, kit.Options{
				Lab:    lab.Options{WithoutKarpenter: !hasKarpenter, APIServerArgs: []string{"--admission-control-config-file=" + config}},
				Values: []string{value}, WithoutController: true,
			})
			u := c.User(t)
			expectRefusal := func(command string) {
				t.Helper()
				var out string
				namesTheCause := func() bool {
					out = u.Run(command+" 2>&1", 1)
					return regexp.MustCompile(`(?s)refuses\s+the\s+pods.*tasuki-controller.*insufficient\s+quota`).MatchString(out)
				}
				if !kit.Wait(kit.Patience, namesTheCause) {
					t.Fatalf("%s does not name the cause:\n%s", command, out)
				}
				t.Logf("%s:\n%s", command, out)
			}
			u.Run("kubectl -n " + lab.ControllerNamespace + " delete resourcequotas,pods --all")
			expectRefusal("bin/tasuki status --all")
			if hasKarpenter {
				c.Apply(t, kit.Pool("shop"))
				expectRefusal("bin/tasuki status --all")
				expectRefusal("bin/tasuki status -o json")
			}
		})
	}
}
