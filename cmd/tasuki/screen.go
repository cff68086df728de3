package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// The size of a screen (N-542). A terminal has a width of its own, and may have fewer rows than a plan.
const (
	screenColumns = 100
	statusRows    = 24
	planRows      = 40
)

// screen is the short form of an answer: the verdicts, some topics, and the tasks. --all has the rest.
type screen struct {
	wallClock
	mentions []explain.Mentions

	verdicts []string
	topics   []topic
	heading  string // of the tasks
	tasks    []report.Task
	cautions []string // below the tasks, unless these need the room
	remarks  []string
	hint     string // where the rest is
	next     string // the last line; may be empty

	rows int // that it may fill

	// listed has the sections that the log of a check shows. If isComplete is set, the screen leaves out no task and no workload of a task.
	listed     []exposure.Section
	isComplete bool
}

// topic is a label with its lines, the most important first.
type topic struct {
	label string
	lines []string

	yields bool // to the tasks, if not all of them fit
}

// add leaves out empty lines, and a topic without lines.
func (s *screen) add(label string, lines ...string) {
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	if len(lines) > 0 {
		s.topics = append(s.topics, topic{label: label, lines: lines})
	}
}

// addIfRoom adds a topic that is left out before a task is.
func (s *screen) addIfRoom(label string, lines ...string) {
	known := len(s.topics)
	s.add(label, lines...)
	if len(s.topics) > known {
		s.topics[known].yields = true
	}
}

// density says how much of each part a screen shows.
type density struct {
	linesOfTopic, causesOfTask int
	lettersOfCause             int
}

const unlimited = 1 << 30

// densities begins with the most generous one.
var densities = []density{{6, 3, unlimited}, {4, 2, 2 * screenColumns}, {3, 1, 2 * screenColumns}}

// write takes the first density at which all fits. If none does, it leaves out the topics that yield, and then the last tasks. The first
// task always stays.
func (s screen) write(out io.Writer) error {
	text := s.fit(cli.Width(out))
	_, err := io.WriteString(cli.Unfolded(out), strings.Join(text, "\n")+"\n")
	return err
}

func (s screen) fit(width int) (text []string) {
	if s.isComplete {
		return s.render(width, density{densities[0].linesOfTopic, unlimited, unlimited}, len(s.tasks))
	}
	width = cmp.Or(width, screenColumns)
	shown := min(len(s.tasks), max(1, s.rows/2)) // a task has at least two lines
	for _, d := range densities {
		text = s.render(width, d, shown)
		if len(text) <= s.rows {
			return text
		}
	}
	s.topics = slices.Clone(s.topics)
	for len(text) > s.rows {
		last := lastYielding(s.topics)
		switch {
		case last >= 0:
			s.topics = slices.Delete(s.topics, last, last+1)
		case shown > 1:
			shown--
		default:
			return text
		}
		text = s.render(width, densities[len(densities)-1], shown)
	}
	return text
}

// lastYielding returns -1 if all topics have to stay.
func lastYielding(topics []topic) int {
	for i, t := range slices.Backward(topics) {
		if t.yields {
			return i
		}
	}
	return -1
}

// sheet collects the lines of a screen.
type sheet struct {
	lines []string
	width int
	edit  func(string) string
}

// put adds a text whose further lines stand below its first word.
func (p *sheet) put(prefix, text string) {
	const hanging = "  " // Fold adds that to each further line
	text = p.edit(human.Line(text))
	if len(prefix) < len(hanging) || strings.HasPrefix(text, "kubectl ") {
		p.lines = append(p.lines, strings.Split(cli.Fold(prefix+text, p.width), "\n")...)
		return
	}
	indent := strings.Repeat(" ", len(prefix)-len(hanging))
	folded := cli.Fold(indent+text, max(0, p.width-len(hanging)))
	p.lines = append(p.lines, strings.Split(prefix+strings.TrimPrefix(folded, indent), "\n")...)
}

func (p *sheet) skipLine() { p.lines = append(p.lines, "") }

var timeOfDay = regexp.MustCompile(`\d-\d\d \d\d:\d\d`)

