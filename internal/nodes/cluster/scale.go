package cluster

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// This file asks the owner of an operator's pods how many it wants (N-152).

// Scale is the answer of an owner. It is zero if the owner gives none. Only the pods can be counted then.
type Scale struct {
	Replicas int
	IsKnown  bool

	// denial is the error of a request for which the right is missing.
	denial error
}

// ReadScale reads the subresource through which autoscalers change an owner of any kind.
func (r *Observer) ReadScale(ctx context.Context, apiVersion string, w pods.Workload) Scale {
	server, isServer := r.Live.(client.SubResourceClientConstructor)
	if !isServer {
		return Scale{}
	}
	var of, scale unstructured.Unstructured
	of.SetAPIVersion(apiVersion)
	of.SetKind(w.Kind)
	of.SetNamespace(w.Namespace)
	of.SetName(w.Name)
	err := server.SubResource("scale").Get(ctx, &of, &scale)
	if apierrors.IsForbidden(err) {
		return Scale{denial: err}
	}
	if err != nil {
		return Scale{}
	}
	// The field is omitted for 0.
	wanted, _, err := unstructured.NestedInt64(scale.Object, "spec", "replicas")
	return Scale{Replicas: int(wanted), IsKnown: err == nil}
}

// askOwner takes the apiVersion that the pods of the workload name. Without a pod, that is empty.
func (r *Observer) askOwner(ctx context.Context, apiVersion string, w pods.Workload) (Scale, error) {
	// The scale of a Cluster does not show that it hibernates, or is being deleted.
	postgres := databases.CloudNativePG.Owner
	mayBePostgres := w.Kind == postgres.Kind && (apiVersion == "" || apiVersion == postgres.GroupVersion().String())
	if mayBePostgres && !r.WithoutKarpenter {
		owner, err := r.getCluster(ctx, w)
		if owner.Name != "" || unlessForbidden(err) != nil {
			return Scale{Replicas: owner.Replicas, IsKnown: err == nil}, err
		}
	}
	versions := []string{apiVersion}
	if apiVersion == "" {
		versions = r.versionsOf(w.Kind)
	}
	var scale Scale
	for _, version := range versions {
		scale = r.ReadScale(ctx, version, w)
		if scale.IsKnown {
			break
		}
	}
	return scale, nil
}

// versionsOf returns each apiVersion under which the cluster is known to serve a kind.
func (r *Observer) versionsOf(kind string) (versions []string) {
	server, isServer := r.Live.(client.Client)
	if !isServer {
		return nil
	}
	// The error says that there is none.
	kinds, _ := server.RESTMapper().KindsFor(schema.GroupVersionResource{Resource: strings.ToLower(kind)})
	for _, k := range kinds {
		versions = append(versions, k.GroupVersion().String())
	}
	return versions
}

// ReadWantedPods returns how many pods a workload of any kind is known to want.
func (r *Observer) ReadWantedPods(ctx context.Context, w pods.Workload) (int, error) {
	owner, err := r.ReadWorkload(ctx, view.WorkloadNamed{Count: workload.Count{Workload: w}})
	switch {
	case err != nil:
		return 0, err
	case owner == nil && isCounted(w):
		scale, err := r.askOwner(ctx, "", w)
		return scale.Replicas, err
	case owner == nil, owner.IsDeleted:
		return 0, nil
	}
	return owner.Replicas, nil
}
