package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpapis "sigs.k8s.io/karpenter/pkg/apis"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// preflightTimeout is the longest time to wait for an API server that does not answer.
const preflightTimeout = 30 * time.Second

// checkCluster returns an error if the controller cannot work on this cluster (N-98): a kind is not served, a right is
// missing, or the namespace or the PriorityClass of the placeholders does not exist.
func (r *PoolReconciler) checkCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	for _, need := range []struct {
		what, remedy string
		list         client.ObjectList
		in           client.InNamespace
	}{
		{"nodepools.karpenter.sh/v1", "install Karpenter 1.0 or later", &karpv1.NodePoolList{}, ""},
		{"nodeclaims.karpenter.sh/v1", "install Karpenter 1.0 or later", &karpv1.NodeClaimList{}, ""},
		{"rotationpolicies.noderotation.io/v1alpha1", "apply the CustomResourceDefinition of this release", &v1alpha1.RotationPolicyList{}, ""},
		{"nodes/v1", "", &corev1.NodeList{}, ""},
		{"pods/v1", "", &corev1.PodList{}, ""},
		{"pods/v1 in namespace " + r.Namespace, "", &corev1.PodList{}, client.InNamespace(r.Namespace)},
	} {
		err := askUntilAnswered(ctx, func(ctx context.Context) error { return r.Live.List(ctx, need.list, client.Limit(1), need.in) })
		switch {
		case err == nil:
		case meta.IsNoMatchError(err), apierrors.IsNotFound(err):
			return fmt.Errorf("preflight: the cluster does not serve %s: %s", need.what, need.remedy)
		case isDenied(err):
			return fmt.Errorf("preflight: not allowed to list %s: grant the controller's ServiceAccount the rights of this release: %w", need.what, err)
		default:
			return fmt.Errorf("preflight: no answer for %s within %s: %w", need.what, preflightTimeout, err)
		}
	}
	if why, err := r.whyRightsAreMissing(ctx); err != nil {
		return fmt.Errorf("preflight: ask for the controller's rights: %w", err)
	} else if why != "" {
		return errors.New("preflight: " + why)
	}
	r.HandOverNamespaces = slices.DeleteFunc(r.HandOverNamespaces, func(namespace string) bool { return !r.mayHandOverIn(ctx, namespace) })
	err := r.tryPlaceholder(ctx)
	if err == nil {
		return nil
	}
	// A quota or a policy can judge the real placeholder differently, and can change. The API server has no code for a missing PriorityClass.
	if !apierrors.IsNotFound(err) && !strings.Contains(err.Error(), "no PriorityClass with name") {
		log.FromContext(ctx).Error(err, "preflight: starting all the same; each rotation tries its own placeholder before it begins")
		return nil
	}
	// Without the controller, the node of a rotation under way would stay cordoned.
	var pools karpv1.NodePoolList
	if listErr := r.Live.List(ctx, &pools); listErr == nil {
		for i := range pools.Items {
			if len(record.ActiveClaims(pools.Items[i].Annotations)) > 0 {
				log.FromContext(ctx).Error(err, "preflight: starting all the same, as a rotation is under way", "nodepool", pools.Items[i].Name)
				return nil
			}
		}
	}
	return err
}

// neededRights are those without which a rotation would not begin, or stop halfway.
var neededRights = []authorizationv1.ResourceAttributes{
	{Group: karpapis.Group, Resource: "nodepools", Verb: "list"},
	{Group: karpapis.Group, Resource: "nodeclaims", Verb: "list"},
	{Resource: "nodes", Verb: "list"},
	{Resource: "pods", Verb: "list"},
	{Group: karpapis.Group, Resource: "nodepools", Verb: "patch"},
	{Group: karpapis.Group, Resource: "nodeclaims", Verb: "patch"},
	{Group: karpapis.Group, Resource: "nodeclaims", Verb: "delete"},
	{Resource: "nodes", Verb: "patch"},
	{Resource: "pods", Verb: "create", Namespace: "controller"},
	{Resource: "pods", Verb: "delete", Namespace: "controller"},
	{Group: policyv1.GroupName, Resource: "poddisruptionbudgets", Verb: "list"},
	{Group: appsv1.GroupName, Resource: "deployments", Verb: "get"},
	{Group: appsv1.GroupName, Resource: "statefulsets", Verb: "get"},
	{Group: appsv1.GroupName, Resource: "replicasets", Verb: "get"},
	{Group: v1alpha1.GroupVersion.Group, Resource: "rotationpolicies", Subresource: "status", Verb: "update"},
}

