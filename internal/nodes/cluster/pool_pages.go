package cluster

import (
	"context"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// PoolInPages is InPages for a pass over one NodePool. Many passes run at the same time, so it saves more memory. Do not change what it
// lists: that can belong to the watch cache.
func PoolInPages(live, cache client.Reader, pool string) client.Reader {
	return poolReader{live, cache, pool}
}

type poolReader struct {
	client.Reader
	cache client.Reader
	pool  string
}

func (r poolReader) List(ctx context.Context, into client.ObjectList, which ...client.ListOption) error {
	limit := &growingLimit{}
	inPages := append(slices.Clip(which), limit)
	switch all := into.(type) {
	case *corev1.NodeList:
		limit.most = nodesPerPage
		return EachPage(ctx, r.Reader, func(page *corev1.NodeList) {
			limit.read += len(page.Items)
			all.Items = appendShared(ctx, r.cache, all.Items, page.Items)
		}, inPages...)
	case *karpv1.NodeClaimList:
		limit.most = pageSize
		return EachPage(ctx, r.Reader, func(page *karpv1.NodeClaimList) {
			limit.read += len(page.Items)
			all.Items = appendShared(ctx, r.cache, all.Items, page.Items)
		}, inPages...)
	case *corev1.PodList:
		limit.most = placeholdersPerPage
		return EachPage(ctx, r.Reader, func(page *corev1.PodList) {
			limit.read += len(page.Items)
			own := slices.DeleteFunc(page.Items, r.isOfOtherPool)
			all.Items = appendShared(ctx, r.cache, all.Items, own)
		}, inPages...)
	}
	return r.Reader.List(ctx, into, which...)
}

// isOfOtherPool is needed because no label names the pool of a placeholder. So the API server sends those of all pools.
func (r poolReader) isOfOtherPool(placeholder corev1.Pod) bool {
	return placeholder.Spec.NodeSelector[karpv1.NodePoolLabelKey] != r.pool
}

// growingLimit lets a list begin with small pages. A short list then needs little memory, and a long one about 15 more requests.
type growingLimit struct{ read, most int }

// ApplyToList implements client.ListOption.
func (l *growingLimit) ApplyToList(o *client.ListOptions) {
	first := l.most / 4
	o.Limit = int64(min(first+l.read/20, l.most))
}

// appendShared takes an object from the cache if it is equal there. Otherwise each pass would hold a second copy of its pool.
func appendShared[T any, P pointerTo[T]](ctx context.Context, cache client.Reader, all, page []T) []T {
	for i := range page {
		listed, cached := P(&page[i]), P(new(T))
		Trim(listed)
		if cache.Get(ctx, client.ObjectKeyFromObject(listed), cached, client.UnsafeDisableDeepCopy) != nil {
			continue
		}
		kind := listed.GetObjectKind().GroupVersionKind() // only some decoders fill it in
		cached.GetObjectKind().SetGroupVersionKind(kind)
		if reflect.DeepEqual(cached, listed) {
			page[i] = *cached
		}
	}
	return append(all, page...)
}
