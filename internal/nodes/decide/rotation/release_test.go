package rotation_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	. "github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	. "github.com/tasuki-io/tasuki/internal/test/poolmodel"
)

const surgeNode = "node-blue-0-new"

// showPlaceholders puts a pod for each placeholder on the surge node, which has so much cpu.
func (p pacedPool) showPlaceholders(cpu string) {
	p.ChangeNode(surgeNode, func(n *Node) { n.Allocatable = ResourceList("cpu", cpu, "pods", "110") })
	for _, spec := range placeholder.For(placeholder.Order{Pods: p.Pods["node-0"]}).Pods {
		one := p.Placeholders[slices.IndexFunc(p.Placeholders, func(one Placeholder) bool { return one.StandsFor == spec.StandsFor })]
		pod := RunningPod(one.Name, "cpu", spec.Requests.Cpu().String())
		pod.Namespace, pod.UID, pod.Labels = "tasuki", types.UID(one.UID), map[string]string{pods.LabelPlaceholder: "true"}
		pod.Spec.NodeName, pod.Spec.Affinity = surgeNode, spec.Affinity()
		p.Pods[surgeNode] = append(p.Pods[surgeNode], pod)
	}
}

func prefersToAvoid(app string) func(*corev1.Pod) {
	term := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}}
	return func(pod *corev1.Pod) {
		pod.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 1, PodAffinityTerm: term}},
		}}
	}
}

// The first step evicts web-0. Only the placeholders in the way of its successor go with its own (N-342).
func TestPlaceholdersMakeWayForASuccessor(t *testing.T) {
	for name, tt := range map[string]struct {
		ofWeb, ofCache func(*corev1.Pod)
		wantRoomFor    string
	}{
		"nothing is in the way":          {wantRoomFor: "web-1 cache-0"},
		"replicas prefer separate hosts": {ofWeb: prefersToAvoid("web"), wantRoomFor: "cache-0"},
		"another workload avoids it":     {ofCache: prefersToAvoid("web"), wantRoomFor: "web-1"},
		"it avoids another workload":     {ofWeb: prefersToAvoid("cache"), wantRoomFor: "web-1 cache-0"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPacedPool(t, 1, 1)
			for _, pod := range slices.Concat(p.add("web", 0, 0), p.add("cache", 0)) {
				app, _, _ := strings.Cut(pod.Name, "-")
				pod.Labels = map[string]string{"app": app}
				if change := map[string]func(*corev1.Pod){"web": tt.ofWeb, "cache": tt.ofCache}[app]; change != nil {
					change(pod)
				}
			}
			p.beginPace()
			p.showPlaceholders("1")
			p.expectSteps("web-0")
			p.expectRoomFor(tt.wantRoomFor)
		})
	}
}

// An autoscaler raises the requests of a pod after its placeholder was created (N-342).
func TestGrownPodTakesOnlyTheRoomThatItNeeds(t *testing.T) {
	p := newPacedPool(t, 1, 1)
	web := p.add("web", 0, 0, 0)
	p.beginPace()
	p.showPlaceholders("3m")
	web[0].Spec.Containers[0] = ContainerWith("cpu", "2m")
	p.expectSteps("web-0")
	if len(p.Placeholders) != 1 {
		t.Errorf("%d placeholders are left, want 1", len(p.Placeholders))
	}
}

// Successors that are created together could take each other's room on two nodes (N-342).
func TestSurgeNodesGetTheirPodsInTurn(t *testing.T) {
	p := newPacedPool(t, 1, 1)
	p.add("api", 0, 0)
	p.add("web", 0, 0)
	p.AddClaim(NodeClaim{Object: Object{Name: "second"}, Created: p.Now, ExpireAfter: new(14 * Day), NodeName: "node-second", Ready: true})
	p.beginPaceWith(func(one *Placeholder) {
		if strings.Contains(one.StandsFor, "web") {
			one.NodeName = "node-second"
		}
	})
	var evicted []string
	for _, st := range p.Decide().Plan {
		if st.Act == ActEvictPod {
			evicted = append(evicted, st.On.Name)
		}
	}
	if want := []string{"default/api-0"}; !slices.Equal(evicted, want) {
		t.Errorf("the first pass evicts %v, want %v", evicted, want)
	}
	p.expectSteps("api-0 web-0")
}

// The successor of a StatefulSet's pod comes late, and another one would take its room (N-291).
func TestRoomOfAStoppingPodStaysFree(t *testing.T) {
	for _, kind := range []string{"StatefulSet", "StrimziPodSet"} {
		t.Run(kind, func(t *testing.T) { checkRoomStaysFree(t, kind) })
	}
}

func checkRoomStaysFree(t *testing.T, owner string) {
	p := newPacedPool(t, 1, 1)
	orders := p.add("orders", 0, 1)[0]
	orders.OwnerReferences[0].Kind, p.Workloads[len(p.Workloads)-1].Kind = owner, owner
	p.add("web", 0, 1)
	p.AddClaim(NodeClaim{Object: Object{Name: "second"}, Created: p.Now, ExpireAfter: new(14 * Day), NodeName: "node-second", Ready: true})
	p.beginPaceWith(func(one *Placeholder) {
		if strings.Contains(one.StandsFor, "web") {
			one.NodeName = "node-second"
		}
	})
	if got := targetsOf(p.Decide().Plan, ActEvictPod); got != "default/orders-0" {
		t.Fatalf("the first step evicts %q", got)
	}
	orders.DeletionTimestamp = new(metav1.NewTime(p.Now.Add(time.Hour)))
	p.Now = p.Now.Add(time.Minute)
	if got := targetsOf(p.Decide().Plan, ActEvictPod); got != "" {
		t.Errorf("while orders-0 stops, the pace evicts %q", got)
	}
	p.Now = p.Now.Add(p.Governance.Policy.PaceTimeout / 2)
	if got := targetsOf(p.Decide().Plan, ActEvictPod); got != "default/web-0" {
		t.Errorf("after half of its time, the pace evicts %q", got)
	}
}
