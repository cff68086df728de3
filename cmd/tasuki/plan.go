package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/build"
	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/page"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// Exit codes of plan.
const (
	exitPlanInput       = 1 // a mistake in the command line or the input, or a cluster that cannot be read
	exitPlanFatal       = 2
	exitPlanLoses       = 3
	exitPlanNeedsPerson = 4
	exitPlanGaps        = 5 // only with --fail-on-gaps
)

// maxPlanDays is how far a plan can look ahead.
const maxPlanDays = 400

var exitCodeOf = map[report.Failure]int{report.NothingRotates: exitPlanFatal, report.NodesExpire: exitPlanLoses, report.PersonNeeded: exitPlanNeedsPerson}

// planCommand has the flags of tasuki plan.
type planCommand struct {
	input    inputFlags
	output   outputFlags
	days     int
	policies []string

	failsOnGaps     bool
	acceptsSpot     bool
	leavesToCluster bool
	namespace       string // of the workloads; empty means all
}

func newPlanCommand() *cobra.Command {
	p := planCommand{input: inputFlags{takesWorkloads: true}}
	cmd := &cobra.Command{
		Use:   "plan [NODEPOOL...]",
		Short: "Show what drains can interrupt, and preview a policy",
		Long: `Preview what the controller will do with the RotationPolicies and NodePools of a cluster, or of files. A plan has two verdicts:
whether every node is replaced in time, and how many workloads a drain can interrupt outside the window. Then come what happens
next, the cost, and the tasks, on one screen. The cluster needs neither tasuki nor a policy. --all shows each workload, the window of
each node, the assumptions and the formulas. With --fail-on-gaps, each task names all its workloads. Nothing is written, but admission
webhooks see dry runs of pods.

In a cluster without Karpenter, or with controller.gentleDrains of the chart, it also judges the nodes that no NodePool owns: can the
drain of one node interrupt a workload, if another node has room?

Without -f it reads the cluster of the kubeconfig. --policy adds the policies of a file, as if you had applied them. With -f it reads RotationPolicies, NodePools and, if you have them,
NodeClaims, Nodes, Pods, PodDisruptionBudgets, PersistentVolumes, Jobs and workloads, as 'kubectl get -o yaml' prints them.
Deployments and StatefulSets need no pods and no NodePool: it judges their templates, with their autoscalers, budgets and Services.
It skips other kinds, and refuses what an API server would refuse. The limit is 1 GiB.

The annotation noderotation.io/accept-gaps: "REASON" on a workload, its pod template or its Namespace lets it pass --fail-on-gaps.
The verdict counts apart what only a spot notice can interrupt, and --accept-spot lets those workloads pass.
Files do not show the pods of an operator or a HelmRelease. --leave-to-cluster lets these pass, and the check of the cluster still judges them.

Exit codes: 0 nobody has to act, although a node may be at risk until its next try; 1 a mistake in the command line or the input, or
the cluster cannot be read; 2 a fatal finding, or no controller runs: no node of that NodePool is rotated; 3 a node will expire
before its rotation; 4 something else needs a person; 5 only with --fail-on-gaps, and if no other code applies: a drain can
interrupt a workload outside the window, or that could not be checked.`,
		Example: `  tasuki plan
  tasuki plan --policy policy.yaml
  helm template shop ./chart | tasuki plan -f -
  tasuki plan api --days 90 --tz Local
  tasuki plan -f policy.yaml -f nodepool.yaml
  tasuki plan -f policy.yaml -f nodepool.yaml -f nodeclaims.yaml --at 2026-12-01T00:00:00Z
  tasuki plan -o html > plan.html`,
		Annotations: map[string]string{usageExitCode: fmt.Sprint(exitPlanInput)},
		RunE:        p.run,
	}
	p.input.addTo(cmd)
	p.output.addTo(cmd, "html")
	cmd.Flags().StringArrayVarP(&p.policies, "policy", "p", nil, "`file` with policies that replace those of the same name, - for stdin; may be repeated")
	cmd.Flags().IntVar(&p.days, "days", report.DefaultDays, "how many days to plan for, at most 400")
	cmd.Flags().BoolVar(&p.failsOnGaps, "fail-on-gaps", false, "exit with 5 unless drains can interrupt no workload outside the window")
	cmd.Flags().BoolVar(&p.leavesToCluster, "leave-to-cluster", false, "with -f, let objects pass whose pods no file shows, and list them as left to the check of the cluster")
	cmd.Flags().BoolVar(&p.acceptsSpot, "accept-spot", false, "accept the gaps that only a spot notice can cause")
	cmd.Flags().StringVar(&p.namespace, "workloads-in", "", "list all workloads of this `namespace`, and count no others")
	_ = cmd.RegisterFlagCompletionFunc("workloads-in", p.input.cluster.completeNames(&corev1.NamespaceList{}, 0))
	p.output.addAllTo(cmd)
	p.output.addZoneTo(cmd, "the table and the page")
	return cmd
}

