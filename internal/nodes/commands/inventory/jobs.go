package inventory

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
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

// addRunTime goes by the deadline of a Job's pods. Without one, it goes by the runs that have ended, and by the age of its pods.
func (l *lister) addRunTime(w *Workload) {
	if seconds := w.Sample.Spec.ActiveDeadlineSeconds; seconds != nil {
		w.RunTime.raiseTo(times.MultiplyDuration(time.Second, int(*seconds)), "its deadline is")
		return
	}
	for _, name := range l.chainOf(w.key) {
		if owner := l.owners[name]; owner != nil {
			w.RunTime.raiseTo(owner.LastRun, "its last run took")
		}
		w.RunTime.raiseTo(l.longestRuns()[name], "an earlier run took")
	}
	for _, pod := range w.Pods {
		if began := pod.Status.StartTime; began != nil {
			w.RunTime.raiseTo(l.now.Sub(began.Time), "it has been running for")
		}
	}
}

// longestRuns has the longest of the finished Jobs that each CronJob keeps. While a Job runs, the status of its CronJob does not show the last one.
func (l *lister) longestRuns() map[pods.Workload]time.Duration {
	if l.runs != nil {
		return l.runs
	}
	l.runs = map[pods.Workload]time.Duration{}
	for name, owner := range l.owners {
		if owner.LastRun > 0 && owner.Controller != nil {
			name.Kind, name.Name = owner.Controller.Kind, owner.Controller.Name
			l.runs[name] = max(l.runs[name], owner.LastRun)
		}
	}
	return l.runs
}

// firstWithReasons is the first release of Karpenter that writes the condition DisruptionReason.
var firstWithReasons = version.MajorMinor(1, 2)

// Karpenter is what the input shows about the drains of Karpenter. A managed one has no pod, and so shows nothing.
type Karpenter struct {
	// NamesNoReason is set for a release that does not say why it drains a node.
	NamesNoReason bool
	// MayRebootForDrift is set if it has the feature gate InPlaceDrift.
	MayRebootForDrift bool
}

func findKarpenter(all []*Workload) (found Karpenter) {
	for _, w := range all {
		if w.Sample != nil && cluster.IsKarpenter(w.Sample) {
			found.NamesNoReason = found.NamesNoReason || isOldKarpenter(w.Sample)
			found.MayRebootForDrift = found.MayRebootForDrift || cluster.MayRebootForDrift(w.Sample)
		}
	}
	return found
}

func isOldKarpenter(pod *corev1.Pod) bool {
	v, err := version.ParseGeneric(cluster.VersionOf(pod))
	return err == nil && v.LessThan(firstWithReasons)
}
