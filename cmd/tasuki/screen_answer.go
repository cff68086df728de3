package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// namesOnScreen is how many names a line of a screen lists.
const namesOnScreen = 3

// newScreen returns what plan and status both show of an answer. hasOutage is set if a workload is down now.
func newScreen(a report.Answer, clock wallClock, hasOutage bool) screen {
	v := a.OutsideWindow()
	s := screen{wallClock: clock, heading: "To do", tasks: a.Tasks(), cautions: describeCautions(v), remarks: v.Conditions()}
	for _, p := range a.Plans {
		s.mentions = append(s.mentions, p.Mentions)
	}
	ofNodes, ofWorkloads := a.BriefHeadline()+describeFirstExpiry(a), v.Brief()
	switch {
	case a.IsBeforeInstallation() && a.HasOnlyOtherNodes():
		ofWorkloads, s.heading, s.next = v.Outlook(), "To do after the installation", "Next: "+exposure.OtherNodesGuide+"."
	case a.IsBeforeInstallation():
		ofWorkloads, s.heading, s.next = v.Outlook(), "To do after the installation", "Next: step 2 of the README."
	case a.HasOnlyOtherNodes():
		ofNodes = a.OtherNodes.State()
	}
	if a.IsBeforeInstallation() {
		s.add("Protects", a.ProtectedBySetUp(namesOnScreen))
	}
	// The README tells people that they are done when they read the all-clear.
	if v.IsAllClear() && (hasOutage || a.AsksForPerson()) {
		ofWorkloads = "Apart from that, " + strings.ToLower(ofWorkloads[:1]) + ofWorkloads[1:]
	}
	if ofNodes != "" {
		s.verdicts = append(s.verdicts, ofNodes)
	}
	if others := a.OtherNodes; others != nil && others.NeedsPerson && others.GentleDrains != explain.NotReached {
		s.verdicts = append(s.verdicts, "A node outside NodePools needs a person.")
		if a.HasOnlyOtherNodes() {
			s.verdicts = []string{ofNodes + " But a node needs a person."}
		}
	}
	s.verdicts = append(s.verdicts, strings.Join(append([]string{ofWorkloads}, v.Doubts()...), " "))
	return s
}

// describeFirstExpiry is about blocked nodes. The task of any other loss has its time.
func describeFirstExpiry(a report.Answer) string {
	var first time.Time
	losses := a.LeadingTo(explain.NodesExpire)
	for _, p := range losses {
		if !p.IsPast && len(p.Holds) > 0 {
			first = times.EarlierOf(first, p.Expires)
		}
	}
	if first.IsZero() || len(a.LeadingTo(explain.NothingRotates)) > 0 {
		return ""
	}
	return " First expiry: " + times.FormatTime(first) + "."
}

// describeCautions counts the workloads that have a weakness, but withhold no all-clear.
func describeCautions(v exposure.Verdict) []string {
	hasTask := map[string]bool{}
	var parts []string
	for _, section := range v.Sections() {
		names := map[string]bool{}
		for _, task := range section.Tasks {
			for _, e := range task.Entries {
				if e.Blocker != "" {
					hasTask[e.Name] = true
				}
				if !hasTask[e.Name] {
					names[e.Name] = true
				}
			}
		}
		if !section.IsRequired && !section.NeedsNoChange && len(names) > 0 {
			parts = append(parts, fmt.Sprintf("%s (%d)", section.Topic, len(names)))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return []string{"Worth a look: " + strings.Join(parts, "; ") + "."}
}

// complete makes the screen fit for the log of a check, whose reader cannot ask again with --all.
func (s *screen) complete(v exposure.Verdict) {
	s.isComplete = true
	s.listed = slices.DeleteFunc(v.Sections(), func(section exposure.Section) bool { return section.IsRequired || section.IsDetail })
	s.cautions = nil
}

// describeCauses returns a line for each cause of some problems, with its remedy.
func describeCauses(problems []explain.Problem) (lines []string) {
	for _, c := range report.ByCause(problems) {
		lines = append(lines, strings.TrimSuffix(c.Lines()[0], ".")+". To change that: "+strings.TrimSuffix(c.Remedy, ".")+".")
	}
	return lines
}
