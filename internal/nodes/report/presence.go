package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// maxSilence is how long a controller may give no sign of life. A standby takes over in half of this time.
const maxSilence = 30 * time.Second

// whyNoController returns what shows that no controller runs (N-124). It returns "" if one runs, or if the user cannot find out.
func (i *Inspector) whyNoController(ctx context.Context, o Objects) string {
	isOld := func(t time.Time) bool { return i.Now().Sub(t) > maxSilence }
	var lease coordinationv1.Lease
	key := client.ObjectKey{Namespace: i.observer(o).Namespace, Name: cluster.LeaseName}
	_, leaseErr := cluster.GetObject(ctx, i.Client, key, &lease)
	renewed := lease.Spec.RenewTime
	if renewed != nil && !isOld(renewed.Time) {
		return ""
	}
	// A Ready pod outweighs an old lease, because the clock of this machine can be wrong.
	replicas, err := cluster.ChartPods(ctx, i.Client)
	if err != nil || slices.ContainsFunc(replicas, func(p corev1.Pod) bool { return pods.IsReady(&p) }) {
		return ""
	}
	// Of a controller that publishes nothing, only its lease and its pods show how it runs.
	settings := cmp.Or(o.published().Controller, &v1alpha1.ControllerSettings{LeaderElect: renewed != nil, FromChart: len(replicas) > 0})
	switch {
	case settings.LeaderElect && renewed != nil:
		return fmt.Sprintf("no controller runs: its lease %s was last renewed at %s", key, renewed.UTC().Format(time.RFC3339))
	case settings.LeaderElect && leaseErr == nil:
		return fmt.Sprintf("no controller runs: its lease %s is gone", key)
	case settings.FromChart:
		return "no controller runs: it has no Ready pod"
	}
	for _, p := range o.Policies {
		if p.Generation > 0 && p.Status.ObservedGeneration == 0 && isOld(p.CreationTimestamp.Time) {
			return fmt.Sprintf("no controller runs: RotationPolicy %s has never got a status", p.Name)
		}
	}
	return ""
}

// explainWithoutController puts the missing controller first, and removes what only a controller would do.
func explainWithoutController(x *explain.Explanation, why string) {
	reasons := append([]rotation.Reason{x.Reason}, x.Also...)
	isAboutRotation := x.Rotation != nil && (x.NodeClaim == "" || x.NodeClaim == x.Rotation.NodeClaim)
	x.Also = slices.DeleteFunc(reasons, func(r rotation.Reason) bool {
		return isAboutRotation || r.Code == reason.Eligible || r.Code == reason.InFlight
	})
	x.Reason = rotation.Reason{Code: reason.NoController, Message: why}
	if x.Outlook != nil {
		x.Outlook.Start, x.Outlook.Mode = time.Time{}, ""
	}
	waitForController(x.Rotation, x.OtherRotations)
}

// waitForController says that rotations stand still. Only a drain that Karpenter has begun goes on.
func waitForController(first *explain.Progress, others []explain.Progress) {
	if first != nil && first.StuckAt.IsZero() {
		first.WaitsFor, first.Summary, first.Until = "a controller", "it waits for a controller", time.Time{}
	}
	for i := range others {
		waitForController(&others[i], nil)
	}
}

// SignOfController returns what shows that a controller still runs, or "". It needs no RotationPolicy.
func (i *Inspector) SignOfController(ctx context.Context) (string, error) {
	replicas, err := cluster.ChartPods(ctx, i.Client)
	if err != nil {
		return "", fmt.Errorf("look for the pods of the controller: %w", err)
	}
	for _, p := range replicas {
		if pods.IsReady(&p) && p.DeletionTimestamp == nil {
			return fmt.Sprintf("its pod %s/%s is Ready", p.Namespace, p.Name), nil
		}
	}
	// The label is enough here: a person reads the refusal, and may lack the right to ask what the pod may do.
	if others, err := cluster.LabelledPods(ctx, i.Client); err != nil {
		return "", fmt.Errorf("look for node-rotation-controller: %w", err)
	} else if len(others) > 0 {
		return "node-rotation-controller uses the same marks, and has the pod " + client.ObjectKeyFromObject(&others[0]).String(), nil
	}
	var lease coordinationv1.Lease
	key := client.ObjectKey{Namespace: i.Namespace, Name: cluster.LeaseName}
	_, err = cluster.GetObject(ctx, i.Client, key, &lease)
	if s := lease.Spec; s.RenewTime != nil && s.LeaseDurationSeconds != nil && i.Now().Sub(s.RenewTime.Time).Seconds() < float64(*s.LeaseDurationSeconds) {
		return fmt.Sprintf("it holds the lease %s", key), nil
	}
	return "", err
}
