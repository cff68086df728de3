package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// History is what the controller has recorded.
type History struct {
	Entries []history.Entry // the oldest first
	Zone    *time.Location  // of the windows; UTC if they have several
	Notes   []string
	Gaps    GapRecord // its records are in the entries, too

	exists bool            // the ConfigMap of the entries
	claims []history.Entry // the names of the NodeClaims that exist, if the user may list them
}

// History returns the entries about these NodePools, or about all if there are no names.
func (i *Inspector) History(ctx context.Context, names []string) (History, error) {
	var policies v1alpha1.RotationPolicyList
	var pools karpv1.NodePoolList
	var missingKind error
	for _, list := range []client.ObjectList{&pools, &policies} {
		err := i.Client.List(ctx, list)
		if err != nil && !meta.IsNoMatchError(err) {
			return History{}, err
		}
		missingKind = cmp.Or(missingKind, err)
	}
	objects := Objects{input.Objects{Lists: cluster.Lists{Policies: policies.Items, NodePools: pools.Items}}}
	namespace := objects.recordNamespace(ctx, i.Client, i.Namespace)
	h, err := i.readEntries(ctx, namespace)
	if err != nil {
		return History{}, err
	}
	if len(h.Entries) >= history.MostExpiries {
		h.Notes = append(h.Notes, fmt.Sprintf("the history keeps the last %d rotations and %d expiries of the cluster", history.MostRotations, history.MostExpiries))
	}
	h.Gaps = readGapRecord(ctx, i.Client, namespace, i.Now()).of(names).underPolicies(policies.Items)
	// A cluster without Karpenter has gaps, too, once tasuki is installed.
	if missingKind != nil && !h.Gaps.Exists && h.Gaps.Unread == "" {
		return History{}, missingKind
	}
	if h.Gaps.Unread != "" {
		h.Notes = append(h.Notes, h.Gaps.Unread)
	}
	if !h.exists && !h.Gaps.Exists {
		h.Notes = append(h.Notes, fmt.Sprintf("there is no ConfigMap %s/%s: the controller creates it at the first rotation or expiry, if it has the rights of this release", namespace, history.ConfigMap))
	}
	h.Entries = history.WithRecords(h.Entries, h.Gaps.book.Records())
	for _, name := range names { // the history outlives a NodePool
		if objects.NodePool(name) == nil && !slices.ContainsFunc(h.Entries, func(e history.Entry) bool { return e.NodePool == name }) {
			return History{}, notFoundError{"NodePool", name}
		}
	}
	pools.Items = slices.DeleteFunc(pools.Items, func(p karpv1.NodePool) bool { return !isChosen(names, p.Name) })
	h.Entries = slices.DeleteFunc(h.Entries, func(e history.Entry) bool { return !isChosen(names, e.NodePool) })
	var active []string
	for _, p := range pools.Items {
		active = append(active, record.ActiveClaims(p.Annotations)...)
	}
	// A controller records an end a moment after it, and closes what it or the last leader has left open (N-271).
	nobodyRecords := sync.OnceValue(func() bool { return i.whyNoController(ctx, objects) != "" })
	for n, e := range h.Entries {
		switch {
		case e.Outcome != history.Running, slices.Contains(active, e.NodeClaim):
		case objects.NodePool(e.NodePool) == nil: // also that of a trial which was interrupted
			h.Entries[n].Outcome, h.Entries[n].Detail = history.Interrupted, "the NodePool was deleted"
		case nobodyRecords():
			h.Entries[n].Outcome = history.Unknown
		}
	}
	slices.SortStableFunc(h.Entries, func(a, b history.Entry) int { return a.Time.Compare(b.Time) })
	_ = cluster.EachPage(ctx, i.Client, func(page *karpv1.NodeClaimList) { // without them, a successor keeps the name of its Node
		for _, c := range page.Items {
			h.claims = append(h.claims, history.Entry{NodeClaim: c.Name, Node: c.Status.NodeName})
		}
	})
	h.Zone = commonZone(pools.Items, policies.Items, i.Now())
	return h, nil
}

// WithClaimNames returns the entries with the name of each successor's NodeClaim, where that is known. The name of a Node can come back, so the
// next entry about it decides.
func (h History) WithClaimNames() []history.Entry {
	all, claimOf := slices.Concat(h.Entries, h.claims), map[string]string{}
	for n, e := range slices.Backward(all) {
		if all[n].Successor = cmp.Or(claimOf[e.Successor], e.Successor); e.Node != "" {
			claimOf[e.Node] = e.NodeClaim
		}
	}
	return all[:len(h.Entries)]
}

func (i *Inspector) readHistory(ctx context.Context, o Objects) (History, error) {
	return i.readEntries(ctx, i.observer(o).Namespace)
}

func (i *Inspector) readEntries(ctx context.Context, namespace string) (History, error) {
	var stored corev1.ConfigMap
	key := client.ObjectKey{Namespace: namespace, Name: history.ConfigMap}
	exists, err := cluster.GetObject(ctx, i.Client, key, &stored)
	if apierrors.IsForbidden(err) {
		return History{}, fmt.Errorf("you may not read the ConfigMap %s: ask for the role tasuki-reader of this release (examples/roles.yaml): %w", key, err)
	}
	entries, damaged := history.Parse(stored.Data[history.Key])
	h := History{Entries: append([]history.Entry{}, entries...), exists: exists}
	if len(damaged) > 0 {
		h.Notes = append(h.Notes, fmt.Sprintf("%s of the ConfigMap %s cannot be read", human.Count(len(damaged), "line"), key))
	}
	return h, err
}

// pastAttempts returns the history of a cluster. It is empty if the user may not read it.
func (o Objects) pastAttempts(ctx context.Context, namespace string) []history.Entry {
	if o.FromFiles {
		return nil
	}
	h, _ := (&Inspector{Client: o.Live, Namespace: namespace}).readHistory(ctx, o)
	return h.Entries
}

// pastErrors returns the causes of the failures that their NodeClaims no longer show. It asks for the history only if there is such a failure.
func pastErrors(s *rotation.Snapshot, past func() []history.Entry) map[string]string {
	causes := map[string]string{}
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		if !c.FailedAt().IsSet || c.LastError() != "" {
			continue
		}
		for _, e := range past() {
			if e.NodeClaim == c.Name && e.Outcome == history.Failure {
				causes[c.Name] = e.Detail
			}
		}
	}
	return causes
}

// addLastExpiry makes an expiry the last result of a pool if nothing has ended since.
func addLastExpiry(o *explain.Overview, past []history.Entry) {
	for _, e := range past {
		if e.NodePool == o.NodePool && e.Outcome == history.Expired && (o.Last == nil || e.Time.After(o.Last.At)) {
			o.Last = &explain.Result{Outcome: rotation.Gone, At: e.Time}
		}
	}
}
