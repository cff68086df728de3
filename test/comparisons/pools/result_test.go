package pools

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// result is what a user saw of a pool in a span of time.
type result struct {
	missing                 time.Duration // summed over the replicas
	fewest, last            int           // ready pods
	old, replaced, launched int           // nodes
}

// measure reads the history of a pool.
func measure(versions []lab.Version, p *pool, from, until time.Time) result {
	pods := kit.PodsIn(versions, func(pod *corev1.Pod) bool { return pod.Namespace == p.Name() && pod.Labels["app"] == measured })
	r := result{missing: pods.Missing(p.Replicas, from, until), fewest: min(p.Replicas, pods.Fewest(from, until)), last: pods.ReadyAt(until)}
	old, launched := sets.New[types.UID](), sets.New[types.UID]()
	for _, v := range versions {
		switch c, isClaim := v.Object.(*karpv1.NodeClaim); {
		case !isClaim, v.Seen.After(until), c.Labels[karpv1.NodePoolLabelKey] != p.Name():
		case v.Seen.Before(from):
			old.Insert(c.UID)
		case !old.Has(c.UID):
			launched.Insert(c.UID)
		case v.Deleted:
			r.replaced++
		}
	}
	r.old, r.launched = len(old), len(launched)
	return r
}

// step returns how many pods a paced drain may take at a time.
func (k kind) step() int {
	if k.Budget {
		return 1
	}
	return max(1, k.Replicas/4)
}

func TestMeasure(t *testing.T) {
	p := &pool{kind: kind{name: "web", Replicas: 2}, Method: byDrift}
	pod := func(second int64, uid types.UID, ready corev1.ConditionStatus, deleting *metav1.Time) lab.Version {
		return lab.Version{Seen: time.Unix(second, 0), Object: &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: p.Name(), UID: uid, Labels: map[string]string{"app": "measured"}, DeletionTimestamp: deleting},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
		}}
	}
	node := func(second int64, uid types.UID, pool string, gone bool) lab.Version {
		return lab.Version{Seen: time.Unix(second, 0), Deleted: gone, Object: &karpv1.NodeClaim{
			ObjectMeta: metav1.ObjectMeta{UID: uid, Labels: map[string]string{karpv1.NodePoolLabelKey: pool}},
		}}
	}
	got := measure([]lab.Version{
		node(1, "old", p.Name(), false), pod(2, "a", "True", nil), pod(3, "b", "True", nil),
		node(11, "new", p.Name(), false), node(12, "foreign", "other", false),
		pod(20, "a", "True", &metav1.Time{}), pod(21, "c", "False", nil), pod(25, "b", "False", nil), pod(28, "c", "True", nil),
		node(30, "old", p.Name(), true), node(31, "new", p.Name(), true), pod(41, "b", "True", nil),
	}, p, time.Unix(10, 0), time.Unix(40, 0))
	if want := (result{missing: (8 + 15) * time.Second, fewest: 0, last: 1, old: 1, replaced: 1, launched: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
