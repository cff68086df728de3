package simulation

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// This file draws the faults after which a database would not return with its data (N-516 to N-518).

var evidenceHistories = flag.Int("twin.evidence", 20, "how many `histories` TestDataSurvivesDrawnWeeks draws")

const (
	// deletedClaim lasts until somebody has saved the data, or the pod has ended.
	deletedClaim weekFault = "a deleted claim"

	// In each of these, the operator creates no pod.
	operatorDown    weekFault = "an operator without a ready pod"
	operatorStopped weekFault = "Clusters that are not Ready"
	operatorSilent  weekFault = "an operator that only looks well"
)

var operatorFaults = []weekFault{operatorDown, operatorStopped, operatorSilent}

// lawOfData says that tasuki loses no data that Karpenter alone keeps.
const lawOfData weekLaw = "kept data"

// diskTraits are those of a single replica with data.
type diskTraits struct {
	hasDisk      bool
	isOfOperator bool // it is the only instance of a Cluster of CloudNativePG

	claimDeletedAt time.Time // zero while the claim is sound
	erasure        string    // how the data was lost, or ""
	isErasureOurs  bool
}

func diskOf(app string) string { return app + "-disk" }

func (t diskTraits) addDiskTo(p *corev1.Pod) {
	if t.hasDisk {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: diskOf(p.Labels["app"])}
		p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: "disk", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}})
	}
	if t.isOfOperator {
		p.OwnerReferences[0].APIVersion, p.OwnerReferences[0].Kind = "postgresql.cnpg.io/v1", "Cluster"
		p.Labels["cnpg.io/instanceRole"] = "primary"
	}
}

// drawHistoryWithDisks adds to drawHistoryWithDatabases from a source of its own. A quarter of the histories get no further fault.
func drawHistoryWithDisks(number uint64) *weekHistory {
	h := drawHistoryWithDatabases(number)
	r := rand.New(rand.NewPCG(number, 516))
	var withDisk []int
	hasOperator := false
	for i := range h.workloads {
		app := &h.workloads[i]
		if app.isHeld && app.volumeOn == "" {
			app.hasDisk = true
			app.isOfOperator = app.isLone && app.backup.from.IsZero() && r.IntN(2) == 0
			withDisk, hasOperator = append(withDisk, i), hasOperator || app.isOfOperator
		}
	}
	if len(withDisk) == 0 || r.IntN(4) == 0 {
		return h
	}
	f := timed[weekFault]{what: deletedClaim, at: h.drawMoment(r), lasts: oneOf(r, 25*time.Minute, 8*time.Hour, 30*time.Hour, weekLength), target: oneOf(r, withDisk...)}
	if hasOperator && r.IntN(3) > 0 {
		f.what = oneOf(r, operatorFaults...)
	}
	h.faults = append(h.faults, f)
	return h
}

func TestDataSurvivesDrawnWeeks(t *testing.T) {
	tier.Declare(t, tier.CI)
	var erased, erasedInTwins, deletions, expired, expiredInTwins int
	for n := range uint64(*evidenceHistories) {
		t.Run(fmt.Sprint(*twinSeed+n), func(t *testing.T) {
			w, twin := judgeHistory(t, drawHistoryWithDisks(*twinSeed+n))
			erased, erasedInTwins = erased+w.erasedDisks(), erasedInTwins+twin.erasedDisks()
			expired, expiredInTwins = expired+len(w.expired), expiredInTwins+len(twin.expired)
			deletions += len(w.deleted)
		})
	}
	t.Logf("with tasuki: %d erased disks, %d deletions, %d expired nodes; in the twins: %d erased disks, %d expired nodes", erased, deletions, expired, erasedInTwins, expiredInTwins)
	if *evidenceHistories >= 20 && (deletions == 0 || erasedInTwins == 0 || erased > erasedInTwins) {
		t.Error("want deletions, and twins that erase at least one disk, and no fewer than tasuki")
	}
}

func (w *week) erasedDisks() (n int) {
	for _, app := range w.workloads {
		if app.erasure != "" {
			n++
		}
	}
	return n
}

// setClaim deletes the claim of a workload, or gives it a sound one. Kubernetes erases a claim without a pod at once, with and without tasuki.
func (w *week) setClaim(app *judgedWorkload, isDeleted bool) {
	app.claimDeletedAt = time.Time{}
	if isDeleted && slices.ContainsFunc(w.podsOf(app), func(p *corev1.Pod) bool { return p.Spec.NodeName != "" }) {
		app.claimDeletedAt = w.api.now
	}
}

// noteErasure sees each pod that has ended. Its owner then starts it on an empty disk.
func (w *week) noteErasure(p *corev1.Pod, by string) {
	app, node := w.workloadOf(p), p.Spec.NodeName
	if app.claimDeletedAt.IsZero() {
		return
	}
	// Nobody can take back a drain that Karpenter has begun, or keep a node beyond its expiry or a spot notice.
	deleted, isDeleted := w.deletions[node]
	began := w.drainBegan[node]
	hadBegun := !began.IsZero() && began.Before(app.claimDeletedAt)
	isForced := isDeleted && (w.endings[node].lost || deleted.by == "cloud")
	app.isErasureOurs = by == "drain" && !hadBegun && !isForced
	app.erasure = fmt.Sprintf("the %s has ended %s on %s at %s", by, p.Name, node, w.api.now.Format("Mon 02 15:04:05"))
	app.claimDeletedAt = time.Time{}
	w.logf("the data of %s is erased", app.name)
}

