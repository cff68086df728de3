package report

import (
	"context"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/human"
)

// hourlyCheckName is that of the CronJob which gapCheck.enabled of the chart adds.
const hourlyCheckName = "tasuki-gap-check"

// HourlyCheck is what that CronJob shows (N-545). It is zero if the chart has none.
type HourlyCheck struct {
	IsOn     bool
	isUnread bool

	isSuspended, isRunning bool
	scheduled, passed      time.Time
}

// readHourlyCheck lists the CronJobs of the controller's namespace, because the reader's role may not get one.
func readHourlyCheck(ctx context.Context, from client.Reader, namespace string) HourlyCheck {
	all := unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "batch/v1", "kind": "CronJobList"}}
	err := from.List(ctx, &all, client.InNamespace(namespace))
	i := slices.IndexFunc(all.Items, func(item unstructured.Unstructured) bool { return item.GetName() == hourlyCheckName })
	if i < 0 {
		return HourlyCheck{isUnread: err != nil}
	}
	var job batchv1.CronJob
	if runtime.DefaultUnstructuredConverter.FromUnstructured(all.Items[i].Object, &job) != nil {
		return HourlyCheck{isUnread: true}
	}
	return HourlyCheck{
		IsOn: true, isSuspended: ptr.Deref(job.Spec.Suspend, false), isRunning: len(job.Status.Active) > 0,
		scheduled: ptr.Deref(job.Status.LastScheduleTime, metav1.Time{}).Time,
		passed:    ptr.Deref(job.Status.LastSuccessfulTime, metav1.Time{}).Time,
	}
}

// Describe returns the last result, or "" if the chart has no check.
func (c HourlyCheck) Describe(now time.Time) string {
	ago := func(t time.Time) string { return human.Duration(max(0, now.Sub(t)).Round(time.Minute)) + " ago" }
	lastPass := "It has never passed."
	if !c.passed.IsZero() {
		lastPass = "It last passed " + ago(c.passed) + "."
	}
	switch {
	case c.isUnread:
		return "Not known, because the CronJobs cannot be read."
	case !c.IsOn:
		return ""
	case c.isSuspended:
		return "Suspended. " + lastPass
	case c.passed.IsZero() && c.scheduled.IsZero():
		return "It has not run yet."
	case c.isRunning:
		return "It runs now. " + lastPass
	case c.passed.Before(c.scheduled):
		return "Failed " + ago(c.scheduled) + ". " + lastPass + " See docs/nodes/runbook.md#gapcheckfailing."
	}
	return "Passed " + ago(c.passed) + "."
}
