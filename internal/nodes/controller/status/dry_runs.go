package status

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// DryRuns carries the answers of PlaceholderChecks to the status. The zero value has none.
type DryRuns struct {
	mu      sync.Mutex
	answers map[string]v1alpha1.PlaceholderDryRun // by NodePool
}

// replace reports whether an answer is new.
func (d *DryRuns) replace(answers map[string]v1alpha1.PlaceholderDryRun) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	isNew := !maps.Equal(d.answers, answers)
	d.answers = answers
	return isNew
}

// answerFor returns the last answer about a NodePool, if there is one. d may be nil.
func (d *DryRuns) answerFor(pool string) (answer v1alpha1.PlaceholderDryRun, exists bool) {
	if d == nil {
		return answer, false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	answer, exists = d.answers[pool]
	return answer, exists
}

// of returns the answers about the NodePools that a policy governs, ordered by name.
func (d *DryRuns) of(policy string, all []v1alpha1.RotationPolicy, pools []karpv1.NodePool) (answers []v1alpha1.PlaceholderDryRun) {
	for i := range pools {
		answer, exists := d.answerFor(pools[i].Name)
		top := cluster.MostSpecificPolicies(&pools[i], all)
		if exists && len(top) == 1 && top[0].Name == policy {
			answers = append(answers, answer)
		}
	}
	slices.SortFunc(answers, func(a, b v1alpha1.PlaceholderDryRun) int { return cmp.Compare(a.NodePool, b.NodePool) })
	return answers
}
