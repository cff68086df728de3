package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// This file reads what the gentle drain of one node depends on.

// CoversNode reports whether the settings of the controller allow gentle drains on the node.
func (r *Observer) CoversNode(n rotation.Node) bool { return n.IsOther() || !r.WithoutKarpenter }

// DrainedNode is the input of a gentle drain, with the Reading that completes it.
type DrainedNode struct {
	gentle.Input
	Reading  *Reading
	NodePool string // "" if none owns the node
}

// ObserveAroundNode returns nil if a Node can have no gentle drain. It reads the Node, its NodeClaim and its NodePool from the API server, in this
// order, and the rest from the cache.
func (r *Observer) ObserveAroundNode(ctx context.Context, name string, now time.Time) (*DrainedNode, error) {
	var object corev1.Node
	found, err := GetObject(ctx, r.Live, client.ObjectKey{Name: name}, &object)
	node := NodeFrom(&object)
	if !found || !r.CoversNode(node) {
		return nil, err
	}
	own, err := r.readOwnersOf(ctx, r.Live, node, now)
	if err != nil {
		return nil, err
	}
	if own == nil {
		in, reading := r.inputWithoutPool(node, now)
		return &DrainedNode{Input: in, Reading: reading}, nil
	}
	o, err := r.ReadLists(ctx, WithoutCopies(r.Cache), client.MatchingLabels{karpv1.NodePoolLabelKey: own.pool.Name}, client.InNamespace(r.Namespace), OnlyPlaceholders)
	if err != nil {
		return nil, fmt.Errorf("observe NodePool %s: %w", own.pool.Name, err)
	}
	s := r.NewSnapshot(own.pool, o, now)
	s.Governance = own.governance
	s.Nodes[name] = node
	s.NodeClaims = append(slices.DeleteFunc(s.NodeClaims, func(c rotation.NodeClaim) bool { return c.Name == own.claim.Name }), own.claim)
	return &DrainedNode{Input: GentleInput(s, GentlePool(s), name), Reading: r.NewReading(s, now), NodePool: own.pool.Name}, nil
}

// noticeTime is how long ReadTerms waits for the Event of a notice. The decision reads it again.
const noticeTime = time.Second

// ReadTerms returns the terms of the drain of a node. It reads only the cache, and the Event of a notice.
func (r *Observer) ReadTerms(ctx context.Context, node rotation.Node, isAskedByEKS bool, now time.Time) (terms gentle.Terms, err error) {
	own, err := r.readOwnersOf(ctx, r.Cache, node, now)
	if err != nil {
		return terms, err
	}
	in, reading := r.inputWithoutPool(node, now)
	in.IsAskedByEKS = isAskedByEKS
	if own != nil {
		in.Owner = &gentle.Owner{Claim: gentleClaim(&own.claim), Pool: gentleSettings(NodePoolFrom(own.pool), own.governance)}
		in.Owner.Jobs = own.poolWithoutNodes().WaitForJobs(&own.claim)
	}
	ctx, cancel := context.WithTimeout(ctx, noticeTime)
	defer cancel()
	err = reading.Answer(ctx, func() { terms = gentle.PresentTerms(in) })
	return terms, err
}

// inputWithoutPool returns an input that has only the node, and the Reading that completes it.
func (r *Observer) inputWithoutPool(node rotation.Node, now time.Time) (gentle.Input, *Reading) {
	in := gentle.Input{Node: node.View(), MayHandOver: r.HandsOver(), Cluster: view.Unread()}
	reading := r.NewReadingWithoutPool(in.Cluster, in.MayHandOver, now)
	reading.nodes = map[string]rotation.Node{node.Name: node}
	return in, reading
}

// nodeOwners are the objects behind a node of a NodePool.
type nodeOwners struct {
	claim      rotation.NodeClaim
	pool       *karpv1.NodePool // has only its name if it is deleted
	governance rotation.Governance
}

// poolWithoutNodes returns the NodePool and its policy. Without owners, no policy applies.
func (own *nodeOwners) poolWithoutNodes() *rotation.Snapshot {
	if own == nil {
		return &rotation.Snapshot{}
	}
	return &rotation.Snapshot{NodePool: NodePoolFrom(own.pool), Governance: own.governance}
}

// readOwnersOf returns nil if the node has no NodeClaim.
func (r *Observer) readOwnersOf(ctx context.Context, from client.Reader, node rotation.Node, now time.Time) (*nodeOwners, error) {
	if node.IsOther() || node.Claim == "" {
		return nil, nil
	}
	var claim karpv1.NodeClaim
	found, err := GetObject(ctx, from, client.ObjectKey{Name: node.Claim}, &claim)
	if !found {
		return nil, err
	}
	var policies v1alpha1.RotationPolicyList
	pool := &karpv1.NodePool{}
	poolName := node.Labels[karpv1.NodePoolLabelKey]
	exists, err := GetObject(ctx, from, client.ObjectKey{Name: poolName}, pool)
	if err == nil {
		err = WithoutCopies(r.Cache).List(ctx, &policies)
	}
	if err != nil {
		return nil, err
	}
	selected := pool.ObjectMeta
	if !exists {
		pool.Name = poolName
		selected.Name, selected.Labels = poolName, claim.Labels // the labels of its template are the best guess at its own
	}
	return &nodeOwners{NodeClaimFrom(&claim), pool, GoverningPolicy(&selected, policies.Items, now, r.ReadPolicy)}, nil
}
