package report

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/human"
)

// Some objects of files stand for pods that a plan cannot draft. Beside one of them, the verdict is no all-clear.

// operated returns a kind whose pods an operator makes.
func operated(apiVersion, kind string) relatedKind {
	add := func(r *related, o *relatedObject) error {
		r.undrafted = append(r.undrafted, nameInFile(kind, o))
		return nil
	}
	return relatedKind{apiVersion, kind, add, ofOperators, true}
}

// addPod notes a pod that somebody has written instead of a workload. A test of a chart ends, so it does not count.
func (r *related) addPod(pod *corev1.Pod) {
	if pod.Spec.NodeName == "" && len(pod.OwnerReferences) == 0 && canHaveGap(pod) {
		r.undrafted = append(r.undrafted, nameInFile("Pod", pod))
	}
}

func (r related) doubtAboutUndrafted() []string {
	if len(r.undrafted) == 0 {
		return r.doubtAbout(ofOperators)
	}
	names := human.Some(slices.Sorted(slices.Values(r.undrafted)), maxNamesInNote)
	return []string{notChecked + names + ", because a plan judges such pods only in a cluster."}
}

func nameInFile(kind string, o metav1.Object) string {
	return kind + " " + path.Join(o.GetNamespace(), o.GetName())
}
