//go:build linux

package compat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// phase is a point of a rotation at which the controller is upgraded.
type phase struct {
	surge     string // fields of the policy
	group     int    // how many nodes are replaced, if more than one
	needs     string // a word in the CRD of the releases that have this phase
	withheld  reaction
	reachedBy string // an annotation that tasuki writes in this phase
	rollsBack bool
	crowded   bool // the first placeholder runs on a node that has no room for the pod

	replicas     int  // on each old node, if more than one
	hasNext      bool // one more node is due, and the cooldown keeps it
	afterSuccess bool // nothing is withheld from the first rotation
}

func (p phase) isPaced() bool { return strings.Contains(p.surge, "pacedDrain") }

// surgeSettings returns the field surge of the policy. It switches off the moves that the phase does not name, because unset means on.
func (p phase) surgeSettings() string {
	var settings []string
	for _, name := range []string{"pacedDrain", "restartSingleReplicas"} {
		if !strings.Contains(p.surge, name) {
			settings = append(settings, name+": {enabled: false}")
		}
	}
	return strings.Join(append(settings, p.surge), ", ")
}

var phases = map[string]phase{
	"surge":            {withheld: runPlaceholder, reachedBy: "started-at"},
	"drain":            {withheld: drainNode, reachedBy: "draining-at"},
	"rollback":         {withheld: runPlaceholder, reachedBy: "rollback-at", surge: "readyTimeout: 20s", rollsBack: true},
	"restart":          {withheld: rollOutDeployment, reachedBy: "restarted-at", surge: "restartSingleReplicas: {enabled: true}", needs: "restartSingleReplicas:"},
	"hooks":            {withheld: removeHook, reachedBy: "leaving-at", needs: "preDrainTimeout:"},
	"verify":           {withheld: makePodsReady, reachedBy: "drained-at", needs: "verify:"},
	"waiting-for-pods": {withheld: endJob, reachedBy: "waits-for-pods", surge: "waitForPods: {enabled: true}", needs: "waitForPods:"},
	"group-surge":      {withheld: runPlaceholder, reachedBy: "active-rotation-2", surge: "maxUnavailable: 2", group: 2, needs: "percentage"},
	"group-drain":      {withheld: drainNode, reachedBy: "draining-at-2", surge: "maxUnavailable: 2", group: 2, needs: "percentage"},

	"waiting-for-budget": {withheld: openBudget, reachedBy: "budget-wait-at", surge: "waitForPods: {enabled: true}", needs: "prePull:"},
	"empty-node":         {withheld: runPlaceholder, reachedBy: "needs-empty-node", crowded: true, needs: "prePull:"},
	"ended":              {reachedBy: "last-workloads", needs: "prePull:"},

	"placeholders": {withheld: runPlaceholder, reachedBy: "stands-for", replicas: 3, needs: "pacedDrain:"},
	"pace":         {withheld: makePodsReady, reachedBy: "evicted", surge: "pacedDrain: {enabled: true}", replicas: 3, hasNext: true, needs: "pacedDrain:"},
	"group-pace": {
		withheld: makePodsReady, reachedBy: "paced-at-2", surge: "pacedDrain: {enabled: true}, maxUnavailable: 2, cooldownAfter: 0s",
		group: 3, afterSuccess: true, needs: "pacedDrain:",
	},

	"only-jobs": {withheld: finishAwaitedJob, reachedBy: "only-jobs-until", needs: "finishJobs:"},
}

// poolOf returns the pool of the fixture testdata/RELEASE/rotation/PHASE.json.
func poolOf(t *testing.T, fixture string) pool {
	release, name := strings.Split(fixture, "/")[1], strings.TrimSuffix(filepath.Base(fixture), ".json")
	return pool{sharedCluster(t), phases[name], name + "-" + release}
}

