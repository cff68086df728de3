package status

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/announce"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
)

// configuredClient is a cluster.Configured.
type configuredClient struct {
	client.Client
	config *rest.Config
}

func (c configuredClient) RESTConfig() *rest.Config { return c.config }

// WebhookCheck proves the path from the API server to the webhook, because a broken one fails in silence (N-335).
type WebhookCheck struct {
	client    client.Client
	namespace string
	moves     *announce.Moves

	mu    sync.Mutex
	asked time.Time
	last  metav1.Condition
}

// NewWebhookCheck returns a check that probes in the namespace of the controller.
func NewWebhookCheck(direct client.Client, config *rest.Config, namespace string, moves *announce.Moves) *WebhookCheck {
	return &WebhookCheck{client: configuredClient{direct, config}, namespace: namespace, moves: moves}
}

// addTo sets the condition GentleDrains, and returns when to ask again. Without a webhook, c is nil, and the condition is removed.
func (c *WebhookCheck) addTo(ctx context.Context, status *v1alpha1.RotationPolicyStatus) time.Duration {
	if c == nil {
		meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionGentleDrains)
		return loop.IdleInterval
	}
	found, pause := c.result(ctx)
	found.ObservedGeneration = status.ObservedGeneration
	meta.SetStatusCondition(&status.Conditions, found)
	return pause
}

// result probes unless the last result still stands. It also returns when to ask again.
func (c *WebhookCheck) result(ctx context.Context) (metav1.Condition, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.asked) >= c.pause() {
		c.last = c.probe(ctx)
		c.asked = time.Now()
	}
	return c.last, c.pause()
}

// pause is short after a fault, because the path is broken for a moment whenever the first replica starts.
func (c *WebhookCheck) pause() time.Duration {
	if c.last.Status == metav1.ConditionTrue {
		return loop.IdleInterval
	}
	return selfCheckTimeout
}

func (c *WebhookCheck) probe(ctx context.Context) metav1.Condition {
	why, err := cluster.ProbeWebhook(ctx, c.client, c.namespace)
	found := metav1.Condition{Type: v1alpha1.ConditionGentleDrains, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonWebhookNotReached, Message: why}
	switch {
	case err != nil:
		found.Status, found.Message = metav1.ConditionUnknown, "nothing shows that evictions reach the webhook of tasuki, because their dry run fails: "+err.Error()
	case why == "":
		found.Status, found.Reason, found.Message = metav1.ConditionTrue, v1alpha1.ReasonWebhookReached, "evictions reach the webhook"
	}
	c.moves.SetReachable(found.Status == metav1.ConditionTrue)
	return found
}

// WebhookWatch checks the webhook of a controller that needs no policy, and so may write no status.
type WebhookWatch struct {
	Check   *WebhookCheck
	Publish func(metav1.Condition)
}

// Register implements loop.Loop.
func (w *WebhookWatch) Register(mgr ctrl.Manager) error { return mgr.Add(w) }

// Start checks until ctx ends.
func (w *WebhookWatch) Start(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		found, _ := w.Check.result(ctx)
		w.Publish(found)
	}, time.Second)
	return nil
}
