package page

import (
	"cmp"
	"html/template"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// workloadsView has the values of workloads.html. It judges nothing: every sentence is one that the command prints, too.
type workloadsView struct {
	Rows     []*workloadRow
	Results  []string // that occur in the rows
	HasFiles bool
	Shared   []*remedy // that the rows only link to
	Foreseen pagedList // the drains of known nodes
	Remarks  []string

	NotCounted string
}

// workloadRow has all that the owner of one workload needs.
type workloadRow struct {
	Name     string
	Result   badge
	Reasons  []string
	Remedies []*remedy
	Tasks    []int // that keep nodes from expiring under it
	File     string
}

// ID returns the anchor of the row, such as Deployment/shop/web. It stays the same in the next plan.
func (r workloadRow) ID() string { return strings.ReplaceAll(r.Name, " ", "/") }

// remedy is one text that several rows can need.
type remedy struct {
	Text   string
	Number int // in Shared; 0 if each row has the text

	rows int
}

// results has the outcomes that count, the worst first.
var results = []struct {
	outcome exposure.Outcome
	badge
}{
	{exposure.Exposed, badge{"warn", "interruptible"}},
	{exposure.NotJudged, badge{"warn", "not judged"}},
	{exposure.Accepted, badge{"", "accepted"}},
	{exposure.Safe, badge{"ok", "safe"}},
}

var (
	notCounted    = badge{"", "not counted"}
	onlyByBlocker = badge{"", "if a node expires"}
)

func newWorkloadsView(a report.Answer, tasks []taskView, zone *time.Location) (v workloadsView, err error) {
	verdict := a.OutsideWindow()
	v.Remarks = verdict.Remarks(func(names []string) string { return strings.Join(names, ", ") })
	v.NotCounted = strings.TrimSpace(strings.TrimPrefix(verdict.Headline(), verdict.Brief()))
	table := workloadTable{byName: map[string]*workloadRow{}, remedies: map[string]*remedy{}}
	all := slices.Concat(verdict.Workloads, verdict.NotJudged)
	for _, result := range results {
		for _, w := range all {
			if w.Outcome == result.outcome && !w.OnlyByBlocker {
				table.add(w, result.badge)
			}
		}
		for _, w := range all {
			if w.Outcome == result.outcome && w.OnlyByBlocker {
				table.add(w, onlyByBlocker)
			}
		}
	}
	for _, w := range verdict.NotCounted {
		table.add(w, notCounted)
	}
	var foreseen []string
	for _, section := range verdict.Sections() {
		for _, task := range section.Tasks {
			table.addTask(section, task, zone)
			for _, drain := range task.Forecast {
				foreseen = append(foreseen, human.Times(zone, drain))
			}
		}
	}
	for _, task := range tasks {
		for _, name := range task.bystanders {
			row := table.row(name, notCounted)
			row.Tasks = append(row.Tasks, task.Number)
		}
	}
	for _, gap := range a.Gaps() {
		table.addGapInRotation(gap)
	}
	v.Rows, v.Shared = table.rows, table.shareLongRemedies()
	for _, row := range v.Rows {
		v.Results = appendNew(v.Results, row.Result.Text)
		v.HasFiles = v.HasFiles || row.File != ""
	}
	v.Foreseen, err = newPagedList("foreseen", "drains", "lines.html", foreseen, nodesPerPart)
	return v, err
}

// workloadTable collects what the sections of a verdict say about each workload.
type workloadTable struct {
	rows     []*workloadRow
	byName   map[string]*workloadRow
	remedies map[string]*remedy // by text
}

// row keeps the first result of a workload. An owner can be in a verdict twice: with its jobs, and with its other pods.
func (t *workloadTable) row(name string, result badge) *workloadRow {
	if t.byName[name] == nil {
		t.byName[name] = &workloadRow{Name: name, Result: result}
		t.rows = append(t.rows, t.byName[name])
	}
	return t.byName[name]
}

func (t *workloadTable) add(w exposure.Workload, result badge) {
	row := t.row(w.Name, result)
	row.File = cmp.Or(row.File, w.Source.String())
	for _, replicaSet := range w.ReplicaSets {
		t.byName[replicaSet] = row
	}
	if w.Outcome != exposure.Safe {
		return
	}
	for _, proof := range w.Proofs {
		row.Reasons = append(row.Reasons, cmp.Or(proof.InWords(), string(proof)))
	}
}

func (t *workloadTable) addTask(section exposure.Section, task exposure.Task, zone *time.Location) {
	for _, entry := range task.Entries {
		row := t.row(entry.Name, notCounted)
		why := human.Times(zone, entry.Why)
		switch {
		case section.NeedsNoChange && row.Result.Level == "ok": // the row has its proofs already
			t.addCondition(row, task)
			continue
		case section.NeedsNoChange:
			why += " (" + task.Text + ")"
		case task.Who == "":
			why = section.Title + ": " + why
		}
		row.Reasons = appendNew(row.Reasons, why)
		if !section.NeedsNoChange {
			t.addRemedy(row, describeRemedy(task))
		}
	}
}

func describeRemedy(task exposure.Task) string {
	if task.Who == "" {
		return task.String()
	}
	return task.Who.InWords() + ": " + task.String()
}

// addCondition takes the colour from a row that is safe only with a setting which the files do not show.
func (t *workloadTable) addCondition(row *workloadRow, task exposure.Task) {
	if setting, relies := strings.CutPrefix(task.Text, exposure.ReliesOn); relies {
		row.Result.Level = ""
		t.addRemedy(row, "None, if the platform team has set "+setting+".")
	}
}

// addGapInRotation gives a remedy only to a row that has none, as the screens do.
func (t *workloadTable) addGapInRotation(gap report.ForetoldGap) {
	row := t.row(gap.Workload, notCounted)
	row.Reasons = appendNew(row.Reasons, "it has a gap while its node is replaced: "+gap.Why)
	if gap.Remedy != "" && len(row.Remedies) == 0 {
		t.addRemedy(row, "To avoid that gap: "+gap.Remedy+".")
	}
}

func (t *workloadTable) addRemedy(row *workloadRow, text string) {
	if t.remedies[text] == nil {
		t.remedies[text] = &remedy{Text: text}
	}
	if r := t.remedies[text]; !slices.Contains(row.Remedies, r) {
		row.Remedies = append(row.Remedies, r)
		r.rows++
	}
}

// mostRowBytes leaves the rest of a megabyte to the nodes.
const mostRowBytes = 800_000

const linkBytes = 35

// size returns about how many bytes the row has in the page. Its name is also its ID and its link.
func (r workloadRow) size() int {
	const markup = 90
	size := markup + 3*len(r.Name) + len(r.File) + linkBytes*len(r.Tasks)
	for _, why := range r.Reasons {
		size += len(template.HTMLEscapeString(why))
	}
	for _, one := range r.Remedies {
		size += one.size()
	}
	return size
}

func (r remedy) size() int { return len(template.HTMLEscapeString(r.Text)) }

// shareLongRemedies returns the remedies that the page can afford only once. It begins with the one whose copies take the most room.
func (t *workloadTable) shareLongRemedies() (shared []*remedy) {
	copies := func(r *remedy) int { return (r.rows - 1) * (r.size() - linkBytes) }
	all := slices.SortedFunc(maps.Values(t.remedies), func(a, b *remedy) int { return cmp.Or(copies(b)-copies(a), strings.Compare(a.Text, b.Text)) })
	size := 0
	for _, row := range t.rows {
		size += row.size()
	}
	for _, r := range all {
		if size <= mostRowBytes || copies(r) <= 0 {
			break
		}
		size -= copies(r)
		shared = append(shared, r)
		r.Number = len(shared)
	}
	return shared
}

func appendNew(all []string, one string) []string {
	if slices.Contains(all, one) {
		return all
	}
	return append(all, one)
}
