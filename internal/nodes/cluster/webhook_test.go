package cluster

import (
	"context"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
)

func TestDeletedWebhookIsNotBlamedOnAPort(t *testing.T) {
	for name, c := range map[string]struct {
		read      error // the answer to the read of the webhook
		published string
		isGone    bool
	}{
		"it is there":                    {nil, "", false},
		"it is gone":                     {apierrors.NewNotFound(schema.GroupResource{}, WebhookName), "", true},
		"only the controller can see it": {apierrors.NewForbidden(schema.GroupResource{}, WebhookName, nil), whyWebhookIsGone, true},
	} {
		server := fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
			Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
				return c.read
			},
		}).Build()
		path := FindWebhookPath(t.Context(), server, v1alpha1.RotationPolicyStatus{
			Controller: &v1alpha1.ControllerSettings{Namespace: DefaultNamespace},
			Conditions: []metav1.Condition{{Type: v1alpha1.ConditionGentleDrains, Status: metav1.ConditionFalse, Message: c.published}},
		})
		if path.IsGone() != c.isGone || strings.Contains(path.WhyBroken, "port 9443") == c.isGone {
			t.Errorf("%s: %q", name, path.WhyBroken)
		}
	}
}
