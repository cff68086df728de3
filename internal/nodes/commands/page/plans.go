package page

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// These limits keep the page fast in large clusters.
const (
	poolsPerPart   = 10
	nodesPerPart   = 100
	monthsPerPart  = 3
	windowsPerPart = 30
	maxFindings    = 5 // with the same code
)

// plansView has the values of plans.html.
type plansView struct {
	From, To time.Time
	Zone     *time.Location // of all plans; UTC if they are of several

	Number    badge  // how many workloads drains can interrupt
	Unchecked string // why that is no all-clear
	Tasks     tasksView
	Past      *pastView
	Workloads workloadsView

	HasNodes    bool // the input has more than workloads
	HasForecast bool // it has NodePools
	Nodes       badge
	Alarm       badge // stands below Number if the nodes need a person
	Problems    []problemSection

	PaceAdvice string

	Timeline timelineView
	Summary  []poolView
	Pools    pagedList
}

// badge is the result of a plan in a few words.
type badge struct {
	Level string // fatal, warn or ok, for its colour; empty for plain text
	Text  string
}

// poolView has the values of pools.html, and of a row in the summary.
type poolView struct {
	report.Plan
	ID            string
	Part          int // of the list of NodePools
	Rotated, Lost int
	Verdict       badge
	Now           string   // why the controller writes nothing
	Earlier       []string // the drifted nodes that Karpenter may replace before their turn

	Months  pagedList
	Windows pagedList
	Nodes   pagedList
}

// problemView has the values of problems.html.
type problemView struct {
	NodePool string
	Zone     *time.Location
	Problems []explain.Problem
	More     []string // what is left out
}

// problemSection is the problems of all NodePools that stand under one heading.
type problemSection struct {
	Title string
	pagedList
}

// problemSections keeps advice apart from what needs a person. It leaves out empty sections.
func problemSections(a report.Answer, zone *time.Location) (all []problemSection, err error) {
	for i, section := range a.Sections() {
		var views []problemView
		for _, p := range a.Plans {
			shown, more := explain.Excerpt(p.Sections()[i].Problems, maxFindings)
			if len(shown) > 0 {
				views = append(views, problemView{p.NodePool, zone, shown, more})
			}
		}
		list, err := newPagedList(fmt.Sprint("problems-", i), "NodePools", "problems.html", views, poolsPerPart)
		if err != nil {
			return nil, err
		}
		if len(views) > 0 {
			all = append(all, problemSection{section.Title, list})
		}
	}
	return all, nil
}

// windowRow is one opening of a window.
type windowRow struct {
	Start, End timestamp
	Length     string
	Rotations  int
	IsFrozen   bool
}

// timestamp is a time for people and for machines.
type timestamp struct {
	Text    string
	Machine string
}

func newTimestamp(t time.Time, zone *time.Location) timestamp {
	if t.IsZero() {
		return timestamp{}
	}
	return timestamp{t.In(zone).Format("Mon 2006-01-02 15:04"), t.UTC().Format(time.RFC3339)}
}

func shortTime(t time.Time, zone *time.Location) string { return t.In(zone).Format("Mon 2 Jan 15:04") }

func zoneName(zone *time.Location) string {
	if zone.String() == "Local" {
		return "the machine that wrote this page"
	}
	return zone.String()
}

// WritePlans writes the part of the page that shows plans.
func WritePlans(w io.Writer, a report.Answer, from, to time.Time) error {
	plans := a.Plans
	if a.HasOnlyWorkloads() {
		plans = nil
	}
	v := plansView{From: from, To: to, Zone: report.CommonZone(plans)}
	v.Number, v.Unchecked = numberOf(a)
	v.Tasks = newTasksView(a, v.Zone)
	v.HasNodes, v.HasForecast = !a.HasOnlyWorkloads(), hasForecast(a)
	v.Nodes = newBadge(a.Headline(), a.Severity())
	switch {
	case a.NeedsPerson:
		v.Alarm = badge{v.Nodes.Level, a.BriefHeadline()}
	case a.AsksForPerson():
		v.Alarm = badge{v.Nodes.Level, "The nodes need a person."}
	}
	v.Timeline = timeline{from, to}.view(plans, v.Zone)
	for i, p := range plans {
		p.Zone, v.PaceAdvice = v.Zone, p.PaceAdvice
		one, err := newPoolView(p, fmt.Sprintf("pool-%d", i), from, to)
		if err != nil {
			return err
		}
		one.Part = i / poolsPerPart
		v.Summary = append(v.Summary, one)
	}
	var errs [4]error
	v.Problems, errs[0] = problemSections(a, v.Zone)
	v.Pools, errs[1] = newPagedList("pools", "NodePools", "pools.html", v.Summary, poolsPerPart)
	v.Past, errs[2] = newPastView(a.Past, v.Zone)
	v.Workloads, errs[3] = newWorkloadsView(a, v.Tasks.Tasks, v.Zone)
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	return render(w, "plans.html", v)
}

func hasForecast(a report.Answer) bool { return !a.HasOnlyWorkloads() && !a.HasOnlyOtherNodes() }

