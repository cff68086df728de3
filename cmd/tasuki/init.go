package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/proposal"
)

// initCommand has the flags of tasuki init.
type initCommand struct {
	input    inputFlags
	windows  []string
	timezone string
	maxAge   string
	isGentle bool
}

func newInitCommand() *cobra.Command {
	var c initCommand
	cmd := &cobra.Command{
		Use:   "init [NODEPOOL...]",
		Short: "Print a policy for your NodePools and your hours",
		Long: `Print a RotationPolicy for the NodePools that you name, or for all that have none. It has the gentlest settings with which
the forecast loses the fewest nodes. NodePools that need different settings get a policy each. If a NodePool that you name
has a policy, you get that policy with the new hours and the settings of --move-pods, and with an ageThreshold if these hours
need one. A new policy has moveInWindow. A comment says how long nodes will live. Nothing is written.

Notes on standard error list the workloads that will hold up a node, and say how many nodes moveInWindow would keep today. If the
hours cannot work, a note names the smallest change that does. It reads the cluster or files, as tasuki plan does.

Exit codes: 0 no problem; 1 a mistake in the command line or the input, or the cluster cannot be read; 2 a NodePool is left out,
because no policy with these hours works; 3 the policy is printed, but a node will expire, or get older than --max-age.`,
		Example: `  tasuki init --window "Sat 02:00-06:00" --timezone Asia/Tokyo > policy.yaml
  tasuki init api --window "mon-fri 22:00-4:00" --timezone Europe/Berlin -f nodepool.yaml
  tasuki init api --window "Wed,Sun 0-8" --timezone UTC --max-age 21d`,
		Annotations: map[string]string{usageExitCode: fmt.Sprint(exitPlanInput)},
		RunE:        c.run,
	}
	c.input.addTo(cmd)
	cmd.Flags().StringArrayVar(&c.windows, "window", nil, "days and `hours` in which a replacement may start, as \"Wed,Sat 02:00-06:00\"; may be repeated")
	cmd.Flags().StringVar(&c.timezone, "timezone", "", "time `zone` of the hours, as Asia/Tokyo or UTC")
	cmd.Flags().StringVar(&c.maxAge, "max-age", "", "`age` before which every node is replaced, as 30d; nodes with expireAfter Never stay without it")
	cmd.Flags().BoolVar(&c.isGentle, "move-pods", false, "move pods without a gap; the default if the chart is installed with controller.gentleDrains or movePods")
	return cmd
}

func (c *initCommand) run(cmd *cobra.Command, pools []string) error {
	now, timeErr := c.input.check()
	hours, err := c.parseHours()
	maxAge, ageErr := c.parseMaxAge()
	if err := errors.Join(timeErr, err, ageErr, refuseFileAsPool(pools)); err != nil {
		return cli.UsageError{Err: err}
	}
	writeNotes(cmd.ErrOrStderr(), zoneNotes(c.timezone))
	for _, h := range hours {
		if note := h.Doubt(); note != "" {
			writeNotes(cmd.ErrOrStderr(), []string{note})
		}
	}
	if _, err := draftFor(hours); err != nil { // before the cluster is read
		return err
	}
	in, err := c.input.read(cmd)
	if writeNotes(cmd.ErrOrStderr(), in.Notes); err != nil {
		return err
	}
	if in.NoKarpenter != nil {
		return in.NoKarpenter
	}
	isExempt := cmd.Flags().Changed("move-pods") && !c.isGentle
	if !cmd.Flags().Changed("move-pods") {
		c.isGentle = in.MayMovePods()
	}
	paceCollector() // forecasts make much garbage, and keep little
	stop := cli.ShowProgress(cmd.ErrOrStderr(), func() string { return "trying settings" })
	p, err := proposeBest(cmd.Context(), in, pools, proposal.Request{Hours: hours, MaxAge: maxAge, Now: now, IsGentle: c.isGentle, IsExempt: isExempt})
	if stop(); err != nil {
		return err
	}
	if err := writeProposal(cmd.OutOrStdout(), p, now); err != nil {
		return err
	}
	switch writeNotes(cmd.ErrOrStderr(), p.Notes); {
	case len(p.LeftOut) > 0:
		return exitCodeError{exitPlanFatal, fmt.Errorf("no policy was printed for NodePool %s", strings.Join(p.LeftOut, ", "))}
	case p.Lost > 0:
		return exitCodeError{exitPlanLoses, fmt.Errorf("the policy was printed, but its forecast loses %s in %d days", human.Count(p.Lost, "node"), p.Days)}
	case len(p.Gaps) > 0:
		return exitCodeError{exitPlanLoses, fmt.Errorf("the policy was printed, but the nodes of NodePool %s expire in a gap between windows", strings.Join(p.Gaps, ", "))}
	case len(p.TooOld) > 0:
		return exitCodeError{exitPlanLoses, fmt.Errorf("the policy was printed, but nodes of NodePool %s get older than --max-age", strings.Join(p.TooOld, ", "))}
	}
	return nil
}

func (c *initCommand) parseMaxAge() (time.Duration, error) {
	if c.maxAge == "" {
		return 0, nil
	}
	age, ok := parseDuration(c.maxAge)
	if !ok || age < time.Hour || age > 365*24*time.Hour {
		return 0, fmt.Errorf("--max-age %q: write a duration from 1h to 365d, such as 30d, 4w or 720h", c.maxAge)
	}
	return age, nil
}

func (c *initCommand) parseHours() (all []proposal.Hours, err error) {
	if len(c.windows) == 0 || c.timezone == "" {
		return nil, errors.New(`say when nodes may be replaced, for example --window "Sat 02:00-06:00" --timezone Asia/Tokyo`)
	}
	if _, err := time.LoadLocation(c.timezone); err != nil || c.timezone == "Local" {
		return nil, fmt.Errorf("--timezone %q: write the name of a city in your zone, such as Asia/Tokyo, Europe/Berlin or America/New_York, or UTC%s", c.timezone, suggestZone(c.timezone))
	}
	for _, text := range c.windows {
		h, err := proposal.ParseHours(text, c.timezone)
		if err != nil {
			return nil, fmt.Errorf("--window %q: %w", text, err)
		}
		all = append(all, h)
	}
	return all, nil
}

func writeProposal(out io.Writer, p proposal.Proposal, now time.Time) error {
	before := fmt.Sprintf("# Forecast for %d days from %s: %s replaced, %d lost to expiry.\n", p.Days, now.Format(time.DateOnly), human.Count(p.Rotated, "node"), p.Lost)
	if p.Nodes == 0 {
		before = "# There are no NodeClaims, so only the settings were checked.\n"
	}
	for _, policy := range p.Policies {
		if _, err := io.WriteString(cli.Unfolded(out), fitYAML(before+policy.YAML(), cli.Width(out))); err != nil {
			return err
		}
		before = "---\n"
	}
	return nil
}

// optionalPolicies reads a cluster in which tasuki is not installed as one without policies.
type optionalPolicies struct{ personalClient }

func (c optionalPolicies) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	err := c.Client.List(ctx, list, opts...)
	if _, ofPolicies := list.(*v1alpha1.RotationPolicyList); ofPolicies && meta.IsNoMatchError(err) {
		return nil
	}
	return err
}
