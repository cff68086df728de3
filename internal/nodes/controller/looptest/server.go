package looptest

import (
	"context"
	"errors"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/controller"
)

// APIServer returns a fake that has these objects, and grants every right.
func APIServer(hooks interceptor.Funcs, objects ...client.Object) client.WithWatch {
	create := hooks.Create
	hooks.Create = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		if review, ok := o.(*authorizationv1.SelfSubjectAccessReview); ok {
			review.Status.Allowed = true
			return nil
		}
		if create != nil {
			return create(ctx, c, o, opts...)
		}
		return c.Create(ctx, o, opts...)
	}
	return fake.NewClientBuilder().WithScheme(controller.Scheme()).
		WithIndex(&corev1.Pod{}, "spec.nodeName", func(o client.Object) []string {
			return []string{o.(*corev1.Pod).Spec.NodeName}
		}).
		WithIndex(&corev1.Event{}, "reason", func(o client.Object) []string {
			return []string{o.(*corev1.Event).Reason}
		}).
		WithInterceptorFuncs(hooks).WithStatusSubresource(&v1alpha1.RotationPolicy{}).WithObjects(objects...).Build()
}

// IsDryRun reports whether a creation is only tried.
func IsDryRun(opts []client.CreateOption) bool {
	return len((&client.CreateOptions{}).ApplyOptions(opts).DryRun) > 0
}

// NodeAsked is the node whose pods alone are asked for.
func NodeAsked(opts []client.ListOption) string {
	var o client.ListOptions
	if o.ApplyOptions(opts); o.FieldSelector == nil {
		return ""
	}
	node, _ := o.FieldSelector.RequiresExactMatch("spec.nodeName")
	return node
}

// DenyWrite acts like a webhook that refuses one kind of write to an object.
func DenyWrite(verb, name string) func(string, client.Object) error {
	return func(v string, o client.Object) error {
		if v == verb && o.GetName() == name {
			return apierrors.NewForbidden(schema.GroupResource{Resource: "objects"}, name, errors.New("denied the request: locked"))
		}
		return nil
	}
}

func Admitting(admit func(requests corev1.ResourceList) error) interceptor.Funcs {
	return interceptor.Funcs{Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		if err := admit(o.(*corev1.Pod).Spec.Containers[0].Resources.Requests); err != nil {
			return err
		}
		return c.Create(ctx, o, opts...)
	}}
}

// OverQuota is the answer to a pod for which a ResourceQuota has no room.
var OverQuota = apierrors.NewForbidden(corev1.Resource("pods"), "pull", errors.New("exceeded quota: small, requested: pods=1, used: pods=4, limited: pods=4"))
