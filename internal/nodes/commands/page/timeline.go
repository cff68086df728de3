package page

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

const (
	timelineDates = 10 // at most
	labelWidth    = 70 // of a date, in positions
	timelineNodes = 24 // rows, shared by all NodePools
)

// timelineView has the values of timeline.html.
type timelineView struct {
	Dates     []timelineDate
	Grid      string // SVG path with a line at each date
	Pools     []timelinePool
	MoreNodes bool // than have a row
}

type timelineDate struct {
	Percent float64
	Text    string
}

// IsLate reports whether a narrow screen has no room for the text.
func (d timelineDate) IsLate() bool { return d.Percent > 80 }

type timelinePool struct {
	Name                               string
	Windows, Frozen, Rotations, Losses string // SVG paths
	Nodes                              []nodeRow
}

func (c timeline) view(plans []report.Plan, zone *time.Location) (v timelineView) {
	v.Dates, v.Grid = c.labels(c.labelledDays(plans, zone))
	plans = slices.DeleteFunc(slices.Clone(plans), func(p report.Plan) bool { return p.Policy == nil })
	for _, p := range plans {
		p.Zone = zone
		pool := c.poolRow(p)
		if most := timelineNodes / len(plans); len(pool.Nodes) > most {
			pool.Nodes, v.MoreNodes = pool.Nodes[:most], true
		}
		v.Pools = append(v.Pools, pool)
	}
	return v
}

// labels returns the texts for some days, and an SVG path with a line at each.
func (c timeline) labels(days []time.Time) (dates []timelineDate, grid string) {
	for _, day := range days {
		dates = append(dates, timelineDate{float64(100*c.position(day)) / timelineWidth, day.Format("Mon 2 Jan")})
		grid += fmt.Sprintf("M%d 0v20", c.position(day))
	}
	return dates, grid
}

// band returns an SVG shape that covers a time. A short one is still visible. A window that never closes has zero times.
func (c timeline) band(from, until time.Time) string {
	from, until = times.LaterOf(from, c.From), times.EarlierOf(until, c.To)
	left := c.position(from)
	return fmt.Sprintf("M%d 0v20H%dv-20z", left, max(left+1, c.position(until)))
}

// pathOf joins shapes, and leaves out those that would cover each other.
func pathOf(shapes []string) string {
	slices.Sort(shapes)
	return strings.Join(slices.Compact(shapes), "")
}

// labelledDays returns the beginnings of days that leave room for their labels. These are days on which a window opens, if there are enough
// of them: people read a window as belonging to the label above it. A long time without a window, such as holidays, gets labels, too.
func (c timeline) labelledDays(plans []report.Plan, zone *time.Location) (days []time.Time) {
	opens := map[string]bool{}
	for _, p := range plans {
		for _, o := range p.Occurrences {
			opens[o.Start.In(zone).Format(time.DateOnly)] = true
		}
	}
	from, step := c.From.In(zone), 1+(int(c.To.Sub(c.From).Hours()/24)-1)/timelineDates
	opensSoon := func(day time.Time) bool {
		for later := range step + 1 {
			if opens[day.AddDate(0, 0, later).Format(time.DateOnly)] {
				return true
			}
		}
		return false
	}
	for n := 1; ; n++ {
		day := startOfDay(from.Year(), from.Month(), from.Day()+n, zone)
		if c.position(day) > timelineWidth-labelWidth {
			return days
		}
		if len(opens) < 2 || opens[day.Format(time.DateOnly)] || !opensSoon(day) {
			days, n = append(days, day), n+step-1
		}
	}
}

func (c timeline) poolRow(p report.Plan) timelinePool {
	var windows, frozen, rotations, losses []string
	for _, o := range p.Occurrences {
		if isFrozen(p, o) {
			frozen = append(frozen, c.band(o.Start, o.End))
		} else {
			windows = append(windows, c.band(o.Start, o.End))
		}
	}
	for _, t := range p.Turns {
		if x := max(0, c.position(t.Start)); t.Lost == "" {
			rotations = append(rotations, fmt.Sprintf("M%d 4v12h6v-12z", x))
		} else {
			losses = append(losses, fmt.Sprintf("M%d 4l12 12m0 -12l-12 12", x-6))
		}
	}
	return timelinePool{p.NodePool, pathOf(windows), pathOf(frozen), pathOf(rotations), pathOf(losses), nodeRows(p, c)}
}

// timeline is the horizontal axis that the bars of all nodes share. Positions go from 0 to timelineWidth.
type timeline struct{ From, To time.Time }

const timelineWidth = 1000

// timelineBar is the life of a node on the timeline. A position outside of it is -1.
type timelineBar struct {
	Start, End             int // the visible part of the life
	Due, Rotates, Deadline int
	Lost                   int
}

func (c timeline) barFor(l forecast.Lifetime) timelineBar {
	b := timelineBar{Start: max(0, c.position(l.Created)), Due: c.visiblePosition(l.Due), Rotates: -1, Lost: -1, Deadline: c.visiblePosition(l.Deadline)}
	end := l.Deadline
	if t := l.Rotation; t != nil {
		if end = t.Start; t.Lost == "" {
			b.Rotates = c.visiblePosition(t.Start)
		} else {
			b.Lost, b.Deadline = c.visiblePosition(times.LaterOf(t.Start, c.From)), -1
		}
	}
	if b.End = timelineWidth; !end.IsZero() {
		b.End = min(max(b.Start, c.position(end)), timelineWidth)
	}
	return b
}

// Width returns the length of the visible part of the life.
func (b timelineBar) Width() int { return b.End - b.Start }

// position returns where a time is, even if it is outside of the timeline.
func (c timeline) position(t time.Time) int {
	return int(float64(t.Sub(c.From)) / float64(c.To.Sub(c.From)) * timelineWidth)
}

// visiblePosition returns where a time is, or -1 if it is outside of the timeline.
func (c timeline) visiblePosition(t time.Time) int {
	if t.IsZero() || t.Before(c.From) || t.After(c.To) {
		return -1
	}
	return c.position(t)
}
