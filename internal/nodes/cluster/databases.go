package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// This file reads what tells a lone database from other pods with a closed budget (N-512).

// template is a Deployment or a StatefulSet.
type template struct {
	pods.Workload
	owner  databases.Owner
	labels labels.Set // of its pods
}

// readOwner returns the zero value for an owner that does not exist, or may not be read.
func (r *Reading) readOwner(ctx context.Context, key view.OwnerUnder) (databases.Owner, error) {
	if key.Kind == databases.CloudNativePG.Owner.Kind {
		return r.readCluster(ctx, key)
	}
	all, err := r.templatesIn(ctx, key.Namespace)
	i := slices.IndexFunc(all, func(t template) bool { return t.Workload == key.Workload })
	if i < 0 || err != nil {
		return databases.Owner{}, r.withoutRight(err, "whether a database with a closed budget is alone, because Deployments and StatefulSets may not be listed")
	}
	selector, err := r.selectorOf(ctx, key.Namespace, key.Budget)
	if selector == nil {
		return databases.Owner{}, err
	}
	owner := all[i].owner
	if other := slices.IndexFunc(all, func(t template) bool { return t.Workload != key.Workload && selector.Matches(t.labels) }); other >= 0 {
		owner.Shares = all[other].String()
	}
	return owner, nil
}

// newOwner returns an owner with so many replicas, or none if it is being deleted.
func newOwner(apiVersion, kind string, o metav1.Object, replicas *int32) databases.Owner {
	owner := databases.Owner{
		OwnerReference: metav1.OwnerReference{APIVersion: apiVersion, Kind: kind, Name: o.GetName(), UID: o.GetUID()},
		Created:        o.GetCreationTimestamp().Time,
	}
	if o.GetDeletionTimestamp() == nil {
		owner.Replicas = wantedReplicas(replicas)
	}
	return owner
}

func (r *Reading) templatesIn(ctx context.Context, namespace string) ([]template, error) {
	all, isRead := r.templates[namespace]
	if isRead {
		return all, nil
	}
	add := func(kind string, o metav1.Object, replicas *int32, ofPods map[string]string) {
		if cmp.Or(o.GetNamespace(), metav1.NamespaceDefault) != namespace { // files answer with all
			return
		}
		owner := newOwner("apps/v1", kind, o, replicas)
		if managers := o.GetOwnerReferences(); len(managers) > 0 {
			owner.Controller = managers[0].Kind + " " + managers[0].Name
		}
		all = append(all, template{pods.Workload{Kind: kind, Namespace: namespace, Name: o.GetName()}, owner, ofPods})
	}
	err := EachPage(ctx, r.Live, func(page *appsv1.StatefulSetList) {
		for _, s := range page.Items {
			add("StatefulSet", &s, s.Spec.Replicas, s.Spec.Template.Labels)
		}
	}, client.InNamespace(namespace))
	if err != nil {
		return nil, fmt.Errorf("list the StatefulSets of namespace %s: %w", namespace, err)
	}
	err = EachPage(ctx, r.Live, func(page *appsv1.DeploymentList) {
		for _, d := range page.Items {
			add("Deployment", &d, d.Spec.Replicas, d.Spec.Template.Labels)
		}
	}, client.InNamespace(namespace))
	if err != nil {
		return nil, fmt.Errorf("list the Deployments of namespace %s: %w", namespace, err)
	}
	if r.templates == nil {
		r.templates = map[string][]template{}
	}
	r.templates[namespace] = all
	return all, nil
}

// selectorOf returns nil if the budget is gone.
func (r *Reading) selectorOf(ctx context.Context, namespace, name string) (labels.Selector, error) {
	index := r.budgets
	if index == nil { // an earlier Reading has read the pods
		index = &budgetIndex{byLabel: map[Label][]int{}}
		if err := r.podSource().EachBudget(ctx, index.add); err != nil {
			return nil, err
		}
	}
	i := slices.IndexFunc(index.budgets, func(b pods.Budget) bool {
		return cmp.Or(b.Namespace, metav1.NamespaceDefault) == namespace && b.Name == name
	})
	if i < 0 {
		return nil, nil
	}
	return index.selectors[i], nil
}

// specSince returns when a budget got its spec. A new label changes the time of its manager, too, so that counts only after the first generation.
func specSince(b *policyv1.PodDisruptionBudget) time.Time {
	since := b.CreationTimestamp.Time
	for _, e := range b.ManagedFields {
		if b.Generation > 1 && setsSpec(e) && e.Time != nil {
			since = times.LaterOf(since, e.Time.Time)
		}
	}
	return since
}

func setsSpec(e metav1.ManagedFieldsEntry) bool {
	return e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:spec"`))
}
