package verdict

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// leaveImages lets only tasuki replace the drifted nodes of a pool.
func (r *run) leaveImages(p *pool) {
	r.patch(r.ownPolicy(p), `{"spec": {"reasons": ["Age", "Drift"]}}`)
	p.leavesImages = true
	r.Apply(r, p.nodePool())
}

// ownPolicy returns a policy that selects only this pool, so that a remedy changes no other.
func (r *run) ownPolicy(p *pool) *v1alpha1.RotationPolicy {
	var policies v1alpha1.RotationPolicyList
	kit.Must(r, r.Client.List(r.Context(), &policies))
	selectsPool := func(policy v1alpha1.RotationPolicy) bool {
		return slices.Contains(policy.Spec.NodePoolSelector.Names, p.name)
	}
	shared := &policies.Items[slices.IndexFunc(policies.Items, selectsPool)]
	names := &shared.Spec.NodePoolSelector.Names
	if len(*names) == 1 {
		return shared
	}
	own := &v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: p.name}, Spec: *shared.Spec.DeepCopy()}
	own.Spec.NodePoolSelector.Names = []string{p.name}
	r.Apply(r, own)
	before := client.MergeFrom(shared.DeepCopy())
	*names = slices.DeleteFunc(*names, func(name string) bool { return name == p.name })
	kit.Must(r, r.Client.Patch(r.Context(), shared, before))
	return own
}

// endJobs ends the jobs and the pods without an owner. tasuki can wait for such pods, and those of a lab never end by themselves.
func (r *run) endJobs(p *pool) {
	for _, w := range p.workloads {
		switch w.owner {
		case job:
			r.remove(r.owners[w], client.PropagationPolicy(metav1.DeletePropagationBackground))
			delete(r.owners, w)
			w.replicas = 0
		case noOwner:
			w.replicas = 0
		}
	}
}
