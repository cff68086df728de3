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
	fmt.Fprintln(w, "NODEPOOL\tPOLICY\tWINDOW\tDUE\tON THE ROTATION\tLAST\tSTATE\tNEXT\tOLDEST")
	for _, o := range overviews {
		rotating, last, next, oldest := "-", "-", "-", "-"
		if o.Oldest != nil {
			oldest = duration.HumanDuration(time.Duration(o.Oldest.AgeSeconds) * time.Second)
		}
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
		printf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", o.NodePool, cmp.Or(o.Policy, "-"), windowState(o, now), dueCount(o.Census), rotating, last, o.Reason, next, oldest)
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
