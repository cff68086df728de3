package cluster

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ReadScale returns how many replicas an owner of any kind wants, if it has the subresource through which autoscalers change that. After any
// error it returns false, because counting the pods still works (N-152).
func (r *Observer) ReadScale(ctx context.Context, namespace string, owner *metav1.OwnerReference) (replicas int, ok bool) {
	server, ok := r.Live.(client.SubResourceClientConstructor)
	if !ok || owner == nil {
		return 0, false
	}
	var of, scale unstructured.Unstructured
	of.SetAPIVersion(owner.APIVersion)
	of.SetKind(owner.Kind)
	of.SetNamespace(namespace)
	of.SetName(owner.Name)
	if err := server.SubResource("scale").Get(ctx, &of, &scale); err != nil {
		return 0, false
	}
	wanted, _, err := unstructured.NestedInt64(scale.Object, "spec", "replicas") // the field is omitted for 0
	return int(wanted), err == nil
}
