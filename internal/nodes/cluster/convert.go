package cluster

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

func identify(kind rotation.Kind, o client.Object) rotation.Object {
	return rotation.Object{Kind: kind, Name: o.GetName(), UID: string(o.GetUID()), Version: o.GetResourceVersion()}
}

// ownAnnotations returns the annotations on which decisions depend.
func ownAnnotations(annotations map[string]string) map[string]string {
	out := map[string]string{}
	for k, v := range annotations {
		if k == karpv1.DoNotDisruptAnnotationKey || strings.HasPrefix(k, "noderotation.io/") || strings.HasPrefix(k, record.AnnotationHookPrefix) {
			out[k] = v
		}
	}
	return out
}

// autoModeGracePeriod is what EKS Auto Mode gives to a NodeClaim if the template has no terminationGracePeriod (N-232).
const autoModeGracePeriod = 24 * time.Hour

// NodePoolFrom returns the fields of a NodePool that a decision needs.
func NodePoolFrom(p *karpv1.NodePool) rotation.NodePool {
	t := p.Spec.Template.Spec
	out := rotation.NodePool{
		Object:       identify(rotation.KindNodePool, p),
		Annotations:  ownAnnotations(p.Annotations),
		Static:       p.Spec.Replicas != nil,
		AutoMode:     t.NodeClassRef != nil && t.NodeClassRef.Group == "eks.amazonaws.com",
		OptsOut:      p.Spec.Template.Annotations[karpv1.DoNotDisruptAnnotationKey] == "true",
		MinValues:    keysWithMinValues(t.Requirements),
		ExpireAfter:  t.ExpireAfter.Duration,
		Requirements: requirementsFrom(t.Requirements),
		Taints:       t.Taints,
		Limits:       corev1.ResourceList(p.Spec.Limits),
		InUse:        p.Status.Resources,
		Readiness:    readinessOf(p),
		NoDisruption: closedPeriods(p.Spec.Disruption.Budgets),
		NoDrift:      periodsWithoutDrift(p.Spec.Disruption.Budgets),
		NodeBudgets:  nodeBudgets(p.Spec.Disruption.Budgets),
		KeepsDrifted: slices.ContainsFunc(p.Spec.Disruption.Budgets, func(b karpv1.Budget) bool {
			return stopsDrift(b) && b.Schedule == nil
		}),
		NoConsolidation: periodsWithoutConsolidation(p.Spec.Disruption),
	}
	for _, key := range slices.Sorted(maps.Keys(p.Spec.Template.Labels)) {
		out.Requirements = append(out.Requirements, placeholder.Requirement{Key: key, Operator: "In", Values: []string{p.Spec.Template.Labels[key]}})
	}
	if t.TerminationGracePeriod != nil {
		out.GracePeriod = &t.TerminationGracePeriod.Duration
	} else if out.AutoMode {
		out.GracePeriod = new(autoModeGracePeriod)
	}
	return out
}

// NodeClaimsOf converts those of the NodeClaims that belong to a NodePool.
func NodeClaimsOf(pool string, all []karpv1.NodeClaim) (claims []rotation.NodeClaim) {
	for i := range all {
		if all[i].Labels[karpv1.NodePoolLabelKey] == pool {
			claims = append(claims, NodeClaimFrom(&all[i]))
		}
	}
	return claims
}

// NodeClaimFrom returns the fields of a NodeClaim that a decision needs.
func NodeClaimFrom(c *karpv1.NodeClaim) rotation.NodeClaim {
	out := rotation.NodeClaim{
		Object:       identify(rotation.KindNodeClaim, c),
		Annotations:  ownAnnotations(c.Annotations),
		Labels:       c.Labels,
		Created:      c.CreationTimestamp.Time,
		ExpireAfter:  c.Spec.ExpireAfter.Duration,
		GracePeriod:  durationOrNil(c.Spec.TerminationGracePeriod),
		Requirements: requirementsFrom(c.Spec.Requirements),
		NodeName:     c.Status.NodeName,
		Allocatable:  c.Status.Allocatable,
		Capacity:     c.Status.Capacity,
	}
	if c.DeletionTimestamp != nil {
		out.Deleting = c.DeletionTimestamp.Time
		out.ForcedAt = record.ReadStamp(c.Annotations, karpv1.NodeClaimTerminationTimestampAnnotationKey).At
	}
	for _, cond := range c.Status.Conditions {
		if cond.Type == "Ready" {
			out.Ready, out.ReadySince = cond.Status == "True", cond.LastTransitionTime.Time
		}
		if cond.Type == karpv1.ConditionTypeDrifted && cond.Status == metav1.ConditionTrue {
			out.Drifted = times.LaterOf(cond.LastTransitionTime.Time, out.Created)
		}
		if cond.Type == karpv1.ConditionTypeDisruptionReason && cond.Status == metav1.ConditionTrue {
			out.Disrupted, out.DisruptionReason = cond.LastTransitionTime.Time, reasonOfDisruption(cond.Reason, cond.Message)
		}
		if cond.Type == karpv1.ConditionTypeInstanceTerminating && cond.Status == metav1.ConditionTrue {
			out.Terminating = times.LaterOf(cond.LastTransitionTime.Time, out.Deleting)
		}
		if cond.Type == karpv1.ConditionTypeRebooting && cond.Status == metav1.ConditionTrue {
			out.RebootsAt = endOfRebootDrain(c, cond.LastTransitionTime.Time)
		}
	}
	return out
}

