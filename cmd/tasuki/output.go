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
	"k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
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
			_, err = cli.Raw(out).Write(text)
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
		printf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", o.NodePool, cmp.Or(o.Policy, "-"), windowState(o, now), dueCount(o.Census), rotating, last, o.Reason, next)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	poolsOf, details := map[string][]string{}, []string{}
	for _, o := range overviews {
		if o.Detail == "" || o.Reason == string(reason.OutOfWindow) { // the column WINDOW says that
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
		printf(out, separator+"%s: %s\n", strings.Join(poolsOf[detail], ", "), detail)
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
	printf(w, "%s, %s\n\n  %s: %s\n", about, policy, x.Code, x.Message)
	if !x.Until.IsZero() {
		printf(w, "  until\t%s\n", formatTimeAndDistance(x.Until, now))
	}
	writeNumbers(w, x.Numbers)
	printf(w, "  see\tdocs/nodes/runbook.md#%s\n", strings.ToLower(string(x.Code)))
	for i, b := range x.Also {
		if i == 0 {
			printf(w, "\n  Also in the way:\n")
		}
		until := ""
		if !b.Until.IsZero() {
			until = ", until " + formatTimeAndDistance(b.Until, now)
		}
		printf(w, "  %s\t%s%s\n", b.Code, b.Message, until)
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
		printf(out, "\n  Findings:\n")
		for _, f := range x.Findings {
			printf(out, "  %s %s: %s\n      to change that: %s\n", f.Severity, f.Code, f.Message, f.Remedy)
		}
	}
	return nil
}

// writeNumbers writes values with the formulas that they come from.
func writeNumbers(w io.Writer, numbers []rotation.NamedValue) {
	for _, n := range numbers {
		if n.Formula == "" {
			printf(w, "  %s\t%s\n", n.Name, n.Value)
		} else {
			printf(w, "  %s\t%s\t= %s\n", n.Name, n.Value, n.Formula)
		}
	}
}

func writeRotation(w io.Writer, r *explain.Progress, now time.Time) {
	printf(w, "\n  On the rotation: NodeClaim %s\n", r.NodeClaim)
	printf(w, "  node\t%s\n  phase\t%s, mode %s\n", cmp.Or(r.Node, "-"), r.Phase, r.Mode)
	printf(w, "  since\t%s\n", formatTimeAndDistance(r.Since, now))
	switch {
	case !r.Until.IsZero() && r.Phase == rotation.PhaseDrain:
		printf(w, "  pods killed\t%s\n", formatTimeAndDistance(r.Until, now))
	case !r.Until.IsZero() && r.Phase == rotation.PhaseVerify:
		printf(w, "  else frozen\t%s\n", formatTimeAndDistance(r.Until, now))
	case !r.Until.IsZero() && r.Phase == rotation.PhaseHooks:
		printf(w, "  waits until\t%s\n", formatTimeAndDistance(r.Until, now))
	case !r.Until.IsZero():
		printf(w, "  given up\t%s\n", formatTimeAndDistance(r.Until, now))
	case r.Phase == rotation.PhaseDrain && !r.StuckAt.IsZero():
		printf(w, "  pods killed\tnever: the NodeClaim has no terminationGracePeriod\n")
	}
	if !r.StuckAt.IsZero() {
		printf(w, "  stuck\t%s\n", formatTimeAndDistance(r.StuckAt, now))
	}
	printf(w, "  waits for\t%s\n", r.WaitsFor)
	label := "held by"
	for _, h := range r.Blockers {
		printf(w, "  %s\t%s\n", label, h)
		label = ""
	}
	if n := len(r.Pods); n > 0 {
		more := ""
		if n > maxPodsInTable {
			more = fmt.Sprintf(" and %d more", n-maxPodsInTable)
		}
		printf(w, "  pods left\t%s%s\n", strings.Join(r.Pods[:min(n, maxPodsInTable)], ", "), more)
	}
}

func writeOutlook(w io.Writer, o *explain.Outlook, now time.Time) {
	printf(w, "\n  When: NodeClaim %s\n", o.NodeClaim)
	switch {
	case o.Lost != "":
		printf(w, "  forecast\tLOST: it expires first, and %s keeps it from rotating until then\n", o.Lost)
	case !o.Start.IsZero():
		printf(w, "  forecast\tits rotation starts at %s (%s)\n", formatTimeAndDistance(o.Start, now), o.Mode)
	}
	if !o.Drifted.IsZero() {
		printf(w, "  drifted\t%s\n", formatTimeAndDistance(o.Drifted, now))
	}
	if !o.Due.IsZero() {
		printf(w, "  due past\t%s\n", formatTimeAndDistance(o.Due, now))
	}
	if o.Deadline.IsZero() {
		printf(w, "  deadline\tnone: it never expires\n")
		return
	}
	printf(w, "  in time\tif it starts by %s\n", formatTimeAndDistance(o.Latest, now))
	printf(w, "  deadline\t%s\n", formatTimeAndDistance(o.Deadline, now))
	printf(w, "  chances\t%d\n", o.Chances)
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
		printf(w, "  %s\t%s\n", label, text)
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
