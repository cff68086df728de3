package verdict

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// applyOwner creates the owner of a workload, or brings it up to date.
func (r *run) applyOwner(w *workload) {
	object := w.ownerObject()
	_, exists := r.owners[w]
	switch {
	case object == nil:
	case !exists:
		r.Apply(r, object)
	case w.owner == job:
		r.remove(r.owners[w], client.PropagationPolicy(metav1.DeletePropagationBackground))
		kit.Must(r, r.Client.Create(r.Context(), object))
	case w.hasOperator():
		r.Apply(r, object)
	default:
		// A merge would keep an annotation that a remedy has removed.
		kit.Must(r, r.Client.Update(r.Context(), object))
	}
	r.owners[w] = object
}

func (w *workload) hasOperator() bool { return w.owner == scalableOperator || w.owner == plainOperator }

// playOwners does what no controller of the lab does, or only after a minute.
func (r *run) playOwners() {
	for w := range r.owners {
		for _, pod := range r.seen.pods[w.name] {
			// Such a pod would count as ready until the garbage collector finds it.
			if r.seen.goneNodes[pod.Spec.NodeName] {
				r.remove(pod, client.GracePeriodSeconds(0))
			}
		}
		switch {
		case w.hasOperator(), w.owner == noOwner:
			r.keepPods(w)
		case w.owner == job:
			r.restartEndedJob(w)
		}
	}
}

// restartEndedJob spares the next drain the wait for a Job's backoff, which doubles each time.
func (r *run) restartEndedJob(w *workload) {
	isRunning := slices.ContainsFunc(r.seen.livePods(w), func(pod *corev1.Pod) bool { return metav1.IsControlledBy(pod, r.owners[w]) })
	uid := r.owners[w].GetUID()
	if isRunning {
		r.startedJobs.Insert(uid)
	} else if r.startedJobs.Has(uid) {
		r.applyOwner(w)
	}
}

// keepPods plays an operator, or a person who starts a lost pod again. The names are fixed, so that a late watch causes no extra pod.
func (r *run) keepPods(w *workload) {
	wanted := map[string]bool{}
	for i := 0; len(wanted) < w.replicas; i++ {
		name := fmt.Sprint(w.name, "-", i)
		if w.owner == noOwner {
			name = w.name
		}
		pod := r.seen.pods[w.name][name]
		if pod == nil {
			r.createPod(w, name)
		} else if w.hasOperator() && pod.Status.Phase == corev1.PodFailed {
			continue
		}
		wanted[name] = true
	}
	for _, pod := range r.seen.livePods(w) {
		if !wanted[pod.Name] {
			r.removeSurplus(w, pod)
		}
	}
	live := r.seen.livePods(w)
	outdated := slices.IndexFunc(live, w.isOutdated)
	if outdated >= 0 && !r.seen.lacksReadyPods(w) {
		r.remove(live[outdated])
	}
}

// removeSurplus waits until the other pods are ready, so that the operator itself causes no gap.
func (r *run) removeSurplus(w *workload, pod *corev1.Pod) {
	if len(r.seen.livePods(w)) > w.replicas && !r.seen.lacksReadyPods(w) {
		r.remove(pod)
	}
}

func (r *run) createPod(w *workload, name string) {
	template := w.builder().Template()
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Namespace = w.pool.name
	pod.Name = name
	if owner := r.owners[w]; owner != nil {
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, owner.GetObjectKind().GroupVersionKind())}
	}
	kit.Must(r, client.IgnoreAlreadyExists(r.Client.Create(r.Context(), pod)))
}

// remove deletes an object that was read or created, and never a later one of the same name.
func (r *run) remove(o client.Object, options ...client.DeleteOption) {
	err := r.Client.Delete(r.Context(), o, append(options, client.Preconditions{UID: new(o.GetUID())})...)
	if !apierrors.IsConflict(err) {
		kit.Must(r, client.IgnoreNotFound(err))
	}
}
