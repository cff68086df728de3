package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// outputFlags are the flags -o and --tz. They are checked before the command runs.
type outputFlags struct {
	format, timezone string
	zone             *time.Location // nil without --tz
	all              bool
}

func (f *outputFlags) addTo(cmd *cobra.Command, furtherFormats ...string) {
	formats := append([]string{"table", "json", "yaml"}, furtherFormats...)
	list := strings.Join(formats[:len(formats)-1], ", ") + " or " + formats[len(formats)-1]
	cmd.Flags().StringVarP(&f.format, "output", "o", "table", list)
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	cmd.PreRunE = func(*cobra.Command, []string) (err error) {
		if !slices.Contains(formats, f.format) {
			return cli.UsageError{Err: fmt.Errorf("-o %q: write %s", f.format, list)}
		}
		f.zone, err = parseZone(f.timezone)
		return err
	}
}

func (f *outputFlags) addZoneTo(cmd *cobra.Command, of string) {
	cmd.Flags().StringVar(&f.timezone, "tz", "", "time `zone` of "+of+", as Asia/Tokyo, UTC or Local (default: that of the policy's windows, UTC if they have several)")
}

func (f *outputFlags) addAllTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.all, "all", false, "show each workload, node and assumption instead of one screen")
}

// write writes the answer as JSON or YAML, or calls writeTable.
func (f *outputFlags) write(out io.Writer, answer any, writeTable func(io.Writer) error) error {
	switch f.format {
	case "json":
		e := json.NewEncoder(cli.Unfolded(out))
		e.SetIndent("", "  ")
		e.SetEscapeHTML(false)
		return e.Encode(answer)
	case "yaml":
		text, err := manifest.MarshalYAML(answer)
		if err == nil {
			// The library leaves the characters that reorder a line as they are.
			_, err = io.WriteString(cli.Raw(out), human.Lines(string(text)))
		}
		return err
	}
	return writeTable(out)
}

// writeStatusTable writes the verdict, and one row for each NodePool. Those that need a person come first.
func writeStatusTable(to io.Writer, status report.Status, now time.Time) error {
	overviews := status.Rows
	out := tellStatus(to, overviews)
	overviews = slices.SortedStableFunc(slices.Values(overviews), func(a, b explain.Overview) int { return urgency(b) - urgency(a) })
	if len(overviews) == 0 {
		_, err := fmt.Fprintln(out, "There is no NodePool in this cluster.")
		return err
	}
	outside := status.OutsideWindow()
	printf(out, "%s\n%s\n\n", status.Headline(), outside.Text)
	w := cli.NewTable(out, fullStatusCuts...)
	fmt.Fprintln(w, "NODEPOOL\tPOLICY\tWINDOW\tDUE\tON THE ROTATION\tLAST\tSTATE\tNEXT\tOLDEST")
	for _, o := range overviews {
		var rotating []string
		for _, r := range o.Rotations() {
			rotating = append(rotating, strings.TrimSpace(fmt.Sprintf("%s %s %s", r.NodeClaim, r.Phase, timeInPhase(r, now))))
		}
		next := "-"
		if !o.Wake.IsZero() {
			next = "in " + roughly(o.Wake.Sub(now))
		}
		printf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", o.NodePool, cmp.Or(o.Policy, "-"), windowState(o, now), dueCount(o.Census), cmp.Or(strings.Join(rotating, ", "), "-"),
			lastResult(o, now), label(out, reason.Code(o.Reason)), next, oldestAge(o))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	zone, poolsOf := zoneOfPools(overviews), human.Groups[string]{}
	for _, o := range overviews {
		if o.Brief() != "" && o.Reason != string(reason.OutOfWindow) { // the column WINDOW says that
			poolsOf.Add(describeState(out, o, zone), o.NodePool)
		}
		if o.Reason != string(reason.Frozen) || len(o.Freezes) > 1 { // else the detail is about it
			for _, freeze := range o.Freezes {
				poolsOf.Add(inZone(zone, freeze), o.NodePool)
			}
		}
	}
	separator := "\n"
	for detail, pools := range poolsOf.All {
		printf(out, separator+"%s: %s\n", strings.Join(pools, ", "), detail)
		separator = ""
	}
	for _, line := range describeAwaitedJobs(status) {
		printf(out, "\n%s\n", inZone(zone, line))
	}
	writeProtected(out, overviews, now)
	writeHalfEmpty(out, overviews)
	writeGentleDrains(out, status)
	for i, heading := range poolHeadings[:2] { // the advice is for tasuki plan
		for _, o := range overviews {
			writeProblems(out, fmt.Sprintf(heading, o.NodePool), o.Sections()[i].Problems, zone)
		}
	}
	writeProblemsOfOtherNodes(out, status.Answer, zone)
	writeSections(out, outside, zone)
	writeBasis(out, outside.Remarks(allNames))
	name, _ := describeZone(zone, now, now)
	printf(out, "\nTimes are those of %s\n", name)
	return out.Err()
}

