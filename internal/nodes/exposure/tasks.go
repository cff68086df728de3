package exposure

import (
	"maps"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
)

// Task is one remedy with all workloads that need it. Every screen and the web page show these.
type Task struct {
	Remedy
	Groups   []Group
	Forecast []string // the drains of known nodes, the earliest first; times are in UTC
}

// Group is the workloads that need a remedy for one reason.
type Group struct {
	Why       string
	Workloads []string
}

// Section is the tasks that stand under one heading.
type Section struct {
	Title string
	Tasks []Task
}

// Sections returns all remedies by who has to act, and then what is wrong at any hour. No section is empty.
func (v Verdict) Sections() []Section {
	tasks, isTold := map[Actor][]Task{}, map[string]bool{}
	for _, r := range rules {
		if task := v.taskFor(r.Remedy, isTold); len(task.Groups) > 0 {
			tasks[r.Who] = append(tasks[r.Who], task)
		}
	}
	all := []Section{
		{"To do for the platform team", tasks[Platform]},
		{"To do for the owners of workloads", tasks[Owner]},
		{"Workloads that would block their node", v.caution(unblock, func(w Workload) string { return w.BlocksNode })},
		{"Workloads whose pods can leave before a load balancer has the new ones", v.caution(awaitTargets, func(w Workload) string { return w.HastyBehind })},
	}
	return slices.DeleteFunc(all, func(s Section) bool { return len(s.Tasks) == 0 })
}

const (
	unblock      = "the node is not replaced until the pods may be evicted"
	awaitTargets = "set minReadySeconds to the time that a new target needs, or label the namespace elbv2.k8s.aws/pod-readiness-gate-inject=enabled and restart the pods"
)

func (v Verdict) caution(text string, why func(Workload) string) []Task {
	var names human.Groups[string]
	for _, w := range v.Workloads {
		if why(w) != "" {
			names.Add(why(w), w.Name)
		}
	}
	task := Task{Remedy: Remedy{Text: text}}
	for why, some := range names.All {
		task.Groups = append(task.Groups, Group{why, some})
	}
	if len(task.Groups) == 0 {
		return nil
	}
	return []Task{task}
}

// taskFor tells the forecast of a workload only with its first remedy.
func (v Verdict) taskFor(r Remedy, isTold map[string]bool) Task {
	type foreseen struct {
		Drain
		workload string
	}
	var forecast []foreseen
	usual, apart := map[string][]string{}, map[string][]string{}
	for _, w := range v.Workloads {
		if !slices.Contains(w.Remedies, r) {
			continue
		}
		names, why := usual, w.Why+"; by "+w.causesFor(r)
		if w.Why == whyApart {
			names = apart
		}
		names[why] = append(names[why], w.Name)
		for _, d := range w.Drains {
			if d.NodeClaim != "" && !isTold[w.Name] {
				forecast = append(forecast, foreseen{d, w.Name})
			}
		}
		isTold[w.Name] = true
	}
	task := Task{Remedy: r, Groups: append(groupsOf(usual), groupsOf(apart)...)}
	slices.SortStableFunc(forecast, func(a, b foreseen) int { return a.At.Compare(b.At) })
	for _, d := range forecast {
		task.Forecast = append(task.Forecast, d.describe(d.workload))
	}
	return task
}

func groupsOf(names map[string][]string) (all []Group) {
	for _, why := range slices.Sorted(maps.Keys(names)) {
		all = append(all, Group{why, names[why]})
	}
	return all
}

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
	if len(v.Workloads) == 0 {
		return nil
	}
	var relying []string
	for _, w := range v.Workloads {
		if w.NeedsGentleDrains && v.AssumesSetUp {
			relying = append(relying, w.Name)
		}
	}
	remarks := slices.Clone(v.Assumed)
	if len(relying) > 0 {
		remarks = append(remarks, "These need no change if the platform team has set controller.gentleDrains: "+some(relying)+".")
	}
	return append(remarks, Scope)
}
