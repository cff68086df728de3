package input

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// Published returns a status into which the controller has written its settings, or the defaults. Controller is nil if nothing shows a
// controller, or if the CustomResourceDefinition is older than that field.
func (o Objects) Published() v1alpha1.RotationPolicyStatus {
	for i := range o.Policies {
		if s := o.Policies[i].Status; s.ObservedGeneration > 0 {
			return s
		}
	}
	status := v1alpha1.RotationPolicyStatus{MaxRotations: cluster.DefaultMaxRotations}
	if pod := o.ChartPod(cluster.MovesPods); pod != nil { // before the first policy
		status.Controller = &v1alpha1.ControllerSettings{Namespace: pod.Namespace, RestartNamespaces: cluster.RestartNamespaces(true), MayEvict: true, MayDelete: true}
	}
	return status
}

// ChartPod returns a pod that shows a value of tasuki's chart, or nil. In files, the template of the rendered Deployment counts, too.
func (o Objects) ChartPod(shows func(corev1.Pod) bool) *corev1.Pod {
	if i := slices.IndexFunc(o.Pods, shows); i >= 0 {
		return &o.Pods[i]
	}
	for _, owner := range o.owners {
		if owner.Template != nil && owner.Replicas > 0 && shows(*owner.Template) {
			return owner.Template
		}
	}
	return nil
}

// MayMovePods reports whether the installation may evict and hand over pods in all namespaces.
func (o Objects) MayMovePods() bool {
	c := o.Published().Controller
	return c != nil && c.MayEvict && len(c.RestartNamespaces) > 0
}

// HasGentleDrains reports whether the chart has that value, whether its webhook works or not. Before a policy has a status, the chart's pods show it.
func (o Objects) HasGentleDrains() bool {
	if status := o.Published(); status.ObservedGeneration > 0 {
		return meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionGentleDrains) != nil
	}
	return o.ChartPod(cluster.DrainsGently) != nil
}

// ReplicaWithout returns a Ready pod of the controller that lacks a value of the chart, or nil. An upgrade that hangs leaves such a pod.
func (o Objects) ReplicaWithout(shows func(corev1.Pod) bool) *corev1.Pod {
	for i := range o.Pods {
		pod := &o.Pods[i]
		if cluster.MovesPods(*pod) && pods.IsReady(pod) && pod.DeletionTimestamp == nil && !shows(*pod) {
			return pod
		}
	}
	return nil
}

// Observer returns an Observer with the settings of the controller. It uses namespace unless the controller names its own.
func (o Objects) Observer(namespace string) *cluster.Observer {
	status := o.Published()
	r := &cluster.Observer{Live: o.Live, Cache: objectReader(o), Namespace: namespace, MaxRotations: int(status.MaxRotations), ForCommand: true, FromFiles: o.FromFiles, Keep: o.keep}
	r.NamespaceAcceptsGaps = func(name string) bool { return o.Related.Acceptances[name] != "" }
	r.HasGentleDrains = o.HasGentleDrains()
	r.Drains = cluster.DrainsIn(o.Lists)
	if c, isCluster := o.Live.(client.Client); isCluster {
		r.DryRuns = &cluster.DryRuns{Client: c}
	}
	if o.Index != nil {
		r.AllPods = o.Index
		r.Kept = objectReader{kept: o.kept}
	}
	if c := status.Controller; c != nil {
		r.Namespace, r.MayHandOver = c.Namespace, len(c.RestartNamespaces) > 0
		r.MayEvict = func() bool { return c.MayEvict }
		r.MayDelete = func() bool { return c.MayDelete }
	}
	return r
}

// WriteError returns why the controller could not write for a NodePool, as it says in the status of the policy.
func (o Objects) WriteError(pool *karpv1.NodePool) string {
	top := cluster.MostSpecificPolicies(pool, o.Policies)
	if len(top) != 1 {
		return ""
	}
	status := top[0].Status
	ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady)
	if ready == nil || ready.Reason != v1alpha1.ReasonWriteFailed {
		return ""
	}
	if slices.Contains(status.WriteFailedNodePools, pool.Name) {
		return partAbout(pool.Name, ready.Message)
	}
	return ""
}

// RefusedSeats returns what the controller says about seats and bars that the cluster has refused, or "".
func (o Objects) RefusedSeats() string {
	if c := meta.FindStatusCondition(o.Published().Conditions, v1alpha1.ConditionSeatsAccepted); c != nil {
		return c.Message
	}
	return ""
}

// NamespaceOr returns the namespace that the controller has published, or the given one.
func (o Objects) NamespaceOr(namespace string) string {
	c := o.Published().Controller
	if c == nil {
		return namespace
	}
	return c.Namespace
}

// PlaceholderDryRun returns what the controller has published about the next placeholder of a NodePool. A preview may give the pool another policy.
func (o Objects) PlaceholderDryRun(pool, namespace string) rotation.PlaceholderDryRun {
	for _, p := range o.Policies {
		for _, run := range p.Status.PlaceholderDryRuns {
			if run.NodePool == pool {
				return rotation.PlaceholderDryRun{IsDone: true, Namespace: namespace, NodeClaim: run.NodeClaim, Refusal: run.Refusal}
			}
		}
	}
	return rotation.PlaceholderDryRun{Namespace: namespace}
}

// partAbout returns what a message about several NodePools says about one of them, or all of it if it does not name that one.
func partAbout(pool, message string) string {
	for part := range strings.SplitSeq("; "+message, "; NodePool ") {
		if strings.HasPrefix(part, pool+": ") {
			return "NodePool " + part
		}
	}
	return message
}
