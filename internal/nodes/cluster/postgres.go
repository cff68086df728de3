package cluster

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// This file reads the Clusters of CloudNativePG, and the pods of that operator (N-516).

// postgresCluster has the fields of a Cluster that tasuki reads.
type postgresCluster struct {
	Spec struct {
		Instances   *int32 `json:"instances"`
		Maintenance struct {
			InProgress bool `json:"inProgress"`
		} `json:"nodeMaintenanceWindow"`
	} `json:"spec"`
	Status struct {
		Phase       string             `json:"phase"`
		Conditions  []metav1.Condition `json:"conditions"`
		ResizingPVC []string           `json:"resizingPVC"`
	} `json:"status"`
}

// getCluster returns the zero value if the Cluster does not exist.
func (r *Observer) getCluster(ctx context.Context, w pods.Workload) (databases.Owner, error) {
	var o unstructured.Unstructured
	o.SetGroupVersionKind(databases.CloudNativePG.Owner)
	found, err := GetObject(ctx, r.Live, client.ObjectKey{Namespace: w.Namespace, Name: w.Name}, &o)
	if meta.IsNoMatchError(err) {
		return databases.Owner{}, nil
	}
	if !found {
		return databases.Owner{}, err
	}
	var c postgresCluster
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &c); err != nil {
		return databases.Owner{}, fmt.Errorf("read %s: %w", w, err)
	}
	owner := newOwner(o.GetAPIVersion(), w.Kind, &o, c.Spec.Instances)
	if o.GetAnnotations()[databases.HibernationAnnotation] == "on" {
		owner.Replicas = 0
	}
	owner.Cluster = databases.ClusterState{
		Ready:           databases.Sign{Holds: r.FromFiles},
		Phase:           c.Status.Phase,
		IsPaused:        o.GetAnnotations()[databases.PauseAnnotation] == "disabled",
		IsInMaintenance: c.Spec.Maintenance.InProgress,
		ResizedClaims:   c.Status.ResizingPVC,
	}
	if ready := meta.FindStatusCondition(c.Status.Conditions, "Ready"); ready != nil {
		owner.Cluster.Ready = databases.Sign{Holds: ready.Status == metav1.ConditionTrue, LackingSince: ready.LastTransitionTime.Time}
	}
	return owner, nil
}

// readCluster returns a Cluster with the state of its operator.
func (r *Reading) readCluster(ctx context.Context, key view.OwnerUnder) (databases.Owner, error) {
	owner, err := r.getCluster(ctx, key.Workload)
	if err != nil || owner.Name == "" {
		return owner, r.withoutRight(err, "how many instances a database has, because the Clusters of CloudNativePG may not be read")
	}
	owner.Cluster.Operator, err = r.readOperator(ctx)
	return owner, err
}

func (r *Reading) readOperator(ctx context.Context) (databases.OperatorState, error) {
	if r.operator != nil {
		return *r.operator, nil
	}
	found := map[string][]workload.Pod{}
	err := r.podSource().EachPod(ctx, "", databases.OperatorLabels.AsSelector(), func(pod *corev1.Pod) {
		if !pods.CanEnd(pod) && !pods.HasFinished(pod) {
			found[pod.Namespace] = append(found[pod.Namespace], workload.PodFrom(pod))
		}
	})
	if err != nil {
		return databases.OperatorState{}, fmt.Errorf("list the pods of CloudNativePG: %w", err)
	}
	state := databases.OperatorStateOf(found, r.now)
	state.Runs.Holds = state.Runs.Holds || (r.FromFiles && len(found) == 0)
	r.operator = &state
	return state, nil
}
