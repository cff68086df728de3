package cluster

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// readUnstarted returns the pods that may wait for a volume which a Job mounts (N-507). Nothing lists pods by their claims.
func (r *Reading) readUnstarted(ctx context.Context, namespace view.UnstartedIn) (found []*corev1.Pod, err error) {
	err = r.podSource().EachPod(ctx, string(namespace), labels.Everything(), func(pod *corev1.Pod) {
		if pods.MayWaitForVolume(pod) {
			kept := pod.DeepCopy()
			TrimPod(kept)
			found = append(found, kept)
		}
	})
	return found, err
}
