package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Status is what tasuki status shows.
type Status struct {
	Answer                    // without LookAhead, it has only the state of OtherNodes
	Rows   []explain.Overview // the present state of each NodePool, with its part of the answer

	HourlyCheck  HourlyCheck // zero without LookAhead
	RefusedSeats string      // a sentence, or ""
	IsStarting   bool        // the chart has just been installed, and its gentle drains do not work yet
}

// withRows returns the status with newer rows, which get their parts of its answer.
func (s Status) withRows(rows []explain.Overview) Status {
	a := s.Answer
	for n, row := range rows {
		at := slices.IndexFunc(a.Plans, func(p Plan) bool { return p.NodePool == row.NodePool })
		if at >= 0 {
			rows[n].Assessment, rows[n].Conclusion = a.Plans[at].Assessment, a.Plans[at].Conclusion
			rows[n].OutsideWindow = a.Plans[at].OutsideWindow
		}
	}
	s.Rows = rows
	return s
}

// Overviews returns the rows of Status.
func (i *Inspector) Overviews(ctx context.Context, names []string) ([]explain.Overview, error) {
	status, err := i.Status(ctx, names)
	return status.Rows, err
}

// Status has one row for each of these NodePools, or for all if there are no names, in the order of their names.
func (i *Inspector) Status(ctx context.Context, names []string) (Status, error) {
	read := names
	if i.LookAhead { // the other pools take turns with these
		read = nil
	}
	pools, objects, err := i.pools(ctx, read, i.LookAhead)
	if err := cmp.Or(err, objects.checkNames(names)); err != nil {
		return Status{}, err
	}
	// Without LookAhead, the objects have only the placeholders.
	if !i.LookAhead && (len(names) == 0 || len(objects.Policies) == 0) {
		if objects.Pods, err = cluster.ChartPods(ctx, i.Client); err != nil {
			return Status{}, fmt.Errorf("look for the pods of the controller: %w", err)
		}
	}
	out, controller := []explain.Overview{}, objects.findController(ctx, i.Client, pools, i.Namespace, i.Now())
	past, _ := i.readHistory(ctx, objects) // the table is right without it, except for expiries
	evidence, now := objects.evidence(), i.Now()
	for _, p := range pools {
		if !isChosen(names, p.NodePool.Name) {
			continue
		}
		var o explain.Overview
		if err := p.reading.Answer(ctx, func() { o = explain.Summarize(*p.Snapshot, evidence, now) }); err != nil {
			return Status{}, err
		}
		if controller.absence != "" && (o.Policy != "" || o.Rotation != nil) {
			o.Reason, o.Detail, o.Wake = string(reason.NoController), controller.absence, time.Time{}
			waitForController(o.Rotation, o.OtherRotations)
		}
		o.GentleDrains = objects.gentleDrainsIn(p.Snapshot, controller)
		if o.GentleDrains == explain.Working {
			o.GentleDrainsReservation = controller.webhook.Reservation
		}
		addLastExpiry(&o, past.Entries)
		o.Assessment = explain.Assess(controllerProblems(p.Snapshot, controller, now), o.Problems)
		out = append(out, o)
	}
	others := objects.findOtherNodes(ctx, names, now)
	isShown := len(out) > 0 || (others != nil && others.NeedsPerson)
	if !isShown && controller.unguarded != "" { // no row can show it
		return Status{}, fmt.Errorf("%s: run helm upgrade again, or uninstall tasuki", controller.unguarded)
	}
	if !isShown && controller.isRefused {
		return Status{}, errors.New(controller.absence)
	}
	if !i.LookAhead {
		return Status{Answer: Answer{OtherNodes: others}, Rows: out}, nil
	}
	q := usualQuestion(names, now)
	q.otherNodes = others
	namespace := objects.recordNamespace(ctx, objects.Live, i.Namespace)
	record := readGapRecord(ctx, objects.Live, namespace, now)
	if q.stuck, err = objects.findStuckDrains(ctx, record, pools, names, now); err != nil {
		return Status{}, err
	}
	a, err := objects.answerTo(ctx, pools, controller, q)
	if err != nil {
		return Status{}, err
	}
	status := Status{Answer: objects.withRecord(a, record.of(names), now)}.withRows(out)
	if !a.lacksTasuki {
		status.HourlyCheck = readHourlyCheck(ctx, objects.Live, namespace)
	}
	status.RefusedSeats = objects.RefusedSeats()
	works := slices.ContainsFunc(status.Entries(), func(o explain.Overview) bool { return o.GentleDrains == explain.Working })
	status.IsStarting = !works && len(a.stuck) == 0 && objects.isJustInstalled(now)
	return status, nil
}

// usualStart is how long the controller may take to pull its image, to get its lease and to write its certificate.
const usualStart = 2 * time.Minute

// isJustInstalled reports whether the cluster has no policy yet, and all pods of a chart with gentle drains are new and do not fail.
func (o Objects) isJustInstalled(now time.Time) bool {
	isLate := func(pod corev1.Pod) bool {
		return isOfChart(pod) && (now.Sub(pod.CreationTimestamp.Time) >= usualStart || workload.PodFrom(&pod).Fails(now))
	}
	return len(o.Policies) == 0 && o.ChartPod(cluster.DrainsGently) != nil && !slices.ContainsFunc(o.Pods, isLate)
}

// gentleDrainsIn is empty if gentle drains are off, or if nothing shows whether they work.
func (o *Objects) gentleDrainsIn(s *rotation.Snapshot, controller presence) explain.GentleDrains {
	p := s.Governance.Policy
	switch {
	case !controller.webhook.IsWanted, controller.webhook.IsUnprobed, p == nil && o.lacksEvidenceWithoutPolicy(controller):
		return ""
	case controller.webhook.WhyBroken != "":
		return explain.NotReached
	case p != nil && (p.Invalid != "" || !p.HandsOver || !p.Way().Surges):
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

// Watch answers as Inspector.Status does with LookAhead, for a caller that asks every few seconds. It reads all pods only once a minute, and when a
// freeze or a fault begins or ends.
type Watch struct {
	Inspector Inspector
	Names     []string

	judged   Status             // the last answer with LookAhead
	glimpsed []explain.Overview // the answer without it, just before
	judgedAt time.Time
}

// Status returns the present answer.
func (w *Watch) Status(ctx context.Context) (Status, error) {
	w.Inspector.LookAhead = false
	present, err := w.Inspector.Status(ctx, w.Names)
	if err != nil {
		return Status{}, err
	}
	latest := present.Entries()
	if w.Inspector.Now().Sub(w.judgedAt) >= time.Minute || !slices.EqualFunc(latest, w.glimpsed, hasSameFaults) {
		w.Inspector.LookAhead = true
		judged, err := w.Inspector.Status(ctx, w.Names)
		if err != nil {
			return Status{}, err
		}
		w.judged, w.glimpsed, w.judgedAt = judged, slices.Clone(latest), w.Inspector.Now()
	}
	return w.judged.withRows(present.Rows), nil
}

func hasSameFaults(a, b explain.Overview) bool {
	return a.NodePool == b.NodePool && a.Verdict == b.Verdict && a.Policy == b.Policy && slices.Equal(a.Freezes, b.Freezes) &&
		slices.EqualFunc(a.Problems, b.Problems, func(a, b explain.Problem) bool { return a.Cause == b.Cause })
}
