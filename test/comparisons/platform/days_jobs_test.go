package platform

import (
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// dailyJob runs once a day in each set-up.
type dailyJob struct {
	name   string
	milli  int
	isLong bool // it runs until finishLongJobs; all others end by themselves, 20 seconds after they have got a node
}

// When long Jobs run.
const duringPeak, beyondPeak = "early", "late"

// jobsLike returns so many Jobs for each ordinary cluster.
func (c contest) jobsLike(model dailyJob, count int) (all []dailyJob) {
	for n := range count * c.size {
		one := model
		one.name = fmt.Sprint(model.name, n)
		all = append(all, one)
	}
	return all
}

// shortJobs need a node of their own at the peak.
func (c contest) shortJobs() []dailyJob { return c.jobsLike(dailyJob{name: "short", milli: 1000}, 4) }

// smallJobs fit into the room of a held pod, and no bar can name them.
func (c contest) smallJobs() []dailyJob {
	if !c.hasSmallJobs {
		return nil
	}
	return c.jobsLike(dailyJob{name: "small", milli: 100}, 12)
}

func (c contest) longJobs(when string) []dailyJob {
	if !c.hasLongJobs {
		return nil
	}
	return c.jobsLike(dailyJob{name: when, milli: 500, isLong: true}, 2)
}

func (c contest) dailyJobs() []dailyJob {
	return slices.Concat(c.shortJobs(), c.smallJobs(), c.longJobs(duringPeak), c.longJobs(beyondPeak))
}

func (w *week) startJobs(all []dailyJob) {
	for _, c := range w.clusters {
		for _, one := range all {
			job := c.job(one, w.day)
			w.Apply(w, job)
			if one.isLong {
				w.longJobs = append(w.longJobs, job)
			}
		}
	}
}

// trickleJobs spreads the starts over the three seconds in which the pods of a release stop.
func (w *week) trickleJobs(all []dailyJob) {
	for _, one := range all {
		w.startJobs([]dailyJob{one})
		time.Sleep(3 * time.Second / time.Duration(len(all)))
	}
}

func (c cluster) job(one dailyJob, day int) *batchv1.Job {
	start := 60 / speed
	if one.isLong {
		start = 2
	}
	job := c.build(workload{name: fmt.Sprintf("%s-day%d", one.name, day), milli: one.milli, start: start}).Job()
	if one.isLong {
		job.Spec.Template.Labels[lab.EndlessLabel] = "true"
	}
	if c.setUp() == withTwoPools {
		job.Spec.Template.Annotations[karpv1.DoNotDisruptAnnotationKey] = "true"
	}
	return job
}

func (w *week) runsAllLongJobs() bool {
	return !slices.ContainsFunc(w.longJobs, func(job *batchv1.Job) bool { return w.record.App(job.Namespace, job.Name).Ready() == 0 })
}

func (w *week) podsOfLongJobs() []corev1.Pod {
	var all corev1.PodList
	kit.Must(w, w.Client.List(w.Context(), &all, client.HasLabels{lab.EndlessLabel}))
	return all.Items
}

func (w *week) hasLongJob(node string) bool {
	return len(w.longJobs) > 0 && slices.ContainsFunc(w.podsOfLongJobs(), func(pod corev1.Pod) bool { return pod.Spec.NodeName == node })
}

// finishLongJobs also ends a Job that a drain has made start again. In truth, that would need its node for longer.
func (w *week) finishLongJobs() {
	letEnd := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata": {"labels": {%q: null}}}`, lab.EndlessLabel))
	w.await(func() bool {
		for _, pod := range w.podsOfLongJobs() {
			kit.Must(w, client.IgnoreNotFound(w.Client.Patch(w.Context(), &pod, letEnd)))
		}
		w.longJobs = slices.DeleteFunc(w.longJobs, func(job *batchv1.Job) bool {
			kit.Must(w, w.Client.Get(w.Context(), client.ObjectKeyFromObject(job), job))
			return job.Status.Succeeded > 0
		})
		return len(w.longJobs) == 0
	})
}
