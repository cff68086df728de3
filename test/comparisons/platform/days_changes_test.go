package platform

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

const versionAnnotation = "example.com/version"

func (c cluster) key(w workload) types.NamespacedName {
	return types.NamespacedName{Namespace: c.name, Name: w.name}
}

func (c cluster) owner(w workload) client.Object {
	if w.isStateful {
		return c.build(w).StatefulSet()
	}
	return c.deployment(w)
}

// beginPeak starts the long Jobs before the release. Only the variant with small Jobs asks what happens if they begin in its seconds.
func (w *week) beginPeak() {
	w.scale(3)
	w.startJobs(w.rules.longJobs(duringPeak))
	w.await(w.runsAllLongJobs)
	w.release()
	w.startJobs(w.rules.shortJobs())
	w.trickleJobs(w.rules.smallJobs())
	if w.day == w.rules.imageDay {
		w.changeTemplates(w.allPools(), "v2")
	}
}

// endPeak comes while long Jobs run on the nodes of the peak.
func (w *week) endPeak() {
	w.startJobs(w.rules.longJobs(beyondPeak))
	w.await(w.runsAllLongJobs)
	w.expireOldNodes()
	w.scale(1)
}

// changeTemplates lets all nodes of the pools drift.
func (w *week) changeTemplates(pools []string, image string) {
	for _, name := range pools {
		w.images[name] = image
		w.patch(kit.Pool(name), `{"spec": {"template": {"metadata": {"labels": {%q: %q}}}}}`, kit.ImageLabel, image)
	}
}

// scale multiplies the Deployments that have several replicas, and waits for their pods.
func (w *week) scale(times int) {
	wanted := map[*kit.Pods]int{}
	for _, c := range w.clusters {
		for _, app := range c.workloads {
			if app.replicas > 1 && !app.isStateful {
				w.patch(c.owner(app), `{"spec": {"replicas": %d}}`, times*app.replicas)
				wanted[w.record.App(c.name, app.name)] = times * app.replicas
			}
		}
	}
	for pods, replicas := range wanted {
		w.await(func() bool { return pods.Ready() >= replicas })
	}
}

// release gives a new version to some workloads, the same in all set-ups. The single replicas that cannot run twice take turns,
// so that each day some held pods can land on a node that only the peak needs.
func (w *week) release() {
	version := strconv.Itoa(w.day)
	for _, c := range w.clusters {
		draw := rand.New(rand.NewPCG(w.seed, uint64(w.day)))
		turn := w.day * w.rules.releaseFifths
		for _, app := range c.workloads {
			isReleased := draw.IntN(5) < w.rules.releaseFifths
			if app.isHeld() {
				turn++
				isReleased = turn%5 < w.rules.releaseFifths
			}
			if isReleased {
				w.versions[c.key(app)] = version
				w.patch(c.owner(app), `{"spec": {"template": {"metadata": {"annotations": {%q: %q}}}}}`, versionAnnotation, version)
			}
		}
	}
}

// setWindowEnd moves the two weekly windows of four hours, because a lab cannot move the clock. The next one ends after this time.
func (w *week) setWindowEnd(after time.Duration) {
	end := time.Now().UTC().Add(after)
	start := end.Add(-4 * time.Hour)
	var policies v1alpha1.RotationPolicyList
	kit.Must(w, w.Client.List(w.Context(), &policies))
	for _, policy := range policies.Items {
		w.patch(&policy, `{"spec": {"maintenanceWindows": [{"timezone": "UTC", "days": [%q, %q], "start": %q, "end": %q}]}}`,
			start.Format("Mon"), start.AddDate(0, 0, 3).Format("Mon"), start.Format("15:04"), end.Format("15:04"))
	}
}

// openWindow returns when tasuki has no more work. All nodes count as old when the first window opens.
func (w *week) openWindow() {
	w.isOpen = true
	if w.day == w.rules.windowNight {
		w.renewNodes()
	}
	w.scheduleBudgets(4 * time.Hour)
	w.setWindowEnd(4 * time.Hour)
	w.await(func() bool { return !w.hasOldGovernedNodes() && len(w.protectedNodes()) == 0 })
}

func (w *week) hasOldGovernedNodes() bool {
	for name, claim := range w.record.Claims {
		if w.old.Has(name) && slices.Contains(w.governedPools(), claim.Labels[karpv1.NodePoolLabelKey]) {
			return true
		}
	}
	return false
}

func (w *week) renewNodes() {
	w.old = sets.KeySet(w.record.Claims)
	w.changeTemplates(w.scheduledPools(), "renewed")
	for _, name := range w.governedPools() {
		w.User(w).Run("bin/tasuki rotate nodepool " + name)
	}
}

// protectedNodes leaves out those that stay protected in an open window, for the closed budget of a database.
func (w *week) protectedNodes() (names []string) {
	var nodes corev1.NodeList
	kit.Must(w, w.Client.List(w.Context(), &nodes))
	for _, n := range nodes.Items {
		if n.Annotations[record.AnnotationDoNotDisrupt] != "" && rotation.Purpose(n.Annotations[record.AnnotationKeptFor]) != rotation.ForDatabase {
			names = append(names, n.Name)
		}
	}
	return names
}

// closeWindow plays the last minutes of the window, in which the marks or the budgets come back, and a consolidation that has begun can end.
func (w *week) closeWindow() {
	const lastMinutes, validation = 9 * time.Minute, 15 * time.Second
	w.isOpen = false
	w.scheduleBudgets(0)
	w.setWindowEnd(lastMinutes)
	defer w.setWindowEnd(24 * time.Hour)
	time.Sleep(validation)
	w.Await(&w.record, lastMinutes-2*time.Minute, w.isSettled) // later gaps count as outside
}

// expireOldNodes does what Karpenter does at expireAfter: it deletes the NodeClaim. The nodes expire one after the other.
func (w *week) expireOldNodes() {
	for _, name := range sets.List(w.old) {
		claim := w.record.Claims[name]
		if claim == nil {
			continue
		}
		w.printf("NodeClaim %s expires", name)
		w.expired.Insert(name)
		kit.Must(w, client.IgnoreNotFound(w.Client.Delete(w.Context(), claim.DeepCopy())))
		w.await(func() bool { return w.record.Claims[name] == nil && w.isSettled() })
	}
}
