package controller

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

func TestPlaceholderInheritsFromTheControllersPod(t *testing.T) {
	own := pod("controller-1", "", "1")
	own.Namespace, own.Spec.ImagePullSecrets = "node-rotation-system", []corev1.LocalObjectReference{{Name: "registry"}}
	own.Spec.Containers = []corev1.Container{{Image: "sidecar"}, {Image: "mirror/tasuki:1", Command: []string{"/tasuki-controller"}}}
	for _, tc := range []struct {
		host     string
		ownImage bool
		want     string
	}{
		{own.Name, true, "mirror/tasuki:1 [/tasuki-controller --pause] [{registry}]"},
		{own.Name, false, "pause [] [{registry}]"},
		{"laptop", true, "pause [] []"},
	} {
		c := apiServer(interceptor.Funcs{}, own)
		r := newReconciler(c, c, &eventLog{})
		err := r.pods.InheritFromOwnPod(t.Context(), tc.host, tc.ownImage)
		spec := r.pods.PlaceholderPod(new(placeholder.For(placeholder.Order{})), 0).Spec
		if got := fmt.Sprintf("%s %v %v", spec.Containers[0].Image, spec.Containers[0].Command, spec.ImagePullSecrets); got != tc.want || err != nil {
			t.Errorf("%+v: got %s (%v)", tc, got, err)
		}
	}
}

// OpenShift and other policies allow only some users in a namespace. They have allowed that of the controller.
func TestPlaceholderRunsAsTheUserOfTheController(t *testing.T) {
	for securityContexts, want := range map[string]string{
		"{securityContext: {runAsUser: 2000, runAsGroup: 3000}, containers: [{command: [/tasuki-controller]}]}":                              "2000:3000",
		"{securityContext: {runAsUser: 2000}, containers: [{command: [/tasuki-controller], securityContext: {runAsUser: 1000660000}}]}":      "1000660000:65535",
		"{securityContext: {runAsUser: 0, runAsGroup: 0}, containers: [{securityContext: {runAsUser: 1}}, {command: [/tasuki-controller]}]}": "65535:65535",
		"{containers: [{command: [/tasuki-controller]}]}":                                                                                    "65535:65535",
	} {
		own := &corev1.Pod{}
		own.Namespace, own.Name = "node-rotation-system", "controller-1"
		parseYAML(t, securityContexts, &own.Spec)
		c := apiServer(interceptor.Funcs{}, own)
		r := newReconciler(c, c, &eventLog{})
		err := r.pods.InheritFromOwnPod(t.Context(), own.Name, false)
		runs := r.pods.PlaceholderPod(new(placeholder.For(placeholder.Order{})), 0).Spec.SecurityContext
		if got := fmt.Sprintf("%d:%d", *runs.RunAsUser, *runs.RunAsGroup); got != want || err != nil {
			t.Errorf("%s: got %s (%v), want %s", securityContexts, got, err, want)
		}
	}
}

func waitingFor(reason, message string) corev1.PodStatus {
	state := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}
	return corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{State: state}}}
}

func TestFailureQuotesTheKubelet(t *testing.T) {
	objects, events := poolWithReadySurge(), &eventLog{}
	objects[len(objects)-1].(*corev1.Pod).Status = waitingFor("ImagePullBackOff", `Back-off pulling image "pause"`)
	c := apiServer(interceptor.Funcs{}, objects...)
	_, err := reconcileFor(t, newReconciler(c, c, events), 15*time.Minute)
	if got, want := fmt.Sprint(events.events), `is Pending on node node-b: ImagePullBackOff: Back-off pulling image "pause"`; !strings.Contains(got, want) {
		t.Errorf("the Events lack %q: %s (%v)", want, got, err)
	}
}

func TestReasonNamesAnInjectedInitContainer(t *testing.T) {
	stuck := corev1.Pod{Status: waitingFor("PodInitializing", "")}
	stuck.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodInitialized, Status: corev1.ConditionFalse, Message: "containers with incomplete status: [vault-agent-init]"}}
	if got := cluster.PlaceholderFrom(&stuck).Kubelet; got != "PodInitializing: containers with incomplete status: [vault-agent-init]" {
		t.Errorf("the kubelet says %q", got)
	}
}

