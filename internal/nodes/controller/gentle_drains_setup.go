package controller

import (
	"cmp"
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/flowcontrol"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/webhook"
)

// setUpGentleDrains adds the webhook to this replica, and returns the check of its path.
func (r *PoolReconciler) setUpGentleDrains(mgr ctrl.Manager, direct client.WithWatch, address, replica string) (*webhookCheck, error) {
	// Anybody can cause these reads. With a rate limit of their own, they take no requests from the rotations.
	config := rest.CopyConfig(mgr.GetConfig())
	config.RateLimiter = flowcontrol.NewTokenBucketRateLimiter(webhook.ReadsPerSecond, 2*webhook.ReadsPerSecond)
	forRequests, err := client.New(config, client.Options{Scheme: direct.Scheme(), Mapper: direct.RESTMapper()})
	if err != nil {
		return nil, err
	}
	r.gentle = &gentleDrains{PoolReconciler: r, podLocator: r.newPodLocator(forRequests), moves: newMoveAnnouncer(r.announcer.events, ctrlmetrics.Registry)}
	certificate, err := webhook.NewCertificate(direct, r.Namespace, replica)
	if err != nil {
		return nil, err
	}
	server, err := webhook.NewServer(address, r.Namespace, certificate, r.gentle)
	if err != nil {
		return nil, err
	}
	watchNodes := func(ctx context.Context) error { return r.noteDrainedNodes(ctx, mgr) }
	check := &webhookCheck{client: configuredClient{direct, mgr.GetConfig()}, namespace: r.Namespace, moves: r.gentle.moves}
	return check, cmp.Or(mgr.Add(server), mgr.Add(certificate), mgr.Add(manager.RunnableFunc(watchNodes)), mgr.AddReadyzCheck("webhook", certificate.CheckPublished))
}

// noteDrainedNodes tells the sweep of the leader where any replica may hand over pods, however short the cordon is.
func (r *PoolReconciler) noteDrainedNodes(ctx context.Context, mgr ctrl.Manager) error {
	nodes, err := mgr.GetCache().GetInformer(ctx, &corev1.Node{})
	if err != nil {
		return err
	}
	note := func(o any) {
		node, isNode := o.(*corev1.Node)
		if isNode && isDrainedInPool(node) {
			r.strays.note(node.Name, r.Now())
		}
	}
	_, err = nodes.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: note, UpdateFunc: func(before, after any) { note(before); note(after) }})
	return err
}

// configuredClient is a cluster.Configured.
type configuredClient struct {
	client.Client
	config *rest.Config
}

func (c configuredClient) RESTConfig() *rest.Config { return c.config }

// webhookCheck proves the path from the API server to the webhook, because a broken one fails in silence (N-335). Only one goroutine may use it.
type webhookCheck struct {
	client    client.Client
	namespace string
	moves     *moveAnnouncer

	asked time.Time
	last  metav1.Condition
}

// addTo sets the condition GentleDrains, and returns when to ask again. Without a webhook, c is nil, and the condition is removed.
func (c *webhookCheck) addTo(ctx context.Context, status *v1alpha1.RotationPolicyStatus) time.Duration {
	if c == nil {
		meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionGentleDrains)
		return idleInterval
	}
	if time.Since(c.asked) >= c.pause() {
		c.last = c.probe(ctx)
		c.asked = time.Now()
	}
	c.last.ObservedGeneration = status.ObservedGeneration
	meta.SetStatusCondition(&status.Conditions, c.last)
	return c.pause()
}

// pause is short after a fault, because the path is broken for a moment whenever the first replica starts.
func (c *webhookCheck) pause() time.Duration {
	if c.last.Status == metav1.ConditionTrue {
		return idleInterval
	}
	return selfCheckTimeout
}

func (c *webhookCheck) probe(ctx context.Context) metav1.Condition {
	why, err := cluster.ProbeWebhook(ctx, c.client, c.namespace)
	found := metav1.Condition{Type: v1alpha1.ConditionGentleDrains, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonWebhookNotReached, Message: why}
	switch {
	case err != nil:
		found.Status, found.Message = metav1.ConditionUnknown, "nothing shows that evictions reach the webhook of tasuki, because their dry run fails: "+err.Error()
	case why == "":
		found.Status, found.Reason, found.Message = metav1.ConditionTrue, v1alpha1.ReasonWebhookReached, "evictions reach the webhook"
	}
	c.moves.reachable.WithLabelValues().Set(zeroOrOne(found.Status == metav1.ConditionTrue))
	return found
}