// judgeData compares each disk with itself in the twin.
func (w *week) judgeData(twin *week) {
	for i, app := range w.workloads {
		switch {
		case app.erasure == "", twin.workloads[i].erasure != "":
		case app.isErasureOurs:
			w.breaks(lawOfData, "%s has lost its data, because %s", app.name, app.erasure)
		default:
			w.t.Logf("by chance, only the twin has kept the data of %s: %s", app.name, app.erasure)
		}
	}
}

// faultOfOperator returns why the operator of a workload creates no pod now, or "".
func (w *week) faultOfOperator(app *judgedWorkload) weekFault {
	for _, fault := range operatorFaults {
		if app.isOfOperator && w.faults[fault] {
			return fault
		}
	}
	return ""
}

// createUnlessOperatorFails creates the next pod of a workload. A pod that stays missing shows even a silent fault.
func (w *week) createUnlessOperatorFails(app *judgedWorkload) {
	if fault := w.faultOfOperator(app); fault != "" {
		w.show(fault)
		return
	}
	w.noteSuccessor(app, w.createPod(app, "", false))
}

// showsNoReturn reports whether the objects of a workload say that its pod would not return with its data.
func (w *week) showsNoReturn(app *judgedWorkload) bool {
	fault := w.faultOfOperator(app)
	return !app.claimDeletedAt.IsZero() || fault == operatorDown || fault == operatorStopped
}

// timesWithoutEvidence returns when one of these faults has kept a workload on its node.
func (w *week) timesWithoutEvidence(app *judgedWorkload) (all []span) {
	for _, f := range w.history.faults {
		hitsClaim := f.what == deletedClaim && w.workloads[f.target%len(w.workloads)] == app
		if hitsClaim || (app.isOfOperator && slices.Contains(operatorFaults, f.what)) {
			all = append(all, span{f.at, f.at.Add(f.lasts)})
		}
	}
	return all
}

// addDisks adds the claims and the volumes of these workloads to a list, and the pod of their operator.
func (w *week) addDisks(into client.ObjectList, asked *client.ListOptions) {
	for _, app := range w.workloads {
		if !app.hasDisk {
			continue
		}
		name := metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: diskOf(app.name)}
		switch all := into.(type) {
		case *corev1.PersistentVolumeClaimList:
			if !app.claimDeletedAt.IsZero() {
				name.DeletionTimestamp = new(metav1.NewTime(app.claimDeletedAt))
			}
			all.Items = append(all.Items, corev1.PersistentVolumeClaim{ObjectMeta: name, Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound}})
		case *corev1.PersistentVolumeList:
			all.Items = append(all.Items, corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: name.Name}, Spec: corev1.PersistentVolumeSpec{
				ClaimRef: &corev1.ObjectReference{Namespace: name.Namespace, Name: name.Name}, AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			}})
		}
	}
	all, isPods := into.(*corev1.PodList)
	hasOperator := slices.ContainsFunc(w.workloads, func(app *judgedWorkload) bool { return app.isOfOperator })
	if !isPods || !hasOperator || w.faults[operatorDown] || asked.Namespace != "" || asked.FieldSelector != nil {
		return
	}
	operator := looptest.Pod("operator", "system", "0")
	operator.Namespace, operator.OwnerReferences = "cnpg-system", nil
	operator.Labels = map[string]string{"app.kubernetes.io/name": "cloudnative-pg"}
	operator.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	if asked.LabelSelector == nil || asked.LabelSelector.Matches(labels.Set(operator.Labels)) {
		all.Items = append(all.Items, *operator)
	}
}

// getCluster reports whether a workload has such a Cluster.
func (w *week) getCluster(name string, into *unstructured.Unstructured) bool {
	exists := slices.ContainsFunc(w.workloads, func(app *judgedWorkload) bool { return app.name == name && app.isOfOperator })
	if !exists || into.GetKind() != "Cluster" {
		return false
	}
	ready := map[string]any{"type": "Ready", "status": "True"}
	if w.faults[operatorStopped] {
		ready["status"], ready["lastTransitionTime"] = "False", w.history.beginOf(operatorStopped).Format(time.RFC3339)
	}
	into.SetName(name)
	into.Object["spec"] = map[string]any{"instances": int64(1)}
	into.Object["status"] = map[string]any{"conditions": []any{ready}}
	return true
}

// Get answers for the subresource scale, which no owner of a simulation has.
func (evictions) Get(_ context.Context, of, _ client.Object, _ ...client.SubResourceGetOption) error {
	return apierrors.NewNotFound(corev1.Resource("scale"), of.GetName())
}
