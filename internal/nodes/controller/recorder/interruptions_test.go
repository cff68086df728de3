package recorder_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/awslabs/operatorpkg/status"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
)

// show gives a Node or a NodeClaim to the informers of all replicas.
func (c *recordedCluster) show(o client.Object) {
	for _, r := range c.replicas {
		informer, err := r.informers.FakeInformerFor(c.t.Context(), o)
		c.must(err)
		informer.Add(o)
	}
}

// run returns a new pod that is ready.
func (c *recordedCluster) run(kind, owner, name, node string) *corev1.Pod {
	pod := looptest.Pod(name, node, "1")
	pod.UID = types.UID(fmt.Sprint(name, time.Now()))
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: owner, Controller: new(true)}}
	pod.Status.Phase = corev1.PodRunning
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}}
	if kind == "Job" {
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	}
	for _, r := range c.replicas {
		r.events.Add(pod)
	}
	synctest.Wait()
	return pod
}

// disrupt lets Karpenter delete the NodeClaim of node-a.
func (c *recordedCluster) disrupt(reason string) { c.disruptWithMessage(reason, reason) }

func (c *recordedCluster) disruptWithMessage(reason, message string) {
	claim := looptest.Claim("a", time.Hour, nil)
	claim.Spec.ExpireAfter = karpv1.NillableDuration{}
	claim.DeletionTimestamp = new(metav1.Now())
	claim.Status.Conditions = []status.Condition{{Type: karpv1.ConditionTypeDisruptionReason, Status: metav1.ConditionTrue, Reason: reason, Message: message}}
	c.show(claim)
}

// stored returns the data of all ConfigMaps.
func (c *recordedCluster) stored() map[string]string {
	var all corev1.ConfigMapList
	c.must(c.server.List(c.t.Context(), &all))
	data := map[string]string{}
	for _, one := range all.Items {
		maps.Copy(data, one.Data)
	}
	return data
}

// expectLine fails unless a key has one line, with all these parts.
func (c *recordedCluster) expectLine(key string, parts ...string) {
	c.t.Helper()
	text := c.stored()[key]
	if strings.Count(text, "\n") != 1 || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) }) {
		c.t.Errorf("%s has %q, want one line with %s", key, text, parts)
	}
}

func (c *recordedCluster) isWatched(at time.Time) bool {
	return c.watched().Covers(history.Period{From: at, Until: at.Add(time.Second)})
}

// runSet returns the three members of the StatefulSet registry, which are on node-a.
func (c *recordedCluster) runSet() (members []*corev1.Pod) {
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: c.pod.Namespace, Name: "registry"}}
	set.Spec.Replicas, set.Spec.Selector = new(int32(3)), &metav1.LabelSelector{}
	set.Spec.Template.Labels = map[string]string{"app": "registry"}
	c.must(c.server.Create(c.t.Context(), set))
	for i := range 3 {
		members = append(members, c.run("StatefulSet", "registry", fmt.Sprint("registry-", i), "node-a"))
	}
	return members
}

// N-461
func TestJobThatADriftEndsIsOnRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRecordedCluster(t, nil)
		c.start("")
		job := c.run("Job", "nightly-import", "nightly-import-x", "node-a")
		c.disrupt("Drifted")
		c.evictPod(job)
		time.Sleep(time.Minute)
		c.expectLine("jobs-1.jsonl", `"name":"nightly-import"`, `"cause":"drift"`, `"counted":true`)
	})
}

// N-464: Karpenter 1.2.0 to 1.3.0 has its reason only in the message.
func TestCauseIsReadFromTheMessage(t *testing.T) {
	for message, cause := range map[string]string{"Drifted": "drift", "Underutilized": "consolidation", "": "unknown"} {
		synctest.Test(t, func(t *testing.T) {
			c := newRecordedCluster(t, nil)
			c.start("")
			job := c.run("Job", "invoices", "invoices-x", "node-a")
			c.disruptWithMessage(karpv1.ConditionTypeDisruptionReason, message)
			c.evictPod(job)
			time.Sleep(time.Minute)
			c.expectLine("jobs-1.jsonl", `"cause":"`+cause+`"`)
		})
	}
}

// N-461: the successor of the first member does not start, and the drain takes the second one.
func TestLostMajorityIsOnRecordUnlessTheBudgetAllowsIt(t *testing.T) {
	for name, c := range map[string]struct {
		app     string // that the budget selects
		desired int32
		isLost  bool
	}{
		"no budget":             {"other", 1, true},
		"the budget wants two":  {"registry", 2, true},
		"the budget is content": {"registry", 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				budget := &policyv1.PodDisruptionBudget{Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 3, DesiredHealthy: c.desired}}
				budget.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": c.app}}
				isLost := c.isLost
				c := newRecordedCluster(t, nil)
				budget.Namespace, budget.Name = c.pod.Namespace, "budget"
				c.must(c.server.Create(t.Context(), budget))
				c.start("")
				members := c.runSet()
				c.disrupt("Drifted")
				c.evictPod(members[0])
				time.Sleep(46 * time.Second)
				c.evictPod(members[1])
				time.Sleep(30 * time.Second)
				c.run("StatefulSet", "registry", "registry-1", "node-b")
				time.Sleep(time.Minute)
				if isLost {
					c.expectLine("majorities-1.jsonl", `"name":"registry"`, `"cause":"drift"`, `"seconds":30`, `"ready":1`, `"replicas":3`)
				} else if text := c.stored()["majorities-1.jsonl"]; text != "" {
					t.Errorf("the record has %s", text)
				}
			})
		})
	}
}

