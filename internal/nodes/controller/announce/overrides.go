package announce

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// announceOverride writes the Event on the owner of a deleted pod, because its team may not see the NodePool, and the pod is gone.
func (a *Announcer) announceOverride(ctx context.Context, st rotation.Step) {
	o, f := st.Override, st.Facts
	log.FromContext(ctx).Info("pod deleted in spite of its budget", "nodeclaim", f.NodeClaim, "node", f.Node, "pod", st.On.Name, "budget", o.Budget)
	owner := &metav1.PartialObjectMetadata{
		TypeMeta:   metav1.TypeMeta{APIVersion: o.Owner.APIVersion, Kind: o.Owner.Kind},
		ObjectMeta: metav1.ObjectMeta{Namespace: cluster.PodNamed(st.On).Namespace, Name: o.Owner.Name, UID: o.Owner.UID},
	}
	refusal := "give the budget maxUnavailable: 0, or the pod the annotation karpenter.sh/do-not-disrupt"
	if o.Owner.Kind == databases.CloudNativePG.Owner.Kind { // the operator undoes a change of its budget
		refusal = `add karpenter.sh/do-not-disrupt: "true" to spec.inheritedMetadata.annotations of the Cluster`
	}
	a.events.Record(ctx, owner, corev1.EventTypeWarning, "BudgetOverridden", "Rotate", fmt.Sprintf(
		"tasuki has deleted pod %s to replace node %s. PodDisruptionBudget %s can never allow its eviction, and RotationPolicy %s has moveInWindow.overrideBudgets. "+
			"To refuse that, %s", st.On.Name, f.Node, o.Budget, f.Policy, refusal))
}
