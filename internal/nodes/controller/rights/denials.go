package rights

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// Observing returns a client that tells the owner when a write to a pod is denied, also in a dry run. Current shows the missing right before
// the write returns. Until the next round of questions, a hold that rests on a dry run would otherwise end.
func (o *Owner) Observing(c client.Client) client.Client { return observedClient{c, o.doubt} }

type observedClient struct {
	client.Client
	doubt func(context.Context, cluster.Right, error)
}

func (c observedClient) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	return c.observe(ctx, o, cluster.CreatePods, c.Client.Create(ctx, o, options...))
}

func (c observedClient) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	return c.observe(ctx, o, cluster.PatchPods, c.Client.Patch(ctx, o, patch, options...))
}

func (c observedClient) SubResource(name string) client.SubResourceClient {
	if name != cluster.EvictPods.Subresource {
		return c.Client.SubResource(name)
	}
	return observedEvictions{c.Client.SubResource(name), c}
}

func (c observedClient) observe(ctx context.Context, o client.Object, right cluster.Right, answer error) error {
	if _, isPod := o.(*corev1.Pod); isPod {
		c.doubt(ctx, right, answer)
	}
	return answer
}

type observedEvictions struct {
	client.SubResourceClient
	of observedClient
}

func (e observedEvictions) Create(ctx context.Context, pod, eviction client.Object, options ...client.SubResourceCreateOption) error {
	return e.of.observe(ctx, pod, cluster.EvictPods, e.SubResourceClient.Create(ctx, pod, eviction, options...))
}
