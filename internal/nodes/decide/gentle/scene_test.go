package gentle

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

var noon = time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)

func readyPod() *corev1.Pod {
	created := metav1.NewTime(noon.Add(-time.Hour))
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: "web-1", Labels: map[string]string{"pod-template-hash": "abc"}, CreationTimestamp: created,
			OwnerReferences: []metav1.OwnerReference{{Kind: "ReplicaSet", Name: "web-abc", Controller: new(true)}},
		},
		Spec:   corev1.PodSpec{NodeName: "old", TerminationGracePeriodSeconds: new(int64(30))},
		Status: corev1.PodStatus{StartTime: &created, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
}

// drained is a node of a NodePool on which another program asks for the eviction of a single replica. It is also the cluster around that node.
type drained struct {
	drainedNode
	pod        *corev1.Pod
	deployment workload.State
	successor  pods.Successor
	stored     Tickets
}

func newDrained(changes ...func(*drained)) *drained {
	c := &drained{pod: readyPod(), deployment: workload.State{Replicas: 1}}
	c.drainedNode = drainedNode{
		terms: Terms{mayHandOver: true, getsNodes: true}, cluster: c, now: noon, unreadTickets: &known.Needs{},
		drain: workload.Drain{Surges: true, HandsOver: true, MayHandOver: true, On: pods.NewOnNode([]*corev1.Pod{c.pod}, nil)},
		asked: Evictions{Since: map[types.NamespacedName]time.Time{pods.KeyOf(c.pod): {}}},
	}
	c.asked.Tickets = known.Complete(func(AllTickets) Tickets { return c.stored })
	for _, change := range changes {
		change(c)
	}
	return c
}

// replyAbout returns the reply to the eviction of a pod. Without one, the eviction passes.
func (c *drained) replyAbout(pod *corev1.Pod) Reply {
	all, _ := c.replies()
	for _, r := range all {
		if r.Pod == pod {
			return r
		}
	}
	return Reply{}
}

func (c *drained) Workload(pods.Workload, bool) *workload.State { return &c.deployment }
func (c *drained) ClaimsFor(*corev1.Pod) pods.Claims            { return pods.Claims{} }
func (c *drained) SuccessorOf(*corev1.Pod) pods.Successor       { return c.successor }
func (*drained) ReplicasOf(*corev1.Pod) []workload.Pod {
	return []workload.Pod{workload.PodFrom(readyPod())}
}
func (*drained) QuotasIn(string) pods.Quotas { return nil }
func (*drained) TryHandOver(*corev1.Pod, *workload.State) workload.Obstacle {
	return workload.Obstacle{}
}
func (*drained) Stranded() map[types.NamespacedName]string { return nil }
func (*drained) FitsBeside(*corev1.Pod) bool               { return true }
func (*drained) LeavesWithNode(*corev1.Pod) bool           { return false }
func (*drained) HasHookFrom(string) bool                   { return false }
func (*drained) IsLeaving(node string) bool                { return node == "leaving" }
func (*drained) Arrived() []*corev1.Pod                    { return nil }
func (*drained) EndMakesRoom(*corev1.Pod, string) bool     { return false }
