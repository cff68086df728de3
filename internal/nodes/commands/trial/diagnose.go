package trial

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/story"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
)

// whyNoController waits for a controller that is still starting, as it is directly after helm install.
func (t *Trial) whyNoController(ctx context.Context) *failure {
	controllers, err := cluster.ChartPods(ctx, t.client)
	switch {
	case err != nil:
		return &failure{noAnswer, err.Error()}
	case len(controllers) == 0:
		return &failure{noController, "the policy gets no status, and no pod has the labels of the controller"}
	case slices.ContainsFunc(controllers, func(p corev1.Pod) bool { return pods.IsReady(&p) }):
		return &failure{noController, "the policy gets no status, although a pod of the controller is Ready"}
	}
	f := cmp.Or(whyNotRunning(&controllers[0]), &failure{tooSlow, fmt.Sprintf("pod %s of the controller is not ready: %s", controllers[0].Name, pods.WhyNotReady(&controllers[0]))})
	if f.cause == crash {
		f.cause = noController
	}
	return f
}

// whyNotRunning returns what the kubelet says about a container that it cannot run, or nil.
func whyNotRunning(pod *corev1.Pod) *failure {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		waiting := cmp.Or(c.State.Waiting, &corev1.ContainerStateWaiting{})
		ended := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated, &corev1.ContainerStateTerminated{})
		switch {
		case strings.Contains(waiting.Reason, "Image"): // ErrImagePull, ImagePullBackOff, InvalidImageName and others
			return &failure{imagePull, fmt.Sprintf("pod %s does not get the image %s: %s: %s", pod.Name, c.Image, waiting.Reason, waiting.Message)}
		case strings.HasSuffix(waiting.Reason, "Error"):
			return &failure{crash, fmt.Sprintf("pod %s does not start: %s: %s", pod.Name, waiting.Reason, waiting.Message)}
		case ended.ExitCode != 0 && !c.Ready:
			return &failure{crash, strings.TrimSpace(fmt.Sprintf("pod %s ends with %s and exit code %d. %s", pod.Name, ended.Reason, ended.ExitCode, ended.Message))}
		}
	}
	return nil
}

// whyPodsWait returns why a replica or a placeholder is not ready.
func (t *Trial) whyPodsWait(ctx context.Context) *failure {
	var deployment appsv1.Deployment
	for _, o := range []client.Object{&karpv1.NodePool{}, &deployment} {
		if err := t.client.Get(ctx, client.ObjectKeyFromObject(t.scratch.deployment), o); apierrors.IsNotFound(err) {
			return &failure{disturbed, err.Error()}
		} else if err != nil {
			return &failure{noAnswer, err.Error()}
		}
	}
	if wanted := *deployment.Spec.Replicas; wanted != replicas {
		return &failure{disturbed, fmt.Sprintf("Deployment %s was scaled to %d", t.name, wanted)}
	}
	for _, c := range deployment.Status.Conditions {
		if c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			return &failure{causeOfRefusal(c.Message, admission), c.Message}
		}
	}
	all := slices.DeleteFunc(inOrder(t.world.pods), func(p *corev1.Pod) bool { return story.Serves(p) || p.DeletionTimestamp != nil })
	for _, pod := range all {
		if f := whyNotRunning(pod); f != nil {
			return f
		}
	}
	for _, pod := range all {
		if pod.Spec.NodeName == "" {
			if f := whySchedulerWaits(pod); f != nil {
				return f
			}
			return t.whyNoNode(ctx, pod)
		}
	}
	if f := t.whyKubeletWaits(ctx, all); f != nil {
		return f
	}
	if i := slices.IndexFunc(all, t.world.isReplica); i >= 0 {
		return &failure{tooSlow, fmt.Sprintf("pod %s is not ready: %s", all[i].Name, pods.WhyNotReady(all[i]))}
	}
	return cmp.Or(t.whyNodeIsNotReady(), &failure{tooSlow, "the step has not ended"})
}

// whySchedulerWaits returns nil if the scheduler has found no node for a pod. Karpenter launches one only then.
func whySchedulerWaits(pod *corev1.Pod) *failure {
	if pod.Status.NominatedNodeName != "" {
		return &failure{notRetried, fmt.Sprintf("pod %s is nominated to node %s, but is not bound to it", pod.Name, pod.Status.NominatedNodeName)}
	}
	for _, c := range pod.Status.Conditions {
		switch {
		case c.Type != corev1.PodScheduled:
		case c.Reason == corev1.PodReasonUnschedulable:
			return nil
		default:
			return &failure{notScheduled, fmt.Sprintf("pod %s: %s: %s", pod.Name, c.Reason, c.Message)}
		}
	}
	return &failure{notScheduled, fmt.Sprintf("pod %s waits for the scheduler %s", pod.Name, pod.Spec.SchedulerName)}
}

