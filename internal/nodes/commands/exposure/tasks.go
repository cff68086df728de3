package exposure

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Task is one remedy with all workloads that need it. Every screen and the web page show these.
type Task struct {
	Remedy
	Entries  []Entry
	Forecast []string // the drains of known nodes, the earliest first; times are in UTC
}

// Entry is one workload of a task.
type Entry struct {
	Name, Why string
	Source    Source

	// Cause is Why without the kinds of drains.
	Cause string
	// Blocker is the object that keeps a drain from ending, if the remedy of the task ends that.
	Blocker string
	// IsDown is set if the new pod of the workload fails after a move.
	IsDown bool

	rank rank
}

// String returns the entry as a line of a list.
func (e Entry) String() string {
	if e.Source.File == "" {
		return e.Name + ": " + e.Why
	}
	return e.Name + ": " + e.Why + "; at " + e.Source.String()
}

// rank puts a workload that causes a problem before those that suffer from it.
type rank int

const (
	holdsNode rank = iota
	usual
	livesApart
)

// Section is the tasks that stand under one heading.
type Section struct {
	Title string
	Tasks []Task

	// Topic stands for the title where only the number of workloads is shown.
	Topic string

	IsRequired    bool // no all-clear comes without these tasks
	NeedsNoChange bool
	IsDetail      bool // the headline or a remark has its count, which is enough for most readers
}

// Sections returns all remedies by who has to act, then what is wrong at any hour, and then what needs no change. No section is empty.
func (v Verdict) Sections() []Section {
	all := append(v.remedySections(),
		Section{Title: "Workloads that would block their node", Topic: "blocking their node", Tasks: tasksOf(v.Workloads, Workload.aboutBlocker)},
		Section{Title: "Opt-outs that Flux will erase, after which two pods can run", Topic: "opt-outs that Flux will erase", Tasks: tasksOf(slices.Concat(v.Workloads, v.NotJudged), Workload.aboutFlux)},
		Section{Title: "Safe workloads that have had a gap" + v.outside(), Topic: "safe, but had a gap" + v.outside(), Tasks: tasksOf(v.Workloads, Workload.aboutPastGaps)},
		Section{Title: "Not judged", Tasks: tasksOf(v.NotJudged, Workload.aboutDoubt), IsRequired: true},
		Section{Title: "Workloads whose pods can leave before a load balancer has the new ones", Topic: "leaving before the load balancer is ready", Tasks: tasksOf(v.Workloads, Workload.aboutGates)},
		Section{Title: "Single replicas whose new pod gets requests before it listens", Topic: "no readiness probe", Tasks: tasksOf(v.Workloads, Workload.aboutProbe)},
		Section{Title: "Grace periods that a drain cuts short", Topic: "grace periods cut short", Tasks: tasksOf(slices.Concat(v.Workloads, v.NotJudged), Workload.aboutGracePeriod)},
		Section{Title: "Running jobs, which are not counted", Topic: "running jobs that a drain can end", Tasks: tasksOf(v.NotCounted, Workload.aboutJob)},
		Section{Title: "Safe workloads", Tasks: tasksOf(v.Workloads, v.aboutProofs), NeedsNoChange: true},
		Section{Title: "Accepted gaps", Tasks: tasksOf(v.Workloads, Workload.aboutAcceptance), NeedsNoChange: true},
		Section{Title: "Left to the check of the cluster", Tasks: tasksOf(v.NotCounted, Workload.aboutCluster), NeedsNoChange: true},
		Section{Title: "Not counted", Tasks: tasksOf(v.NotCounted, Workload.aboutRest), NeedsNoChange: true, IsDetail: true},
		Section{Title: "Workloads that need no change", Tasks: tasksOf(v.Workloads, v.aboutSetUp), NeedsNoChange: true, IsDetail: true},
	)
	return slices.DeleteFunc(all, func(s Section) bool { return len(s.Tasks) == 0 })
}

// remedySections begins with the platform team, whose changes serve many workloads and restart no pod.
func (v Verdict) remedySections() []Section {
	var remedies []Remedy
	needing := map[Remedy][]*Workload{}
	for i, w := range v.Workloads {
		for _, r := range w.remediesByCause() {
			if needing[r] == nil {
				remedies = append(remedies, r)
			}
			needing[r] = append(needing[r], &v.Workloads[i])
		}
	}
	slices.SortStableFunc(remedies, compareRemedies)
	tasks := map[Actor][]Task{}
	isTold := map[string]bool{}
	var againstSpot []Task
	for _, r := range remedies {
		task := taskFor(r, needing[r], isTold)
		if r.IsOnlyForSpot {
			againstSpot = append(againstSpot, task)
		} else {
			tasks[r.Who] = append(tasks[r.Who], task)
		}
	}
	return []Section{
		{Title: "To do for the platform team", Tasks: tasks[Platform], IsRequired: true},
		{Title: "To do for the owners of workloads", Tasks: tasks[Owner], IsRequired: true},
		{Title: "To do against spot notices, unless you accept these with tasuki plan --accept-spot", Tasks: againstSpot, IsRequired: true},
	}
}

