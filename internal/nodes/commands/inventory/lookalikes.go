package inventory

import (
	"context"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// generatedLabels differ between the pods or the revisions of one workload, so its budget cannot select by them.
var generatedLabels = []string{
	appsv1.DefaultDeploymentUniqueLabelKey, pods.LabelRolloutHash, appsv1.ControllerRevisionHashLabelKey, appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel,
}

// findLookalikes names, for each workload without a budget, another one whose pods have all its labels. A new budget with these labels would
// select both. It would then close beside a job, or be the second budget of the other pods, and block their drains (N-360).
func (l *lister) findLookalikes() {
	hasNoPods := func(w *Workload) bool {
		return w.Sample == nil || w.Outcome == exposure.NoReplicas || (w.owner != nil && w.owner.IsHook)
	}
	index, workloadOf := indexSamples(slices.DeleteFunc(slices.Clone(l.Workloads), hasNoPods))
	type query struct{ namespace, selector string }
	selectedBy := map[query][]*Workload{}
	for _, w := range l.needingProof() {
		if w.Sample == nil || w.Budget.Exists {
			continue
		}
		own := labels.Set(maps.Clone(w.Sample.Labels))
		maps.DeleteFunc(own, func(key, _ string) bool { return slices.Contains(generatedLabels, key) })
		if len(own) == 0 {
			continue
		}
		q := query{w.Sample.Namespace, own.String()}
		if _, isKnown := selectedBy[q]; !isKnown {
			// An index does not fail.
			_ = index.EachPod(context.Background(), q.namespace, own.AsSelectorPreValidated(), func(pod *corev1.Pod) {
				if pod.Namespace == q.namespace {
					selectedBy[q] = append(selectedBy[q], workloadOf[pod])
				}
			})
			slices.SortFunc(selectedBy[q], func(a, b *Workload) int { return strings.Compare(a.Name, b.Name) })
		}
		if i := slices.IndexFunc(selectedBy[q], func(other *Workload) bool { return other.key != w.key }); i >= 0 {
			w.Budget.Lookalike = selectedBy[q][i].Name
			w.AskedBudget.Lookalike = w.Budget.Lookalike
		}
	}
}