// The controller of a release was stopped in each phase of a rotation. The current controller waits for the same thing, and then ends
// the same attempt.
func TestStoredRotations(t *testing.T) {
	if release, fixtures, ok := releaseToRecord(); ok {
		recordRotations(t, release, fixtures)
		return
	}
	t.Parallel()
	v, c := current(t), sharedCluster(t)
	c.install(t, v)
	// One release after the other: pools take turns to drain (N-39), and a long line of them keeps the API server busy.
	forEachFixture(t, "rotation", func(t *testing.T, dir string) { c.continueRotations(t, v, filepath.Dir(dir)) })
}

func (c *cluster) continueRotations(t *testing.T, v version, release string) {
	for _, o := range c.readPools(t, client.HasLabels{"pool"}) { // of the release before
		c.remove(t, o)
	}
	stored, shift := map[string]objects{}, newTimeShift(t, filepath.Join(release, "rotation"))
	for _, fixture := range findFiles(t, release, "rotation/*.json") {
		stored[fixture] = loadObjects(t, fixture, shift)
		for _, o := range stored[fixture] {
			if o.GetKind() == "RotationPolicy" { // a rollback has to go on because of its annotations, not because of the time
				must(t, unstructured.SetNestedField(o.Object, "15m", "spec", "surge", "readyTimeout"))
			}
			if isStartingPlaceholder(o) && !poolOf(t, fixture).rollsBack { // after a minute it is replaced (N-48), and a busy machine needs that long here
				o.SetCreationTimestamp(metav1.NewTime(time.Now().Add(5 * time.Minute)))
			}
			c.put(t, o)
		}
	}
	status := c.readStatus(t, v)
	for _, was := range readJSON[[]poolStatus](t, filepath.Join(release, "rotation-status.json")) {
		if was.NodePool == "restart-264b255" { // that status said "drain" while its controller still waited for the restart
			was.Rotation.Phase = "surge"
		}
		if diff := cmp.Diff(was, status[was.NodePool], cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("tasuki status (-release +now):\n%s", diff)
		}
	}
	recorded := c.restoreHistory(t, release, shift)
	must(t, compareJSON("tasuki history: $", recorded, c.readHistory(t, v, recorded)))

	metrics := c.startController(t, v)
	for fixture := range stored {
		p := poolOf(t, fixture)
		// The controller has decided about this pool, and then it has made its writes.
		eventually(t, func() error { return checkPage(metrics, `noderotation_in_progress{nodepool="`+p.name+`"}`) })
		eventually(t, func() error { return checkPage(metrics, `controller_runtime_active_workers{controller="rotation"} 0`) })
		if !p.rollsBack {
			must(t, checkUndisturbed(stored[fixture], p.read(t)))
			continue
		}
		eventually(t, func() error {
			all, old := p.read(t), p.oldNodes()[0]
			if all.find("NodeClaim", old+"-new").GetDeletionTimestamp() == nil || annotation(all.find("Node", old), "cordoned") != "" {
				return errors.New("the rollback does not delete the new node and uncordon the old one")
			}
			return nil
		})
	}
	// maxWait counts from the last pool that has ended.
	for len(stored) > 0 {
		waiting := len(stored)
		eventually(t, func() (err error) {
			all := c.readPools(t, client.HasLabels{"pool"})
			for _, fixture := range slices.Sorted(maps.Keys(stored)) {
				p := poolOf(t, fixture)
				if unfinished := p.checkEnd(p.react(t, all, withholdNothing)); unfinished != nil {
					err = errors.Join(err, fmt.Errorf("%s: %w", fixture, unfinished))
				} else {
					delete(stored, fixture)
				}
			}
			if len(stored) < waiting {
				return nil
			}
			return err
		})
	}
	eventually(t, func() error { return checkContinued(recorded, c.readHistory(t, v, recorded)) })
}

// isStartingPlaceholder reports whether a placeholder without recorded settings waits for its kubelet.
func isStartingPlaceholder(o *object) bool {
	isStarting := textAt(o, "spec", "nodeName") != "" && textAt(o, "status", "phase") == "Pending"
	return isStarting && annotation(o, "surge-for") != "" && annotation(o, "settings") == ""
}

