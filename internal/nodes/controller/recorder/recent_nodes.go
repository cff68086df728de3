package recorder

import (
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// recentNodes handles the events of Nodes. Unlike the cache, it still knows a Node that is gone: a drained Node goes seconds after its last
// pod, and the watch of pods can be later than that.
type recentNodes struct {
	now func() time.Time

	mu     sync.Mutex
	byName map[string]recentNode
}

type recentNode struct {
	pool    string
	deleted time.Time // when its deletion began; zero if it has not
	gone    time.Time
}

// goneNodeLingers is how long recentNodes knows a Node that is gone.
const goneNodeLingers = 10 * time.Minute

func newRecentNodes(now func() time.Time) *recentNodes {
	return &recentNodes{now: now, byName: map[string]recentNode{}}
}

func (n *recentNodes) OnAdd(o any, _ bool) { n.OnUpdate(nil, o) }

func (n *recentNodes) OnUpdate(_, o any) {
	node, isNode := o.(*corev1.Node)
	if !isNode {
		return
	}
	known := recentNode{pool: node.Labels[karpv1.NodePoolLabelKey]}
	if node.DeletionTimestamp != nil {
		known.deleted = node.DeletionTimestamp.Time
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.byName[node.Name] = known
}

func (n *recentNodes) OnDelete(o any) {
	key, err := toolscache.DeletionHandlingObjectToName(o)
	if err != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	known, now := n.byName[key.Name], n.now()
	known.gone = now
	n.byName[key.Name] = known
	maps.DeleteFunc(n.byName, func(_ string, old recentNode) bool { return !old.gone.IsZero() && now.Sub(old.gone) > goneNodeLingers })
}

// get returns a node without a pool if the name is unknown.
func (n *recentNodes) get(name string) recentNode {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.byName[name]
}