// reasonOfDisruption reads the condition DisruptionReason. Karpenter 1.2.0 to 1.3.0 repeats the type of the condition as its reason, and has the
// real reason in the message.
func reasonOfDisruption(reason, message string) string {
	if reason == karpv1.ConditionTypeDisruptionReason && message != "" {
		return message
	}
	return reason
}

// endOfRebootDrain returns the zero time if the drain has no limit.
func endOfRebootDrain(c *karpv1.NodeClaim, requested time.Time) time.Time {
	grace, err := time.ParseDuration(c.Annotations[karpv1.RebootTerminationGracePeriodAnnotationKey])
	if err != nil {
		return time.Time{}
	}
	return requested.Add(grace)
}

func keysWithMinValues(in []karpv1.NodeSelectorRequirementWithMinValues) (keys []string) {
	for _, r := range in {
		if r.MinValues != nil && *r.MinValues > 1 {
			keys = append(keys, r.Key)
		}
	}
	return keys
}

func requirementsFrom(in []karpv1.NodeSelectorRequirementWithMinValues) []placeholder.Requirement {
	out := make([]placeholder.Requirement, 0, len(in))
	for _, r := range in {
		out = append(out, placeholder.Requirement{Key: r.Key, Operator: string(r.Operator), Values: r.Values})
	}
	return out
}

// NodeFrom returns the fields of a Node that a decision needs.
func NodeFrom(n *corev1.Node) rotation.Node {
	out := rotation.Node{
		Object:        identify(rotation.KindNode, n),
		Labels:        n.Labels,
		Annotations:   ownAnnotations(n.Annotations),
		Created:       n.CreationTimestamp.Time,
		Taints:        n.Spec.Taints,
		Allocatable:   n.Status.Allocatable,
		Unschedulable: n.Spec.Unschedulable,
		Deleting:      n.DeletionTimestamp != nil,
	}
	if i := slices.IndexFunc(n.ManagedFields, setsCordon); i >= 0 {
		out.CordonedBy = n.ManagedFields[i].Manager
	}
	for _, o := range n.OwnerReferences {
		if o.Kind == "NodeClaim" {
			out.Claim = o.Name
		}
	}
	for _, cond := range n.Status.Conditions {
		if cond.Type == corev1.NodeReady {
			out.Ready, out.ReadySince = cond.Status == corev1.ConditionTrue, cond.LastTransitionTime.Time
			out.Down = !out.Ready
		}
	}
	return out
}

// PlaceholderFrom returns the fields of a placeholder pod that a decision needs.
func PlaceholderFrom(p *corev1.Pod) rotation.Placeholder {
	out := rotation.Placeholder{
		Object:   identify(rotation.KindPlaceholder, p),
		NodePool: p.Spec.NodeSelector[karpv1.NodePoolLabelKey],
		SurgeFor: p.Annotations[record.AnnotationSurgeFor],
		Alone:    p.Annotations[record.AnnotationAlone] == "true",
		Marked: slices.ContainsFunc(pods.RequiredTerms(p), func(t corev1.NodeSelectorTerm) bool {
			return slices.ContainsFunc(t.MatchExpressions, func(e corev1.NodeSelectorRequirement) bool { return e.Key == placeholder.Marker })
		}),
		StandsFor:   p.Annotations[record.AnnotationStandsFor],
		Insists:     p.Annotations[record.AnnotationInsists] == "true",
		Settings:    p.Annotations[record.AnnotationSettings],
		OS:          p.Spec.NodeSelector[corev1.LabelOSStable],
		Tolerations: p.Spec.Tolerations,
		Created:     p.CreationTimestamp.Time,
		NodeName:    p.Spec.NodeName,
		Phase:       p.Status.Phase,
		Kubelet:     pods.StartObstacleOf(p),
		Deleting:    p.DeletionTimestamp != nil,
	}
	out.SetSize, _ = strconv.Atoi(p.Annotations[record.AnnotationSetSize]) // 0 without the annotation
	for _, cond := range p.Status.Conditions {
		if cond.Type == corev1.PodScheduled && cond.Status == corev1.ConditionFalse {
			out.Waiting = rotation.Reason{Code: rotation.Code(cond.Reason), Message: cond.Message}
		}
		if cond.Type == corev1.PodInitialized && out.Kubelet == (pods.StartObstacle{Reason: "PodInitializing"}) { // it names the injected container
			out.Kubelet.Message = cond.Message
		}
	}
	return out
}
