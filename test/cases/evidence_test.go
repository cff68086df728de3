package cases

import (
	"regexp"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// The commands quote a real API server and a real Karpenter before any attempt, and give the all-clear again after each repair (N-262).
// The quota would stop all other cases, so this one has a cluster of its own.
func TestAllClearNeedsEvidence(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := startCluster(t, true).newPool(t, "shop")
	web := p.workload("web", 4)
	p.deploy(4, web.Deployment())
	u := p.adopt()
	awaitPlan := func(pattern string) {
		t.Helper()
		var plan string
		says := func() bool {
			plan = u.Run("bin/tasuki plan --all", kit.PersonNeeded)
			return regexp.MustCompile(pattern).MatchString(plan)
		}
		if !kit.Wait(kit.Patience, says) {
			t.Fatalf("the plan does not match %q:\n%s", pattern, plan)
		}
	}
	const allClear = `\AEvery node is replaced before it expires: \d+ rotations?\.\n`
	awaitPlan(allClear)

	p.loseAndRegainRights(u, awaitPlan, allClear)

	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: lab.ControllerNamespace, Name: "small"}}
	quota.Spec.Hard = corev1.ResourceList{corev1.ResourceRequestsCPU: resource.MustParse("300m")}
	p.Apply(t, quota)
	awaitPlan(`in ResourceQuota node-rotation-system/small, raise requests.cpu by \d+m to \d+m`)
	p.expectStatus(u, "NodePool shop needs a person")
	needed := regexp.MustCompile(`by \w+ to (\w+)`).FindStringSubmatch(u.Run("bin/tasuki status --all"))[1]
	p.patch(quota, `{"spec": {"hard": {"requests.cpu": %q}}}`, needed)
	awaitPlan(allClear)
	p.rotate(u)

	class := &unstructured.Unstructured{}
	class.SetAPIVersion("karpenter.kwok.sh/v1alpha1")
	class.SetKind("KWOKNodeClass")
	class.SetName("default")
	kit.Must(t, client.IgnoreNotFound(p.Client.Delete(t.Context(), class)))
	awaitPlan(`\A1 node at risk(?s:.*)NodePool shop is not Ready, so Karpenter launches no node for it: KWOKNodeClass default: `)
	p.SetBootTime(t, "default", 0)
	awaitPlan(allClear)
}

// loseAndRegainRights deletes the ClusterRoleBinding of the controller, which keeps its lease (N-98).
func (p *pool) loseAndRegainRights(u *kit.User, awaitPlan func(string), allClear string) {
	binding := &rbacv1.ClusterRoleBinding{}
	kit.Must(p.t, p.Client.Get(p.t.Context(), client.ObjectKey{Name: lab.ControllerAccount}, binding))
	kit.Must(p.t, p.Client.Delete(p.t.Context(), binding))
	began := time.Now()
	awaitPlan(`\ANodePool shop is stopped(?s:.*)not allowed to list nodepools`)
	p.t.Logf("the alarm came after %s", time.Since(began))
	p.expectStatus(u, "NodePool shop needs a person")

	binding.ResourceVersion = ""
	p.Apply(p.t, binding)
	began = time.Now()
	awaitPlan(allClear)
	p.t.Logf("the all-clear came after %s", time.Since(began))
}
