package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// The pods of so many nodes are read before those that are held up give way to memos (N-251). A small pool needs less memory with fewer, and
// a large one fewer decisions with more.
const fewestNodesAtOnce, MostNodesAtOnce = 8, 50

// memosPerPass is after how many new memos a pass of the controller ends.
const memosPerPass = 250

// ErrUnfinished says that a pass has read as much as it may. The memos in the snapshot let the next one go on from there.
var ErrUnfinished = errors.New("more nodes have to be read")

// Reading reads what decisions ask for (N-250).
type Reading struct {
	*Observer
	now time.Time

	into    *view.Cluster
	omitted *view.Omissions
	s       *rotation.Snapshot // nil unless the decisions are about a NodePool

	// mayHandOver is set if the controller has the right to hand over pods.
	mayHandOver bool

	templates map[string][]template    // by namespace
	operator  *databases.OperatorState // nil until the pods of CloudNativePG are read

	budgets *budgetIndex
	nodes   map[string]rotation.Node // those that the decisions began with, by name
	others  map[string]rotation.Node // the rest of the cluster
	judged  int                      // nodes whose pods have given way to a memo
}

// NewReading begins to read for a snapshot from NewSnapshot.
func (r *Observer) NewReading(s *rotation.Snapshot, now time.Time) *Reading {
	return &Reading{Observer: r, now: now, into: &s.Cluster, omitted: &s.Omissions, s: s, nodes: s.Nodes, mayHandOver: s.MayHandOver}
}

// NewReadingWithoutPool begins to read for decisions about nodes that no NodePool owns.
func (r *Observer) NewReadingWithoutPool(into *view.Cluster, mayHandOver bool, now time.Time) *Reading {
	return &Reading{Observer: r, now: now, into: into, omitted: &view.Omissions{}, mayHandOver: mayHandOver}
}

// Answer runs use until it has all that it asks for, so only its last run counts. For a command it never returns ErrUnfinished.
func (r *Reading) Answer(ctx context.Context, use func()) error {
	for {
		needs := r.into.Ask(use)
		if len(needs) == 0 {
			return nil
		}
		nodes, err := r.makeRoomFor(known.Of[view.PodsOn](needs))
		if err != nil {
			return err
		}
		if err := r.read(ctx, nodes, needs); err != nil {
			return err
		}
	}
}

// makeRoomFor lets the pods of a large NodePool give way to memos (N-251). It returns the nodes whose pods may be read now.
func (r *Reading) makeRoomFor(nodes []view.PodsOn) ([]view.PodsOn, error) {
	if r.s == nil || r.AllPods != nil || len(nodes) == 0 {
		return nodes, nil
	}
	atOnce, perPass := min(max(len(r.s.NodeClaims)/40, fewestNodesAtOnce), MostNodesAtOnce), memosPerPass
	if r.NodesAtOnce > 0 {
		atOnce, perPass = r.NodesAtOnce, r.NodesAtOnce
	}
	if r.into.Pods.Len()+len(nodes) <= atOnce {
		return nodes, nil
	}
	r.judged += r.s.KeepMemos(r.now)
	if r.judged >= perPass && !r.ForCommand {
		return nil, ErrUnfinished
	}
	return nodes[:min(len(nodes), atOnce)], nil
}

// Decide returns the decision of decide when it lacks nothing. With ErrUnfinished, it can still have a plan.
func (r *Reading) Decide(ctx context.Context, decide func(rotation.Snapshot, time.Time) rotation.Decision) (d rotation.Decision, err error) {
	err = r.Answer(ctx, func() { d = decide(*r.s, r.now) })
	if len(r.s.Memos) > 0 { // so that the next pass does not read the last nodes again
		r.s.KeepMemos(r.now)
	}
	return d, err
}

