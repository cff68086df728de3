package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/deploy"
	"github.com/tasuki-io/tasuki/internal/build"
	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/page"
	"github.com/tasuki-io/tasuki/internal/nodes/page/simulator"
)

// Exit codes of plan.
const (
	exitPlanInput = 1 // a mistake in the command line or the input, or a cluster that cannot be read
	exitPlanFatal = 2
	exitPlanLoses = 3
)

// defaultPlanDays is how far a plan looks ahead.
const defaultPlanDays = 30

// planCommand has the flags of tasuki plan.
type planCommand struct {
	cluster  clusterFlags
	format   outputFormat
	files    []string
	at       string
	days     int
	timezone string
}

func newPlanCommand() *cobra.Command {
	var p planCommand
	cmd := &cobra.Command{
		Use:   "plan [NODEPOOL...]",
		Short: "Preview a policy before you apply it",
		Long: `Preview what the controller will do with the RotationPolicies and NodePools of a cluster, or of files: which policy governs a
NodePool and why, the times that follow from it, its findings, the next windows, and a forecast. The forecast says which node is
rotated in which window, how long before its deadline, and which node is lost to its expiry. Nothing is written.

Without -f it reads the cluster of the kubeconfig. With -f it reads RotationPolicies, NodePools and, if you have them,
NodeClaims, Nodes, Pods, PodDisruptionBudgets, PersistentVolumes and workloads, as 'kubectl get -o yaml' prints them.
It refuses what an API server would refuse.

Exit codes: 0 no problem; 1 a mistake in the command line or the input, or the cluster cannot be read; 2 a fatal finding: no
node of that NodePool is rotated; 3 the forecast loses a node to its expiry.`,
		Example: `  tasuki plan
  tasuki plan api --days 90 --tz Local
  tasuki plan -f policy.yaml -f nodepool.yaml
  tasuki plan -f policy.yaml -f nodepool.yaml -f nodeclaims.yaml --at 2026-12-01T00:00:00Z
  kubectl get nodepools,nodeclaims -o yaml | tasuki plan -f policy.yaml -f - -o json
  tasuki plan -o html > plan.html                # and edit the policy in it`,
		Annotations:       map[string]string{usageExitCode: fmt.Sprint(exitPlanInput)},
		ValidArgsFunction: p.completePools,
		RunE:              p.run,
	}
	p.cluster.addTo(cmd)
	p.format.addTo(cmd, "table", "json", "yaml", "html")
	cmd.Flags().StringArrayVarP(&p.files, "filename", "f", nil, "file or directory to read instead of a cluster, - for stdin; may be repeated")
	cmd.Flags().StringVar(&p.at, "at", "", "the time to plan from, as 2026-12-02T02:00:00Z (default: now)")
	cmd.Flags().IntVar(&p.days, "days", defaultPlanDays, "how many days to plan for, at most 400")
	cmd.Flags().StringVar(&p.timezone, "tz", "", "time `zone` of the table and the page, as Asia/Tokyo, UTC or Local (default: that of the policy's windows, UTC if they have several)")
	return cmd
}

func (p *planCommand) run(cmd *cobra.Command, pools []string) error {
	now, zone, err := p.checkFlags()
	if err != nil {
		return cli.UsageError{Err: err}
	}
	in, err := p.readFilesOrCluster(cmd)
	if err != nil {
		return err
	}
	for _, note := range in.notes {
		fmt.Fprintf(cmd.ErrOrStderr(), "tasuki: %s\n", note)
	}
	if len(p.files) > 0 && len(in.objects.NodePools) == 0 {
		return fmt.Errorf("there is no NodePool to plan for in %s: 'kubectl get nodepools,nodeclaims,nodes -o yaml' has what -f takes", in.source)
	}
	to := now.AddDate(0, 0, p.days)
	plans, err := in.objects.PlanPools(cmd.Context(), pools, now, to)
	if err != nil {
		return err
	}
	for i, plan := range plans {
		if zone != nil {
			plans[i].Zone = zone
		}
		for _, note := range plan.Notes {
			fmt.Fprintf(cmd.ErrOrStderr(), "tasuki: NodePool %s: %s\n", plan.NodePool, note)
		}
		if n := len(plan.Turns); n >= forecast.MaxForecast {
			fmt.Fprintf(cmd.ErrOrStderr(), "tasuki: the forecast of NodePool %s ends on %s, as its nodes live too briefly\n", plan.NodePool, plan.Turns[n-1].Start.UTC().Format(time.RFC3339))
		}
	}
	if p.format.value == "html" {
		err = writePage(cmd.OutOrStdout(), in, page.Page{Plans: plans, From: now, To: to, Pools: pools, Zone: p.timezone})
	} else {
		err = p.format.write(cmd.OutOrStdout(), plans, func(out io.Writer) error { return writePlans(out, plans, now, to) })
	}
	if err != nil {
		return err
	}
	switch text, fatal := cluster.SummarizeProblems(plans); {
	case fatal:
		return exitCodeError{exitPlanFatal, errors.New(text)}
	case text != "":
		return exitCodeError{exitPlanLoses, errors.New(text)}
	}
	return nil
}

