package report

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// GapRecord is what the controller has recorded of interruptions by drains (N-313).
type GapRecord struct {
	Exists bool   // a controller has begun the record
	Unread string // why this account cannot read it, or some of its lines

	// HasWindow is false if the cluster has no policy, and no record lies in the window of an earlier one.
	HasWindow bool

	book    history.GapBook
	watched map[string]string // the data of history.WatchConfigMap
}

// readGapRecord returns the record of all nodes.
func readGapRecord(ctx context.Context, from client.Reader, namespace string, now time.Time) (r GapRecord) {
	var forbidden, unread []string
	read := func(name string) map[string]string {
		var stored corev1.ConfigMap
		exists, err := cluster.GetObject(ctx, from, client.ObjectKey{Namespace: namespace, Name: name}, &stored)
		r.Exists = r.Exists || (exists && name != history.WatchConfigMap)
		switch {
		case apierrors.IsForbidden(err):
			forbidden = append(forbidden, name)
		case err != nil:
			unread = append(unread, fmt.Sprintf("the record of interruptions cannot be read: %v", err))
		}
		return stored.Data
	}
	data := map[string]string{}
	for _, v := range history.Volumes {
		maps.Copy(data, read(v.ConfigMap))
	}
	r.book, r.watched = history.ParseGapBook(data, now), read(history.WatchConfigMap)
	for _, v := range history.Volumes {
		if n := r.book.CountDamaged(v); n > 0 {
			unread = append(unread, fmt.Sprintf("%s of the ConfigMap %s/%s cannot be read", human.Count(n, "line"), namespace, v.ConfigMap))
		}
	}
	if len(forbidden) > 0 {
		unread = append(unread, fmt.Sprintf("you may not read the ConfigMap %s in %s: apply examples/roles.yaml again", strings.Join(forbidden, " or "), namespace))
	}
	r.Unread = strings.Join(slices.Compact(unread), ", and ")
	return r
}

// of returns the part of the record that is about these NodePools, or all of it if there are no names.
func (r GapRecord) of(pools []string) GapRecord {
	for _, list := range r.book.Lists() {
		list.Records = slices.DeleteFunc(slices.Clone(list.Records), func(one gaps.Record) bool { return !isChosen(pools, one.NodePool) })
	}
	return r
}

// underPolicies returns the record of a cluster with these policies.
func (r GapRecord) underPolicies(all []v1alpha1.RotationPolicy) GapRecord {
	r.HasWindow = len(all) > 0 || slices.ContainsFunc(r.book.Records(), func(one gaps.Record) bool { return one.InWindow })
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

// Evidence says for which part of the time between from and now the record has every gap.
func (r GapRecord) Evidence(from, now time.Time) history.Evidence {
	return r.book.Evidence(history.ParseWatched(r.watched[history.GapsVolume.WatchKey]), from, now, gaps.Gap)
}

// EvidenceOfOthers is the same for lost majorities and ended Jobs. That time is shorter after an upgrade, or after very many Jobs.
func (r GapRecord) EvidenceOfOthers(from, now time.Time) history.Evidence {
	return r.book.Evidence(history.ParseWatched(r.watched[history.DrainsVolume.WatchKey]), from, now, gaps.LostMajority, gaps.EndedJob)
}

// Since returns the records of some events that began since a time, the oldest first.
func (r GapRecord) Since(from time.Time, of ...gaps.Event) (all []gaps.Record) {
	for _, one := range r.book.Records() {
		if slices.Contains(of, one.Event) && !one.Time.Before(from) {
			all = append(all, one)
		}
	}
	slices.SortStableFunc(all, func(a, b gaps.Record) int { return a.Time.Compare(b.Time) })
	return all
}

// Summary returns the gaps of the last days in one line, and the other interruptions in a second one. It is empty if no controller has begun a record.
func (r GapRecord) Summary(days int, now time.Time) []string {
	from := now.Add(-time.Duration(days) * 24 * time.Hour)
	watched := r.Evidence(from, now).Length(now)
	all := r.Since(from, gaps.Gap)
	begin := fmt.Sprintf("Gaps in the last %d days:", days)
	switch {
	case !r.Exists && r.Unread == "":
		return nil
	case watched == 0 && len(r.Since(from, gaps.Gap, gaps.LostMajority, gaps.EndedJob)) == 0:
		return []string{fmt.Sprintf("%s not known, because %s.", begin, cmp.Or(r.Unread, "no controller has watched"))}
	}
	inside := 0
	for _, gap := range all {
		if gap.InWindow {
			inside++
		}
	}
	count := fmt.Sprint(len(all))
	if r.HasWindow {
		count = fmt.Sprintf("%d outside the window, %d inside", len(all)-inside, inside)
	}
	line := fmt.Sprintf("%s %s. Gaps that hand-overs prevented: %s.", begin, count, r.countPrevented(from, gaps.HandOver, gaps.Gap))
	if r.Unread != "" {
		line += " But " + r.Unread + "."
	}
	return []string{line + describeWatched(watched, now.Sub(from)), r.summaryOfOthers(from, now, watched)}
}

// summaryOfOthers names its watched time only if that is less than the one for gaps.
func (r GapRecord) summaryOfOthers(from, now time.Time, watchedForGaps time.Duration) string {
	watched := r.EvidenceOfOthers(from, now).Length(now)
	majorities, jobs := len(r.Since(from, gaps.LostMajority)), len(r.Since(from, gaps.EndedJob))
	if watched == 0 && majorities+jobs == 0 {
		return "Lost majorities and ended Jobs: not known."
	}
	line := fmt.Sprintf("Lost majorities: %d. Ended pods of Jobs: %d. Interruptions that turns prevented: %s.", majorities, jobs, r.countPrevented(from, gaps.Turn, gaps.LostMajority))
	if len(r.Since(from, gaps.FinishedJob)) > 0 {
		line += " Jobs that tasuki has let finish: " + r.countPrevented(from, gaps.FinishedJob, gaps.EndedJob) + "."
	}
	if watched < watchedForGaps {
		line += describeWatched(watched, now.Sub(from))
	}
	return line
}

// countPrevented says "at least" if the list of an event has dropped records of a time that the list beside it still has.
func (r GapRecord) countPrevented(from time.Time, by, beside gaps.Event) string {
	count := fmt.Sprint(len(r.Since(from, by)))
	if r.book.List(by).Since.After(times.LaterOf(from, r.book.List(beside).Since)) {
		return "at least " + count
	}
	return count
}

func describeWatched(watched, of time.Duration) string {
	switch missed := of - watched; {
	case missed > watched:
		return " tasuki has watched for only " + human.Duration(watched.Round(time.Second)) + "."
	case missed >= time.Second:
		return " Nobody watched for " + human.Duration(missed.Round(time.Second)) + "."
	}
	return ""
}
