package main

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/lab"
)

// narrator turns changes of objects into sentences.
type narrator struct {
	latest map[string]lab.Version // by kind and name
}

// describeChange returns a sentence about what is new in a version, or nothing if it is not worth one.
func (n *narrator) describeChange(v lab.Version) string {
	name := shortName(v.Object.GetName())
	key := fmt.Sprintf("%T %s", v.Object, v.Object.GetName())
	before, known := n.latest[key]
	n.latest[key] = v
	deleting := v.Object.GetDeletionTimestamp() != nil && (!known || before.Object.GetDeletionTimestamp() == nil)

	switch o := v.Object.(type) {
	case *karpv1.NodePool:
		anchor, previous := o.Annotations[activeRotation], ""
		if known {
			previous = before.Object.GetAnnotations()[activeRotation]
		}
		if anchor != "" && previous == "" {
			return "tasuki starts to replace NodeClaim " + anchor
		} else if anchor == "" && previous != "" {
			return "tasuki has replaced NodeClaim " + previous
		}
	case *karpv1.NodeClaim:
		switch {
		case v.Deleted:
			return fmt.Sprintf("NodeClaim %s is gone", name)
		case deleting:
			return fmt.Sprintf("NodeClaim %s is deleted: Karpenter drains its node", name)
		case !known:
			return fmt.Sprintf("Karpenter launches NodeClaim %s", name)
		}
	case *corev1.Node:
		wasProtected := known && before.Object.GetAnnotations()[surgeFor] != ""
		switch isProtected := o.Annotations[surgeFor] != ""; {
		case !known:
			return fmt.Sprintf("node %s joins the cluster", name)
		case !wasProtected && isProtected && o.Spec.Unschedulable:
			return fmt.Sprintf("node %s is cordoned and protected from other disruptions", name)
		case !wasProtected && isProtected:
			return fmt.Sprintf("node %s is protected until the old node is gone", name)
		case wasProtected && !isProtected:
			return fmt.Sprintf("node %s is an ordinary node again", name)
		}
	case *corev1.Pod:
		return n.describePod(before, known, v, o)
	}
	return ""
}

func (n *narrator) describePod(before lab.Version, known bool, v lab.Version, pod *corev1.Pod) string {
	wasReady := known && lab.IsReady(before.Object.(*corev1.Pod))
	switch isReady := lab.IsReady(pod); {
	case isPlaceholder(pod) && v.Deleted && pod.Spec.NodeName == "":
		return "the placeholder has got no node, and is deleted"
	case isPlaceholder(pod) && v.Deleted:
		return "the placeholders are gone: their room is free for the pods"
	case isPlaceholder(pod) && !known:
		return "placeholders reserve room for the pods of the old node"
	case isPlaceholder(pod) && isReady && !wasReady:
		return "the first placeholder runs on node " + shortName(pod.Spec.NodeName)
	case isPlaceholder(pod) || pod.Labels["app"] != "web":
		return ""
	case isReady && !wasReady:
		return fmt.Sprintf("pod %s is ready on node %s", pod.Name, shortName(pod.Spec.NodeName))
	case wasReady && !isReady:
		return fmt.Sprintf("pod %s leaves node %s", pod.Name, shortName(pod.Spec.NodeName))
	}
	return ""
}

// shortName shortens a name such as kwok-web-7rtmq-buffaloslime-1-poh8cd8pow-2643547456.
func shortName(node string) string {
	parts := strings.Split(node, "-")
	return strings.Join(parts[:min(len(parts), 3)], "-")
}
