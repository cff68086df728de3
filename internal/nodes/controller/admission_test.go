package controller

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

func admitting(admit func(requests corev1.ResourceList) error) interceptor.Funcs {
	return interceptor.Funcs{Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		if err := admit(o.(*corev1.Pod).Spec.Containers[0].Resources.Requests); err != nil {
			return err
		}
		return c.Create(ctx, o, opts...)
	}}
}

// A node that is too large for the quota does not keep the others from their turn (N-230).
func TestRefusedPlaceholderLetsOthersGoFirst(t *testing.T) {
	for _, tc := range []struct {
		cpus, starts string
		warns        bool
	}{
		{"1 3", "n0", false},
		{"3 1", "n1", true},
		{"3 3 3 3 3 3 3 1", "n7", true},
		{"3 3", "", true},
	} {
		objects, events := []client.Object{webPolicy(), pool(nil)}, &eventLog{}
		for i, cpus := range strings.Fields(tc.cpus) {
			name := fmt.Sprint("n", i)
			objects = append(objects, claim(name, time.Duration(300-i)*time.Hour, nil), node(name, nil), pod(name, "node-"+name, cpus))
		}
		c := apiServer(admitting(func(requests corev1.ResourceList) error {
			if requests.Cpu().Value() > 2 {
				return overQuota
			}
			return nil
		}), objects...)
		reconcileOnce(t, newReconciler(c, c, events))
		np := pool(nil)
		err := c.Get(t.Context(), client.ObjectKeyFromObject(np), np)
		if started := strings.Join(record.ActiveClaims(np.Annotations), " "); err != nil || started != tc.starts ||
			strings.Contains(fmt.Sprint(events.events), "PlaceholderRefused") != tc.warns {
			t.Errorf("nodes with %s CPUs: %q has started (%v): %v", tc.cpus, started, err, events.events)
		}
	}
}

// A LimitRange with a minimum refuses a request of 0, but gives its default to a pod without a request (N-45).
func TestPlaceholderTakesTheDefaultOfALimitRange(t *testing.T) {
	c := apiServer(admitting(func(requests corev1.ResourceList) error {
		if memory, ok := requests[corev1.ResourceMemory]; ok && memory.IsZero() {
			return apierrors.NewForbidden(corev1.Resource("pods"), "p", errors.New("minimum memory usage per Container is 4Mi, but request is 0"))
		}
		return nil
	}), webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil), pod("web", "node-a", "1"))
	reconcileOnce(t, newReconciler(c, c, &eventLog{}))
	var created corev1.Pod
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(placeholderOn("")), &created); err != nil || created.Spec.Containers[0].Resources.Limits.Cpu().Value() != 1 {
		t.Errorf("%v: %v", err, created.Spec.Containers)
	}
}

// The quota still counts the placeholder that was just deleted. The next pass would not know why it was replaced.
func TestSecondPlaceholderWaitsForTheQuota(t *testing.T) {
	tries := 0
	c := apiServer(admitting(func(corev1.ResourceList) error {
		if tries++; tries < 3 {
			return overQuota
		}
		return nil
	}))
	step := rotation.Step{Act: rotation.ActCreatePlaceholder, Create: &placeholder.Set{Pods: []placeholder.Spec{{Name: "p"}}}, Facts: rotation.Facts{Again: true}}
	if _, err := newReconciler(c, c, &eventLog{}).writer.WriteStep(t.Context(), step); err != nil {
		t.Error(err)
	}
}

// denial is the answer of a webhook, which chooses its status code itself.
func denial(code int32) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Code: code, Message: `admission webhook "policy.example.com" denied the request: not today`}}
}

// Whatever a dry run answers, the rotation starts, or the commands say why it does not (N-230).
func TestAnswersToTheDryRun(t *testing.T) {
	for _, tc := range []struct {
		answer        error
		starts, warns bool
	}{
		{answer: apierrors.NewBadRequest(`admission webhook "old.example.com" does not support dry run`), starts: true},
		{answer: denial(401), warns: true},
		{answer: denial(409), warns: true},
		{answer: denial(503), warns: true},
		{answer: apierrors.NewRequestEntityTooLargeError("ValidatingAdmissionPolicy 'size' with binding 'size' denied request: too large"), warns: true},
		{answer: context.DeadlineExceeded},
		{answer: apierrors.NewTimeoutError("request did not complete within the allotted timeout", 0)},
	} {
		events, np := &eventLog{}, pool(nil)
		c := apiServer(interceptor.Funcs{Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if isDryRun(opts) {
				return tc.answer
			}
			return c.Create(ctx, o, opts...)
		}}, webPolicy(), np, claim("a", 300*time.Hour, nil), node("a", nil), pod("web", "node-a", "1"))
		r := newReconciler(c, c, events)
		_, err := reconcileFor(t, r, 1)
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(np), np); err != nil {
			t.Fatal(err)
		}
		why := r.whyPoolFails(np.Name)
		started, warned := len(record.ActiveClaims(np.Annotations)) > 0, strings.Contains(fmt.Sprint(events.events), "PlaceholderRefused")
		if started != tc.starts || warned != tc.warns || strings.Contains(why, tc.answer.Error()) == tc.starts {
			t.Errorf("%v: started %t, the status says %v, the Events %v (%v)", tc.answer, started, why, events.events, err)
		}
	}
}