// N-462: only the StatefulSet says whether one ready member is a minority.
func TestTimeIsNotWatchedWhileAQuestionIsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRecordedCluster(t, nil)
		c.start("")
		members := c.runSet()
		c.refusesReads.Store(true)
		began := time.Now()
		c.evictPod(members[0])
		c.evictPod(members[1])
		time.Sleep(2 * time.Minute)
		if c.isWatched(began) || !c.isWatched(began.Add(time.Minute)) {
			t.Errorf("the evictions at %s are not judged, and the watched times are %v", began, c.watched())
		}
		c.refusesReads.Store(false)
		time.Sleep(time.Minute)
		c.expectLine("majorities-1.jsonl", `"name":"registry"`)
		if len(c.watched()) != 1 {
			t.Errorf("the record is whole, and the watched times are %v", c.watched())
		}
	})
}

// N-462: after a cut-off, the watch of pods repeats an eviction at once. The informer of Nodes still backs off.
func TestGapIsOnRecordOrItsTimeIsNotWatched(t *testing.T) {
	cordon := func(n *corev1.Node) {
		n.Spec.Unschedulable = true
		n.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "kubectl", Time: new(metav1.Now()), FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:unschedulable":{}}}`)}}
	}
	for name, c := range map[string]struct {
		change                func(*corev1.Node) // what the informer misses
		isRecorded, isWatched bool
	}{
		"the node is still cordoned": {cordon, true, true},
		"the node is back":           {func(*corev1.Node) {}, false, false},
		"the taint has no time": {func(n *corev1.Node) {
			n.Spec.Taints = []corev1.Taint{{Key: "eks.amazonaws.com/nodegroup", Value: "unschedulable"}}
		}, false, false},
		"nobody drains the node": {func(n *corev1.Node) { n.ResourceVersion = "1" }, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				want := c
				c := newRecordedCluster(t, nil)
				c.start("")
				node := looptest.Node("b", nil)
				node.UID, node.ResourceVersion = "b", "1"
				c.show(node)
				pod := c.run("ReplicaSet", "invoices", "invoices-x", "node-b")
				time.Sleep(time.Minute)
				node = node.DeepCopy()
				node.ResourceVersion = "2"
				want.change(node)
				c.liveNode.Store(node)
				began := time.Now()
				c.evictPod(pod)
				time.Sleep(5 * time.Minute)
				isRecorded := strings.Contains(c.stored()["gaps-1.jsonl"], "invoices")
				if isRecorded != want.isRecorded || c.isWatched(began) != want.isWatched || !c.isWatched(began.Add(time.Minute)) {
					t.Errorf("the gap at %s is on record: %t; the watched times are %v", began, isRecorded, c.watched())
				}
			})
		})
	}
}

// N-463
func TestDamagedLineOutlastsTheNextGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRecordedCluster(t, nil)
		c.start("")
		var book corev1.ConfigMap
		c.must(c.server.Get(t.Context(), client.ObjectKey{Namespace: c.namespace, Name: history.GapsConfigMap}, &book))
		book.Data["gaps-1.jsonl"] = "{\"id\":\"1\",\"name\":\"invoi\n"
		c.must(c.server.Update(t.Context(), &book))
		c.evict()
		time.Sleep(time.Minute)
		if data := c.stored(); !strings.Contains(fmt.Sprint(data), "invoi") {
			t.Errorf("the record has lost the line: %v", data)
		}
	})
}

// N-464
func TestOnlyKnownReasonsAreConsolidation(t *testing.T) {
	for reason, cause := range map[string]string{"Underutilized": "consolidation", "Empty": "consolidation", "Unhealthy": "repair", "Rebalanced": "unknown"} {
		synctest.Test(t, func(t *testing.T) {
			c := newRecordedCluster(t, nil)
			c.start("")
			c.disrupt(reason)
			c.evict()
			time.Sleep(time.Minute)
			c.expectLine("gaps-1.jsonl", `"cause":"`+cause+`"`)
		})
	}
}

// N-465
func TestTwelveGapsTakeFewWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRecordedCluster(t, nil)
		r := c.start("")
		for i := range 12 {
			name := fmt.Sprint("app-", i)
			c.evictPod(c.run("ReplicaSet", name, name, "node-a"))
			time.Sleep(2 * time.Second)
			c.run("ReplicaSet", name, name, "node-b")
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		t.Logf("%v gaps have taken %d writes", r.counted(), c.writes.Load())
		if r.counted() != 12 || c.writes.Load() > 6 {
			t.Error("want 12 gaps in at most 6 writes")
		}
	})
}
