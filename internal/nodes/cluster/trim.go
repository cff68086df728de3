package cluster

import (
	"bytes"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/seat"
)

// Trim removes the large fields of an object that no decision reads. It changes no slice or map, because others may share them.
func Trim(o client.Object) {
	var managers []metav1.ManagedFieldsEntry
	if n, isNode := o.(*corev1.Node); isNode && n.Spec.Unschedulable {
		if i := slices.IndexFunc(n.ManagedFields, setsCordon); i >= 0 {
			managers = append(managers, n.ManagedFields[i]) // it says who drains the node
		}
	}
	if b, isBudget := o.(*policyv1.PodDisruptionBudget); isBudget && b.Generation > 1 {
		managers = slices.DeleteFunc(slices.Clone(b.ManagedFields), func(e metav1.ManagedFieldsEntry) bool { return !setsSpec(e) }) // they say when it has changed
	}
	o.SetManagedFields(managers)
	if pod, ok := o.(*corev1.Pod); ok && pod.Labels[pods.LabelPlaceholder] == "true" {
		// There is one for each moving pod. Of its containers, only the requests count.
		pod.Spec.Containers, pod.Spec.Volumes, pod.Spec.SecurityContext = onlyRequests(pod.Spec.Containers), nil, nil
	} else if ok {
		pod.Spec.Containers, pod.Spec.InitContainers = trimContainers(pod.Spec.Containers), trimContainers(pod.Spec.InitContainers)
	}
	if n, ok := o.(*corev1.Node); ok {
		var conditions []corev1.NodeCondition
		for _, c := range n.Status.Conditions {
			if c.Type == corev1.NodeReady || seat.IsPressure(c) {
				conditions = append(conditions, c)
			}
		}
		n.Status = corev1.NodeStatus{Allocatable: n.Status.Allocatable, Conditions: conditions}
	}
}

// TrimPod does the same for a pod of a workload. It also removes the environment and the arguments, which can hold secrets.
func TrimPod(pod *corev1.Pod) {
	createdOnNode := slices.ContainsFunc(pod.ManagedFields, setsNodeName)
	mayReboot := MayRebootForDrift(pod)
	Trim(pod)
	all := pod.Annotations
	pod.Annotations = ownAnnotations(all)
	for _, key := range record.KeysPresent(all, corev1.MirrorPodAnnotationKey, pods.HelmHook, pods.VirtualNamespace, pods.VirtualOwner) {
		pod.Annotations[key] = all[key]
	}
	if createdOnNode {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, pods.CreatedOnNode, "true")
	}
	if mayReboot {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, annotationInPlaceDrift, "true")
	}
	if len(pod.Annotations) == 0 {
		pod.Annotations = nil
	}
	pod.Status.ContainerStatuses = trimStatuses(pod.Status.ContainerStatuses, pod.Spec.Containers)
	pod.Status.InitContainerStatuses = trimStatuses(pod.Status.InitContainerStatuses, pod.Spec.InitContainers)
	pod.Status.Conditions = trimConditions(pod.Status.Conditions)
	var volumes []corev1.Volume
	for _, v := range pod.Spec.Volumes {
		if v.Projected == nil && v.ConfigMap == nil && v.Secret == nil && v.DownwardAPI == nil {
			volumes = append(volumes, v)
		}
	}
	pod.Spec.Volumes, pod.Spec.SecurityContext, pod.Status.PodIPs, pod.Status.HostIPs = volumes, nil, nil, nil
}

// setsNodeName reports whether a client has written spec.nodeName. A binding by the scheduler leaves no such entry.
func setsNodeName(e metav1.ManagedFieldsEntry) bool {
	return e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:nodeName"`))
}

// setsCordon reports whether a client has written spec.unschedulable of a Node.
func setsCordon(e metav1.ManagedFieldsEntry) bool {
	return e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:unschedulable"`))
}

// trimConditions keeps little of the usual conditions while they hold. minReadySeconds counts from the time of Ready.
func trimConditions(all []corev1.PodCondition) (kept []corev1.PodCondition) {
	usual := []corev1.PodConditionType{corev1.PodScheduled, corev1.PodReadyToStartContainers, corev1.PodInitialized, corev1.ContainersReady}
	for _, c := range all {
		switch holds := c.Status == corev1.ConditionTrue; {
		case holds && c.Type == corev1.PodReady:
			kept = append(kept, corev1.PodCondition{Type: c.Type, Status: c.Status, LastTransitionTime: c.LastTransitionTime})
		case !holds || !slices.Contains(usual, c.Type):
			kept = append(kept, c)
		}
	}
	return kept
}

func onlyRequests(all []corev1.Container) (trimmed []corev1.Container) {
	for _, c := range all {
		trimmed = append(trimmed, corev1.Container{Name: c.Name, Resources: corev1.ResourceRequirements{Requests: c.Resources.Requests}})
	}
	return trimmed
}

func trimContainers(all []corev1.Container) []corev1.Container {
	all = slices.Clone(all)
	for i := range all {
		c := &all[i]
		c.Env, c.EnvFrom, c.Command, c.Args, c.VolumeMounts = nil, nil, nil, nil, nil
		c.LivenessProbe, c.ReadinessProbe, c.StartupProbe, c.Lifecycle, c.SecurityContext = nil, nil, nil, nil, nil
	}
	return all
}

func trimStatuses(all []corev1.ContainerStatus, specs []corev1.Container) []corev1.ContainerStatus {
	all = slices.Clone(all)
	for i := range all {
		c := &all[i]
		if c.ContainerID, c.VolumeMounts, c.User = "", nil, nil; c.State.Running != nil {
			c.State.Running = &corev1.ContainerStateRunning{} // without the time, replicas have equal statuses
		}
		if repeatsResources(c, specs) {
			c.Resources, c.AllocatedResources = nil, nil
		}
	}
	return all
}

// repeatsResources reports whether a container has what its spec asks for. During a resize, the two differ.
func repeatsResources(status *corev1.ContainerStatus, specs []corev1.Container) bool {
	at := slices.IndexFunc(specs, func(c corev1.Container) bool { return c.Name == status.Name })
	if at < 0 || status.Resources == nil {
		return false
	}
	asked := specs[at].Resources
	equal := func(a, b corev1.ResourceList) bool { return maps.EqualFunc(a, b, resource.Quantity.Equal) }
	return equal(status.Resources.Requests, asked.Requests) && equal(status.AllocatedResources, asked.Requests) && equal(status.Resources.Limits, asked.Limits)
}