// A person corrects the chart while a placeholder does not start. The new controller replaces it, and leaves all others alone (N-48).
func TestCorrectedChartReachesARotationUnderWay(t *testing.T) {
	addSecret := func(own *corev1.Pod, _ *testController) {
		own.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "login"}}
	}
	useMirror := func(own *corev1.Pod, _ *testController) { own.Spec.Containers[0].Image = "mirror/tasuki:1" }
	optOut := func(_ *corev1.Pod, r *testController) {
		r.pods.Labels = map[string]string{"sidecar.istio.io/inject": "false"}
	}
	noPull := waitingFor("ImagePullBackOff", "401 Unauthorized")
	for name, tc := range map[string]struct {
		correct  func(*corev1.Pod, *testController)
		status   corev1.PodStatus
		replaced bool
		later    time.Duration // than 50 seconds after the placeholder was created, the test looks
	}{
		"a pull secret":            {addSecret, noPull, true, 0},
		"a mirror":                 {useMirror, waitingFor("ErrImagePull", "i/o timeout"), true, 0},
		"a sidecar that crashes":   {optOut, waitingFor("CrashLoopBackOff", "container=istio-validation"), true, 0},
		"a volume that hangs":      {optOut, waitingFor("ContainerCreating", ""), true, time.Minute},
		"an init container hangs":  {optOut, waitingFor("PodInitializing", ""), true, time.Minute},
		"only a restart":           {func(*corev1.Pod, *testController) {}, noPull, false, 5 * time.Minute},
		"a pull that is under way": {addSecret, waitingFor("ContainerCreating", ""), false, 0},
		"no status yet":            {addSecret, corev1.PodStatus{Phase: corev1.PodPending}, false, 0},
	} {
		own := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: "tasuki:1", Command: []string{"/tasuki-controller"}}}}}
		own.Namespace, own.Name = "node-rotation-system", "controller-1"
		start := func(r *testController) {
			r.Live = apiServer(interceptor.Funcs{}, own.DeepCopy())
			if err := r.pods.InheritFromOwnPod(t.Context(), own.Name, true); err != nil {
				t.Fatal(err)
			}
		}
		before := newReconciler(nil, nil, nil)
		start(before)
		objects := poolWithReadySurge()
		stuck := objects[len(objects)-1].(*corev1.Pod)
		maps.Copy(stuck.Annotations, before.pods.PlaceholderPod(new(placeholder.For(placeholder.Order{Claim: "a"})), 0).Annotations)
		stuck.Spec.Containers[0].Image, stuck.Status = "rewritten-by-a-webhook", tc.status
		stuck.CreationTimestamp = metav1.NewTime(now.Add(-30 * time.Second))

		c := apiServer(interceptor.Funcs{}, objects...)
		after := newReconciler(c, c, &eventLog{})
		tc.correct(own, after)
		start(after)
		after.Live = c
		var current corev1.Pod
		if _, err := reconcileFor(t, after, 20*time.Second+tc.later); err != nil || c.Get(t.Context(), client.ObjectKeyFromObject(stuck), &current) != nil {
			t.Fatalf("%s: there is no placeholder (%v)", name, err)
		}
		if image := current.Spec.Containers[0].Image; (image == own.Spec.Containers[0].Image) != tc.replaced {
			t.Errorf("%s: the placeholder has the image %s", name, image)
		}
	}
}

// The image of the controller does not run on Windows, and EKS gives a pod there an address only if it selects the operating system.
func TestPodsOnWindows(t *testing.T) {
	r := newReconciler(nil, nil, nil)
	r.pods.OwnImage = "tasuki"
	for os, image := range map[string]string{"windows": "pause", "linux": "tasuki"} {
		pod := r.pods.PlaceholderPod(new(placeholder.For(placeholder.Order{Labels: map[string]string{corev1.LabelOSStable: os}})), 0)
		pull := r.pods.PullPod(rotation.Step{Pull: &rotation.Pull{Image: "registry.example.com/iis:1", Beside: cluster.PlaceholderFrom(pod)}})
		if got := pod.Spec.Containers[0]; got.Image != image || (got.Command == nil) != (os == "windows") {
			t.Errorf("on %s the placeholder runs %s %v", os, got.Image, got.Command)
		}
		if pod.Spec.NodeSelector[corev1.LabelOSStable] != os || pull.Spec.NodeSelector[corev1.LabelOSStable] != os {
			t.Errorf("on %s the pods select %v and %v", os, pod.Spec.NodeSelector, pull.Spec.NodeSelector)
		}
	}
}
