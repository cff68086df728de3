package cluster

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// podPages answers a list with as many of its pods as the limit allows.
type podPages struct {
	client.Reader
	pods []corev1.Pod
}

func (p podPages) List(_ context.Context, into client.ObjectList, which ...client.ListOption) error {
	o := new(client.ListOptions).ApplyOptions(which)
	from, _ := strconv.Atoi(o.Continue)
	to := min(from+int(o.Limit), len(p.pods))
	if into.(*corev1.PodList).Items = slices.Clone(p.pods[from:to]); to < len(p.pods) {
		into.SetContinue(strconv.Itoa(to))
	}
	return nil
}

// Get answers as a watch cache does that makes no copies.
func (p podPages) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	at := slices.IndexFunc(p.pods, func(pod corev1.Pod) bool { return pod.Name == key.Name })
	if at < 0 {
		return apierrors.NewNotFound(corev1.Resource("pods"), key.Name)
	}
	*into.(*corev1.Pod) = p.pods[at]
	return nil
}

func TestPassSharesOnlyEqualObjectsWithTheCache(t *testing.T) {
	newPod := func() corev1.Pod {
		return corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: "a", ResourceVersion: "5"},
			Spec:       corev1.PodSpec{NodeSelector: map[string]string{karpv1.NodePoolLabelKey: "web"}, Priority: new(int32(-1))},
		}
	}
	for name, c := range map[string]struct {
		inCache  func(*corev1.Pod)
		isShared bool
	}{
		"equal":         {func(*corev1.Pod) {}, true},
		"with its kind": {func(p *corev1.Pod) { p.Kind = "Pod" }, true},
		"older":         {func(p *corev1.Pod) { p.ResourceVersion = "4" }, false},
		"other content": {func(p *corev1.Pod) { p.Spec.NodeName = "old" }, false},
		"missing":       {func(p *corev1.Pod) { p.Name = "b" }, false},
	} {
		cached := newPod()
		c.inCache(&cached)
		live, cache := podPages{pods: []corev1.Pod{newPod()}}, podPages{pods: []corev1.Pod{cached}}
		var list corev1.PodList
		if err := PoolInPages(live, cache, "web").List(t.Context(), &list); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(list.Items, live.pods) {
			t.Fatalf("%s: got %v, want the pod of the API server", name, list.Items)
		}
		if isShared := list.Items[0].Spec.Priority == cached.Spec.Priority; isShared != c.isShared {
			t.Errorf("%s: shared is %t, want %t", name, isShared, c.isShared)
		}
	}
}

func TestPassKeepsOnlyThePlaceholdersOfItsPool(t *testing.T) {
	all := make([]corev1.Pod, 2*pageSize+1)
	for i := range all {
		all[i].Name, all[i].Spec.NodeSelector = strconv.Itoa(i), map[string]string{karpv1.NodePoolLabelKey: "api"}
	}
	var want, got []string
	for _, i := range []int{0, pageSize - 1, 2 * pageSize} { // some pages have none
		all[i].Spec.NodeSelector[karpv1.NodePoolLabelKey] = "web"
		want = append(want, all[i].Name)
	}
	var list corev1.PodList
	if err := PoolInPages(podPages{pods: all}, podPages{}, "web").List(t.Context(), &list); err != nil {
		t.Fatal(err)
	}
	for _, p := range list.Items {
		got = append(got, p.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the list has the pods %v, want %v", got, want)
	}
}
