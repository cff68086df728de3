package cases

import (
	"context"
	"fmt"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// A failed upgrade leaves the roles of movePods without their bindings (N-98).
func TestRightsComeAndGo(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	c := startCluster(t, true, withGentleDrains)
	t.Run("hold", func(t *testing.T) { holdOutlastsTheRights(c.newPool(t, "hold")) })
	t.Run("standby", func(t *testing.T) { standbyUsesALateRight(c.newPool(t, "standby")) })
	t.Run("deleted-webhook", func(t *testing.T) { everythingIsStopped(c.newPool(t, "stopped")) })
}

func (p *pool) takeRightsOnPods() (giveBack func()) {
	var taken []*rbacv1.ClusterRoleBinding
	for _, name := range []string{"tasuki-restarts-only", "tasuki-dry-runs-only"} {
		binding := &rbacv1.ClusterRoleBinding{}
		kit.Must(p.t, p.Client.Get(p.t.Context(), client.ObjectKey{Name: name}, binding))
		kit.Must(p.t, p.Client.Delete(p.t.Context(), binding))
		binding.ResourceVersion = ""
		taken = append(taken, binding)
	}
	return func() {
		for _, binding := range taken {
			p.Apply(p.t, binding)
			kit.Must(p.t, lab.WaitForRights(p.t.Context(), p.Client, binding))
		}
	}
}

func holdOutlastsTheRights(p *pool) {
	p.deploy(1, p.workload("legacy", 1).Deployment())
	u := p.adopt()
	p.patch(kit.Namespace(p.name), `{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`)
	p.expectHeldUp(u, "violates PodSecurity")

	giveBack := p.takeRightsOnPods()
	const missing = "not allowed to patch pods, create pods"
	p.await("a status that names the rights", func() bool { return strings.Contains(p.problemsOf(u, "status"), missing) })
	for _, command := range []string{"status --all", "plan --all", "explain nodepool"} {
		said := u.Run("bin/tasuki "+command+" "+p.name, kit.NeedsPerson, kit.PersonNeeded)
		if !strings.Contains(said, missing) || !strings.Contains(said, "eeds a person") || strings.Contains(said, "Gentle drains work") {
			p.t.Errorf("%s says:\n%s", command, said)
		}
	}
	p.await("the word of the controller", func() bool {
		return strings.Contains(u.Run("kubectl get rotationpolicies -o jsonpath={..message}"), missing)
	})
	p.patch(kit.Namespace(p.name), `{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": null}}}`)
	p.expectMoves(0)

	giveBack()
	p.awaitReplacement()
	p.expectFewest(map[string]int{"legacy": 1})
}

// All evictions go to a standby that has started without the rights.
func standbyUsesALateRight(p *pool) {
	u := p.deploySingles()
	giveBack := p.takeRightsOnPods()
	port, err := p.Lab.ReservePort()
	kit.Must(p.t, err)
	_, err = p.StartController(context.WithoutCancel(p.t.Context()), "", fmt.Sprint("--webhook-bind-address=127.0.0.1:", port))
	kit.Must(p.t, err)
	kit.Must(p.t, p.SendEvictionsTo(p.t.Context(), port))
	giveBack()
	p.await("a good status", func() bool { return strings.Contains(u.Run("bin/tasuki status "+p.name), "Gentle drains work") })
	u.Run(p.drainCommand())
	p.expectGentleDrain(1)
}
