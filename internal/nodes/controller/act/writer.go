// Package act carries out the steps of a decision. Each write is conditional on the version that the decision was based on.
package act

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// These errors end a plan without a fault of the cluster. The next pass decides again.
var (
	ErrOutdated    = errors.New("refused")           // an object has changed since the decision, or is gone
	ErrTerminating = errors.New("not yet")           // a pod that must be gone is still terminating
	ErrNameTaken   = errors.New("the name is taken") // another pod has the name of the placeholder
	ErrPodRefused  = errors.New("refused for now")   // a write to a pod that is handed over; the other pods have got theirs
)

// StepTimeout is the longest time that one step may take.
const StepTimeout = 15 * time.Second

// Writer writes the plans of all loops.
type Writer struct {
	*loop.Env
	Pods *Pods

	CheckLease     func() error                     // returns an error once another replica may lead; nil without leader election
	BeforeHandOver func(node string, now time.Time) // is told first, because the answer to the write can be lost; may be nil
}

// ApplyPlan writes the steps in order and stops at the first one that fails (N-92). It calls announce after each write.
// When ctx ends, the step that has begun is still finished and announced.
func (w *Writer) ApplyPlan(ctx context.Context, plan []rotation.Step, announce func(rotation.Step)) error {
	newVersions := map[rotation.Object]string{} // of the objects that this plan has already changed
	forbidden := record.Reasons{}
	var mark *rotation.Step // that announces the evictions
	var refused error
	began := w.Now()
	for _, step := range plan {
		if mark = cmp.Or(step.Mark, mark); step.Act == rotation.ActMarkStep {
			mark = new(step)
		}
		isMove := step.Act == rotation.ActEvictPod && mark != nil // the next decision plans it again, unlike one that ends an attempt
		if isMove && w.Now().Sub(began) >= evictionRound {
			continue
		}
		planned := step.On
		if version, ok := newVersions[planned]; ok {
			step.On.Version = version
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if w.CheckLease != nil {
			if err := w.CheckLease(); err != nil {
				return err
			}
		}
		if step.Act == rotation.ActHandOverPod && w.BeforeHandOver != nil {
			w.BeforeHandOver(step.Facts.Node, w.Now())
		}
		version, err := w.WriteStep(ctx, step)
		if errors.Is(err, errTooMany) {
			step = withSinglePlaceholder(step, err)
			version, err = w.WriteStep(ctx, step)
		}
		if err != nil && step.Act == rotation.ActEvictPod && !apierrors.IsNotFound(err) {
			log.FromContext(ctx).Info("eviction refused", "nodeclaim", step.Facts.NodeClaim, "pod", step.On.Name, "because", err.Error())
			if mark != nil && (isFinalRefusal(err) || step.IsLastTry) {
				forbidden[step.On.Name] = err.Error()
			} else if step.Mark != nil {
				refused = errors.Join(ErrPodRefused, err)
			}
			continue
		}
		if step.Owners != nil && cluster.IsRefusal(err) && !apierrors.IsNotFound(err) {
			log.FromContext(ctx).Info("change of owner refused", "nodeclaim", step.Facts.NodeClaim, "write", step.String(), "because", err.Error())
			refused = errors.Join(ErrPodRefused, err)
			continue
		}
		if err != nil && (step.Optional || step.UnlessDenied && cluster.IsDenial(err)) {
			log.FromContext(ctx).V(1).Info("optional write left out", "write", step.String(), "because", err.Error())
			continue
		}
		if err != nil {
			return fmt.Errorf("%s %s %s: %w", step.Act, step.On.Kind, step.On.Name, classifyError(step, err))
		}
		newVersions[planned] = version
		announce(step)
	}
	if len(forbidden) == 0 {
		return refused
	}
	write := rotation.RecordForbidden(*mark, forbidden)
	write.On.Version = cmp.Or(newVersions[mark.On], mark.On.Version)
	return w.ApplyPlan(ctx, []rotation.Step{write}, announce)
}

// classifyError marks the errors that end a plan without a fault. If a placeholder cannot be created because something is
// not found, its namespace is missing, and deciding again does not help.
func classifyError(step rotation.Step, err error) error {
	creates := step.Act == rotation.ActCreatePlaceholder || step.Act == rotation.ActPullImage
	switch {
	case creates && apierrors.IsAlreadyExists(err):
		return errors.Join(ErrNameTaken, err)
	case apierrors.IsConflict(err), apierrors.IsNotFound(err) && !creates:
		return errors.Join(ErrOutdated, err)
	case step.Act == rotation.ActPullImage && IsQuotaFull(err): // the pods before it have filled the quota since the dry run
		return errors.Join(ErrOutdated, err)
	}
	return err
}

// WriteStep writes one step and returns the new resourceVersion of the object, "" if it was deleted.
func (w *Writer) WriteStep(ctx context.Context, step rotation.Step) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), StepTimeout)
	defer cancel()
	switch step.Act {
	case rotation.ActCreatePlaceholder:
		return "", w.Pods.createPlaceholders(ctx, step)
	case rotation.ActPullImage:
		_, err := w.Pods.createPod(ctx, func() *corev1.Pod { return w.Pods.PullPod(step) })
		return "", err
	case rotation.ActDeletePlaceholder, rotation.ActFreeSlot:
		return "", w.Pods.deletePlaceholders(ctx, append([]rotation.Object{step.On}, step.Further...))
	case rotation.ActHandOverPod:
		err := cluster.ChangeOwner(ctx, w.Live, w.Client, step)
		if cluster.IsRefusal(err) {
			w.DryRuns.Learn(ctx, step, err, w.Now())
		}
		return "", err
	case rotation.ActGiveBackPod:
		return "", cluster.ChangeOwner(ctx, w.Live, w.Client, step)
	case rotation.ActEvictPod, rotation.ActDeleteOwnPod:
		if step.Act == rotation.ActEvictPod && !step.Override.Applies() {
			return "", EvictPod(ctx, w.Client, step)
		}
		return "", w.Client.Delete(ctx, cluster.PodNamed(step.On), client.Preconditions{UID: (*types.UID)(&step.On.UID)})
	case rotation.ActDeleteNodeClaim, rotation.ActDeleteSurge:
		for _, node := range step.Empty {
			if err := w.refuseIfOccupied(ctx, node); err != nil {
				return "", err
			}
		}
		return "", w.Client.Delete(ctx, loop.ObjectRef(step.On), client.Preconditions{
			UID: (*types.UID)(&step.On.UID), ResourceVersion: &step.On.Version,
		})
	}
	return PatchObject(ctx, w.Client, step)
}

