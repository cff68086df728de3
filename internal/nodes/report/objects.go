// Package report has what only the commands need: it reads a whole cluster or files, and makes plans, proposals and overviews of them. The
// controller does not link it.
package report

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/manifest"
)

// Objects are the Kubernetes objects of a plan, read from a cluster or from files.
type Objects struct {
	cluster.Lists
	Budgets []policyv1.PodDisruptionBudget

	Source string          // for people
	Notes  []string        // about what was read, and is ignored
	Empty  []string        // the files that have no document
	Files  []manifest.File // without secrets, for a page; empty if the objects are from a cluster

	ReadAt time.Time // set it if a plan begins at another time: it says whether the lease of the controller is old

	isPreview bool // of policies for a cluster in which no controller has worked yet

	live      client.Reader // for what only some decisions need
	workloads *sync.Map     // by workloadKey; those of the files, or those that were read so far
	fromFiles bool
	unjudged  []string // see unjudgedIn
	drafts    []draft  // see draftsIn
	related   related
	index     *podIndex // nil if Pods has only the placeholders
}

type workloadKey struct {
	kind string
	client.ObjectKey
}

// ReadCluster reads the objects of a cluster, with all pods and PodDisruptionBudgets.
func ReadCluster(ctx context.Context, from client.Reader) (Objects, error) {
	o, err := readObjects(ctx, from)
	if err != nil {
		return Objects{}, err
	}
	if err := o.readJobs(ctx); err != nil {
		return Objects{}, err
	}
	o.readRelated(ctx)
	err = cluster.EachPage(ctx, from, func(page *policyv1.PodDisruptionBudgetList) {
		for _, b := range page.Items {
			cluster.Trim(&b)
			o.Budgets = append(o.Budgets, b)
		}
	})
	if o.index = newPodIndex(o.Pods, o.Budgets); apierrors.IsForbidden(err) {
		o.index.budgetsError, err = err, nil
	}
	return o, err
}

// WithPolicies returns the objects as they are after these policies have been applied: each replaces the one of its name.
func (o Objects) WithPolicies(applied []v1alpha1.RotationPolicy) Objects {
	before := o.Policies
	o.isPreview = !slices.ContainsFunc(before, func(p v1alpha1.RotationPolicy) bool { return p.Status.ObservedGeneration > 0 })
	o.Policies = slices.Clone(o.Policies)
	for _, p := range applied {
		if i := slices.IndexFunc(o.Policies, func(old v1alpha1.RotationPolicy) bool { return old.Name == p.Name }); i >= 0 {
			o.Policies[i].Spec = p.Spec
		} else {
			o.Policies = append(o.Policies, p)
		}
	}
	for i := range o.NodePools {
		pool := &o.NodePools[i]
		if had := cluster.MatchingPolicies(pool, before); len(had) > 0 && len(cluster.MatchingPolicies(pool, o.Policies)) == 0 {
			o.Notes = append(slices.Clip(o.Notes), fmt.Sprintf("NodePool %s loses its policy, because the file replaces RotationPolicy %s: give the new one another name", pool.Name, had[0].Name))
		}
	}
	return o
}

// nodePool returns the NodePool of a name, or nil.
func (o Objects) nodePool(name string) *karpv1.NodePool {
	if i := slices.IndexFunc(o.NodePools, func(p karpv1.NodePool) bool { return p.Name == name }); i >= 0 {
		return &o.NodePools[i]
	}
	return nil
}

// isChosen reports whether a NodePool is among the names. No names mean all NodePools.
func isChosen(names []string, pool string) bool {
	return len(names) == 0 || slices.Contains(names, pool)
}

// checkNames returns an error if one of the NodePools does not exist.
func (o Objects) checkNames(names []string) error {
	for _, name := range names {
		if o.nodePool(name) == nil {
			return notFoundError{"NodePool", name}
		}
	}
	return nil
}

// readObjects reads the policies, NodePools, NodeClaims and Nodes of a cluster, and these pods.
func readObjects(ctx context.Context, from client.Reader, which ...client.ListOption) (Objects, error) {
	l, err := (&cluster.Observer{SequentialReads: true}).ReadLists(ctx, allPodsReader{cluster.InPages(from)}, nil, which...)
	return Objects{Lists: l, Source: "the cluster", live: from, workloads: &sync.Map{}}, err
}

// keep remembers an object that was read, for the page of a plan.
func (o Objects) keep(kind string, read client.Object) {
	o.workloads.Store(workloadKey{kind, client.ObjectKeyFromObject(read)}, read)
}