// tellStatus returns the screen for overviews.
func tellStatus(out io.Writer, overviews []explain.Overview) *cli.Screen {
	var mentions []explain.Mentions
	for _, o := range overviews {
		mentions = append(mentions, o.Mentions)
	}
	return newTelling(out, zoneOfPools(overviews), mentions...)
}

func urgency(o explain.Overview) int {
	switch {
	case o.NeedsPerson:
		return 2
	case !o.IsAllClear():
		return 1
	}
	return 0
}

// describeState returns what the column STATE leaves out.
func describeState(out io.Writer, o explain.Overview, zone *time.Location) string {
	if cli.Width(out) > 0 || o.Reason == string(reason.NoCandidate) {
		return inZone(zone, o.Brief())
	}
	return o.Reason + ": " + inZone(zone, o.Brief())
}

func timeInPhase(r explain.Progress, now time.Time) string {
	if r.Since.IsZero() {
		return ""
	}
	return roughly(now.Sub(r.Since))
}

func oldestAge(o explain.Overview) string {
	if o.Oldest == nil {
		return "-"
	}
	return roughly(time.Duration(o.Oldest.AgeSeconds) * time.Second)
}

func lastResult(o explain.Overview, now time.Time) string {
	if o.Last == nil {
		return "-"
	}
	return fmt.Sprintf("%s %s ago", o.Last.Outcome, roughly(now.Sub(o.Last.At)))
}

func windowState(o explain.Overview, now time.Time) string {
	switch {
	case o.Policy == "":
		return "-"
	case o.WindowOpen && o.Window.End.IsZero():
		return "always open"
	case o.WindowOpen:
		return "open for " + roughly(o.Window.End.Sub(now))
	case o.Window.Start.IsZero():
		return "none"
	}
	return "opens in " + roughly(o.Window.Start.Sub(now))
}

func dueCount(c rotation.Census) string {
	all := 0
	for _, n := range c {
		all += n
	}
	text := fmt.Sprintf("%d of %d", c.Candidates(), all)
	if n := c[reason.Backoff]; n > 0 {
		text += fmt.Sprintf(", %d in backoff", n)
	}
	return text
}

// Tables show only the first of what repeats. JSON has everything.
const (
	maxPodsInTable     = 10
	maxWindowsInTable  = 5
	maxFindingsInTable = 5 // with the same code
	maxTurnsInTable    = 50
)

// writeNumbers writes values with the formulas that they come from.
func writeNumbers(w io.Writer, numbers []rotation.NamedValue, zone *time.Location) {
	for _, n := range numbers {
		printf(w, "  %s\t%s", human.Advice(n.Name), inZone(zone, human.Durations(n.Value)))
		if n.Formula != "" {
			printf(w, "\t= %s", human.Formula(n.Formula))
		}
		fmt.Fprintln(w)
	}
}

// writeHeldUp lists the pods whose owners a platform team should ask before their nodes are due.
func writeHeldUp(out io.Writer, held []explain.HeldUpNode, zone *time.Location, layout string) {
	for i, node := range held {
		if i == 0 {
			printf(out, "\n  Pods that would hold up a drain now (docs/nodes/workloads.md):\n")
		}
		if i == maxPodsInTable {
			printf(out, "  and those of %d more nodes; -o json has them all\n", len(held)-i)
			return
		}
		printf(out, "  NodeClaim %s, due %s\n", node.NodeClaim, node.Due.In(zone).Format(layout))
		for _, b := range node.Blockers[:min(len(node.Blockers), maxPodsInTable)] {
			printf(out, "      %s\n", b)
		}
	}
}

// printf writes each value as plain text on one line. Only the format can begin a line or a column.
func printf(out io.Writer, format string, values ...any) {
	texts := slices.Clone(values)
	for i, v := range texts {
		if _, isNumber := v.(int); !isNumber {
			texts[i] = human.Line(fmt.Sprint(v))
		}
	}
	fmt.Fprintf(out, format, texts...)
}

// writeWrapped writes a text as plain text, in lines that fit. A pipe gets them as the widest terminal would.
func writeWrapped(out io.Writer, indent, text string) {
	line := indent + human.Line(text)
	if cli.Width(out) == 0 {
		line = cli.Fold(line, cli.MostColumns)
	}
	fmt.Fprintln(out, line)
}

// namesWidth is the room for a list of names in a line.
const namesWidth = 40

// someNames lists as many names as fit into that room, and at least one.
func someNames(names []string) string {
	n := min(len(names), namesWidth)
	for n > 1 && len(human.Some(names, n)) > namesWidth {
		n--
	}
	return human.Some(names, n)
}
