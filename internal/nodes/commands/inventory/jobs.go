package inventory

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// RunTime is the longest time that the input shows for a Job. It is zero if the input shows none.
type RunTime struct {
	Lasts time.Duration
	// Evidence is the beginning of a sentence that ends with the time.
	Evidence string
}

func (t *RunTime) raiseTo(lasts time.Duration, evidence string) {
	if lasts > t.Lasts {
		*t = RunTime{lasts.Round(time.Second), evidence}
	}
}

// addRunTime goes by the deadline of a Job, by its last run, and by the age of its pods.
func (l *lister) addRunTime(w *Workload) {
	if seconds := w.Sample.Spec.ActiveDeadlineSeconds; seconds != nil {
		w.RunTime.raiseTo(times.MultiplyDuration(time.Second, int(*seconds)), "its deadline is")
	}
	for _, name := range l.chainOf(w.key) {
		if owner := l.owners[name]; owner != nil {
			w.RunTime.raiseTo(owner.LastRun, "its last run took")
		}
	}
	for _, pod := range w.Pods {
		if began := pod.Status.StartTime; began != nil {
			w.RunTime.raiseTo(l.now.Sub(began.Time), "it has been running for")
		}
	}
}

// firstWithReasons is the first release of Karpenter that writes the condition DisruptionReason.
var firstWithReasons = version.MajorMinor(1, 2)

// hasOldKarpenter reports whether the input shows a Karpenter that does not say why it drains a node. A managed one has no pod, and is not that old.
func hasOldKarpenter(all []*Workload) bool {
	for _, w := range all {
		if w.Sample != nil && w.Sample.Labels[cluster.LabelName] == "karpenter" && isOldKarpenter(w.Sample) {
			return true
		}
	}
	return false
}

func isOldKarpenter(pod *corev1.Pod) bool {
	v, err := version.ParseGeneric(cluster.VersionOf(pod))
	return err == nil && v.LessThan(firstWithReasons)
}
