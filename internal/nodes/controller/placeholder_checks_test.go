package controller

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/status"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// The status says whether the placeholder of the next node would be accepted, long before that is due (N-234).
func TestStatusHasTheDryRunOfThePlaceholder(t *testing.T) {
	const accepted = "[{web  }]"
	refused := fmt.Sprintf("[{web old %s}]", overQuota)
	for name, c := range map[string]struct {
		answer  error // to a placeholder with more than 2 CPUs
		objects []client.Object
		want    string
	}{
		"all is well":                  {nil, []client.Object{pool(nil)}, accepted},
		"a quota":                      {overQuota, []client.Object{pool(nil)}, refused},
		"other rotations fill a quota": {overQuota, []client.Object{pool(nil), placeholderOn("")}, "[]"},
		"the pool rotates":             {overQuota, []client.Object{pool(map[string]string{record.AnnotationActive: "old"})}, accepted},
		"a webhook without dry runs":   {apierrors.NewBadRequest(`admission webhook "a" does not support dry run`), []client.Object{pool(nil)}, "[]"},
		"no answer":                    {context.DeadlineExceeded, []client.Object{pool(nil)}, "[]"},
	} {
		answer := c.answer
		live := apiServer(admitting(func(requests corev1.ResourceList) error {
			if requests.Cpu().Value() > 2 {
				return answer
			}
			return nil
		}), append(c.objects, webPolicy(), claim("old", 2*time.Hour, nil), node("old", nil), pod("large", "node-old", "3"), claim("new", time.Hour, nil), node("new", nil))...)
		checks := loopOf[*status.PlaceholderChecks](newReconciler(live, live, &eventLog{}).replica)
		if got := publishDryRuns(t, checks, live); got != c.want {
			t.Errorf("%s: the status has %s, want %s", name, got, c.want)
		}
		answer, checks.Now = nil, func() time.Time { return now.Add(10 * time.Second) }
		if got := publishDryRuns(t, checks, live); got != accepted {
			t.Errorf("%s: 10 seconds after the repair, the status has %s", name, got)
		}
		var created corev1.PodList
		if err := live.List(t.Context(), &created); err != nil || len(created.Items) != len(c.objects) {
			t.Errorf("%s: %d pods exist: %v", name, len(created.Items), err)
		}
	}
}

func publishDryRuns(t *testing.T, checks *status.PlaceholderChecks, live client.Client) string {
	t.Helper()
	if err := checks.CheckDuePools(t.Context()); err != nil {
		t.Fatal(err)
	}
	writer := &status.Reconciler{Client: live, Now: checks.Now, Settings: &v1alpha1.ControllerSettings{}, DryRuns: checks.Answers, Failures: &loop.Failures{}}
	if _, err := writer.Reconcile(t.Context(), loop.RequestFor("web")[0]); err != nil {
		t.Fatal(err)
	}
	policy := webPolicy()
	if err := live.Get(t.Context(), client.ObjectKeyFromObject(policy), policy); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(policy.Status.PlaceholderDryRuns)
}
