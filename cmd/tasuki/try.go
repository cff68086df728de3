package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/trial"
	"github.com/tasuki-io/tasuki/internal/nodes/controller"
)

type tryFlags struct {
	cluster              clusterFlags
	options              trial.Options
	yes, dryRun, cleanUp bool
}

func newTryCommand() *cobra.Command {
	var f tryFlags
	cmd := &cobra.Command{
		Use:   "try NODEPOOL",
		Short: "Prove the controller on a scratch copy of a NodePool",
		Long: `Prove the installed controller on your own cluster, without touching your workloads. The trial copies a NodePool into a tainted
scratch pool, and adds two small replicas, a PodDisruptionBudget and a policy for this pool alone. It replaces one node, forces one
rollback, and removes everything. It ends with a report to paste into an issue.

It usually launches three nodes, which cost money, so it asks first. It also cleans up after an error or Ctrl-C. After a second Ctrl-C
or a kill, the nodes end by themselves after about eight times --timeout. The next trial, --cleanup or tasuki cleanup removes everything
at once. Only Events and two entries of tasuki history stay.

A pod of yours that tolerates every taint can land on a scratch node. The trial waits three minutes for a job. Otherwise it stops, and
keeps that node until the pod has left. It does not begin while such a pod waits for a node.

You need the rights of an administrator, or the roles tasuki-reader and tasuki-try of examples/roles.yaml.

` + exitCodes,
		Example: `  tasuki try general-purpose
  tasuki try default --dry-run
  tasuki try --cleanup`,
		Args:              f.checkCommandLine,
		ValidArgsFunction: f.cluster.completeNames(&karpv1.NodePoolList{}, 1),
		RunE:              f.run,
	}
	f.cluster.addWithNamespaceTo(cmd)
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "do not ask")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "only check rights and admission, and print the objects")
	cmd.Flags().BoolVar(&f.cleanUp, "cleanup", false, "only remove what killed trials have left; needs no NODEPOOL")
	cmd.Flags().DurationVar(&f.options.Timeout, "timeout", 15*time.Minute, "how long each step may take")
	cmd.Flags().Int64Var(&f.options.CPULimit, "cpu-limit", 0, "limit of the scratch pool in CPUs (default: three of the smallest nodes of NODEPOOL, at least 16)")
	cmd.Flags().StringToStringVar(&f.options.Labels, "label", nil, "a label for all objects of the trial, as `key=value`, if an admission policy asks for it")
	return cmd
}

func (f *tryFlags) checkCommandLine(cmd *cobra.Command, args []string) error {
	switch {
	case f.options.Timeout <= 0 || f.options.Timeout > 12*time.Hour:
		return fmt.Errorf("--timeout %s: write a duration longer than 0 and at most 12h, such as 20m", f.options.Timeout)
	case cmd.Flags().Changed("cpu-limit") && f.options.CPULimit <= 0:
		return fmt.Errorf("--cpu-limit %d: write the CPUs of three nodes, such as 48", f.options.CPULimit)
	case f.cleanUp && len(args) == 0:
		return nil
	case len(args) == 0:
		return errors.New("name the NodePool to copy: kubectl get nodepools lists them")
	}
	return cli.ExactOperands(cmd, args)
}

func (f *tryFlags) run(cmd *cobra.Command, args []string) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	config, err := f.cluster.restConfig()
	if err != nil {
		return err
	}
	config.WarningHandler = rest.NoWarnings{}
	c, err := client.NewWithWatch(config, client.Options{Scheme: controller.Scheme()})
	if err != nil {
		return err
	}
	if f.cleanUp {
		found, err := trial.RemoveLeftovers(ctx, c, out, f.options.Timeout, f.dryRun)
		if found == 0 && err == nil {
			fmt.Fprintln(out, "There is nothing to remove.")
		}
		return err
	}
	if cmd.Flags().Changed("namespace") {
		f.options.Namespace = f.cluster.namespace
	}
	t, err := trial.Plan(ctx, c, out, args[0], f.options)
	if err != nil {
		return err
	}
	if _, err := trial.RemoveLeftovers(ctx, c, out, f.options.Timeout, f.dryRun); err != nil {
		return errors.Join(t.Check(ctx), err) // the check names all missing rights at once
	}
	fmt.Fprintf(out, "The cluster is %s.\n", config.Host)
	t.Describe()
	if err = t.Check(ctx); f.dryRun {
		fmt.Fprintln(out, "\nThis is a dry run. Nothing is created.")
		return errors.Join(t.PrintObjects(), err)
	}
	if err == nil {
		if err := f.confirm(cmd); err != nil {
			return err
		}
		err = runUntilSignal(ctx, t)
	}
	if hidden := t.HiddenCauses(); len(hidden) > 0 {
		fmt.Fprintf(out, "\nThe report leaves out a part of the cause. This text is for you, and has all of it:\n%s\n", strings.Join(hidden, "\n"))
	}
	t.PrintReport(ctx, serverVersion(config))
	if err != nil {
		return t.Remedies()
	}
	fmt.Fprintln(out, useProgramName(cmd.Root(), "\nThe trial has passed. If you have no policy yet, run this with your hours:\n"+
		`  tasuki init --window "Wed,Sat 02:00-06:00" --timezone UTC > policy.yaml`))
	return nil
}

func (f *tryFlags) confirm(cmd *cobra.Command) error {
	if f.yes {
		return nil
	}
	fmt.Fprint(cmd.ErrOrStderr(), "\nGo on? [y/N] ")
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // no answer is no
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return fmt.Errorf("%w: nothing is created without your consent: answer y, or give --yes", errRefused)
	}
	return nil
}

// runUntilSignal lets the trial clean up after the first signal. A second Ctrl-C ends the program.
func runUntilSignal(ctx context.Context, t *trial.Trial) error {
	signal.Ignore(syscall.SIGPIPE) // Ctrl-C also ends tee, or whatever else reads the output
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	context.AfterFunc(ctx, func() {
		signal.Ignore(syscall.SIGHUP) // a closed terminal sends it twice: by itself, and through its shell
		stop()
	})
	return t.Run(ctx)
}

// serverVersion returns the version of Kubernetes, or "".
func serverVersion(config *rest.Config) string {
	config = rest.CopyConfig(config)
	config.Timeout = 10 * time.Second
	c, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return ""
	}
	version, err := c.ServerVersion()
	if err != nil {
		return ""
	}
	return version.GitVersion
}
