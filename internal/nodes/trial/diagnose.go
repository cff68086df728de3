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
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/report"
	"github.com/tasuki-io/tasuki/internal/nodes/story"
)

// whyNoController waits for a controller that is still starting, as it is directly after helm install.
func (t *Trial) whyNoController(ctx context.Context) *failure {
	controllers, err := cluster.ChartPods(ctx, t.client)
	switch {
	case err != nil:
		return &failure{tooSlow, "the API server does not answer: " + err.Error()}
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
	if err := t.client.Get(ctx, client.ObjectKeyFromObject(t.scratch.deployment), &deployment); client.IgnoreNotFound(err) != nil {
		return &failure{tooSlow, "the API server does not answer: " + err.Error()}
	} else if err != nil || t.client.Get(ctx, client.ObjectKey{Name: t.name}, &karpv1.NodePool{}) != nil {
		return &failure{disturbed, "the Deployment or the NodePool " + t.name + " is gone"}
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
			return t.whyNoNode(ctx, pod)
		}
	}
	if i := slices.IndexFunc(all, t.world.isReplica); i >= 0 {
		return &failure{tooSlow, fmt.Sprintf("pod %s is not ready: %s", all[i].Name, pods.WhyNotReady(all[i]))}
	}
	return cmp.Or(t.world.whyNodeIsNotReady(), &failure{tooSlow, "the step has not ended"})
}

// whyNodeIsNotReady returns the first condition that a new NodeClaim lacks, or nil.
func (w *world) whyNodeIsNotReady() *failure {
	for _, c := range inOrder(w.claims) {
		for _, lacking := range []string{karpv1.ConditionTypeLaunched, karpv1.ConditionTypeRegistered, karpv1.ConditionTypeInitialized} {
			if w.isLeaving(c.Name) || isTrue(c, lacking) {
				continue
			}
			f := &failure{tooSlow, fmt.Sprintf("NodeClaim %s is not %s yet", c.Name, lacking)}
			if lacking == karpv1.ConditionTypeLaunched {
				f.cause = noNode
			}
			for _, known := range c.Status.Conditions {
				if known.Type == lacking && known.Message != "" {
					f.detail += ": " + known.Message
				}
			}
			for _, known := range cmp.Or(w.nodes[c.Status.NodeName], &corev1.Node{}).Status.Conditions {
				if known.Type == corev1.NodeReady && known.Status != corev1.ConditionTrue {
					f.detail += ": " + cmp.Or(known.Message, known.Reason)
				}
			}
			return f
		}
	}
	return nil
}

// whyNoNode quotes Karpenter. It deletes a NodeClaim for which the cloud has no capacity or no quota, so only an Event tells of that.
func (t *Trial) whyNoNode(ctx context.Context, pod *corev1.Pod) *failure {
	starting := t.world.whyNodeIsNotReady()
	if starting != nil && starting.cause != noNode {
		return starting
	}
	for _, e := range slices.Backward(t.readEvents(ctx, metav1.NamespaceDefault, "InsufficientCapacityError")) {
		return &failure{noNode, e.Message}
	}
	if starting != nil {
		return starting
	}
	var pool karpv1.NodePool
	if t.client.Get(ctx, client.ObjectKey{Name: t.name}, &pool) == nil {
		for _, c := range pool.Status.Conditions {
			if c.Status == metav1.ConditionFalse && c.Type != "Ready" {
				return &failure{noNode, fmt.Sprintf("NodePool %s is not %s: %s", t.name, c.Type, c.Message)}
			}
		}
	}
	for _, e := range slices.Backward(t.readEvents(ctx, pod.Namespace, "FailedScheduling")) {
		if e.InvolvedObject.UID != pod.UID || !cluster.IsFromKarpenter(&e) {
			continue
		}
		said := "Karpenter says: " + cluster.ShortenRefusal(e.Message, t.name)
		if strings.Contains(said, "exceed limits") && strings.Contains(said, t.name) {
			return &failure{cpuLimit, said}
		}
		return &failure{noNode, said}
	}
	return &failure{noNode, fmt.Sprintf("pod %s has no node, and Karpenter says nothing about it", pod.Name)}
}

// explainInterval is long because an explanation reads the pods of the whole cluster.
const explainInterval = 15 * time.Second

// diagnoseRotation returns the diagnosis of a rotation that was just asked for.
func (t *Trial) diagnoseRotation(claim string) diagnosis {
	w, explained := t.world, time.Now()
	explanation := &failure{tooSlow, "the controller has not ended the rotation of NodeClaim " + claim}
	return func(ctx context.Context) *failure {
		if f := t.findForeignPods(ctx); f != nil {
			return f
		}
		if why := cmp.Or(w.pool.NotRecovered(), w.lastError(claim)); why != "" && !isForced(why) {
			return &failure{causeOfRefusal(why, attemptFailed), why}
		}
		if f := t.whyWritesFail(ctx); f != nil {
			return f
		}
		f := t.whyPodsWait(ctx)
		if f.cause != tooSlow || w.whyNodeIsNotReady() != nil {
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
	if err := t.client.Get(ctx, client.ObjectKey{Name: t.name}, &policy); err != nil && client.IgnoreNotFound(err) == nil {
		return &failure{disturbed, "RotationPolicy " + t.name + " is gone"}
	}
	if ready := meta.FindStatusCondition(policy.Status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Reason == v1alpha1.ReasonWriteFailed {
		return &failure{causeOfRefusal(ready.Message, writeFails), ready.Message}
	}
	if !t.world.isRotating() { // the status follows within a minute, but the Event at once
		for _, e := range slices.Backward(t.readEvents(ctx, metav1.NamespaceDefault, "PlaceholderRefused")) {
			return &failure{causeOfRefusal(e.Message, admission), e.Message}
		}
	}
	return nil
}

// explain returns the answer of tasuki explain, or nil.
func (t *Trial) explain(ctx context.Context) *failure {
	x, err := (&report.Inspector{Client: t.client, Namespace: t.installation.namespace, Now: time.Now}).Explain(ctx, t.name, "")
	if err != nil {
		return nil
	}
	f := &failure{notStarted, fmt.Sprintf("%s: %s", x.Code, x.Message)}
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

// findForeignPods returns a failure if a rotation would evict a pod of the user, or nil.
func (t *Trial) findForeignPods(ctx context.Context) *failure {
	for _, node := range inOrder(t.world.nodes) {
		if names, _ := foreignPods(ctx, t.client, node.Name, t.name); len(names) > 0 { // the next diagnosis asks again
			return &failure{foreignPod, fmt.Sprintf("pod %s is on node %s", names[0], node.Name)}
		}
	}
	return nil
}
