package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// GapRecord is what the controller has recorded of gaps by drains (N-313).
type GapRecord struct {
	Exists bool   // a controller has begun the record
	Unread string // why this account cannot read it, or some of its lines

	book    history.GapBook
	watched history.Watched
}

// readGapRecord returns the part of the record that is about these NodePools, or all of it if there are no names.
func readGapRecord(ctx context.Context, from client.Reader, namespace string, pools []string) GapRecord {
	var book, watch corev1.ConfigMap
	exists, noBook := cluster.GetObject(ctx, from, client.ObjectKey{Namespace: namespace, Name: history.GapsConfigMap}, &book)
	_, noWatch := cluster.GetObject(ctx, from, client.ObjectKey{Namespace: namespace, Name: history.WatchConfigMap}, &watch)
	r := GapRecord{Exists: exists, book: history.ParseGapBook(book.Data), watched: history.ParseWatched(watch.Data[history.WatchKey])}
	switch err := cmp.Or(noBook, noWatch); {
	case apierrors.IsForbidden(err):
		r.Unread = fmt.Sprintf("you may not read the ConfigMaps %s and %s in %s: apply examples/roles.yaml again", history.GapsConfigMap, history.WatchConfigMap, namespace)
	case err != nil:
		r.Unread = fmt.Sprintf("the record of gaps cannot be read: %v", err)
	case r.book.Gaps.Unreadable > 0:
		r.Unread = fmt.Sprintf("%s of the ConfigMap %s/%s cannot be read", human.Count(r.book.Gaps.Unreadable, "line"), namespace, history.GapsConfigMap)
	}
	isOfOthers := func(gap gaps.Record) bool { return !isChosen(pools, gap.NodePool) }
	r.book.Gaps.Records = slices.DeleteFunc(r.book.Gaps.Records, isOfOthers)
	r.book.Avoided.Records = slices.DeleteFunc(r.book.Avoided.Records, isOfOthers)
	return r
}

// recordNamespace returns that of the controller. Without a policy, only its pods show it.
func (o Objects) recordNamespace(ctx context.Context, from client.Reader, fallback string) string {
	if o.Published().Controller != nil {
		return o.NamespaceOr(fallback)
	}
	replicas, _ := cluster.ChartPods(ctx, from) // without the right, the user has to name the namespace
	if len(replicas) == 0 || slices.ContainsFunc(replicas, func(p corev1.Pod) bool { return p.Namespace == fallback }) {
		return fallback
	}
	return replicas[0].Namespace
}

// Evidence says for which part of the time between from and now the record is complete.
func (r GapRecord) Evidence(from, now time.Time) history.Evidence {
	if r.book.Gaps.Since.IsZero() {
		return history.Evidence{}
	}
	return r.watched.EvidenceSince(times.LaterOf(from, r.book.Gaps.Since), now)
}

// GapsSince returns the gaps that began since a time, the oldest first.
func (r GapRecord) GapsSince(from time.Time) []gaps.Record {
	all := recordsSince(r.book.Gaps, from)
	slices.SortStableFunc(all, func(a, b gaps.Record) int { return a.Time.Compare(b.Time) })
	return all
}

func recordsSince(list history.RecordList, from time.Time) []gaps.Record {
	return slices.DeleteFunc(slices.Clone(list.Records), func(r gaps.Record) bool { return r.Time.Before(from) })
}

// Summary returns the gaps of the last days in one line. It is empty if no controller has begun a record.
func (r GapRecord) Summary(days int, now time.Time) string {
	from := now.Add(-time.Duration(days) * 24 * time.Hour)
	watched := r.Evidence(from, now).Length(now)
	all := r.GapsSince(from)
	begin := fmt.Sprintf("Gaps in the last %d days:", days)
	switch {
	case !r.Exists && r.Unread == "":
		return ""
	case watched == 0 && len(all) == 0:
		return fmt.Sprintf("%s not known, because %s.", begin, cmp.Or(r.Unread, "no controller has watched"))
	}
	inside := 0
	for _, gap := range all {
		if gap.InWindow {
			inside++
		}
	}
	avoided := fmt.Sprint(len(recordsSince(r.book.Avoided, from)))
	if r.book.Avoided.Since.After(times.LaterOf(from, r.book.Gaps.Since)) {
		avoided = "at least " + avoided
	}
	line := fmt.Sprintf("%s %d outside the window, %d inside. Gaps that hand-overs prevented: %s.", begin, len(all)-inside, inside, avoided)
	switch missed := now.Sub(from) - watched; {
	case r.Unread != "":
		line += " But " + r.Unread + "."
	case missed > watched:
		line += " tasuki has watched for only " + human.Duration(watched.Round(time.Second)) + "."
	case missed >= time.Second:
		line += " Nobody watched for " + human.Duration(missed.Round(time.Second)) + "."
	}
	return line
}
