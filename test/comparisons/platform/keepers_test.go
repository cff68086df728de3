package platform

import (
	"encoding/json"
	"math/rand/v2"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// keeper says what is special about the way in which a Deployment with one replica is managed.
type keeper string

const (
	byOperator   keeper = "operator"       // it writes the Deployment back
	byApply      keeper = "apply"          // server-side, with restartedAt in the template
	byAutoscaler keeper = "autoscaler"     // it goes from two replicas to one during the replacement
	mayLoseOne   keeper = "maxUnavailable" // of 1
)

const keeperLabel = "example.com/keeper"

// drawKeeper gives each kind to a tenth of the Deployments.
func drawKeeper(r *rand.Rand) keeper {
	return [10]keeper{byOperator, byApply, byAutoscaler, mayLoseOne}[r.IntN(10)]
}

func (c cluster) deployment(w workload) *appsv1.Deployment {
	d := c.build(w).Deployment()
	d.APIVersion, d.Kind, d.Labels = "apps/v1", "Deployment", map[string]string{keeperLabel: string(w.keeper)}
	switch {
	case w.recreates:
		d.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	case w.keeper == mayLoseOne:
		d.Spec.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{MaxUnavailable: new(intstr.FromInt(1))}
	case w.keeper == byApply:
		d.Spec.Template.Annotations["kubectl.kubernetes.io/restartedAt"] = "2026-01-01T00:00:00Z"
	case w.keeper == byAutoscaler:
		d.Spec.Replicas = new(int32(2))
	}
	return d
}

// autoscaler scales by its bounds, because a lab has no metrics.
func (c cluster) autoscaler(w workload, replicas int32) client.Object {
	return &autoscalingv1.HorizontalPodAutoscaler{
		ObjectMeta: metav1.ObjectMeta{Namespace: c.name, Name: w.name},
		Spec: autoscalingv1.HorizontalPodAutoscalerSpec{
			ScaleTargetRef: autoscalingv1.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: "Deployment", Name: w.name}, MinReplicas: &replicas, MaxReplicas: replicas,
		},
	}
}

// applyCharts fails as "helm upgrade" does, if somebody else has taken a field.
func (r *run) applyCharts(c cluster) {
	for _, w := range c.workloads {
		if w.keeper != byApply {
			continue
		}
		body, err := json.Marshal(c.deployment(w))
		kit.Must(r, err)
		if err := r.Client.Patch(r.Context(), c.deployment(w), client.RawPatch(types.ApplyPatchType, body), client.FieldOwner("helm")); err != nil {
			r.Errorf("%s: apply %s: %v", c.name, w.name, err)
		}
	}
}

// keepers returns a function that plays the operators and autoscalers, if it is called often.
func (r *run) keepers(clusters []cluster) func() {
	scaleAt, wanted := time.Now().Add(2*bootTime), map[types.UID]appsv1.Deployment{}
	return func() {
		var operated appsv1.DeploymentList
		kit.Must(r, r.Client.List(r.Context(), &operated, client.MatchingLabels{keeperLabel: string(byOperator)}))
		for _, d := range operated.Items {
			if was, isKnown := wanted[d.UID]; isKnown && was.Generation != d.Generation {
				d.Spec, d.ResourceVersion = was.Spec, ""
				kit.Must(r, r.Client.Update(r.Context(), &d))
			}
			wanted[d.UID] = d
		}
		for ; len(clusters) > 0 && time.Now().After(scaleAt); clusters = clusters[1:] {
			for _, w := range clusters[0].workloads {
				if w.keeper == byAutoscaler {
					r.Apply(r, clusters[0].autoscaler(w, 1))
				}
			}
		}
	}
}