// read adds the pods of the nodes, and all other needs.
func (r *Reading) read(ctx context.Context, nodes []view.PodsOn, needs known.Needs) error {
	t := &rotation.Reads{Cluster: *r.into}
	if r.s != nil {
		t = &r.s.Reads
	}
	reads := []func() error{
		func() error { return r.readNodes(ctx, nodes) },
		func() error { return r.readReplicas(ctx, known.Of[view.ReplicasOf](needs)) },
		func() error { return r.readWorkloads(ctx, known.Of[view.WorkloadNamed](needs)) },
		func() error { return r.readRefusals(ctx, known.Of[rotation.RefusalOf](needs)) },
		func() error { return r.readDryRuns(ctx, known.Of[view.DryRunOf](needs)) },
		func() error { return r.readSuccessors(ctx, known.Of[view.SuccessorOf](needs)) },
		func() error { return fill(ctx, needs, t.Quotas, r.readQuotas) },
		func() error { return fill(ctx, needs, t.Volumes, r.readVolumes) },
		func() error { return fill(ctx, needs, t.Claims, r.readClaims) },
		func() error { return fill(ctx, needs, t.OtherNodes, r.readOtherNodes) },
		func() error { return fill(ctx, needs, t.EveryNode, r.readEveryNode) },
		func() error { return fill(ctx, needs, t.OtherPools, r.readOtherPools) },
		func() error { return fill(ctx, needs, t.Peers, r.readPeers) },
		func() error { return fill(ctx, needs, t.AttachLimits, r.readAttachLimits) },
		func() error { return fill(ctx, needs, t.DaemonSets, r.readDaemonSet) },
		func() error { return fill(ctx, needs, t.Devices, r.readDevices) },
		func() error { return fill(ctx, needs, t.Unschedulable, r.readUnschedulable) },
		func() error { return fill(ctx, needs, t.Unstarted, r.readUnstarted) },
		func() error { return fill(ctx, needs, t.Launches, r.readLaunches) },
		func() error { return fill(ctx, needs, t.Notices, r.readNotice) },
		func() error { return fill(ctx, needs, t.LocalTraffic, r.readLocalTraffic) },
		func() error { return fill(ctx, needs, t.Owners, r.readOwner) },
		func() error { return fill(ctx, needs, t.OtherController, r.readOtherController) },
	}
	before := known.Count(t.AllTables())
	for _, read := range reads {
		if err := read(); err != nil {
			return err
		}
	}
	if known.Count(t.AllTables()) == before { // else Answer would not end
		return fmt.Errorf("nothing reads %T, which the decision needs", needs[0])
	}
	return nil
}

// fill reads the needs of one table, one after the other.
func fill[K comparable, V any](ctx context.Context, needs known.Needs, table known.Table[K, V], read func(context.Context, K) (V, error)) error {
	for _, key := range known.Of[K](needs) {
		value, err := read(ctx, key)
		if err != nil {
			return err
		}
		table.Set(key, value)
	}
	return nil
}

// readNodes adds the pods of nodes. With the first ones it reads all PodDisruptionBudgets.
func (r *Reading) readNodes(ctx context.Context, nodes []view.PodsOn) error {
	found, budgets := make([][]*corev1.Pod, len(nodes)), r.budgets
	var reads []func(context.Context) error
	if budgets == nil && len(nodes) > 0 {
		budgets = &budgetIndex{byLabel: map[Label][]int{}}
		reads = append(reads, func(ctx context.Context) error {
			err := r.podSource().EachBudget(ctx, budgets.add)
			if r.ForCommand && apierrors.IsForbidden(err) {
				r.omitted.BudgetsUnread, err = true, nil
			}
			if err != nil {
				return err
			}
			return budgets.noteDrains(ctx, r.Drains, r.podSource())
		})
	}
	for i, node := range nodes {
		reads = append(reads, func(ctx context.Context) (err error) {
			found[i], err = r.podSource().OnNode(ctx, string(node))
			return err
		})
	}
	if err := r.readTogether(ctx, reads...); err != nil {
		return err
	}
	r.budgets = budgets
	for i, node := range nodes {
		r.into.Pods.Set(node, pods.NewOnNode(found[i], budgets.selecting(found[i])))
	}
	return nil
}

func (r *Reading) readOtherController(ctx context.Context, _ rotation.OtherController) (string, error) {
	return PodOfOtherController(ctx, r.Live, r.Namespace)
}

// withoutRight returns nil if a right is missing, and notes what cannot be checked then. The role of a user who runs a command may lack these rights (N-58).
func (r *Reading) withoutRight(err error, unchecked string) error {
	if !apierrors.IsForbidden(err) {
		return err
	}
	if !r.hasOmitted(unchecked) {
		r.omitted.Unchecked = append(r.omitted.Unchecked, unchecked)
	}
	return nil
}

func (r *Reading) hasOmitted(check string) bool { return slices.Contains(r.omitted.Unchecked, check) }
