package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// guardedRights are the rights of the controller that are safe only with the admission policy of that name.
var guardedRights = []struct {
	policy string
	right  authorizationv1.ResourceAttributes
}{
	{"tasuki-restarts-only", authorizationv1.ResourceAttributes{Verb: "patch", Resource: "pods"}},
	{"tasuki-dry-runs-only", authorizationv1.ResourceAttributes{Verb: "create", Resource: "pods"}},
	{"tasuki-certificates-only", authorizationv1.ResourceAttributes{Verb: "patch", Group: registrationv1.GroupName, Resource: "validatingwebhookconfigurations", Name: WebhookName}},
}

// WhyRightsAreUnguarded names the rights that the controller of a namespace has without their policies. It returns "" if there is none, or
// if the user may not find out.
func WhyRightsAreUnguarded(ctx context.Context, from client.Reader, namespace string) string {
	c, isCluster := from.(client.Client)
	if !isCluster {
		return ""
	}
	var parts []string
	for _, g := range guardedRights {
		if !lacksPolicy(ctx, c, g.policy) {
			continue
		}
		review := authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User: "system:serviceaccount:" + namespace + ":" + AccountName, ResourceAttributes: &g.right,
		}}
		if c.Create(ctx, &review) == nil && review.Status.Allowed {
			parts = append(parts, fmt.Sprintf("the account %s may %s %s without a limit, because the ValidatingAdmissionPolicy %s is not in force", AccountName, g.right.Verb, g.right.Resource, g.policy))
		}
	}
	return strings.Join(parts, "; ")
}

// lacksPolicy reports whether a policy or its binding is known to be missing, or denies nothing.
func lacksPolicy(ctx context.Context, from client.Reader, name string) bool {
	var binding registrationv1.ValidatingAdmissionPolicyBinding
	for _, o := range []client.Object{&binding, &registrationv1.ValidatingAdmissionPolicy{}} {
		found, err := GetObject(ctx, from, client.ObjectKey{Name: name}, o)
		if !found {
			return err == nil
		}
	}
	return binding.Spec.PolicyName != name || !slices.Contains(binding.Spec.ValidationActions, registrationv1.Deny)
}
