package cluster

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// LabelName is the label by which a chart names its program.
const LabelName = "app.kubernetes.io/name"

// VersionOf returns the version of the program in a pod, as its label or the tag of its first image says. It can be "".
func VersionOf(pod *corev1.Pod) string {
	var tag string
	if len(pod.Spec.Containers) > 0 {
		tag = TagOf(pod.Spec.Containers[0].Image)
	}
	return cmp.Or(pod.Labels["app.kubernetes.io/version"], tag)
}

// TagOf returns the tag of an image, or "".
func TagOf(image string) string {
	name, _, _ := strings.Cut(image, "@")
	_, tag, _ := strings.Cut(name[strings.LastIndex(name, "/")+1:], ":")
	return tag
}
