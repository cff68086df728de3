package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const dryRunsOnly = "tasuki-dry-runs-only"

// GuardedRights are the rights of the controller that are safe only with the admission policy of that name.
var GuardedRights = []struct {
	Policy string
	Right  Right
}{{"tasuki-restarts-only", PatchPods}, {dryRunsOnly, CreatePods}, {"tasuki-certificates-only", writeCertificate}, {"tasuki-databases-only", DeletePods}}

// WhyRightsAreUnguarded names the rights that the controller of a namespace has without their policies. It returns "" if there is none, or
// if the user may not find out.
func WhyRightsAreUnguarded(ctx context.Context, from client.Reader, namespace string) string {
	c, isCluster := from.(client.Client)
	if !isCluster {
		return ""
	}
	var parts []string
	for _, g := range GuardedRights {
		if !LacksPolicy(ctx, c, g.Policy) {
			continue
		}
		if isAllowed, _ := controllerMay(ctx, c, namespace, g.Right); isAllowed {
			parts = append(parts, fmt.Sprintf("the account %s may %s %s without a limit, because the ValidatingAdmissionPolicy %s is not in force", AccountName, g.Right.Verb, g.Right.Resource, g.Policy))
		}
	}
	return strings.Join(parts, "; ")
}

// LacksPolicy reports whether a policy or its binding is known to be missing, or denies nothing.
func LacksPolicy(ctx context.Context, from client.Reader, name string) bool {
	var binding registrationv1.ValidatingAdmissionPolicyBinding
	for _, o := range []client.Object{&binding, &registrationv1.ValidatingAdmissionPolicy{}} {
		found, err := GetObject(ctx, from, client.ObjectKey{Name: name}, o)
		if !found {
			return err == nil
		}
	}
	return binding.Spec.PolicyName != name || !slices.Contains(binding.Spec.ValidationActions, registrationv1.Deny)
}
