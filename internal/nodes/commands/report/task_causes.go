package report

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// namesOfTask is how many objects the cause of a task names.
const namesOfTask = 3

// Cause is all problems that have one reason and one remedy.
type Cause struct {
	Remedy string

	code     reason.Code
	problems []explain.Problem
}

// nameInCommand is what may differ in remedies that are the same.
var nameInCommand = regexp.MustCompile(`(tasuki (?:unfreeze|rotate|explain nodepool)) [\w.-]*\w(?: --now)?`)

// ByCause groups problems, and keeps their order.
func ByCause(problems []explain.Problem) (all []Cause) {
	var pools human.Groups[alike]
	members := map[alike][]explain.Problem{}
	for _, p := range problems {
		key := alike{cause: p.Cause, remedy: nameInCommand.ReplaceAllString(p.Remedy, "$1")}
		pools.Add(key, p.NodePool)
		members[key] = append(members[key], p)
	}
	for key := range pools.All {
		all = append(all, Cause{Remedy: remedyForAll(members[key]), code: key.cause, problems: members[key]})
	}
	return all
}

// remedyForAll returns the remedy of problems whose remedies differ only in a name. It has the command for each of them.
func remedyForAll(problems []explain.Problem) string {
	var commands, subjects []string
	for _, p := range problems {
		command := nameInCommand.FindString(p.Remedy)
		if !slices.Contains(commands, command) {
			commands = append(commands, command)
			subjects = append(subjects, p.NodePool)
		}
	}
	remedy := problems[0].Remedy
	if len(commands) > namesOfTask {
		return strings.TrimSuffix(remedy, ".") + ". Do the same for " + human.Some(subjects[1:], namesOfTask) + "."
	}
	return strings.Replace(remedy, commands[0], strings.Join(commands, " && "), 1)
}

// Lines says each different text of the problems once, after its NodePools.
func (c Cause) Lines() (lines []string) {
	var poolsOf human.Groups[string]
	joined := map[string]explain.Problem{}
	for _, p := range c.problems {
		p.Text = cmp.Or(p.Brief, p.Text)
		text := explain.Problem{Text: p.Text, Because: p.Because}.String()
		poolsOf.Add(text, p.NodePool)
		p.Nodes = slices.Concat(joined[text].Nodes, p.Nodes)
		p.Expires = times.EarlierOf(joined[text].Expires, p.Expires)
		joined[text] = p
	}
	for text, pools := range poolsOf.All {
		p := joined[text]
		if len(p.Nodes) > namesOfTask {
			p.Nodes = []string{p.Nodes[0], human.Some(p.Nodes[1:], 1)}
		}
		lines = append(lines, c.titleFor(pools)+p.String())
	}
	return lines
}

func (c Cause) titleFor(pools []string) string {
	pools = slices.DeleteFunc(slices.Clone(pools), func(name string) bool { return name == OtherNodesEntry })
	if len(pools) == 0 {
		return ""
	}
	title := "NodePool " + human.Some(pools, namesOfTask)
	if c.code.Words() != "" {
		title += " (" + c.code.Words() + ")"
	}
	return title + ": "
}

// describeEntries returns the cause of a task that comes from the verdict about workloads. It is empty if a stuck drain has named all objects.
func (l *taskList) describeEntries(d *draft) []string {
	var names, blockers []string
	for _, e := range d.Entries {
		names = append(names, e.Name)
		if e.Blocker != "" {
			blockers = append(blockers, e.Blocker)
		}
	}
	first := d.Entries[0]
	hasOneCause := !slices.ContainsFunc(d.Entries, func(e exposure.Entry) bool { return e.Cause != first.Cause })
	workloads := someObjects(names, namesOfTask)
	if len(names) == 1 && first.Source.String() != "" {
		workloads += " at " + first.Source.String()
	}
	switch {
	case d.action == exposure.UseOnDemand:
		return []string{"a spot notice can interrupt " + workloads}
	case d.action == exposure.AddPolicy:
		return []string{"NodePool " + human.Some(l.answer.poolsWithoutPolicy(), namesOfTask) + " has no window yet"}
	case d.action == exposure.TaintOtherNodes, d.action == exposure.UseNodePools:
		return []string{workloads + " can run on nodes outside NodePools, which have no window"}
	case d.action == exposure.RestartPods:
		return []string{workloads + ": now on a node outside NodePools"}
	case len(blockers) == len(names):
		return describeBlockers(slices.DeleteFunc(blockers, func(name string) bool { return slices.Contains(d.named, name) }))
	case d.action == exposure.SetMovePods, d.action == exposure.SetGentleDrains, d.action == exposure.SetOtherNodes:
		return []string{"without gentle drains, a drain can interrupt " + workloads}
	case hasOneCause:
		return []string{workloads + ": " + first.Cause}
	}
	return []string{first.Name + ": " + first.Cause + "; also " + someObjects(names[1:], namesOfTask-1)}
}

func describeBlockers(names []string) []string {
	switch names = sortedOnce(names); len(names) {
	case 0:
		return nil
	case 1:
		return []string{names[0] + " blocks the drain of its node"}
	}
	return []string{someObjects(names, namesOfTask) + " block the drains of their nodes"}
}

// ProtectedBySetUp lists the first of the workloads that need only the steps of the README. It returns "" if there is none.
func (a Answer) ProtectedBySetUp(most int) string {
	return someObjects(a.OutsideWindow().ProtectedBySetUp(), most)
}

func (a Answer) poolsWithoutPolicy() (names []string) {
	for _, p := range a.Plans {
		if p.Policy == nil {
			names = append(names, p.NodePool)
		}
	}
	return names
}

// someObjects lists names that begin with a kind. It does not repeat the kind of the previous name.
func someObjects(all []string, most int) string {
	var names []string
	previous := ""
	for _, object := range sortedOnce(all) {
		kind, name, _ := strings.Cut(object, " ")
		if kind != previous {
			name = object
		}
		names = append(names, name)
		previous = kind
	}
	return human.Some(names, most)
}

// asSentence leaves a first word as it is if that may be a command, a setting or the name of an object.
func asSentence(text string) string {
	if first, _, _ := strings.Cut(text, " "); plainWord.MatchString(first) && first != "tasuki" && first != "kubectl" && first != "helm" {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return strings.TrimSuffix(text, ".") + "."
}

var plainWord = regexp.MustCompile(`^[a-z]+[,:]?$`)
