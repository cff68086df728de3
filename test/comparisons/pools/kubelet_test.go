package pools

import (
	"context"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// playKubelet makes each slow pod Ready a fixed time after its binding. KWOK's own delay varies by a second, which is more than
// the comparison allows.
func playKubelet(b *testing.B, config *rest.Config) {
	ctx := b.Context()
	core, err := coreclient.NewForConfig(config)
	kit.Must(b, err)
	var running sync.WaitGroup
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ObjectType: &corev1.Pod{},
		ListerWatcher: cache.NewFilteredListWatchFromClient(core.RESTClient(), "pods", "", func(o *metav1.ListOptions) {
			o.LabelSelector, o.FieldSelector = lab.SlowLabel, "spec.nodeName!="
		}),
		Handler: cache.ResourceEventHandlerFuncs{AddFunc: func(pod any) {
			running.Go(func() {
				if err := startPod(ctx, core, pod.(*corev1.Pod)); client.IgnoreNotFound(err) != nil && ctx.Err() == nil {
					b.Errorf("start a pod: %v", err)
				}
			})
		}},
	})
	running.Go(func() { informer.RunWithContext(ctx) })
	b.Cleanup(running.Wait)
}

func startPod(ctx context.Context, core coreclient.CoreV1Interface, pod *corev1.Pod) error {
	time.Sleep(*podStart)
	ready := `{"metadata": {"uid": "` + string(pod.UID) + `"}, "status": {"phase": "Running", "conditions": [` +
		`{"type": "Ready", "status": "True", "lastTransitionTime": "` + time.Now().UTC().Format(time.RFC3339) + `"}]}}`
	_, err := core.Pods(pod.Namespace).Patch(ctx, pod.Name, types.StrategicMergePatchType, []byte(ready), metav1.PatchOptions{}, "status")
	return err
}
