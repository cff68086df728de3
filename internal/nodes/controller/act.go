package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpapis "sigs.k8s.io/karpenter/pkg/apis"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// These errors end a plan without a fault of the cluster. The next pass decides again.
var (
	errOutdated    = errors.New("refused")           // an object has changed since the decision, or is gone
	errTerminating = errors.New("not yet")           // a pod that must be gone is still terminating
	errNameTaken   = errors.New("the name is taken") // another pod has the name of the placeholder
	errPodRefused  = errors.New("refused for now")   // a write to a pod that is handed over; the other pods have got theirs
)

// stepTimeout is the longest time that one step may take.
const stepTimeout = 15 * time.Second

// applyPlan writes the steps in order and stops at the first one that fails (N-92). It calls announce after each write.
// When ctx ends, the step that has begun is still finished and announced.
func (r *PoolReconciler) applyPlan(ctx context.Context, plan []rotation.Step, announce func(rotation.Step)) error {
	newVersions := map[rotation.Object]string{} // of the objects that this plan has already changed
	forbidden := record.Reasons{}
	var mark *rotation.Step // that announces the evictions
	var refused error
	began := r.Now()
	for _, step := range plan {
		if mark = cmp.Or(step.Mark, mark); step.Act == rotation.ActMarkStep {
			mark = new(step)
		}
		isMove := step.Act == rotation.ActEvictPod && mark != nil // the next decision plans it again, unlike one that ends an attempt
		if isMove && r.Now().Sub(began) >= evictionRound {
			continue
		}
		planned := step.On
		if version, ok := newVersions[planned]; ok {
			step.On.Version = version
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if r.checkLease != nil {
			if err := r.checkLease(); err != nil {
				return err
			}
		}
		if step.Act == rotation.ActHandOverPod {
			r.strays.note(step.Facts.Node, r.Now())
		}
		version, err := r.writeStep(ctx, step)
		if errors.Is(err, errTooMany) {
			step = withSinglePlaceholder(step, err)
			version, err = r.writeStep(ctx, step)
		}
		if err != nil && step.Act == rotation.ActEvictPod && !apierrors.IsNotFound(err) {
			log.FromContext(ctx).Info("eviction refused", "nodeclaim", step.Facts.NodeClaim, "pod", step.On.Name, "because", err.Error())
			if mark != nil && (isFinalRefusal(err) || step.IsLastTry) {
				forbidden[step.On.Name] = err.Error()
			} else if step.Mark != nil {
				refused = errors.Join(errPodRefused, err)
			}
			continue
		}
		if step.Owners != nil && cluster.IsRefusal(err) && !apierrors.IsNotFound(err) {
			log.FromContext(ctx).Info("change of owner refused", "nodeclaim", step.Facts.NodeClaim, "write", step.String(), "because", err.Error())
			refused = errors.Join(errPodRefused, err)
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
	return r.applyPlan(ctx, []rotation.Step{write}, announce)
}

// classifyError marks the errors that end a plan without a fault. If a placeholder cannot be created because something is
// not found, its namespace is missing, and deciding again does not help.
func classifyError(step rotation.Step, err error) error {
	creates := step.Act == rotation.ActCreatePlaceholder || step.Act == rotation.ActPullImage
	switch {
	case creates && apierrors.IsAlreadyExists(err):
		return errors.Join(errNameTaken, err)
	case apierrors.IsConflict(err), apierrors.IsNotFound(err) && !creates:
		return errors.Join(errOutdated, err)
	case step.Act == rotation.ActPullImage && isQuotaFull(err): // the pods before it have filled the quota since the dry run
		return errors.Join(errOutdated, err)
	}
	return err
}

// writeStep writes one step and returns the new resourceVersion of the object, "" if it was deleted.
func (r *PoolReconciler) writeStep(ctx context.Context, step rotation.Step) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	switch step.Act {
	case rotation.ActCreatePlaceholder:
		return "", r.createPlaceholders(ctx, step)
	case rotation.ActPullImage:
		_, err := r.createPod(ctx, func() *corev1.Pod { return r.pullPod(step) })
		return "", err
	case rotation.ActDeletePlaceholder, rotation.ActFreeSlot:
		return "", r.deletePlaceholders(ctx, append([]rotation.Object{step.On}, step.Further...))
	case rotation.ActHandOverPod:
		err := cluster.ChangeOwner(ctx, r.Live, r.Client, step)
		if cluster.IsRefusal(err) {
			r.DryRuns.Learn(ctx, step, err, r.Now())
		}
		return "", err
	case rotation.ActGiveBackPod:
		return "", cluster.ChangeOwner(ctx, r.Live, r.Client, step)
	case rotation.ActEvictPod:
		return "", evictPod(ctx, r.Client, step)
	case rotation.ActDeleteNodeClaim, rotation.ActDeleteSurge:
		for _, node := range step.Empty {
			if err := r.refuseIfOccupied(ctx, node); err != nil {
				return "", err
			}
		}
		return "", r.Client.Delete(ctx, objectRef(step.On), client.Preconditions{
			UID: (*types.UID)(&step.On.UID), ResourceVersion: &step.On.Version,
		})
	}
	return patchObject(ctx, r.Client, step)
}

// patchObject writes the annotations, labels, taints and the cordon of a step. The uid and resourceVersion in the patch make the API
// server refuse it for any other version of the object.
func patchObject(ctx context.Context, to client.Writer, step rotation.Step) (newVersion string, err error) {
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
	o := objectRef(step.On)
	err = to.Patch(ctx, o, client.RawPatch(types.MergePatchType, body))
	return o.ResourceVersion, err
}

// refuseIfOccupied returns errOutdated if a pod has moved onto the node since the decision.
func (r *PoolReconciler) refuseIfOccupied(ctx context.Context, node string) error {
	onNode, err := cluster.ListPodsOnNode(ctx, r.Live, node)
	if err != nil {
		return err
	}
	for _, p := range onNode {
		if pods.OccupiesNode(p) {
			return fmt.Errorf("%w: node %s runs %s/%s by now", errOutdated, node, p.Namespace, p.Name)
		}
	}
	return nil
}

var groupVersionKinds = map[rotation.Kind]schema.GroupVersionKind{
	rotation.KindNodePool:  {Group: karpapis.Group, Version: "v1", Kind: "NodePool"},
	rotation.KindNodeClaim: {Group: karpapis.Group, Version: "v1", Kind: "NodeClaim"},
	rotation.KindNode:      {Version: "v1", Kind: "Node"},
}

// objectRef returns the metadata that identifies an object in a write or an Event.
func objectRef(on rotation.Object) *metav1.PartialObjectMetadata {
	o := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: on.Name, UID: types.UID(on.UID)}}
	o.SetGroupVersionKind(groupVersionKinds[on.Kind])
	return o
}

// ErrChanged is the error of WriteAnnotations if somebody else has written first.
var ErrChanged = errors.New("has changed meanwhile, and nothing is written: run this again")

// WriteAnnotations writes the annotations that a person has asked for, such as a freeze. It fails if the object has changed
// since it was read.
func WriteAnnotations(ctx context.Context, to client.Writer, step rotation.Step) error {
	_, err := patchObject(ctx, to, step)
	switch {
	case apierrors.IsConflict(err):
		return fmt.Errorf("%s %s %w", step.On.Kind, step.On.Name, ErrChanged)
	case err != nil:
		return fmt.Errorf("annotate %s %s: %w", step.On.Kind, step.On.Name, err)
	}
	return nil
}