// whyRightsAreMissing names every right that the controller lacks, or returns "".
func (r *PoolReconciler) whyRightsAreMissing(ctx context.Context) (string, error) {
	var missing []string
	err := askUntilAnswered(ctx, func(ctx context.Context) error {
		missing = nil
		for _, right := range neededRights {
			if right.Namespace != "" {
				right.Namespace = r.Namespace
			}
			if allowed, err := cluster.IsAllowed(ctx, r.Client, right); err != nil {
				return err
			} else if !allowed {
				missing = append(missing, strings.TrimSuffix(right.Verb+" "+path.Join(right.Resource, right.Subresource)+"."+right.Group, "."))
			}
		}
		if len(missing) > 0 {
			return apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("rights are missing"))
		}
		return nil
	})
	if len(missing) > 0 {
		return fmt.Sprintf("not allowed to %s: grant the controller's ServiceAccount the rights of this release", strings.Join(missing, ", ")), nil
	}
	return "", err
}

// mayHandOverIn reports whether the controller may hand over and evict pods in the namespace. If not, it works without that.
func (r *PoolReconciler) mayHandOverIn(ctx context.Context, namespace string) bool {
	for _, right := range []authorizationv1.ResourceAttributes{{Verb: "patch"}, {Verb: "create", Subresource: "eviction"}} {
		right.Resource, right.Namespace = "pods", strings.TrimPrefix(namespace, rotation.AllNamespaces)
		if allowed, err := cluster.IsAllowed(ctx, r.Client, right); !allowed {
			log.FromContext(ctx).Info("preflight: single replicas in this namespace are not handed over: grant the rights to patch and to evict pods", "namespace", namespace, "error", err)
			return false
		}
	}
	return true
}

// tryPlaceholder creates a placeholder as a dry run.
func (r *PoolReconciler) tryPlaceholder(ctx context.Context) error {
	pod := r.placeholderPod(&placeholder.Set{NodePool: "preflight", Pods: []placeholder.Spec{{Name: placeholder.Name("preflight"), Requests: leastLimits}}}, 0)
	err := askUntilAnswered(ctx, func(ctx context.Context) error { return r.Client.Create(ctx, pod.DeepCopy(), client.DryRunAll) })
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("preflight: the cluster would not admit a placeholder pod in namespace %s: check that the namespace and the PriorityClass %s exist, and that nothing there forbids the pod: %w",
			r.Namespace, r.PlaceholderPriorityClass, err)
	}
	return nil
}

// maxDenials is how often in a row a right must be denied. An API server that has just started denies everything until it
// has read the roles.
const maxDenials = 5

// askUntilAnswered repeats a request every second until the answer is final or ctx ends. It returns the last error.
func askUntilAnswered(ctx context.Context, request func(context.Context) error) error {
	var last error
	denials := 0
	err := wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		last = request(ctx)
		if isDenied(last) {
			denials++
			return denials == maxDenials, nil
		}
		denials = 0
		return last == nil || meta.IsNoMatchError(last) || apierrors.IsNotFound(last) || apierrors.IsAlreadyExists(last) || apierrors.IsInvalid(last) || apierrors.IsBadRequest(last), nil
	})
	return cmp.Or(last, err)
}

func isDenied(err error) bool { return apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) }
