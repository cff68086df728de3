package cluster

import (
	"context"
	"slices"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"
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

func TestPassKeepsOnlyThePlaceholdersOfItsPool(t *testing.T) {
	all := make([]corev1.Pod, 2*pageSize+1)
	for i := range all {
		all[i].Name, all[i].Spec.NodeSelector = strconv.Itoa(i), map[string]string{karpv1.NodePoolLabelKey: "api"}
	}
	var want, got []string
	for _, i := range []int{0, pageSize - 1, 2 * pageSize} { // none is on the second page
		all[i].Spec.NodeSelector[karpv1.NodePoolLabelKey] = "web"
		want = append(want, all[i].Name)
	}
	var list corev1.PodList
	if err := PoolInPages(podPages{pods: all}, "web").List(t.Context(), &list); err != nil {
		t.Fatal(err)
	}
	for _, p := range list.Items {
		got = append(got, p.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the list has the pods %v, want %v", got, want)
	}
}
