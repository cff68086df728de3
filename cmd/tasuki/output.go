package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// outputFormat is the value of the flag -o.
type outputFormat struct {
	value   string
	allowed []string
}

func (f *outputFormat) addTo(cmd *cobra.Command, allowed ...string) {
	f.allowed = allowed
	cmd.Flags().StringVarP(&f.value, "output", "o", allowed[0], f.list())
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(allowed, cobra.ShellCompDirectiveNoFileComp))
}

func (f *outputFormat) list() string {
	last := len(f.allowed) - 1
	return strings.Join(f.allowed[:last], ", ") + " or " + f.allowed[last]
}

// check returns an error if the format is not allowed.
func (f *outputFormat) check() error {
	if !slices.Contains(f.allowed, f.value) {
		return cli.UsageError{Err: fmt.Errorf("-o %q: write %s", f.value, f.list())}
	}
	return nil
}

// write writes the answer as JSON or YAML, or calls writeTable.
func (f *outputFormat) write(out io.Writer, answer any, writeTable func(io.Writer) error) error {
	switch f.value {
	case "json":
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		e.SetEscapeHTML(false)
		return e.Encode(answer)
	case "yaml":
		text, err := yaml.Marshal(answer)
		if err == nil {
			_, err = out.Write(text)
		}
		return err
	}
	return writeTable(out)
}