func (p *planCommand) run(cmd *cobra.Command, pools []string) error {
	now, err := p.input.check()
	if p.days < 1 || p.days > maxPlanDays {
		err = fmt.Errorf("--days %d: write a number from 1 to %d", p.days, maxPlanDays)
	}
	if p.leavesToCluster && len(p.input.files) == 0 {
		err = errors.New("--leave-to-cluster is for a check of files: add -f, or leave it out")
	}
	if err := errors.Join(err, refuseFileAsPool(pools)); err != nil {
		return cli.UsageError{Err: err}
	}
	p.input.days = p.days
	in, err := p.input.readWithPolicies(cmd, p.policies)
	in.Notes = append(in.Notes, in.UnknownNameNotes()...)
	notes := in.Notes
	defer func() { writeNotes(cmd.ErrOrStderr(), notes) }() // after the answer
	if err != nil {
		return err
	}
	lacksPolicy := len(in.Policies) == 0 && !in.HasOnlyWorkloads() && in.NoKarpenter == nil
	for _, file := range in.Empty { // a directory may have one beside the policies
		if lacksPolicy || slices.Contains(p.input.files, file) {
			return emptyFileError(file)
		}
	}
	noPolicy := fmt.Sprintf("there is no RotationPolicy in %s: tasuki init writes one", in.Source)
	if len(p.policies) > 0 && in.NoKarpenter != nil {
		return in.NoKarpenter
	}
	if lacksPolicy {
		notes = append(notes, noPolicy)
	}
	in.ReadAt = time.Now()
	in.LeavesToCluster = p.leavesToCluster
	in.AcceptsSpot = p.acceptsSpot
	to := now.AddDate(0, 0, p.days)
	stop := cli.ShowProgress(cmd.ErrOrStderr(), func() string { return "planning" })
	answer, err := in.Answer(cmd.Context(), pools, now, to)
	if stop(); err != nil {
		return err
	}
	answer = in.WithPast(cmd.Context(), answer, cluster.DefaultNamespace, pools, in.ReadAt)
	if p.namespace != "" {
		answer, err = answer.In(p.namespace)
		if err != nil {
			return fmt.Errorf("--workloads-in: %w", err)
		}
	}
	plans := answer.Plans
	var poolsOf human.Groups[string] // by note
	zone := cmp.Or(p.output.zone, report.CommonZone(plans))
	for i, plan := range plans {
		plans[i].Zone = zone
		for _, note := range plan.Notes {
			poolsOf.Add(inZone(zone, note), plan.NodePool)
		}
	}
	for note, names := range poolsOf.All {
		notes = append(notes, fmt.Sprintf("NodePool %s: %s", strings.Join(names, ", "), note))
	}
	isScreen := p.output.format == "table" && p.namespace == "" && !p.output.all
	if len(plans) > 0 && plans[0].PaceAdvice != "" && !isScreen {
		notes = append(notes, plans[0].PaceAdvice)
	}
	failure := p.failureOf(answer)
	out := cmd.OutOrStdout()
	switch {
	case p.output.format == "html":
		err = writePage(cli.Raw(out), in, page.Page{Answer: answer, From: now, To: to, Cluster: p.input.clusterName()})
	case p.output.format == "table" && p.namespace != "":
		err = writeWorkloadPlan(out, answer.OutsideWindow())
	case isScreen:
		notes = slices.DeleteFunc(notes, func(note string) bool { return note == noPolicy }) // the screen says that
		err = p.writeScreen(out, planScreen(answer, p.policies, now, to), answer, notes, failure)
	default:
		err = p.output.write(out, answer.Entries(), func(w io.Writer) error { return writeWholePlan(w, answer, now, to) })
	}
	return cmp.Or(err, failure)
}

// writeScreen leaves room for the notes and the failure, which follow on standard error, and for the prompt.
func (p *planCommand) writeScreen(out io.Writer, s screen, answer report.Answer, notes []string, failure error) error {
	if p.failsOnGaps {
		s.complete(answer.OutsideWindow())
	}
	if failure != nil {
		notes = append(slices.Clip(notes), failure.Error())
	}
	var below strings.Builder
	writeNotes(&cli.Screen{Out: &below, Width: cmp.Or(cli.Width(out), screenColumns)}, notes)
	s.rows = min(planRows, cmp.Or(cli.Height(out), planRows)) - strings.Count(below.String(), "\n") - 1
	return s.write(out)
}

// failureOf returns the error with the exit code of an answer, or nil.
func (p *planCommand) failureOf(answer report.Answer) error {
	text, kind := answer.Failure()
	switch {
	case kind != report.NoFailure:
		return exitCodeError{exitCodeOf[kind], errors.New(text)}
	case p.failsOnGaps:
		return failOnGaps(answer.OutsideWindow())
	}
	return nil
}

func writeWholePlan(out io.Writer, a report.Answer, from, to time.Time) error {
	switch {
	case a.HasOnlyOtherNodes():
		return writeOtherNodes(out, a)
	case a.HasOnlyWorkloads():
		return writeWorkloadPlan(out, a.OutsideWindow())
	}
	return writePlans(out, a, from, to)
}

// parseZone returns the time zone of the flag --tz, or nil if that is empty.
func parseZone(name string) (*time.Location, error) {
	if name == "" {
		return nil, nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, cli.UsageError{Err: fmt.Errorf("--tz %q is no time zone that is known here: write a name such as Asia/Tokyo, or UTC, or Local for that of this machine%s", name, suggestZone(name))}
	}
	return zone, nil
}

// writePage writes plans as a web page.
func writePage(out io.Writer, in report.Objects, p page.Page) error {
	p.Source = in.Source
	p.Notes = in.Notes
	p.Version = build.Version()
	return p.Write(out)
}