// PatchObject writes the annotations, labels, taints and the cordon of a step. The uid and resourceVersion in the patch make the API
// server refuse it for any other version of the object.
func PatchObject(ctx context.Context, to client.Writer, step rotation.Step) (newVersion string, err error) {
	annotations := map[string]any{}
	for k, v := range step.Set {
		annotations[k] = v
	}
	for _, k := range step.Clear {
		annotations[k] = nil
	}
	metadata, spec := map[string]any{"uid": step.On.UID, "resourceVersion": step.On.Version, "annotations": annotations}, map[string]any{}
	if step.Unschedulable != nil {
		spec["unschedulable"] = *step.Unschedulable
	}
	if step.Taints != nil {
		spec["taints"] = *step.Taints
	}
	labels := map[string]any{}
	for k, v := range step.Labels {
		if labels[k], metadata["labels"] = v, labels; v == "" {
			labels[k] = nil
		}
	}
	patch := map[string]any{"metadata": metadata}
	if len(spec) > 0 {
		patch["spec"] = spec
	}
	body, err := json.Marshal(patch)
	if err != nil {
		return "", err
	}
	o := loop.ObjectRef(step.On)
	err = to.Patch(ctx, o, client.RawPatch(types.MergePatchType, body))
	return o.ResourceVersion, err
}

// refuseIfOccupied returns ErrOutdated if a pod has moved onto the node since the decision.
func (w *Writer) refuseIfOccupied(ctx context.Context, node string) error {
	onNode, err := cluster.ListPodsOnNode(ctx, w.Live, node)
	if err != nil {
		return err
	}
	for _, p := range onNode {
		if pods.OccupiesNode(p) {
			return fmt.Errorf("%w: node %s runs %s/%s by now", ErrOutdated, node, p.Namespace, p.Name)
		}
	}
	return nil
}
