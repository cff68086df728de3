package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"sync"
	"time"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

const (
	schemaTimeout = 5 * time.Second
	schemaMaxAge  = time.Minute
)

// WrittenReasons recognises a budget whose owner has written the very list that is the default since Karpenter 1.16 (N-38). The only proof is
// that the cluster's definition of NodePools has no such default.
type WrittenReasons struct {
	readDefault func(context.Context) (hasDefault bool, err error)

	mu           sync.Mutex
	hasDefault   bool // is never reset: stored NodePools keep the default after a downgrade
	read, failed time.Time
	written      map[string][]karpv1.Budget // by NodePool
}

// NewWrittenReasons sends no request until a NodePool has such a budget.
func NewWrittenReasons(config *rest.Config) *WrittenReasons {
	return &WrittenReasons{
		readDefault: func(ctx context.Context) (bool, error) { return definesDefaultReasons(ctx, config) },
		written:     map[string][]karpv1.Budget{},
	}
}

// Reordering returns a client that reads such a list in another order. That means the same to Karpenter, and does not bind tasuki.
func (w *WrittenReasons) Reordering(c client.Client) client.Client { return reorderingClient{c, w} }

type reorderingClient struct {
	client.Client
	reasons *WrittenReasons
}

func (c reorderingClient) Get(ctx context.Context, key client.ObjectKey, into client.Object, options ...client.GetOption) error {
	err := c.Client.Get(ctx, key, into, options...)
	if pool, isPool := into.(*karpv1.NodePool); isPool && err == nil {
		c.reasons.reorder(ctx, pool)
	}
	return err
}

func (c reorderingClient) List(ctx context.Context, into client.ObjectList, options ...client.ListOption) error {
	err := c.Client.List(ctx, into, options...)
	if pools, arePools := into.(*karpv1.NodePoolList); arePools && err == nil {
		for i := range pools.Items {
			c.reasons.reorder(ctx, &pools.Items[i])
		}
	}
	return err
}

func (w *WrittenReasons) reorder(ctx context.Context, pool *karpv1.NodePool) {
	if !slices.ContainsFunc(pool.Spec.Disruption.Budgets, hasDefaultReasons) || !w.areWritten(ctx, pool) {
		return
	}
	budgets := slices.Clone(pool.Spec.Disruption.Budgets) // they can belong to a cache
	for i, b := range budgets {
		if hasDefaultReasons(b) {
			budgets[i].Reasons = slices.Sorted(slices.Values(b.Reasons))
		}
	}
	pool.Spec.Disruption.Budgets = budgets
}

// areWritten reads the definition again whenever the budgets have changed, because an upgrade of Karpenter may be the cause.
func (w *WrittenReasons) areWritten(ctx context.Context, pool *karpv1.NodePool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.hasDefault {
		return false
	}
	isProven := reflect.DeepEqual(w.written[pool.Name], pool.Spec.Disruption.Budgets)
	isFresh := isProven && time.Since(w.read) < schemaMaxAge
	if isFresh || time.Since(w.failed) < schemaMaxAge {
		return isProven
	}
	hasDefault, err := w.readDefault(ctx)
	if err != nil {
		w.failed = time.Now()
		return isProven
	}
	w.read = time.Now()
	w.hasDefault = hasDefault
	w.written[pool.Name] = pool.Spec.Disruption.Budgets
	return !hasDefault
}

// schemaWithDefaults is the part of an OpenAPI schema that has the defaults.
type schemaWithDefaults struct {
	Properties map[string]schemaWithDefaults
	Items      *schemaWithDefaults
	Default    json.RawMessage
}

// definesDefaultReasons reads the OpenAPI document, for which nobody needs a right.
func definesDefaultReasons(ctx context.Context, config *rest.Config) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, schemaTimeout)
	defer cancel()
	c, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return false, err
	}
	text, err := c.RESTClient().Get().AbsPath("/openapi/v3/apis/karpenter.sh/v1").SetHeader("Accept", "application/json").DoRaw(ctx)
	if err != nil {
		return false, err
	}
	var document struct {
		Components struct{ Schemas map[string]schemaWithDefaults }
	}
	if err := json.Unmarshal(text, &document); err != nil {
		return false, err
	}
	budget := document.Components.Schemas["sh.karpenter.v1.NodePool"].Properties["spec"].Properties["disruption"].Properties["budgets"].Items
	if budget == nil {
		return false, errors.New("the OpenAPI document does not describe the budgets of a NodePool")
	}
	return budget.Properties["reasons"].Default != nil, nil
}
