package report

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Overviews returns one row for each of these NodePools, or for all if there are no names, in the order of their names.
func (i *Inspector) Overviews(ctx context.Context, names []string) ([]explain.Overview, error) {
	read := names
	if i.LookAhead { // the other pools take turns with these
		read = nil
	}
	pools, objects, err := i.pools(ctx, read, i.LookAhead)
	if err := cmp.Or(err, objects.checkNames(names)); err != nil {
		return nil, err
	}
	out, controller := []explain.Overview{}, objects.findController(ctx, i.Client, i.Namespace, i.Now())
	past, _ := i.readHistory(ctx, objects) // the table is right without it, except for expiries
	evidence, now := objects.evidence(), i.Now()
	for _, p := range pools {
		if !isChosen(names, p.NodePool.Name) {
			continue
		}
		var o explain.Overview
		if err := p.reading.Answer(ctx, func() { o = explain.Summarize(*p.Snapshot, evidence, now) }); err != nil {
			return nil, err
		}
		if controller.absence != "" && (o.Policy != "" || o.Rotation != nil) {
			o.Reason, o.Detail, o.Wake = string(reason.NoController), controller.absence, time.Time{}
			waitForController(o.Rotation, o.OtherRotations)
		}
		o.GentleDrains = gentleDrainsUnder(p.Governance.Policy, controller.webhook)
		addLastExpiry(&o, past.Entries)
		o.Assessment = explain.Assess(controllerProblems(p.Snapshot, controller, now), o.Problems)
		out = append(out, o)
	}
	if i.LookAhead && len(out) > 0 {
		plans, err := objects.plan(ctx, pools, names, controller, now, now.AddDate(0, 0, DefaultDays), suggestSpeedIfQuick)
		if err != nil {
			return nil, err
		}
		doubts := doubtsAbout(plans, withPolicy(plans))
		for n, p := range plans {
			out[n].Assessment, out[n].Doubts = p.Assessment, doubts
		}
	}
	return out, nil
}

func gentleDrainsUnder(p *rotation.Policy, path cluster.WebhookPath) explain.GentleDrains {
	switch {
	case p == nil, !path.IsWanted:
		return ""
	case path.WhyBroken != "":
		return explain.NotReached
	case p.Invalid != "", !p.HandsOver, !p.Way().Surges:
		return explain.NotInPolicy
	}
	return explain.Working
}

// mostNodesToTry is the size of a pool above which further forecasts would make status wait for seconds.
const mostNodesToTry = 200

func suggestSpeedIfQuick(s *rotation.Snapshot, turns []forecast.ExpectedRotation, shared bool, now, to time.Time) string {
	if len(s.NodeClaims) > mostNodesToTry {
		return "Add hours to the windows. tasuki plan says whether a higher surge.maxUnavailable helps."
	}
	return suggestSpeed(s, turns, shared, now, to)
}

// Watch answers as Overviews does with LookAhead, for a caller that asks every few seconds. It reads all pods only once a minute, and when a
// freeze or a fault begins or ends.
type Watch struct {
	Inspector Inspector
	Names     []string

	judged   []explain.Overview // the last answer with LookAhead
	glimpsed []explain.Overview // the answer without it, just before
	judgedAt time.Time
}

// Overviews returns the present answer.
func (w *Watch) Overviews(ctx context.Context) ([]explain.Overview, error) {
	w.Inspector.LookAhead = false
	latest, err := w.Inspector.Overviews(ctx, w.Names)
	if err != nil {
		return nil, err
	}
	if w.Inspector.Now().Sub(w.judgedAt) >= time.Minute || !slices.EqualFunc(latest, w.glimpsed, hasSameFaults) {
		w.Inspector.LookAhead = true
		judged, err := w.Inspector.Overviews(ctx, w.Names)
		if err != nil {
			return nil, err
		}
		w.judged, w.glimpsed, w.judgedAt = judged, slices.Clone(latest), w.Inspector.Now()
	}
	for n, o := range latest {
		if at := slices.IndexFunc(w.judged, func(j explain.Overview) bool { return j.NodePool == o.NodePool }); at >= 0 {
			latest[n].Assessment, latest[n].Doubts = w.judged[at].Assessment, w.judged[at].Doubts
		}
	}
	return latest, nil
}

func hasSameFaults(a, b explain.Overview) bool {
	return a.NodePool == b.NodePool && a.Policy == b.Policy && slices.Equal(a.Freezes, b.Freezes) &&
		slices.EqualFunc(a.Problems, b.Problems, func(a, b explain.Problem) bool { return a.Cause == b.Cause })
}
