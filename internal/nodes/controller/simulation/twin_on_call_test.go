package simulation

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// This file plays the person who has repaired a fault. They act only if tasuki status needs a person, and run only what its screen prints.

// readingTime is how long a person needs to run tasuki status, and what it prints.
const readingTime = time.Minute

// causesOnScreen is how many remedies the screen shows. Problems with the same reason and remedy share one.
const causesOnScreen = 6

var (
	cordonCommand    = regexp.MustCompile(`kubectl cordon ([\w -]+)`)
	deletePodCommand = regexp.MustCompile(`kubectl -n default delete pod ([\w-]+)`)
)

type weekOnCall struct {
	hasRepaired bool
	isReading   bool
	lastRead    time.Time
}

// callPerson lets the person look after each change, while pods fail on a bad image or tasuki has frozen the pool.
func (w *week) callPerson() {
	if !w.isInstalled || !w.hasRepaired || w.isReading || w.lastWrite.Before(w.lastRead) {
		return
	}
	if w.isPoolBroken() || len(w.podsDownFor(badImage))+len(w.frozenPools()) == 0 {
		return
	}
	w.isReading = true
	w.after(readingTime, func() {
		w.isReading = false
		w.lastRead = w.api.now
		w.followStatus()
	})
}

func (w *week) isPoolBroken() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(w.faults)), w.stopsPool)
}

func (w *week) frozenPools() (names []string) {
	for _, name := range w.history.pools() {
		if annotation(w.pool(name), record.AnnotationNotRecovered) != "" {
			names = append(names, name)
		}
	}
	return names
}

func (w *week) followStatus() {
	if w.isPoolBroken() {
		return
	}
	screen := w.remediesOnScreen()
	isRecovering := func(p *corev1.Pod) bool { return !pods.IsReady(p) && !w.isDownForGood(p) }
	isAllWell := len(w.podsWhere(isRecovering)) == 0
	for _, command := range cordonCommand.FindAllStringSubmatch(screen, -1) {
		for _, node := range strings.Fields(command[1]) {
			w.cordonByHand(node)
		}
	}
	for _, command := range deletePodCommand.FindAllStringSubmatch(screen, -1) {
		if p := w.api.get(simPods, command[1]); p != nil {
			w.api.end("person", simPods, p)
		}
	}
	for _, pool := range w.frozenPools() {
		if isAllWell && strings.Contains(screen, "tasuki unfreeze "+pool) {
			w.logf("the person unfreezes %s", pool)
			w.unfreeze(pool)
		}
	}
}

// isDownForGood reports whether the person knows that a pod will not get ready.
func (w *week) isDownForGood(p *corev1.Pod) bool {
	app := w.workloadOf(p)
	return w.blocked[p.UID] || app.isBroken || p.Name == app.brokenMember || w.failsFor[p.UID] == crashingReplica
}

func (w *week) remediesOnScreen() string {
	problems := w.status().InOrderOfRepair()
	var causes []string
	for _, problem := range problems {
		cause := string(problem.Cause) + ": " + problem.Remedy
		if !slices.Contains(causes, cause) {
			causes = append(causes, cause)
		}
	}
	if *twinStory {
		w.logf("the status needs a person for %v", problems)
	}
	return strings.Join(causes[:min(len(causes), causesOnScreen)], "\n")
}

// status returns the problems of all pools.
func (w *week) status() (all explain.Assessment) {
	inspector := report.Inspector{Client: w.weekClient(), Now: func() time.Time { return w.api.now }, LookAhead: true}
	rows, err := inspector.Overviews(w.t.Context(), nil)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, row := range asPrinted(w.t, rows) {
		all = explain.Assess(all.Problems, row.Problems)
	}
	return all
}

// cordonByHand also adds the taint with which Kubernetes answers a cordon.
func (w *week) cordonByHand(node string) {
	w.editNode("person", node, func(n *corev1.Node) {
		if !w.cordoned[node] {
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule, TimeAdded: &metav1.Time{Time: w.api.now}})
		}
		n.Spec.Unschedulable = true
	})
	w.cordoned[node] = true
}
