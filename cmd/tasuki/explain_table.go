package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// writeExplanation writes an explanation for people, with the times and durations of a plan.
func writeExplanation(to io.Writer, x explain.Explanation, now time.Time) error {
	out := newTelling(to, x.Zone, x.Mentions)
	clock := wallClock{now, x.Zone}
	zone, layout := describeZone(x.Zone, now, now)
	w := cli.NewTable(out)
	about, policy := "NodePool "+x.NodePool, "which no RotationPolicy governs"
	if x.NodeClaim != "" {
		about = fmt.Sprintf("NodeClaim %s of %s", x.NodeClaim, about)
	}
	if x.Policy != "" {
		policy = "governed by RotationPolicy " + x.Policy
	}
	printf(w, "%s, %s\nTimes are those of %s\n\n  %s\n", about, policy, zone, withLabel(out, x.Code, messageOf(x, x.Reason)))
	if x.Code == reason.OutOfWindow && !x.Until.IsZero() { // below "opens at", "until" would read as the end of the window
		printf(w, "  opens\tin %s\n", roughly(x.Until.Sub(now)))
	} else if !x.Until.IsZero() {
		printf(w, "  until\t%s\n", clock.withDistance(x.Until))
	}
	writeNumbers(w, x.Numbers, x.Zone)
	printf(w, "  see\t%s\n", x.Code.Link())
	for i, b := range x.Also {
		if i == 0 {
			printf(w, "\n  Also in the way:\n")
		}
		printf(w, "  %s\t%s%s\n", label(out, b.Code), messageOf(x, b), clock.endOf(b))
	}
	if x.Rotation != nil {
		writeRotation(w, x.Rotation, x.Message, clock)
		for i := range x.OtherRotations {
			writeRotation(w, &x.OtherRotations[i], "", clock)
		}
	}
	if x.Outlook != nil {
		writeOutlook(w, x, label(out, rotation.Code(x.Outlook.Lost)), clock)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	writeHeldUp(out, x.HeldUp, x.Zone, layout)
	printf(out, "\nVerdict for NodePool %s\n  %s\n", x.NodePool, x.Verdict)
	for _, section := range explain.Assess(x.Problems, x.Advice).Sections() {
		writeProblems(out, section.Title, section.Problems, x.Zone)
	}
	return out.Err()
}

// messageOf returns the message of a reason for people. The rows of the rotation have its blockers.
func messageOf(x explain.Explanation, r rotation.Reason) string {
	if r.Code == reason.NoCandidate {
		r.Message = strings.Replace(r.Message, x.Census.String(), explain.InWords(x.Census), 1)
	}
	if x.Rotation != nil && r.Code == x.Rotation.Code {
		r.Message = strings.TrimSuffix(r.Message, "; "+rotation.JoinBlockers(x.Rotation.Blockers))
	}
	return inZone(x.Zone, r.Message)
}

// whatEnds returns the label for the end of a wait.
func whatEnds(r *explain.Progress) string {
	switch {
	case !r.StuckAt.IsZero():
		return "pods killed"
	case r.Phase == rotation.PhaseVerify:
		return "else frozen"
	case r.GivesUp && r.Phase != rotation.PhaseHooks:
		return "given up"
	case r.Phase == rotation.PhaseDrain: // a paced drain, before Karpenter's
		return "pace ends"
	}
	return "waits until"
}

// writeRotation leaves out what the rotation waits for if the headline has said it.
func writeRotation(w io.Writer, r *explain.Progress, headline string, clock wallClock) {
	printf(w, "\n  On the rotation: NodeClaim %s\n", r.NodeClaim)
	printf(w, "  phase\t%s, mode %s\n", r.Phase, r.Mode)
	printf(w, "  since\t%s\n", clock.withDistance(r.Since))
	if !r.Until.IsZero() {
		printf(w, "  %s\t%s\n", whatEnds(r), clock.withDistance(r.Until))
	} else if !r.StuckAt.IsZero() {
		printf(w, "  pods killed\tnever: the NodeClaim has no terminationGracePeriod\n")
	}
	if !r.StuckAt.IsZero() {
		printf(w, "  stuck\t%s\n", clock.withDistance(r.StuckAt))
	}
	if !strings.HasPrefix(headline, r.WaitsFor) {
		printf(w, "  waits for\t%s\n", inZone(clock.zone, r.WaitsFor))
	}
	label := "held by"
	for _, h := range r.Blockers {
		printf(w, "  %s\t%s\n", label, inZone(clock.zone, h.String()))
		label = ""
	}
	if len(r.Pods) > 0 {
		printf(w, "  pods left\t%s\n", human.Some(r.Pods, maxPodsInTable))
	}
}

func isRotating(x explain.Explanation, claim string) bool {
	isOwn := func(p explain.Progress) bool { return p.NodeClaim == claim }
	return x.Rotation != nil && isOwn(*x.Rotation) || slices.ContainsFunc(x.OtherRotations, isOwn)
}

func writeOutlook(w io.Writer, x explain.Explanation, whyLost string, clock wallClock) {
	o := x.Outlook
	printf(w, "\n  When: NodeClaim %s\n", o.NodeClaim)
	switch {
	case o.Lost != "":
		printf(w, "  forecast\tLOST: it expires first (%s)\n", whyLost)
	case !o.Start.IsZero() && o.Start.Before(clock.now) && isRotating(x, o.NodeClaim):
		printf(w, "  forecast\tits rotation started at %s (%s)\n", clock.withDistance(o.Start), o.Mode)
	case !o.Start.IsZero():
		printf(w, "  forecast\tits rotation starts at %s (%s)\n", clock.withDistance(times.LaterOf(o.Start, clock.now)), o.Mode)
	}
	if o.AtRisk != "" {
		printf(w, "  AT RISK\tsee below\n")
	}
	if !o.Drifted.IsZero() {
		printf(w, "  drifted\t%s\n", clock.withDistance(o.Drifted))
	}
	if !o.Due.IsZero() {
		printf(w, "  due past\t%s\n", clock.withDistance(o.Due))
	}
	if o.Deadline.IsZero() {
		printf(w, "  deadline\tnone: it never expires\n")
		return
	}
	printf(w, "  in time\tif it starts by %s\n", clock.withDistance(o.Latest))
	printf(w, "  deadline\t%s\n", clock.withDistance(o.Deadline))
	printf(w, "  chances\t%d\n", o.Chances)
	label := "windows"
	for _, win := range o.Windows {
		text := clock.format(win.Start) + " until " + clock.format(win.End)
		switch {
		case win.Start.IsZero() && win.End.IsZero():
			text = "always open"
		case win.End.IsZero():
			text = "from " + clock.format(win.Start) + " on"
		case win.Start.IsZero():
			text = "until " + clock.format(win.End)
		}
		printf(w, "  %s\t%s\n", label, text)
		label = ""
	}
}

// wallClock shows times in a zone.
type wallClock struct {
	now  time.Time
	zone *time.Location
}

// format returns a time. It has its offset to UTC if the clocks change between now and then.
func (c wallClock) format(t time.Time) string {
	_, layout := describeZone(c.zone, times.EarlierOf(c.now, t), times.LaterOf(c.now, t))
	return t.In(c.zone).Format(layout)
}

// endOf returns when a reason ends, as the end of its message. If that ends with the time already, it only adds how far away that is.
func (c wallClock) endOf(r rotation.Reason) string {
	switch {
	case r.Until.IsZero():
		return ""
	case strings.HasSuffix(r.Message, times.FormatTime(r.Until)):
		return ", in " + roughly(r.Until.Sub(c.now))
	case strings.Contains(r.Message, times.FormatTime(r.Until)):
		return ""
	}
	return ", until " + c.withDistance(r.Until)
}

// withDistance returns a time, and how far away it is.
func (c wallClock) withDistance(t time.Time) string {
	switch d := t.Sub(c.now).Round(time.Second); {
	case t.IsZero():
		return "-"
	case d < 0:
		return fmt.Sprintf("%s, %s ago", c.format(t), human.Duration(-d))
	default:
		return fmt.Sprintf("%s, in %s", c.format(t), human.Duration(d))
	}
}

// inZone rewrites the times and durations of a message for people.
func inZone(zone *time.Location, text string) string {
	return human.Times(zone, human.Formula(" "+text))[1:]
}
