package main

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// ending is what a person has to see when plan or status ends on a terminal.
type ending struct {
	answer    report.Answer
	previewed []string // the files of --policy
	notes     []string // for standard error, which is usually the same terminal
	failure   error    // the command prints it afterwards
}

// writeAfter writes a body, the notes and the next step. It repeats the verdicts if they would scroll out of sight.
func (e ending) writeAfter(writeBody func(io.Writer) error, out, errOut io.Writer) error {
	// The outlook names the next step itself.
	if endsWithOutlook(e.answer) {
		writeNotes(errOut, e.notes)
		return writeBody(out)
	}
	var body bytes.Buffer
	err := writeBody(&cli.Screen{Out: &body, Width: cli.Width(out)})
	if err != nil {
		return err
	}
	last := []string{"Next step: " + e.nextStep()}
	rows := bytes.Count(body.Bytes(), []byte("\n")) + e.rowsBelowBody(last[0], cli.Width(out))
	if rows > cli.Height(out) {
		last = append(e.verdicts(), last...)
	}
	_, err = body.WriteTo(cli.Unfolded(out))
	if err != nil {
		return err
	}
	writeNotes(errOut, e.notes)
	screen := tellPlans(out, e.answer.Plans)
	fmt.Fprintln(screen)
	for _, line := range last {
		printf(screen, "%s\n", line)
	}
	return screen.Err()
}

func (e ending) rowsBelowBody(nextStep string, width int) int {
	const prompt = 1
	var text strings.Builder
	screen := &cli.Screen{Out: &text, Width: width}
	writeNotes(screen, e.notes)
	printf(screen, "\n%s\n", nextStep)
	if e.failure != nil {
		printf(screen, "%s: %s\n", programName, e.failure)
	}
	return strings.Count(text.String(), "\n") + prompt
}

func (e ending) verdicts() []string {
	ofWorkloads := e.answer.OutsideWindow().Headline()
	if e.answer.HasOnlyWorkloads() {
		return []string{ofWorkloads}
	}
	return []string{e.answer.Headline(), ofWorkloads}
}

// nextStep returns the most urgent remedy of the answer.
func (e ending) nextStep() string {
	causes := byCause(e.answer.InOrderOfRepair())
	outside := e.answer.OutsideWindow()
	changes := slices.DeleteFunc(outside.Sections(), func(s exposure.Section) bool { return s.NeedsNoChange })
	hasUnproven := outside.Exposed+len(outside.NotJudged) > 0
	hasPolicy := slices.ContainsFunc(e.answer.Plans, func(p report.Plan) bool { return p.Policy != nil })
	switch {
	case len(causes) > 0:
		return causes[0].title() + ": " + causes[0].remedy
	case e.answer.OtherNodes != nil && e.answer.OtherNodes.NeedsPerson:
		return e.answer.OtherNodes.Problems[0].Remedy
	case len(e.previewed) > 0 && hasPolicy:
		return fmt.Sprintf("Run kubectl apply -f %s, and then follow tasuki plan.", strings.Join(e.previewed, ","))
	case hasUnproven && len(changes) > 0:
		return describeTask(changes[0].Tasks[0])
	case !hasPolicy && !e.answer.HasOnlyWorkloads() && e.answer.OtherNodes == nil:
		return "Install the chart, and get a policy from tasuki init."
	case len(outside.Unchecked) > 0:
		return "Give the plan what it lacks. " + outside.Unchecked[0]
	case !outside.IsAllClear():
		return "Plan again with your workloads."
	case len(changes) > 0:
		return describeTask(changes[0].Tasks[0])
	case e.answer.HasOnlyWorkloads():
		return "None. With --fail-on-gaps, this can check each pull request."
	}
	return "None. With gapCheck.enabled, the chart checks this every hour."
}

// describeTask returns a remedy, and where an owner has to apply it.
func describeTask(task exposure.Task) string {
	switch {
	case task.Who == exposure.Platform:
		return task.String()
	case len(task.Entries) == 1:
		return fmt.Sprintf("%s: %s", task.Entries[0].Name, task)
	}
	return fmt.Sprintf("%s and %d more: %s", task.Entries[0].Name, len(task.Entries)-1, task)
}
