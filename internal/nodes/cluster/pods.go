package cluster

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// PodSource finds the pods and the PodDisruptionBudgets of a cluster.
type PodSource interface {
	// OnNode returns the pods of a node. Those of the node "" are not bound yet.
	OnNode(ctx context.Context, node string) ([]*corev1.Pod, error)
	// EachPod finds pods by their labels. The namespace "" means all. use must copy what it keeps.
	EachPod(ctx context.Context, namespace string, selector labels.Selector, use func(*corev1.Pod)) error
	EachBudget(ctx context.Context, use func(*policyv1.PodDisruptionBudget)) error
}

func (r *Observer) podSource() PodSource {
	if r.AllPods != nil {
		return r.AllPods
	}
	return livePods{r.Live}
}

// livePods asks the API server.
type livePods struct{ from client.Reader }

func (l livePods) OnNode(ctx context.Context, node string) ([]*corev1.Pod, error) {
	return ListPodsOnNode(ctx, l.from, node)
}

func (l livePods) EachPod(ctx context.Context, namespace string, selector labels.Selector, use func(*corev1.Pod)) error {
	return EachPage(ctx, l.from, func(page *corev1.PodList) {
		for i := range page.Items {
			use(&page.Items[i])
		}
	}, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: selector})
}

func (l livePods) EachBudget(ctx context.Context, use func(*policyv1.PodDisruptionBudget)) error {
	return EachPage(ctx, l.from, func(page *policyv1.PodDisruptionBudgetList) {
		for i := range page.Items {
			use(&page.Items[i])
		}
	})
}

// ListPodsOnNode returns the pods that are bound to a node.
func ListPodsOnNode(ctx context.Context, from client.Reader, node string) (found []*corev1.Pod, err error) {
	err = EachPage(ctx, from, func(page *corev1.PodList) {
		for _, pod := range page.Items {
			TrimPod(&pod)
			found = append(found, &pod)
		}
	}, client.MatchingFields{"spec.nodeName": node})
	if err != nil {
		return nil, fmt.Errorf("list the pods on Node %s: %w", node, err)
	}
	return found, nil
}