// checkFlags returns the time to plan from, and the time zone if the command line has one.
func (p *planCommand) checkFlags() (now time.Time, zone *time.Location, err error) {
	if err := p.format.check(); err != nil {
		return now, nil, err
	}
	if p.days < 1 || p.days > page.MaxDays {
		return now, nil, fmt.Errorf("--days %d: write a number from 1 to %d", p.days, page.MaxDays)
	}
	if len(p.files) > 0 && p.cluster.areSet() {
		return now, nil, errors.New("-f reads files, and --kubeconfig, --context and the like name a cluster: give one of them")
	}
	now = time.Now()
	if p.at != "" {
		if now, err = time.Parse(time.RFC3339, p.at); err != nil {
			return now, nil, fmt.Errorf("--at %q: write a time such as 2026-12-02T02:00:00Z or 2026-12-02T11:00:00+09:00", p.at)
		}
	}
	if p.timezone != "" {
		if zone, err = time.LoadLocation(p.timezone); err != nil {
			return now, nil, fmt.Errorf("--tz %q is no time zone that is known here: write a name such as Asia/Tokyo, or UTC, or Local for that of this machine", p.timezone)
		}
	}
	return now, zone, nil
}

// planInput is what plans are made from.
type planInput struct {
	objects cluster.Objects
	files   []manifest.File // empty if the objects are from a cluster
	source  string          // for people
	notes   []string
}

// readFilesOrCluster reads the files, or the cluster if there are none.
func (p *planCommand) readFilesOrCluster(cmd *cobra.Command) (planInput, error) {
	if len(p.files) == 0 {
		from, err := p.cluster.newClient()
		if err != nil {
			return planInput{}, err
		}
		objects, err := cluster.ReadCluster(cmd.Context(), from)
		return planInput{objects: objects, source: "the cluster"}, err
	}
	reader, err := manifest.NewReader(cluster.ManifestKinds(deploy.CRD())...)
	if err != nil {
		return planInput{}, err
	}
	files, err := manifest.Load(p.files, cmd.InOrStdin())
	if err != nil {
		return planInput{}, err
	}
	read, err := reader.ReadFiles(files)
	if err != nil {
		return planInput{}, err
	}
	objects, notes, err := cluster.ObjectsFromManifests(read)
	return planInput{objects, files, strings.Join(p.files, ", "), notes}, err
}

// completePools completes the NodePools of the files, or of the cluster.
func (p *planCommand) completePools(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	if len(p.files) == 0 {
		return p.cluster.completeNames(&karpv1.NodePoolList{}, 0)(cmd, args, word)
	}
	if slices.Contains(p.files, "-") {
		return cli.NothingToComplete(errors.New("NodePools on stdin are not read before the command runs"))
	}
	slices.Sort(p.files)
	p.files = slices.Compact(p.files) // cobra parses the flags twice when it completes
	in, err := p.readFilesOrCluster(cmd)
	if err != nil {
		return cli.NothingToComplete(err)
	}
	var names []string
	for _, pool := range in.objects.NodePools {
		if strings.HasPrefix(pool.Name, word) && !slices.Contains(args, pool.Name) {
			names = append(names, pool.Name)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// readSimulator is replaced in tests, because the simulator would fill their output.
var readSimulator = simulator.Read

// writePage writes plans as a web page in which users can edit the input.
func writePage(out io.Writer, in planInput, p page.Page) error {
	var err error
	if p.Simulator, err = readSimulator(); err != nil {
		return err
	}
	p.Source, p.Notes, p.Version, p.Files = in.source, in.notes, build.Version(), in.files
	if p.Files == nil && p.Simulator.Wasm != "" {
		if p.Files, err = in.objects.ToFiles(); err != nil {
			return err
		}
	}
	return p.Write(out)
}
