package report

import (
	"cmp"
	"encoding/json"
	"strconv"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// scale is the range of an autoscaler.
type scale struct {
	fewest, most int
	by           *relatedObject // nil without an autoscaler
}

// startsFromZero is false for a HorizontalPodAutoscaler, which leaves a workload without replicas alone.
func (s scale) startsFromZero() bool { return s.by != nil && s.by.Kind == "ScaledObject" }

const (
	mostReplicasOfKEDA   = 100 // the default of a ScaledObject
	pausedReplicasOfKEDA = "autoscaling.keda.sh/paused-replicas"
)

// addAutoscaler counts from one replica, because a workload that is scaled to 0 has no pod to lose.
func (r *related) addAutoscaler(o *relatedObject) error {
	var spec struct {
		ScaleTargetRef                   struct{ Kind, Name string }
		MinReplicas, MaxReplicas         int
		MinReplicaCount, MaxReplicaCount int
	}
	if err := json.Unmarshal(o.Spec, &spec); err != nil {
		return err
	}
	target := pods.Workload{Kind: cmp.Or(spec.ScaleTargetRef.Kind, "Deployment"), Namespace: namespaceOf(o), Name: spec.ScaleTargetRef.Name}
	fewest := max(1, spec.MinReplicas, spec.MinReplicaCount)
	most := max(fewest, cmp.Or(spec.MaxReplicas, spec.MaxReplicaCount, mostReplicasOfKEDA))
	if paused, err := strconv.Atoi(o.Annotations[pausedReplicasOfKEDA]); err == nil && paused > 0 {
		fewest, most = min(fewest, paused), max(most, paused)
	}
	r.scales[target] = scale{fewest, most, o}
	return nil
}
