package rotation

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// BudgetIndex finds the PodDisruptionBudgets of a node quickly. A forecast asks for them thousands of times.
type BudgetIndex struct {
	byPod  map[types.NamespacedName][]int // positions in Snapshot.Budgets
	byNode map[string]nodeBudgets
}

// nodeBudgets are the budgets that select pods of one node.
type nodeBudgets struct {
	pods      []*corev1.Pod // of the node when it was looked at
	budgets   []pods.Budget
	positions []int       // of each budget in Snapshot.Budgets
	evictions map[int]int // that a drain needs, by position
}

// IndexBudgets returns an index that is valid as long as the budgets do not change. Pods may move.
func IndexBudgets(budgets []pods.Budget) *BudgetIndex {
	index := &BudgetIndex{map[types.NamespacedName][]int{}, map[string]nodeBudgets{}}
	for i, b := range budgets {
		for _, name := range b.Pods {
			if key := (types.NamespacedName{Namespace: b.Namespace, Name: name}); !slices.Contains(index.byPod[key], i) {
				index.byPod[key] = append(index.byPod[key], i)
			}
		}
	}
	return index
}

// BudgetsOn returns the budgets that select a pod of the node. Do not change the result.
func (s *Snapshot) BudgetsOn(node string) []pods.Budget { return s.lookUpBudgets(node).budgets }

func (s *Snapshot) lookUpBudgets(node string) nodeBudgets {
	onNode := s.Pods[node]
	if len(onNode) == 0 || len(s.Budgets) == 0 {
		return nodeBudgets{}
	}
	if s.BudgetIndex != nil {
		if known := s.BudgetIndex.byNode[node]; slices.Equal(known.pods, onNode) {
			return known
		}
	}
	found := nodeBudgets{pods: slices.Clone(onNode), evictions: map[int]int{}}
	for _, pod := range onNode {
		for _, i := range s.positionsOfBudgets(pod) {
			if found.positions = append(found.positions, i); pods.IsEvicted(pod) && pod.DeletionTimestamp == nil {
				found.evictions[i]++
			}
		}
	}
	slices.Sort(found.positions)
	found.positions = slices.Compact(found.positions)
	for _, i := range found.positions {
		found.budgets = append(found.budgets, s.Budgets[i])
	}
	if s.BudgetIndex != nil {
		s.BudgetIndex.byNode[node] = found
	}
	return found
}

func (s *Snapshot) positionsOfBudgets(pod *corev1.Pod) (positions []int) {
	if s.BudgetIndex != nil {
		return s.BudgetIndex.byPod[pods.KeyOf(pod)]
	}
	for i := range s.Budgets {
		if s.Budgets[i].Selects(pod) {
			positions = append(positions, i)
		}
	}
	return positions
}