// numberOf splits the verdict about workloads into its numbers and its doubts.
func numberOf(a report.Answer) (number badge, unchecked string) {
	v := a.OutsideWindow()
	switch {
	case a.IsBeforeInstallation():
		number = badge{Text: v.Outlook()}
	case v.IsAllClear():
		number = newBadge(v.Brief(), "")
	default:
		number = newBadge(v.Brief(), rotation.Warn)
	}
	return number, strings.Join(v.Unchecked, " ")
}

func newPoolView(p report.Plan, id string, from, to time.Time) (poolView, error) {
	out := poolView{Plan: p, ID: id, Verdict: newBadge(p.Summary()), Now: describeReason(p.Reason)}
	out.Rotated, out.Lost = p.CountTurns()
	out.Earlier = p.DescribeEarlyReplacements(func(t time.Time) string { return newTimestamp(t, p.Zone).Text }, func(names []string) string { return human.Some(names, maxFindings) })
	var errs [3]error
	out.Months, errs[0] = newPagedList(id+"-months", "months", "months.html", planMonths(p, from, to), monthsPerPart)
	out.Windows, errs[1] = newPagedList(id+"-windows", "windows", "windows.html", windowRows(p), windowsPerPart)
	out.Nodes, errs[2] = newPagedList(id+"-nodes", "rows", "nodes.html", nodeRows(p, timeline{from, to}), nodesPerPart)
	return out, errors.Join(errs[:]...)
}

// describeReason returns the words of a reason and its message, unless that begins with them.
func describeReason(r rotation.Reason) string {
	if strings.HasPrefix(r.Message, r.Code.Topic()) {
		return r.Message
	}
	return strings.TrimSuffix(r.Code.Topic()+": "+r.Message, ": ")
}

func newBadge(text string, severity rotation.Severity) badge {
	return badge{cmp.Or(string(severity), "ok"), text}
}

func windowRows(p report.Plan) []windowRow {
	started := map[int64]int{}
	for _, t := range p.Forecast {
		if t.Occurrence != nil {
			started[t.Occurrence.Unix()]++
		}
	}
	var out []windowRow
	for _, o := range p.Occurrences {
		out = append(out, windowRow{newTimestamp(o.Start, p.Zone), newTimestamp(o.End, p.Zone), human.Duration(o.End.Sub(o.Start)), started[o.Start.Unix()], isFrozen(p, o)})
	}
	return out
}

// isFrozen reports whether no rotation can begin in a window, because the pool is frozen until its end.
func isFrozen(p report.Plan, o report.PlanOccurrence) bool {
	return p.NotRecovered != "" || !p.FrozenUntil.Before(o.End)
}

// nodeRow is a NodeClaim in the fleet.
type nodeRow struct {
	Name                   string
	Age                    string // at the time of the plan; empty for a future one
	Threshold              string
	Due, Rotates, Deadline timestamp
	Margin                 string
	How                    string
	Lost                   bool
	Event                  string // what happens to the node, and when
	Bar                    timelineBar
}

// nodeRows returns the lost nodes, then the rotated ones in the order of their rotations, then the others.
func nodeRows(p report.Plan, t timeline) []nodeRow {
	var lost, others []nodeRow
	risks := map[string]string{}
	for _, n := range p.AtRisk {
		risks[n.NodeClaim] = "AT RISK: " + reason.Code(n.Reason).Topic()
	}
	for _, l := range p.Lives {
		n := nodeRow{Name: l.NodeClaim, Due: newTimestamp(l.Due, p.Zone), Deadline: newTimestamp(l.Deadline, p.Zone), Bar: t.barFor(l)}
		if l.Standing != "" {
			n.Age = human.Duration(t.From.Sub(l.Created))
		}
		if !l.Due.IsZero() {
			n.Threshold = human.Duration(l.Due.Sub(l.Created))
		}
		switch turn := l.Rotation; {
		case turn == nil && l.Standing == reason.Never:
			n.How = "never expires, and stays"
		case turn == nil:
			n.How = "not in this time: " + cmp.Or(l.Standing.Topic(), "it does not exist yet")
		case turn.Lost != "":
			n.Lost, n.How = true, reason.Code(turn.Lost).Topic()
			n.Event = "expires " + shortTime(l.Deadline, p.Zone)
			if l.Deadline.Before(t.From) {
				n.Event = "past its expiry since " + shortTime(l.Deadline, p.Zone)
				n.How = "past its expiry"
			}
			lost = append(lost, n)
			continue
		default:
			n.How, n.Rotates, n.Margin = turn.How(), newTimestamp(turn.Start, p.Zone), human.Duration(turn.Margin().Round(time.Second))
			n.Event = "replaced " + shortTime(turn.Start, p.Zone)
			if p.MayGoToKarpenter(l.NodeClaim) {
				n.How += ", unless Karpenter replaces it earlier"
				n.Event += ", or earlier"
			}
		}
		n.How = cmp.Or(risks[l.NodeClaim], n.How)
		others = append(others, n) // Lives has those with a rotation first
	}
	return append(lost, others...)
}
