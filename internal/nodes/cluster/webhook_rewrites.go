package cluster

import (
	"context"
	"fmt"
	"slices"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/human"
)

// Mutating admission sees an eviction before tasuki does, and can turn it into a dry run. The probe cannot show that, because such a webhook
// chooses among real pods. So the commands read the rules (N-335).

// reservationAboutRewrites returns "" if nothing in the cluster can rewrite an eviction.
func reservationAboutRewrites(ctx context.Context, c client.Client) string {
	var names []string
	var unread error
	for _, kind := range []string{"MutatingWebhookConfiguration", "MutatingAdmissionPolicy"} {
		found, err := listRewriters(ctx, c, kind)
		names = append(names, found...)
		if err != nil {
			unread = err
		}
	}
	switch {
	case len(names) > 0:
		return human.Some(names, 3) + " can rewrite evictions before tasuki sees them. A single replica whose eviction becomes a dry run gets no successor first"
	case unread != nil:
		return fmt.Sprintf("tasuki cannot check whether another webhook rewrites evictions: %v", unread)
	}
	return ""
}

// mutator has the rules of a MutatingWebhookConfiguration, or of a MutatingAdmissionPolicy in any version.
type mutator struct {
	Webhooks []registrationv1.MutatingWebhook `json:"webhooks"`
	Spec     struct {
		MatchConstraints registrationv1.MatchResources `json:"matchConstraints"`
	} `json:"spec"`
}

func (m mutator) rules() (all []registrationv1.RuleWithOperations) {
	for _, webhook := range m.Webhooks {
		all = append(all, webhook.Rules...)
	}
	for _, rule := range m.Spec.MatchConstraints.ResourceRules {
		all = append(all, rule.RuleWithOperations)
	}
	return all
}

// listRewriters names the objects of a kind that have a rule for evictions. An older Kubernetes does not have each kind.
func listRewriters(ctx context.Context, c client.Client, kind string) (names []string, err error) {
	mapping, err := c.RESTMapper().RESTMapping(schema.GroupKind{Group: registrationv1.GroupName, Kind: kind})
	if meta.IsNoMatchError(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var list unstructured.UnstructuredList
	list.SetGroupVersionKind(mapping.GroupVersionKind.GroupVersion().WithKind(kind + "List"))
	if err := c.List(ctx, &list); err != nil {
		return nil, err
	}
	for _, item := range list.Items {
		var m mutator
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &m); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(m.rules(), matchesEvictions) {
			names = append(names, kind+" "+item.GetName())
		}
	}
	return names, nil
}

// matchesEvictions follows the API server, for which the resource "*" includes no subresource.
func matchesEvictions(rule registrationv1.RuleWithOperations) bool {
	return containsAny(rule.APIGroups, "", "*") &&
		containsAny(rule.Operations, registrationv1.Create, registrationv1.OperationAll) &&
		containsAny(rule.Resources, "pods/eviction", "pods/*", "*/eviction", "*/*")
}

func containsAny[T comparable](all []T, wanted ...T) bool {
	return slices.ContainsFunc(all, func(one T) bool { return slices.Contains(wanted, one) })
}