// whyKubeletWaits returns the last Warning of the kubelet about one of the pods that is still pending, or nil. The status of a pod does not
// tell of a missing address or volume.
func (t *Trial) whyKubeletWaits(ctx context.Context, waiting []*corev1.Pod) *failure {
	for _, e := range slices.Backward(t.readEvents(ctx, t.installation.namespace, "")) {
		isAbout := func(p *corev1.Pod) bool { return p.UID == e.InvolvedObject.UID && p.Status.Phase == corev1.PodPending }
		if e.Source.Component == "kubelet" && !isRoutine(e) && slices.ContainsFunc(waiting, isAbout) {
			return &failure{podNotStarted, fmt.Sprintf("pod %s: %s: %s", e.InvolvedObject.Name, e.Reason, e.Message)}
		}
	}
	return nil
}

// explainInterval is long because an explanation reads the pods of the whole cluster.
const explainInterval = 15 * time.Second

// diagnoseRotation returns the diagnosis of a rotation that was just asked for.
func (t *Trial) diagnoseRotation(claim, node string) diagnosis {
	w, explained := t.world, time.Now()
	explanation := &failure{tooSlow, "the controller has not ended the rotation of NodeClaim " + claim}
	return func(ctx context.Context) *failure {
		if f := t.findForeignPods(ctx, node); f != nil {
			if f.cause == foreignJob { // the drain would not wait for it
				f.cause = foreignPod
			}
			return f
		}
		if why := cmp.Or(w.pool.NotRecovered(), w.lastError(claim)); why != "" && !isForced(why) {
			return &failure{causeOfRefusal(why, attemptFailed), why}
		}
		if f := t.whyWritesFail(ctx); f != nil {
			return f
		}
		f := t.whyPodsWait(ctx)
		if f.cause != tooSlow || t.whyNodeIsNotReady() != nil {
			return f
		}
		if !w.isRotating() && w.isLeaving(claim) && len(w.readyReplicas()) == replicas {
			return &failure{disturbed, "NodeClaim " + claim + " was deleted, but not by tasuki"}
		}
		if time.Since(explained) >= min(explainInterval, t.options.Timeout/2) {
			explanation, explained = cmp.Or(t.explain(ctx), explanation), time.Now()
		}
		return explanation
	}
}

// whyWritesFail returns what the controller says in the status of the policy about a refused write, or nil.
func (t *Trial) whyWritesFail(ctx context.Context) *failure {
	var policy v1alpha1.RotationPolicy
	if err := t.client.Get(ctx, client.ObjectKey{Name: t.name}, &policy); apierrors.IsNotFound(err) {
		return &failure{disturbed, "RotationPolicy " + t.name + " is gone"}
	}
	if ready := meta.FindStatusCondition(policy.Status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Reason == v1alpha1.ReasonWriteFailed {
		return &failure{causeOfRefusal(ready.Message, writeFails), ready.Message}
	}
	if t.world.isRotating() {
		return nil
	}
	if events := t.readEvents(ctx, metav1.NamespaceDefault, "PlaceholderRefused"); len(events) > 0 { // the status follows only within a minute
		last := events[len(events)-1].Message
		return &failure{causeOfRefusal(last, admission), last}
	}
	return nil
}

// explain returns the answer of tasuki explain, or nil.
func (t *Trial) explain(ctx context.Context) *failure {
	x, err := (&report.Inspector{Client: t.client, Namespace: t.installation.namespace, Now: time.Now}).Explain(ctx, t.name, "")
	if err != nil {
		return nil
	}
	f := &failure{notStarted, fmt.Sprintf("%s: %s (%s)", x.Code, x.Message, x.Code.Link())}
	switch {
	case x.Code == reason.NoController:
		f.cause = noController
	case x.Rotation != nil:
		f.cause, f.detail = tooSlow, "the rotation waits: "+x.Rotation.WaitsFor
	case x.Code == reason.InsufficientHeadroom:
		f.cause = cpuLimit
	case x.Code.NeedsPerson():
		f.cause = cannotStart
	}
	return f
}