// remediesByCause joins the remedies that have one cause: the label with the end of a protection, and all that a long grace period needs.
func (w Workload) remediesByCause() (all []Remedy) {
	isLabelTold := slices.ContainsFunc(w.Remedies, func(r Remedy) bool { return r.NeedsLabel })
	isOnlyForOtherNodes := func(r Remedy) bool { return r.Action == AllowEviction && strings.HasPrefix(r.Text, afterPool) }
	isEvictionTold := slices.ContainsFunc(w.Remedies, func(r Remedy) bool { return r.Action == AllowEviction && !isOnlyForOtherNodes(r) })
	for _, r := range w.Remedies {
		ofGrace := slices.IndexFunc(all, func(other Remedy) bool { return other.Otherwise == shortenGrace })
		switch {
		case isLabelTold && (r.Action == AddLabel || r.Action == LabelPods):
		case isEvictionTold && isOnlyForOtherNodes(r):
		case r.Action == RaiseGrace && ofGrace >= 0:
			all[ofGrace].Text += ", and ask the platform team to " + r.Text
			all[ofGrace].DriftsNodes = r.DriftsNodes
		default:
			all = append(all, r)
		}
	}
	return all
}

// taskFor tells the forecast of a workload only with its first remedy.
func taskFor(r Remedy, needing []*Workload, isTold map[string]bool) Task {
	type foreseen struct {
		Drain
		workload string
	}
	var forecast []foreseen
	var entries []Entry
	for _, w := range needing {
		entry := w.entry(w.Why + "; by " + w.causesFor(r))
		entry.Cause = w.Why
		if w.unblockedBy == r.Action {
			entry.Blocker = w.blocker
		}
		entries = append(entries, entry)
		for _, d := range w.Drains {
			if d.NodeClaim != "" && !isTold[w.Name] {
				forecast = append(forecast, foreseen{d, w.Name})
			}
		}
		isTold[w.Name] = true
	}
	task := newTask(r, entries)
	slices.SortStableFunc(forecast, func(a, b foreseen) int { return a.At.Compare(b.At) })
	for _, d := range forecast {
		task.Forecast = append(task.Forecast, d.describe(d.workload))
	}
	return task
}

func (w Workload) entry(why string) Entry {
	e := Entry{Name: w.Name, Why: why, Cause: why, Source: w.Source, IsDown: w.isDown, Blocker: w.stuckBudget, rank: usual}
	switch {
	case w.holdsNode:
		e.rank = holdsNode
	case w.Why == whyApart:
		e.rank = livesApart
	}
	return e
}

func newTask(r Remedy, entries []Entry) Task {
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Why, b.Why)) })
	return Task{Remedy: r, Entries: entries}
}

// tasksOf groups workloads by their advice. It leaves out those for which about gives no reason.
func tasksOf(all []Workload, about func(Workload) (advice, why string)) (tasks []Task) {
	entries := map[string][]Entry{}
	for _, w := range all {
		advice, why := about(w)
		if why != "" {
			entries[advice] = append(entries[advice], w.entry(why))
		}
	}
	for _, advice := range slices.Sorted(maps.Keys(entries)) {
		tasks = append(tasks, newTask(Remedy{Text: advice}, entries[advice]))
	}
	return tasks
}

func (w Workload) aboutBlocker() (advice, why string) {
	return "no drain of the node ends until the pods may be evicted", w.BlocksNode
}

func (w Workload) aboutDoubt() (advice, why string) {
	const accept = `, or accept gaps with the annotation noderotation.io/accept-gaps: "REASON"`
	if w.MissingRight != "" {
		return "let this account " + w.MissingRight + " (examples/roles.yaml has the rights, and gapCheck.extraResources adds kinds to the hourly check)", w.Why
	}
	if w.isDown {
		return "repair the pod or its node", w.Why
	}
	if w.stuckBudget != "" {
		return "repair the pods of the budget that are down", w.Why
	}
	if len(w.Remedies) == 0 {
		return "make a proof possible" + accept, w.Why
	}
	return w.Remedies[0].Text + accept, w.Why
}

func (w Workload) aboutGates() (advice, why string) {
	return UngatedService{w.HastyBehind, w.missingGateLabel}.advice(), w.HastyBehind
}

func (w Workload) aboutProbe() (advice, why string) {
	return "add a readiness probe, a startup probe or minReadySeconds", w.UnprobedBehind
}

func (w Workload) aboutGracePeriod() (advice, why string) {
	return "if the pods need their whole terminationGracePeriodSeconds, give the drainer more time, or let them stop earlier; this fails no check", w.CutShort
}

func (w Workload) aboutJob() (advice, why string) {
	if !w.isUnprotectedJob() {
		return "", ""
	}
	var steps []string
	for _, r := range w.Remedies {
		steps = append(steps, r.Text)
	}
	return strings.Join(steps, "; "), w.Why
}