// writeStatusTable writes one row for each NodePool. Those that need a person come first.
func writeStatusTable(out io.Writer, overviews []explain.Overview, now time.Time) error {
	overviews = slices.Clone(overviews)
	slices.SortStableFunc(overviews, func(a, b explain.Overview) int {
		switch {
		case a.NeedsPerson == b.NeedsPerson:
			return 0
		case a.NeedsPerson:
			return -1
		}
		return 1
	})
	if len(overviews) == 0 {
		_, err := fmt.Fprintln(out, "There is no NodePool in this cluster.")
		return err
	}
	w := cli.NewTable(out)
	fmt.Fprintln(w, "NODEPOOL\tPOLICY\tWINDOW\tDUE\tON THE ROTATION\tLAST\tSTATE\tNEXT")
	for _, o := range overviews {
		rotating, last, next := "-", "-", "-"
		if o.Rotation != nil {
			var all []string
			for _, r := range append([]explain.Progress{*o.Rotation}, o.OtherRotations...) {
				text := fmt.Sprintf("%s %s", r.NodeClaim, r.Phase)
				if !r.Since.IsZero() {
					text += " " + duration.HumanDuration(max(0, now.Sub(r.Since)))
				}
				all = append(all, text)
			}
			rotating = strings.Join(all, ", ")
		}
		if o.Last != nil {
			last = fmt.Sprintf("%s %s ago", o.Last.Outcome, duration.HumanDuration(now.Sub(o.Last.At)))
		}
		if !o.Wake.IsZero() {
			next = "in " + duration.HumanDuration(max(0, o.Wake.Sub(now)))
		}
		fmt.Fprintln(w, strings.Join([]string{o.NodePool, cmp.Or(o.Policy, "-"), windowState(o, now), dueCount(o.Census), rotating, last, o.Reason, next}, "\t"))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	poolsOf, details := map[string][]string{}, []string{}
	for _, o := range overviews {
		if o.Detail == "" || o.Reason == string(rotation.ReasonOutOfWindow) { // the column WINDOW says that
			continue
		}
		detail := o.Reason + ": " + o.Detail
		if poolsOf[detail] == nil {
			details = append(details, detail)
		}
		poolsOf[detail] = append(poolsOf[detail], o.NodePool)
	}
	separator := "\n"
	for _, detail := range details {
		fmt.Fprintf(out, "%s%s: %s\n", separator, strings.Join(poolsOf[detail], ", "), detail)
		separator = ""
	}
	var held []explain.HeldUpNode
	for _, o := range overviews {
		held = append(held, o.HeldUp...)
	}
	writeHeldUp(out, held, time.UTC, time.RFC3339)
	return nil
}

func windowState(o explain.Overview, now time.Time) string {
	switch {
	case o.Policy == "":
		return "-"
	case o.WindowOpen && o.Window.End.IsZero():
		return "always open"
	case o.WindowOpen:
		return "open for " + duration.HumanDuration(o.Window.End.Sub(now))
	case o.Window.Start.IsZero():
		return "none"
	}
	return "opens in " + duration.HumanDuration(o.Window.Start.Sub(now))
}

func dueCount(c rotation.Census) string {
	all := 0
	for _, n := range c {
		all += n
	}
	text := fmt.Sprintf("%d of %d", c[rotation.Eligible], all)
	if n := c[rotation.Backoff]; n > 0 {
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

// writeExplanation writes an explanation for people, in the time zone of this machine.
func writeExplanation(out io.Writer, x explain.Explanation, now time.Time) error {
	w := cli.NewTable(out)
	about, policy := "NodePool "+x.NodePool, "which no RotationPolicy governs"
	if x.NodeClaim != "" {
		about = fmt.Sprintf("NodeClaim %s of %s", x.NodeClaim, about)
	}
	if x.Policy != "" {
		policy = "governed by RotationPolicy " + x.Policy
	}
	fmt.Fprintf(w, "%s, %s\n\n  %s: %s\n", about, policy, x.Code, x.Message)
	if !x.Until.IsZero() {
		fmt.Fprintf(w, "  until\t%s\n", formatTimeAndDistance(x.Until, now))
	}
	writeNumbers(w, x.Numbers)
	fmt.Fprintf(w, "  see\tdocs/nodes/runbook.md#%s\n", strings.ToLower(string(x.Code)))
	for i, b := range x.Also {
		if i == 0 {
			fmt.Fprintf(w, "\n  Also in the way:\n")
		}
		until := ""
		if !b.Until.IsZero() {
			until = ", until " + formatTimeAndDistance(b.Until, now)
		}
		fmt.Fprintf(w, "  %s\t%s%s\n", b.Code, b.Message, until)
	}
	if x.Rotation != nil {
		writeRotation(w, x.Rotation, now)
		for i := range x.OtherRotations {
			writeRotation(w, &x.OtherRotations[i], now)
		}
	}
	if x.Outlook != nil {
		writeOutlook(w, x.Outlook, now)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	writeHeldUp(out, x.HeldUp, time.UTC, time.RFC3339)
	if len(x.Findings) > 0 {
		fmt.Fprintf(out, "\n  Findings:\n")
		for _, f := range x.Findings {
			fmt.Fprintf(out, "  %s %s: %s\n      to change that: %s\n", f.Severity, f.Code, f.Message, f.Remedy)
		}
	}
	return nil
}

// writeNumbers writes values with the formulas that they come from.
func writeNumbers(w io.Writer, numbers []rotation.NamedValue) {
	for _, n := range numbers {
		formula := ""
		if n.Formula != "" {
			formula = "\t= " + n.Formula
		}
		fmt.Fprintf(w, "  %s\t%s%s\n", n.Name, n.Value, formula)
	}
}

func writeRotation(w io.Writer, r *explain.Progress, now time.Time) {
	fmt.Fprintf(w, "\n  On the rotation: NodeClaim %s\n", r.NodeClaim)
	fmt.Fprintf(w, "  node\t%s\n  phase\t%s, mode %s\n", cmp.Or(r.Node, "-"), r.Phase, r.Mode)
	fmt.Fprintf(w, "  since\t%s\n", formatTimeAndDistance(r.Since, now))
	switch {
	case !r.Until.IsZero() && r.Phase == rotation.PhaseDrain:
		fmt.Fprintf(w, "  pods killed\t%s\n", formatTimeAndDistance(r.Until, now))
	case !r.Until.IsZero() && r.Phase == rotation.PhaseVerify:
		fmt.Fprintf(w, "  else frozen\t%s\n", formatTimeAndDistance(r.Until, now))
	case !r.Until.IsZero() && r.Phase == rotation.PhaseHooks:
		fmt.Fprintf(w, "  waits until\t%s\n", formatTimeAndDistance(r.Until, now))
	case !r.Until.IsZero():
		fmt.Fprintf(w, "  given up\t%s\n", formatTimeAndDistance(r.Until, now))
	case r.Phase == rotation.PhaseDrain && !r.StuckAt.IsZero():
		fmt.Fprintf(w, "  pods killed\tnever: the NodeClaim has no terminationGracePeriod\n")
	}
	if !r.StuckAt.IsZero() {
		fmt.Fprintf(w, "  stuck\t%s\n", formatTimeAndDistance(r.StuckAt, now))
	}
	fmt.Fprintf(w, "  waits for\t%s\n", r.WaitsFor)
	label := "held by"
	for _, h := range r.Blockers {
		fmt.Fprintf(w, "  %s\t%s\n", label, h)
		label = ""
	}
	if n := len(r.Pods); n > 0 {
		more := ""
		if n > maxPodsInTable {
			more = fmt.Sprintf(" and %d more", n-maxPodsInTable)
		}
		fmt.Fprintf(w, "  pods left\t%s%s\n", strings.Join(r.Pods[:min(n, maxPodsInTable)], ", "), more)
	}
}

func writeOutlook(w io.Writer, o *explain.Outlook, now time.Time) {
	fmt.Fprintf(w, "\n  When: NodeClaim %s\n", o.NodeClaim)
	switch {
	case o.Lost != "":
		fmt.Fprintf(w, "  forecast\tLOST: it expires first, and %s keeps it from rotating until then\n", o.Lost)
	case !o.Start.IsZero():
		fmt.Fprintf(w, "  forecast\tits rotation starts at %s (%s)\n", formatTimeAndDistance(o.Start, now), o.Mode)
	}
	if !o.Drifted.IsZero() {
		fmt.Fprintf(w, "  drifted\t%s\n", formatTimeAndDistance(o.Drifted, now))
	}
	if !o.Due.IsZero() {
		fmt.Fprintf(w, "  due past\t%s\n", formatTimeAndDistance(o.Due, now))
	}
	if o.Deadline.IsZero() {
		fmt.Fprintf(w, "  deadline\tnone: it never expires\n")
		return
	}
	fmt.Fprintf(w, "  in time\tif it starts by %s\n", formatTimeAndDistance(o.Latest, now))
	fmt.Fprintf(w, "  deadline\t%s\n", formatTimeAndDistance(o.Deadline, now))
	fmt.Fprintf(w, "  chances\t%d\n", o.Chances)
	label := "windows"
	for _, win := range o.Windows {
		text := formatLocalTime(win.Start) + " until " + formatLocalTime(win.End)
		switch {
		case win.Start.IsZero() && win.End.IsZero():
			text = "always open"
		case win.End.IsZero():
			text = "from " + formatLocalTime(win.Start) + " on"
		case win.Start.IsZero():
			text = "until " + formatLocalTime(win.End)
		}
		fmt.Fprintf(w, "  %s\t%s\n", label, text)
		label = ""
	}
}

func formatLocalTime(t time.Time) string { return t.Local().Format("2006-01-02 15:04 MST") }

// formatTimeAndDistance returns a local time, and how far away it is.
func formatTimeAndDistance(t, now time.Time) string {
	switch d := t.Sub(now); {
	case t.IsZero():
		return "-"
	case d < 0:
		return fmt.Sprintf("%s, %s ago", formatLocalTime(t), duration.HumanDuration(-d))
	default:
		return fmt.Sprintf("%s, in %s", formatLocalTime(t), duration.HumanDuration(d))
	}
}

// writePlans writes plans for people, each in the time zone of its windows.
func writePlans(out io.Writer, plans []cluster.Plan, from, to time.Time) error {
	if len(plans) > 1 {
		if err := writePlanSummary(out, plans); err != nil {
			return err
		}
	}
	for i, p := range plans {
		if i > 0 {
			fmt.Fprintln(out)
		}
		fmt.Fprintf(out, "NodePool %s\n  Policy: %s\n", p.NodePool, p.Choice)
		if p.Policy == nil {
			writeFindings(out, p)
			continue
		}
		if !p.FrozenUntil.IsZero() {
			fmt.Fprintf(out, "  Frozen until %s\n", p.FrozenUntil.In(p.Zone).Format("Mon 2006-01-02 15:04 -07:00"))
		}
		if p.NotRecovered != "" {
			fmt.Fprintf(out, "  Frozen until somebody runs tasuki unfreeze %s: %s\n", p.NodePool, p.NotRecovered)
		}
		last := to
		for _, t := range p.Turns {
			if t.Deadline.After(last) {
				last = t.Deadline
			}
		}
		zone, layout := describeZone(p.Zone, from, last)
		fmt.Fprintf(out, "  Times are those of %s\n", zone)
		writeFindings(out, p)
		for _, part := range []struct {
			title   string
			numbers []rotation.NamedValue
		}{{"Cost", p.Cost.Rows()}, {"When a node is due", p.Arithmetic}} {
			if len(part.numbers) == 0 {
				continue
			}
			fmt.Fprintf(out, "\n  %s:\n", part.title)
			w := cli.NewTable(out)
			writeNumbers(w, part.numbers)
			if err := w.Flush(); err != nil {
				return err
			}
		}
		writeHeldUp(out, p.HeldUp, p.Zone, layout)
		writeWindows(out, p, layout)
		if err := writeForecast(out, p, layout); err != nil {
			return err
		}
	}
	return nil
}

// writePlanSummary writes one row for each NodePool.
func writePlanSummary(out io.Writer, plans []cluster.Plan) error {
	w := cli.NewTable(out)
	fmt.Fprintln(w, "NODEPOOL\tPOLICY\tNODES\tROTATED\tLOST\tSUMMARY")
	for _, p := range plans {
		policy := "-"
		if p.Policy != nil {
			policy = *p.Policy
		}
		text, _ := p.Summary()
		rotated, lost := p.CountTurns()
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%s\n", p.NodePool, policy, p.Nodes, rotated, lost, text)
	}
	fmt.Fprintln(w)
	return w.Flush()
}

// describeZone names a time zone and returns a layout for its times. The layout has the offset to UTC only if that changes
// between the two times.
func describeZone(zone *time.Location, from, to time.Time) (name, layout string) {
	name, layout = zone.String(), "Mon 2006-01-02 15:04"
	if name == "Local" {
		name = "this machine"
	}
	if _, change := from.In(zone).ZoneBounds(); !change.IsZero() && change.Before(to) {
		return name, layout + " -07:00"
	}
	if name != "UTC" {
		name += ", UTC" + from.In(zone).Format("-07:00")
	}
	return name, layout
}

func writeFindings(out io.Writer, p cluster.Plan) {
	if len(p.Findings) == 0 {
		fmt.Fprintf(out, "\n  No findings.\n")
		return
	}
	fmt.Fprintf(out, "\n  Findings:\n")
	count := map[string]int{}
	for _, f := range p.Findings {
		if count[f.Code]++; count[f.Code] <= maxFindingsInTable {
			fmt.Fprintf(out, "  %s %s: %s\n      to change that: %s\n", f.Severity, f.Code, f.Message, f.Remedy)
		}
	}
	for _, f := range p.Findings {
		if more := count[f.Code] - maxFindingsInTable; more > 0 {
			fmt.Fprintf(out, "  %s %s: %d more; -o json has them all\n", f.Severity, f.Code, more)
			delete(count, f.Code)
		}
	}
}

// writeHeldUp lists the pods whose owners a platform team should ask before their nodes are due.
func writeHeldUp(out io.Writer, held []explain.HeldUpNode, zone *time.Location, layout string) {
	for i, node := range held {
		if i == 0 {
			fmt.Fprintf(out, "\n  Pods that would hold up a drain now (docs/nodes/workloads.md):\n")
		}
		if i == maxPodsInTable {
			fmt.Fprintf(out, "  and those of %d more nodes; -o json has them all\n", len(held)-i)
			return
		}
		fmt.Fprintf(out, "  NodeClaim %s, due %s\n", node.NodeClaim, node.Due.In(zone).Format(layout))
		for _, b := range node.Blockers[:min(len(node.Blockers), maxPodsInTable)] {
			fmt.Fprintf(out, "      %s\n", b)
		}
	}
}

func writeWindows(out io.Writer, p cluster.Plan, layout string) {
	if len(p.Occurrences) == 0 {
		fmt.Fprintf(out, "\n  No window opens in this time.\n")
		return
	}
	fmt.Fprintf(out, "\n  Windows (%d in this time):\n", len(p.Occurrences))
	for _, o := range p.Occurrences[:min(len(p.Occurrences), maxWindowsInTable)] {
		fmt.Fprintf(out, "  %s until %s\n", o.Start.In(p.Zone).Format(layout), o.End.In(p.Zone).Format(layout))
	}
	if more := len(p.Occurrences) - maxWindowsInTable; more > 0 {
		fmt.Fprintf(out, "  and %d more: -o json has them all, --days plans for fewer days or for more\n", more)
	}
}

func writeForecast(out io.Writer, p cluster.Plan, layout string) error {
	rotated, lost := p.CountTurns()
	unchanged, never := 0, 0
	for _, l := range p.Lives {
		switch {
		case l.Rotation == nil && l.Standing == rotation.Never:
			never++
		case l.Rotation == nil:
			unchanged++
		}
	}
	fmt.Fprintf(out, "\n  Forecast: %d rotated, %d lost", rotated, lost)
	if unchanged > 0 {
		fmt.Fprintf(out, "; %d not in this time", unchanged)
	}
	if never > 0 {
		fmt.Fprintf(out, "; %d never expire, and stay (ageThreshold would replace them)", never)
	}
	fmt.Fprintln(out)
	if !p.DriftEnds.IsZero() {
		fmt.Fprintf(out, "  The last node that has drifted by now is replaced at %s\n", p.DriftEnds.In(p.Zone).Format(layout))
	}
	if len(p.Turns) == 0 {
		return nil
	}
	w := cli.NewTable(out)
	fmt.Fprintln(w, "  NODECLAIM\tSTART\tDEADLINE\tMARGIN\tHOW")
	shown, more := map[bool]int{}, 0 // lost or not
	for _, t := range p.Turns {
		if shown[t.Lost != ""]++; shown[t.Lost != ""] > maxTurnsInTable {
			more++
			continue
		}
		how, start := t.How(), t.Start.In(p.Zone).Format(layout)
		if t.Lost != "" {
			how, start = "LOST: "+t.Lost, "-"
		}
		deadline, margin := t.Deadline.In(p.Zone).Format(layout), t.Margin().Round(time.Second).String()
		if t.Deadline.IsZero() {
			deadline, margin = "never", "-"
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\n", t.NodeClaim, start, deadline, margin, how)
	}
	err := w.Flush()
	if lost > 0 {
		fmt.Fprintf(out, "  Karpenter deletes a lost node at its deadline, before a replacement is ready. docs/nodes/runbook.md#why-no-rotation-starts\n  explains the words. To replace a node earlier: tasuki rotate NODE --now\n")
	}
	if more > 0 {
		_, printErr := fmt.Fprintf(out, "  and %d more; -o json has them all\n", more)
		err = errors.Join(err, printErr)
	}
	return err
}