// checkUndisturbed returns an error if an object was deleted, replaced or restarted, or if one of its annotations has changed.
func checkUndisturbed(before, after objects) (err error) {
	for _, was := range before {
		name, now := was.GetKind()+" "+was.GetName(), after.find(was.GetKind(), was.GetName())
		if now == nil || now.GetUID() != was.GetUID() || now.GetGeneration() != was.GetGeneration() || !now.GetDeletionTimestamp().Equal(was.GetDeletionTimestamp()) {
			err = errors.Join(err, fmt.Errorf("%s was deleted, or its spec has changed", name))
			continue
		}
		for key, value := range was.GetAnnotations() {
			if got := now.GetAnnotations()[key]; got != value {
				err = errors.Join(err, fmt.Errorf("%s: %s is %q, was %q", name, key, got, value))
			}
		}
	}
	return err
}

// leftover matches the annotations that must not outlast an attempt.
var leftover = regexp.MustCompile(`/(active-rotation|drain(ing|ed)-at|surge-(for|wait|path)|workloads|not-recovered|do-not-disrupt|cordoned|leaving-at|waits-for-pods|rollback-at|paced-at|evicted|avoided-for)`)

// checkEnd returns an error unless the rotation has ended as it should, every pod runs, and no mark is left.
func (p pool) checkEnd(all objects) error {
	outcome, otherOutcome, suffix := "last-rotation-at", "last-failure-at", "-new"
	// A rollback of 87add9e does not count as a failure, so a second attempt follows at once. See docs/upgrading.md.
	fails := p.rollsBack && !strings.HasSuffix(p.name, "87add9e")
	if fails {
		outcome, otherOutcome, suffix = otherOutcome, outcome, ""
	}
	if pool := all.find("NodePool", p.name); annotation(pool, outcome) == "" || annotation(pool, otherOutcome) != "" {
		return fmt.Errorf("the NodePool has %v, want %s and no %s", pool.GetAnnotations(), outcome, otherOutcome)
	}
	if got, want := annotation(all.find("NodePool", p.name), "paced-successes"), fmt.Sprint(len(p.oldNodes())); p.isPaced() && got != want {
		return fmt.Errorf("the NodePool has paced-successes %q, want %s", got, want)
	}
	got, want := map[string]bool{}, map[string]bool{"NodeClaim " + p.name + "-young": true}
	if p.hasNext {
		want["NodeClaim "+p.name+"-next"] = true
	}
	for _, old := range p.oldNodes() {
		want["NodeClaim "+old+suffix] = true
		for _, pod := range p.podsOn(old + suffix) {
			want["Running pod "+pod] = true
		}
		if retries := annotation(all.find("NodeClaim", old), "retry-count"); fails && retries != "1" {
			return fmt.Errorf("%s has retry-count %q, want 1", old, retries)
		}
	}
	for _, o := range all {
		if o.GetKind() == "Node" && o.GetName() == p.name+"-next" && annotation(o, "avoided-for") == "NodePool/"+p.name {
			continue // it is still due, and keeps that mark until the window closes
		}
		marks := o.GetAnnotations()
		if p.hasNext && annotation(o, "kept-for") == "pods" { // the new node stays protected while the next one waits
			maps.DeleteFunc(marks, func(key, _ string) bool { return strings.Contains(key, "/do-not-disrupt") })
		}
		cordoned, _, _ := unstructured.NestedBool(o.Object, "spec", "unschedulable")
		if cordoned || o.GetDeletionTimestamp() != nil || slices.ContainsFunc(slices.Collect(maps.Keys(marks)), leftover.MatchString) {
			return fmt.Errorf("%s %s is cordoned, being deleted or still marked: %v", o.GetKind(), o.GetName(), o.GetAnnotations())
		}
		if taints, _, _ := unstructured.NestedSlice(o.Object, "spec", "taints"); len(taints) > 0 || o.GetLabels()["noderotation.io/due"] != "" {
			return fmt.Errorf("%s %s is still marked as due: taints %v, labels %v", o.GetKind(), o.GetName(), taints, o.GetLabels())
		}
		switch o.GetKind() {
		case "NodeClaim":
			got["NodeClaim "+o.GetName()] = true
		case "Pod":
			got[textAt(o, "status", "phase")+" pod "+o.GetName()] = true
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		return fmt.Errorf("nodes and pods (-want +got):\n%s", diff)
	}
	return nil
}

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// loadObjects reads a fixture as if it had just been written: all its times move by the same amount.
func loadObjects(t *testing.T, fixture string, shift timeShift) (all objects) {
	must(t, json.Unmarshal(shift(readFile(t, fixture)), &all))
	return all
}

// timeShift moves each time in a text. All files of a release need the same one, or the history would not match the pods.
type timeShift func([]byte) []byte

// newTimeShift returns a shift by the age of the rotations in a directory.
func newTimeShift(t *testing.T, dir string) timeShift {
	parse := func(text string) time.Time {
		at, err := time.Parse(time.RFC3339, text)
		must(t, err)
		return at
	}
	age := time.Since(parse(strings.TrimSpace(string(readFile(t, dir, "recorded-at"))))).Truncate(time.Second)
	return func(text []byte) []byte {
		return timestamp.ReplaceAllFunc(text, func(at []byte) []byte { return parse(string(at)).Add(age).AppendFormat(nil, time.RFC3339) })
	}
}

// checkPaceRests returns an error until each paced drain waits for a successor. In the middle of a step, the next controller would rightly evict a pod.
func (p pool) checkPaceRests(all objects) error {
	for _, node := range p.oldNodes() {
		isSuccessor := func(o *object) bool {
			return o.GetKind() == "Pod" && deploymentOf(o) == node && textAt(o, "status", "phase") == "Pending"
		}
		if p.isPaced() && all.find("NodeClaim", node) != nil && !slices.ContainsFunc(all, isSuccessor) {
			return fmt.Errorf("the paced drain of %s waits for no pod yet", node)
		}
	}
	return nil
}

func recordRotations(t *testing.T, release version, fixtures string) {
	c := sharedCluster(t)
	c.install(t, release)
	must(t, c.lab.Apply(t.Context(), readFile(t, "testdata/hold-rollback.yaml")))
	crd := readFile(t, release.source, "charts/tasuki/crds/noderotation.io_rotationpolicies.yaml")
	pools := map[string]pool{}
	for name, phase := range phases {
		if fixture := filepath.Join(fixtures, "rotation", name+".json"); bytes.Contains(crd, []byte(phase.needs)) {
			pools[fixture] = poolOf(t, fixture)
			pools[fixture].create(t)
		}
	}
	c.startController(t, release)
	eventually(t, func() (err error) {
		all := c.readPools(t, client.HasLabels{"pool"})
		for _, p := range pools {
			own := p.react(t, all, p.withheld)
			if !slices.ContainsFunc(own, func(o *object) bool { return annotation(o, p.reachedBy) != "" }) {
				err = errors.Join(err, fmt.Errorf("no object of %s has the annotation %s", p.name, p.reachedBy))
			}
			err = errors.Join(err, p.checkPaceRests(own))
		}
		return err
	})
	status := c.readStatus(t, release)
	var statuses []poolStatus
	for _, fixture := range slices.Sorted(maps.Keys(pools)) {
		writeJSON(t, pools[fixture].read(t), fixture)
		statuses = append(statuses, status[pools[fixture].name])
	}
	writeJSON(t, statuses, fixtures, "rotation-status.json")
	if strings.Contains(release.mustRun(t, "tasuki --help"), "\n  history ") {
		recordHistory(t, release, pools[filepath.Join(fixtures, "rotation", "ended.json")], filepath.Join(fixtures, "history"))
	}
	writeFile(t, []byte(time.Now().UTC().Format(time.RFC3339)+"\n"), fixtures, "rotation", "recorded-at")
}