func (w Workload) aboutFlux() (advice, why string) {
	if w.ErasedByFlux == "" {
		return "", ""
	}
	return `put the annotation noderotation.io/restart-single-replica: "false" into Git, or remove it and set it again with kubectl annotate --field-manager=tasuki`,
		"its field manager is " + w.ErasedByFlux
}

// aboutProofs completes the list of one namespace.
func (v Verdict) aboutProofs(w Workload) (advice, why string) {
	if v.Namespace == "" || w.Outcome != Safe {
		return "", ""
	}
	return "each of these has a proof against every drain", w.proofsInWords()
}

func (w Workload) proofsInWords() string {
	var proofs []string
	for _, p := range w.Proofs {
		proofs = append(proofs, p.InWords())
	}
	return strings.Join(proofs, ", and ")
}

func (w Workload) aboutAcceptance() (advice, why string) {
	if w.hasAcceptedSpot() {
		return "--accept-spot accepts these", w.AcceptedBecause
	}
	return "their owners have set noderotation.io/accept-gaps", human.Line(w.AcceptedBecause)
}

func (w Workload) aboutCluster() (advice, why string) {
	if w.Outcome != LeftToCluster {
		return "", ""
	}
	return "only tasuki plan on the cluster judges these, as gapCheck.enabled of the chart does every hour", w.Why
}

func (w Workload) aboutRest() (advice, why string) {
	if w.isUnprotectedJob() || w.Outcome == LeftToCluster {
		return "", ""
	}
	return "these change no exit code", w.Why
}

// ReliesOn begins the text of a task that only names a setting of the platform.
const ReliesOn = "these rely on "

func (v Verdict) aboutSetUp(w Workload) (advice, why string) {
	switch {
	case v.Namespace != "":
	case v.reliesOnHold(w):
		return ReliesOn + "moveInWindow in the policy", w.proofsInWords()
	case v.reliesOnGentleDrains(w):
		return ReliesOn + "controller.gentleDrains", w.proofsInWords()
	}
	return "", ""
}

// reliesOnGentleDrains reports whether a workload needs nothing but the gentle drains that a plan without a NodePool assumes.
func (v Verdict) reliesOnGentleDrains(w Workload) bool {
	return v.AssumesSetUp && w.NeedsGentleDrains && !w.hasCaution()
}

// reliesOnHold is the same for moveInWindow.
func (v Verdict) reliesOnHold(w Workload) bool {
	return v.AssumesSetUp && w.Outcome == Safe && slices.Contains(w.Proofs, ByHold) && !w.hasCaution()
}

func (w Workload) hasCaution() bool { return w.UnprobedBehind != "" || w.HastyBehind != "" }

// causesFor leaves out a late rotation if the workload needs the remedy against Karpenter anyway. Else one node's hour would split a group.
func (w Workload) causesFor(r Remedy) string {
	isNeededAnyway := r.Who == Owner && hasCause(w.Drains, Consolidation, Drift)
	var names []string
	for _, d := range w.Drains {
		if d.Cause != LateRotation || !isNeededAnyway {
			names = append(names, causeWords[d.Cause].name)
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// Remarks returns the sentences that end the sections. some lists names.
func (v Verdict) Remarks(some func([]string) string) []string {
	var kinds, remarks []string
	for _, w := range v.NotCounted {
		if w.Outcome == UnknownKind {
			kind, _, _ := strings.Cut(w.Name, " ")
			kinds = append(kinds, kind)
		}
	}
	if len(kinds) > 0 {
		remarks = append(remarks, "If these custom kinds make pods, only a plan of the cluster judges them: "+some(slices.Compact(kinds))+".")
	}
	if len(v.Workloads) == 0 {
		return append(remarks, v.remarksAboutJobs()...)
	}
	remarks = append(remarks, v.Assumed...)
	remarks = append(remarks, v.Conditions()...)
	if price := v.HeldNodes.String(); price != "" {
		remarks = append(remarks, price)
	}
	return slices.Concat(remarks, v.remarksAboutJobs(), []string{v.Scope})
}

// remarksAboutJobs also apply to a NodePool that has nothing but Jobs.
func (v Verdict) remarksAboutJobs() (remarks []string) {
	for _, awaited := range v.AwaitedJobs {
		remarks = append(remarks, awaited.Describe(times.FormatTime))
	}
	return slices.Concat(remarks, v.AboutJobs(), v.AboutYieldingJobs(), v.Jobs.Advice())
}

// Conditions says which settings of the platform a verdict about files without a NodePool relies on.
func (v Verdict) Conditions() (sentences []string) {
	if relying := count(v.Workloads, v.reliesOnGentleDrains); relying > 0 {
		sentences = append(sentences, "No change is needed for "+human.Count(relying, "workload")+" if the platform team has set controller.gentleDrains.")
	}
	if relying := count(v.Workloads, v.reliesOnHold); relying > 0 {
		sentences = append(sentences, "No change is needed for "+human.Count(relying, "workload")+" if the policy has moveInWindow. A gap then lies in the window.")
	}
	return sentences
}
