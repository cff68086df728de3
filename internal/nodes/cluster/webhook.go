package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
)

// The webhook of controller.gentleDrains, as the chart installs it.
const (
	WebhookName = "tasuki-gentle-drains" // of its ValidatingWebhookConfiguration and its Service
	WebhookPort = 9443

	// ProbePod does not exist. The webhook refuses its eviction with ProbeAnswer.
	ProbePod    = "tasuki-gentle-drains-probe"
	ProbeAnswer = "the webhook of tasuki is reached"
)

// probeTimeout is much longer than the answer of the webhook takes, and shorter than the API server waits for it.
const probeTimeout = 8 * time.Second

// ProbeWebhook proves the path from the API server to the webhook with a dry run (N-335). It returns why that path is broken, or "". An error says
// that the dry run has shown neither.
func ProbeWebhook(ctx context.Context, c client.Client, namespace string) (string, error) {
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: ProbePod}}
	eviction := &policyv1.Eviction{ObjectMeta: pod.ObjectMeta, DeleteOptions: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}}
	err := c.SubResource("eviction").Create(limited, pod, eviction, client.DryRunAll)
	const broken = "evictions do not reach the webhook of tasuki, so single replicas have gaps when others drain their nodes: %s. " +
		"The API server has to reach port %d of the pods of tasuki-controller"
	switch {
	case err != nil && strings.Contains(err.Error(), ProbeAnswer):
		return "", nil
	case err == nil, apierrors.IsNotFound(err):
		return fmt.Sprintf(broken, "a dry run has gone past it", WebhookPort), nil
	case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil:
		return fmt.Sprintf(broken, "a dry run got no answer in time", WebhookPort), nil
	}
	return "", err
}

// WebhookPath is what a command knows about the path from the API server to the webhook.
type WebhookPath struct {
	IsWanted  bool   // the controller runs with gentleDrains
	WhyBroken string // empty if a dry run has reached the webhook
}

// FindWebhookPath makes the dry run if the status of a policy shows a webhook. If the user may not, the controller's own dry run counts.
func FindWebhookPath(ctx context.Context, from client.Reader, status v1alpha1.RotationPolicyStatus) WebhookPath {
	published := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionGentleDrains)
	if published == nil {
		return WebhookPath{}
	}
	c, isCluster := from.(client.Client)
	if isCluster && status.Controller != nil {
		why, err := ProbeWebhook(ctx, c, status.Controller.Namespace)
		if err == nil {
			return WebhookPath{IsWanted: true, WhyBroken: why}
		}
	}
	if published.Status != metav1.ConditionTrue {
		return WebhookPath{IsWanted: true, WhyBroken: published.Message}
	}
	return WebhookPath{IsWanted: true}
}
