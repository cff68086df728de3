package workload

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// drained is a scene in which another program asks for the eviction of the pod.
type drained struct {
	*scene
	Evictions
}

func (drained) IsLeaving(node string) bool            { return node == "leaving" }
func (drained) Arrived() []*corev1.Pod                { return nil }
func (drained) EndMakesRoom(*corev1.Pod, string) bool { return false }

func TestReplyToAnEviction(t *testing.T) {
	const goesOn = -1
	key := pods.KeyOf(readyPod())
	handedOver := func(ago time.Duration, successors ...Pod) func(*drained) {
		return func(c *drained) {
			c.pod.OwnerReferences[0].Kind, c.pod.OwnerReferences[0].Name = "Deployment", "web"
			c.pod.Annotations = map[string]string{pods.HandedOverAt: noon.Add(-ago).Format(time.RFC3339)}
			c.deployment.Pods = successors
		}
	}
	successor := func(node string, isReady bool) Pod {
		return Pod{Name: "web-2", Revision: "abc", Node: Node{Name: node}, Ready: isReady}
	}
	mark := func(value string) func(*drained) {
		return func(c *drained) {
			metav1.SetMetaDataAnnotation(&c.pod.ObjectMeta, "karpenter.sh/do-not-disrupt", value)
		}
	}
	endsIn := func(d time.Duration) func(*drained) { return func(c *drained) { c.NodeEnds = noon.Add(d) } }
	beside := func(kind, class string, grace int64, tolerations ...corev1.Toleration) func(*drained) {
		return func(c *drained) {
			other := readyPod()
			other.Name, other.OwnerReferences[0].Kind = "other", kind
			other.Spec.PriorityClassName, other.Spec.TerminationGracePeriodSeconds, other.Spec.Tolerations = class, &grace, tolerations
			c.On = pods.NewOnNode(append(c.On.Pods, other), nil)
		}
	}
	const critical = "system-cluster-critical"
	logs, dns := beside("DaemonSet", "", 30), beside("ReplicaSet", critical, 30)
	runs := Pod{Name: "web-2", Revision: "abc", Node: Node{Name: "new"}, Health: pods.Steady}
	type changes = []func(*drained)
	for name, want := range map[string]struct {
		in     changes
		needs  Action
		waits  time.Duration // at most
		isLate bool
	}{
		"a single replica":              {nil, HandOver, 5 * time.Minute, false},
		"it has waited for a judgement": {changes{func(c *drained) { c.Since[key] = noon.Add(-time.Minute) }}, HandOver, 4 * time.Minute, false},
		"it has waited long enough":     {changes{func(c *drained) { c.Since[key] = noon.Add(-5 * time.Minute) }}, Wait, goesOn, false},
		"nobody has asked for it":       {changes{func(c *drained) { clear(c.Since) }}, Wait, goesOn, false},
		"a spot node":                   {changes{func(c *drained) { c.Notice = 2 * time.Minute }}, HandOver, 65 * time.Second, false},
		"a notice of 30 seconds":        {changes{func(c *drained) { c.Notice = 30 * time.Second }}, Wait, goesOn, false},
		"the node ends soon":            {changes{func(c *drained) { c.NodeEnds = noon.Add(time.Minute) }}, HandOver, 20 * time.Second, false},
		"a DaemonSet comes later":       {changes{endsIn(2 * time.Minute), logs}, HandOver, 45 * time.Second, false},
		"two stop together":             {changes{endsIn(2 * time.Minute), logs, beside("DaemonSet", "", 40)}, HandOver, 35 * time.Second, false},
		"two stop in turn":              {changes{endsIn(2 * time.Minute), logs, beside("DaemonSet", critical, 30)}, HandOver, 10 * time.Second, false},
		"one needs all the time":        {changes{endsIn(time.Hour), beside("DaemonSet", "", 3600)}, Wait, goesOn, false},
		"one is never evicted":          {changes{endsIn(2 * time.Minute), beside("DaemonSet", "", 30, corev1.Toleration{Operator: "Exists"})}, HandOver, 80 * time.Second, false},
		"a later pod needs a successor": {changes{endsIn(10 * time.Minute), dns}, Wait, goesOn, false},
		"it has time for that":          {changes{endsIn(time.Hour), dns}, HandOver, 5 * time.Minute, false},
		"its node has no end":           {changes{dns}, HandOver, 5 * time.Minute, false},
		"it is in the same round":       {changes{endsIn(2 * time.Minute), dns, func(c *drained) { c.pod.Spec.PriorityClassName = critical }}, HandOver, 80 * time.Second, false},
		"kubectl knows no rounds":       {changes{dns, func(c *drained) { c.Notice = 2 * time.Minute }}, HandOver, 65 * time.Second, false},
		"the caller grants more time":   {changes{endsIn(2 * time.Minute), func(c *drained) { c.Grace = map[types.NamespacedName]int64{key: 90} }}, HandOver, 20 * time.Second, false},
		"the successor is slow":         {changes{handedOver(270*time.Second, runs)}, Wait, 30 * time.Second, false},
		"it waits for a lock":           {changes{handedOver(5*time.Minute, runs)}, Wait, goesOn, true},
		"two replicas":                  {changes{func(c *drained) { c.deployment.Replicas = 2 }}, Wait, goesOn, false},
		"its owner has opted out":       {changes{func(c *drained) { c.deployment.NoSecondPod = OptedOut }}, Wait, goesOn, false},
		"the policy does not ask":       {changes{func(c *drained) { c.HandsOver = false }}, Wait, goesOn, false},
		"a rotation has given it up":    {changes{func(c *drained) { c.GivenUp = map[string]string{"Deployment shop/web": "a lock"} }}, Wait, goesOn, false},
		"its successor is refused":      {changes{func(c *drained) { c.successor.Refusal = "no" }}, Wait, goesOn, false},
		"the successor starts":          {changes{handedOver(time.Minute, successor("new", false))}, Wait, 4 * time.Minute, false},
		"it is available":               {changes{handedOver(time.Minute, successor("new", true))}, Evict, goesOn, false},
		"but its node is leaving":       {changes{handedOver(time.Minute, successor("leaving", true))}, Wait, 4 * time.Minute, false},
		"it never starts":               {changes{handedOver(5*time.Minute, successor("new", false))}, Wait, goesOn, true},
		"N-333: the timed mark":         {changes{handedOver(time.Minute, successor("new", false)), mark("3840s")}, Wait, 4 * time.Minute, false},
		"it does not keep the pod":      {changes{handedOver(time.Minute, successor("new", true)), mark("3840s")}, Evict, goesOn, false},
		"but that of the user does":     {changes{handedOver(time.Minute, successor("new", true)), mark("2h")}, Wait, goesOn, false},
	} {
		c := drained{newScene(), Evictions{Since: map[types.NamespacedName]time.Time{key: {}}}}
		c.pod.Spec.TerminationGracePeriodSeconds, c.pod.Status.StartTime = new(int64(30)), &c.pod.CreationTimestamp
		for _, change := range want.in {
			change(&c)
		}
		got, waits := append(c.Replies(c, c.Evictions, Outside{}, noon), Reply{})[0], time.Duration(goesOn)
		if got.Delays {
			waits = got.Until.Sub(noon)
		}
		if got.Needs != want.needs || waits != want.waits || got.IsLate != want.isLate {
			t.Errorf("%s: it needs %d, waits for %s and is late: %t (%s)", name, got.Needs, waits, got.IsLate, got.Why)
		}
	}
}
