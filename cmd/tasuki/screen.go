package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/mitchellh/go-wordwrap"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/report"
)

// What a screen shows. --all has the rest.
const (
	screenWidth       = 120
	namesWidth        = 52
	maxTextsOfCause   = 3
	maxAdviceOnScreen = 3
	maxEventsOnScreen = 6
)

// screen writes the short form of an answer, for a person at a terminal.
type screen struct {
	out io.Writer
	wallClock
}

// writeWrapped writes a text as plain text, in lines that fit. Further lines are indented more than the first.
func writeWrapped(out io.Writer, indent, text string) {
	const hanging = "  "
	lines := wordwrap.WrapString(human.Line(text), uint(screenWidth-len(indent)-len(hanging)))
	fmt.Fprintln(out, indent+strings.ReplaceAll(lines, "\n", "\n"+indent+hanging))
}

// writeTable writes a heading, unless it is empty, and rows that are cut at the edge of the screen.
func (s screen) writeTable(heading, indent string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	var text strings.Builder
	table := cli.NewTable(&text)
	for _, row := range rows {
		for i := range row {
			row[i] = human.Line(row[i])
		}
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	_ = table.Flush() // a Builder does not fail
	if fmt.Fprintln(s.out); heading != "" {
		fmt.Fprintln(s.out, heading)
	}
	for line := range strings.Lines(text.String()) {
		letters := []rune(indent + strings.TrimRight(line, " \n"))
		if len(letters) > screenWidth {
			letters = append(letters[:screenWidth-3], []rune("...")...)
		}
		fmt.Fprintln(s.out, string(letters))
	}
}

// someNames lists as many names as fit into a column, and at least one.
func someNames(names []string) string {
	n := min(len(names), namesWidth)
	for n > 1 && len(human.Some(names, n)) > namesWidth {
		n--
	}
	return human.Some(names, n)
}

// firstEvents returns as many rows as a screen has room for.
func firstEvents(rows [][]string) [][]string {
	if more := len(rows) - maxEventsOnScreen + 1; more > 1 {
		return append(rows[:maxEventsOnScreen-1], []string{fmt.Sprintf("and %d more", more)})
	}
	return rows
}

// cause is all problems that have one reason.
type cause struct {
	code   reason.Code
	pools  []string
	texts  []string
	remedy string // for the first pool
}

func byCause(problems []report.Problem) (all []cause) {
	var pools human.Groups[reason.Code]
	for _, p := range problems {
		pools.Add(p.Cause, p.NodePool)
	}
	for code, names := range pools.All {
		c, poolsOf, nodesOf := cause{code: code, pools: names}, human.Groups[string]{}, map[string][]string{}
		for _, p := range slices.DeleteFunc(slices.Clone(problems), func(p report.Problem) bool { return p.Cause != code }) {
			poolsOf.Add(p.Text, p.NodePool)
			c.remedy, nodesOf[p.Text] = cmp.Or(c.remedy, p.Remedy), append(nodesOf[p.Text], p.Nodes...)
		}
		for text, some := range poolsOf.All {
			if nodes := nodesOf[text]; len(nodes) > 0 {
				text = someNames(nodes) + " " + text
			} else if len(some) < len(names) {
				text = someNames(some) + ": " + text
			}
			c.texts = append(c.texts, text)
		}
		all = append(all, c)
	}
	return all
}

func (c cause) title() string {
	return fmt.Sprintf("%s in %s", c.code, someNames(c.pools))
}

// writeProblems writes each cause once, with its remedy.
func (s screen) writeProblems(heading string, problems []report.Problem) {
	for i, c := range byCause(problems) {
		if i == 0 {
			printf(s.out, "\n%s\n", heading)
		}
		writeWrapped(s.out, "  ", c.title())
		for _, text := range c.texts[:min(len(c.texts), maxTextsOfCause)] {
			writeWrapped(s.out, "    ", inZone(s.zone, text))
		}
		if more := len(c.texts) - maxTextsOfCause; more > 0 {
			printf(s.out, "    and %d more\n", more)
		}
		writeWrapped(s.out, "    ", "To do: "+c.remedy)
	}
}

// writeRemarks writes one paragraph for each of the first causes.
func (s screen) writeRemarks(heading string, remarks []report.Problem) {
	causes := byCause(remarks)
	for i, c := range causes[:min(len(causes), maxAdviceOnScreen)] {
		if i == 0 {
			printf(s.out, "\n%s\n", heading)
		}
		writeWrapped(s.out, "  ", c.title()+": "+inZone(s.zone, c.texts[0]+" "+c.remedy))
	}
	if more := len(causes) - maxAdviceOnScreen; more > 0 {
		printf(s.out, "  and %d more\n", more)
	}
}

// writeFooter names the time zone, and where the rest is.
func (s screen) writeFooter(hint string) {
	zone, _ := describeZone(s.zone, s.now, s.now)
	fmt.Fprintln(s.out)
	writeWrapped(s.out, "", fmt.Sprintf("Times are those of %s. %s", zone, hint))
}

// roughly returns a duration with the precision that tables have.
func roughly(d time.Duration) string { return human.Duration(max(0, d).Round(time.Second)) }
