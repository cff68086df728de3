package pools

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

const measured, nodeClass = "measured", "booting"

// nodePool returns a pool that Karpenter does not consolidate, so that each missing pod is the price of the method.
func (p *pool) nodePool() *karpv1.NodePool {
	np := kit.Pool(p.Name(), kit.WithImage(p.Image()), kit.WithNodeClass(nodeClass), kit.WithConsolidation(karpv1.ConsolidationPolicyWhenEmpty, "30m"),
		kit.WithBudget(cmp.Or(p.NodeBudget, "10%"), p.Method == byDrift))
	kit.Require(corev1.LabelTopologyZone, kit.ZoneA, kit.ZoneB)(np)
	if p.Requirement != nil {
		p.Requirement(np)
	}
	np.Labels, np.Spec.Template.Spec.TerminationGracePeriod = map[string]string{"method": string(p.Method)}, &metav1.Duration{Duration: 20 * time.Minute}
	np.Spec.Limits = karpv1.Limits{corev1.ResourceCPU: resource.MustParse("32")}
	if p.NodeBudget != "" {
		np.Spec.Limits[corev1.ResourceCPU] = resource.MustParse("200")
	}
	return np
}

// workload returns the objects in the namespace of the pool.
func (p *pool) workload() []client.Object {
	w := kit.Workload{Namespace: p.Name(), Name: measured, Pool: cmp.Or(p.Host, p).Name(), Replicas: p.Replicas, Milli: p.Milli}
	if p.Milli > 0 {
		w.Mebibytes = 64
	}
	all := []client.Object{kit.Namespace(p.Name())}
	if p.Budget {
		all = append(all, w.Budget(1))
	}
	return append(all, w.Deployment())
}

// policy returns the policy for the pools of a method. It is not that of init: the benchmarks compare the drains, and pools drift.
func policy(m method, surge string) []byte {
	return fmt.Appendf(nil, `
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: %[1]s}
spec:
  nodePoolSelector: {matchLabels: {method: %[1]s}}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, %s}`, m, surge)
}

const (
	fourAtATime = "maxUnavailable: 4, cooldownAfter: 0s, verify: {timeout: 90s}"
	withPace    = ", pacedDrain: {enabled: true}"
)