func (s screen) render(width int, d density, shownTasks int) []string {
	tell := newTelling(io.Discard, s.zone, s.mentions...).Edit
	p := &sheet{width: width, edit: func(line string) string { return tell(inZone(s.zone, line)) }}
	for _, verdict := range s.verdicts {
		p.put("", verdict)
	}
	s.putTopics(p, d)
	s.putTasks(p, d, shownTasks)
	s.putListed(p)
	p.skipLine()
	hint, remarks := s.hint, s.remarks
	if rest := s.tasks[shownTasks:]; len(rest) > 0 {
		hint = "--all shows " + describeRest(rest)
	} else {
		remarks = append(slices.Clip(s.cautions), remarks...)
	}
	for _, remark := range remarks {
		p.put("", remark)
	}
	if slices.ContainsFunc(p.lines, timeOfDay.MatchString) {
		zone, _ := describeZone(s.zone, s.now, s.now)
		hint += " Times are those of " + zone + "."
	}
	p.put("", hint)
	if s.next != "" {
		p.put("", s.next)
	}
	return p.lines
}

func (s screen) putTopics(p *sheet, d density) {
	column := 0
	for _, t := range s.topics {
		column = max(column, len(t.label)+2)
	}
	if len(s.topics) > 0 {
		p.skipLine()
	}
	for _, t := range s.topics {
		label := t.label
		for _, line := range firstLines(t.lines, d.linesOfTopic) {
			p.put(fmt.Sprintf("%-*s", column, label), line)
			label = ""
		}
	}
}

func (s screen) putTasks(p *sheet, d density, shown int) {
	if len(s.tasks) == 0 {
		return
	}
	p.skipLine()
	p.put("", s.heading)
	for i, task := range s.tasks[:shown] {
		prefix := fmt.Sprintf("%d. ", i+1)
		indent := strings.Repeat(" ", len(prefix))
		for _, cause := range firstLines(task.Causes, d.causesOfTask) {
			p.put(prefix, clip(cause, d.lettersOfCause))
			prefix = indent
		}
		p.put(prefix, task.Instruction())
		if s.isComplete {
			putWorkloads(p, indent+"  ", task)
		}
	}
}

func putWorkloads(p *sheet, indent string, task report.Task) {
	for _, entry := range task.Entries {
		p.put(indent, entry.String())
	}
	for _, name := range task.Bystanders {
		p.put(indent, name+": can be on a node when that expires")
	}
}

func describeRest(tasks []report.Task) string {
	workloads := map[string]bool{}
	for _, task := range tasks {
		for _, name := range task.Workloads() {
			workloads[name] = true
		}
	}
	text := human.Count(len(tasks), "more task")
	if len(workloads) > 0 {
		text += ", for " + human.Count(len(workloads), "workload")
	}
	return text + "."
}

func (s screen) putListed(p *sheet) {
	for _, section := range s.listed {
		p.skipLine()
		p.put("", section.Title)
		for _, task := range section.Tasks {
			p.put("  ", task.String())
			for _, entry := range task.Entries {
				p.put("    ", entry.String())
			}
		}
	}
}

// firstLines returns at most so many lines. The last one also counts the rest.
func firstLines(lines []string, most int) []string {
	if len(lines) <= most {
		return lines
	}
	first := slices.Clone(lines[:most])
	first[most-1] += fmt.Sprintf(" (And %d more.)", len(lines)-most)
	return first
}

// clip leaves out the middle of a long text, because a message often ends with its cause.
func clip(text string, most int) string {
	words := strings.Fields(text)
	if len(text) <= most {
		return text
	}
	head, tail := 0, len(words)
	for used := 0; head < tail && used+len(words[head]) < most*2/3; head++ {
		used += len(words[head]) + 1
	}
	for used := 0; head < tail && used+len(words[tail-1]) < most/4; tail-- {
		used += len(words[tail-1]) + 1
	}
	return strings.Join(slices.Concat(words[:head], []string{"..."}, words[tail:]), " ")
}

// roughly returns a duration with the precision that tables have.
func roughly(d time.Duration) string { return human.Duration(max(0, d).Round(time.Second)) }
