package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
)

// One cause can show in both verdicts, and in many NodePools. This file joins all its signs into one task (N-540).

// Task is one cause, and the change that ends it. The times in its texts are in UTC.
type Task struct {
	Causes []string // each names objects, and says what is wrong with them
	Who    exposure.Actor
	Remedy string // whole sentences

	Entries    []exposure.Entry // the workloads that need the remedy
	Bystanders []string         // the workloads that are safe from the expiry of a node after it
	Nodes      []string         // the NodeClaims that it frees, or saves from their expiry
	Shared     int              // how many of all those workloads need another task, too

	sharesNodes bool // another task has to free one of them, too
	clearsNone  bool // it only says what will happen
}

// Workloads returns the names of the entries and of the bystanders, each once.
func (t Task) Workloads() []string {
	names := slices.Clone(t.Bystanders)
	for _, e := range t.Entries {
		names = append(names, e.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Instruction says who has to do what, and what that clears.
func (t Task) Instruction() string {
	return strings.TrimSpace(t.Who.InWords() + ": " + t.Remedy + " " + t.describeGain())
}

func (t Task) describeGain() string {
	var gains []string
	if len(t.Nodes) > 0 {
		gains = append(gains, human.Count(len(t.Nodes), "node"))
	}
	workloads := len(t.Workloads())
	if workloads > 0 {
		gains = append(gains, human.Count(workloads, "workload"))
	}
	text := "Clears " + strings.Join(gains, " and ")
	switch {
	case len(gains) == 0, t.clearsNone:
		return ""
	case t.Shared == 0 && !t.sharesNodes:
		return text + "."
	case t.Shared == workloads:
		return text + ", with other tasks."
	case t.Shared == 0:
		return text + " (the nodes only with other tasks)."
	}
	return fmt.Sprintf("%s (%d only with other tasks).", text, t.Shared)
}

// urgency orders tasks before their size does.
type urgency int

const (
	isFault urgency = iota // something does not work now
	isRisk
	isOptional // --accept-spot does without it
)

// draft is a task while its signs are collected.
type draft struct {
	Task
	urgency urgency
	action  exposure.Action // empty if it comes from a problem
	code    reason.Code     // empty if it comes from a remedy

	costsNodesIn []string // NodePools
	named        []string // the blockers that a cause names already
}

// taskList makes the tasks of an answer, step by step.
type taskList struct {
	answer    Answer
	drafts    []*draft
	byBlocker map[string]*draft
	referring []exposure.Task // their remedies rest on other tasks
}

// Tasks returns all that has to change for both all-clears. Faults come first, and then the task that clears most. Before the installation, it
// leaves out the steps of the README.
func (a Answer) Tasks() []Task {
	l := taskList{answer: a, byBlocker: map[string]*draft{}}
	l.addRemedies()
	l.addStuckDrains()
	l.addProblems()
	l.joinRepairs()
	l.addBystanders()
	l.joinSteps()
	return l.finish()
}

func (l *taskList) addRemedies() {
	skipsSetUp := l.answer.IsBeforeInstallation()
	for _, section := range l.answer.OutsideWindow().Sections() {
		for _, task := range section.Tasks {
			switch {
			case !section.IsRequired, skipsSetUp && task.IsOfSetUp():
			case task.RestsOnOthers():
				l.referring = append(l.referring, task)
			default:
				l.addRemedy(task)
			}
		}
	}
}

func (l *taskList) addRemedy(task exposure.Task) {
	wanted := Task{Who: cmp.Or(task.Who, exposure.Owner), Remedy: task.String(), clearsNone: task.Action == exposure.AwaitDrain}
	level := isRisk
	if task.IsOnlyForSpot {
		level = isOptional
		wanted.Remedy += " Or accept spot notices with --accept-spot."
	}
	i := slices.IndexFunc(l.drafts, func(d *draft) bool { return d.Remedy == wanted.Remedy })
	if i < 0 {
		i = len(l.drafts)
		l.drafts = append(l.drafts, &draft{Task: wanted, urgency: level, action: task.Action})
	}
	d := l.drafts[i]
	d.Entries = append(d.Entries, task.Entries...)
	for _, e := range task.Entries {
		if e.Blocker != "" {
			l.byBlocker[e.Blocker] = d
		}
	}
}

// forBlocker returns the task that frees the nodes of a blocker. If no workload has asked for one, it begins one with this remedy.
func (l *taskList) forBlocker(blocker, remedy string) *draft {
	if l.byBlocker[blocker] != nil {
		return l.byBlocker[blocker]
	}
	remedy = asSentence(remedy)
	i := slices.IndexFunc(l.drafts, func(d *draft) bool { return d.code == reason.DrainBlocked && d.Remedy == remedy })
	if i < 0 {
		i = len(l.drafts)
		l.drafts = append(l.drafts, &draft{Task: Task{Who: exposure.Owner, Remedy: remedy}, urgency: isRisk, code: reason.DrainBlocked})
	}
	l.byBlocker[blocker] = l.drafts[i]
	return l.drafts[i]
}

func (l *taskList) addStuckDrains() {
	for _, stuck := range l.answer.stuck {
		first := stuck.Blockers[0]
		blocker := cmp.Or(first.Owner, first.Kind+" "+first.Name)
		d := l.forBlocker(blocker, stuck.remedy())
		d.urgency = isFault
		d.named = append(d.named, blocker)
		d.Causes = append(d.Causes, stuck.brief())
	}
}

func (l *taskList) addProblems() {
	all := l.answer.InOrderOfRepair()
	if others := l.answer.OtherNodes; others != nil {
		all = append(all, others.ForPerson()...)
	}
	var rest []explain.Problem
	for _, p := range all {
		isStuckDrain := slices.ContainsFunc(l.answer.stuck, func(d StuckDrain) bool { return d.String() == p.Text })
		switch {
		case isStuckDrain:
		case len(p.Holds) > 0:
			l.addHolds(p)
		default:
			rest = append(rest, p)
		}
	}
	for _, c := range ByCause(rest) {
		d := &draft{Task: Task{Causes: c.Lines(), Who: exposure.Platform, Remedy: asSentence(c.Remedy)}, urgency: isRisk, code: c.code}
		for _, p := range c.problems {
			d.Nodes = append(d.Nodes, p.Nodes...)
			if costsNodes(p) {
				d.costsNodesIn = append(d.costsNodesIn, p.NodePool)
			}
			if !isAboutLater(p) {
				d.urgency = isFault
			}
		}
		l.drafts = append(l.drafts, d)
	}
}

func (l *taskList) addHolds(p explain.Problem) {
	for _, h := range p.Holds {
		d := l.forBlocker(h.Blocker, cmp.Or(human.Advice(h.Remedy), p.Remedy))
		if d.code != "" && h.IsForPlatform {
			d.Who = exposure.Platform
		}
		d.Nodes = append(d.Nodes, h.NodeClaim)
		d.costsNodesIn = append(d.costsNodesIn, p.NodePool)
		if d.code != "" && !slices.Contains(d.named, h.Blocker) {
			d.named = append(d.named, h.Blocker)
			d.Causes = append(d.Causes, h.Text)
		}
	}
}

// isAboutLater reports whether only a forecast shows the problem.
func isAboutLater(p explain.Problem) bool {
	later := []explain.Consequence{explain.NodesExpire, explain.ExpireBetweenWindows, explain.LeftToExpiry, explain.AtRisk, explain.TooOld}
	return slices.Contains(later, p.Consequence)
}

// repairs has the remedies of workloads that only repeat a problem.
var repairs = map[exposure.Action][]reason.Code{
	exposure.StartController: {reason.NoController},
	exposure.RepairWebhook:   {reason.NoController, reason.WebhookNotReached, reason.WriteFailed},
	exposure.Unfreeze:        {reason.Frozen},
}

// joinRepairs gives the workloads of such a remedy to the task of its problem, which knows the details.
func (l *taskList) joinRepairs() {
	var kept []*draft
	for _, d := range l.drafts {
		codes := repairs[d.action]
		if d.code == "" && d.action == "" && d.Entries[0].IsDown {
			codes = []reason.Code{reason.SuccessorFails}
		}
		i := slices.IndexFunc(l.drafts, func(other *draft) bool { return slices.Contains(codes, other.code) })
		if i < 0 {
			kept = append(kept, d)
			continue
		}
		l.drafts[i].Entries = append(l.drafts[i].Entries, d.Entries...)
	}
	l.drafts = kept
}

// addBystanders gives the workloads of a NodePool that loses nodes to the tasks that save these nodes (N-541).
func (l *taskList) addBystanders() {
	hasTask := map[string]bool{}
	for _, p := range l.answer.Plans {
		for _, blocker := range p.OutsideWindow.Blockers() {
			if d := l.byBlocker[blocker]; d != nil {
				d.costsNodesIn = append(d.costsNodesIn, p.NodePool)
			}
		}
		bystanders := p.OutsideWindow.Bystanders()
		for _, d := range l.drafts {
			if !slices.Contains(d.costsNodesIn, p.NodePool) {
				continue
			}
			d.Bystanders = append(d.Bystanders, bystanders...)
			for _, name := range bystanders {
				hasTask[name] = true
			}
		}
	}
	for _, task := range l.referring {
		task.Entries = slices.DeleteFunc(task.Entries, func(e exposure.Entry) bool { return hasTask[e.Name] })
		if len(task.Entries) > 0 {
			l.addRemedy(task)
		}
	}
}

// joinSteps makes one task of the changes that one party has to make for the same workloads and the same cause.
func (l *taskList) joinSteps() {
	type key struct {
		who              exposure.Actor
		urgency          urgency
		cause, workloads string
	}
	first := map[key]*draft{}
	var kept []*draft
	for _, d := range l.drafts {
		if d.code != "" || len(d.Causes) > 0 {
			kept = append(kept, d)
			continue
		}
		k := key{d.Who, d.urgency, strings.Join(l.describeEntries(d), " "), strings.Join(d.Workloads(), ",")}
		if known := first[k]; known != nil {
			known.Remedy += " Also " + strings.ToLower(d.Remedy[:1]) + d.Remedy[1:]
			known.Nodes = append(known.Nodes, d.Nodes...)
			continue
		}
		first[k] = d
		kept = append(kept, d)
	}
	l.drafts = kept
}

func (l *taskList) finish() (tasks []Task) {
	needs, size := map[string]int{}, map[*draft]int{}
	for _, d := range l.drafts {
		d.Bystanders = sortedOnce(d.Bystanders)
		d.Nodes = presentNodes(d.Nodes)
		size[d] = len(d.Workloads()) + len(d.Nodes)
		for _, name := range slices.Concat(d.Workloads(), d.Nodes) {
			needs[name]++
		}
	}
	slices.SortStableFunc(l.drafts, func(a, b *draft) int { return cmp.Or(cmp.Compare(a.urgency, b.urgency), size[b]-size[a]) })
	for _, d := range l.drafts {
		for _, name := range d.Workloads() {
			if needs[name] > 1 {
				d.Shared++
			}
		}
		d.sharesNodes = slices.ContainsFunc(d.Nodes, func(node string) bool { return needs[node] > 1 })
		if d.code == "" {
			d.Causes = append(d.Causes, l.describeEntries(d)...)
		}
		for i, cause := range d.Causes {
			d.Causes[i] = asSentence(cause)
		}
		tasks = append(tasks, d.Task)
	}
	return tasks
}

// presentNodes counts a line of nodes once, however often the forecast loses it.
func presentNodes(claims []string) (names []string) {
	for _, claim := range claims {
		names = append(names, firstOfLine(claim))
	}
	return sortedOnce(names)
}

func sortedOnce(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
