package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"github.com/tasuki-io/tasuki/internal/addresses/agent"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/aws"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/azure"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/linux"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/oci"
	"github.com/tasuki-io/tasuki/internal/cli"
)

// heapGrowth is GOGC. With the default of 100, the garbage of a large takeover doubles the heap.
const heapGrowth = 35

func newRun() *cobra.Command {
	var o agent.Options
	var check, withdraw bool
	var logFormat string
	cmd := &cobra.Command{
		Use:   "run --config PATH",
		Short: "Run the agent of this host",
		Long: `Run the agent of this host until it gets SIGTERM. It then finishes the calls that are in progress.

SIGHUP reads the configuration again. The agent also does this when a file changes.`,
		Example: `  tasuki-agent run --config /etc/tasuki --node edge-a
  tasuki-agent run --config /etc/tasuki --node edge-a --check`,
		Args: cli.ExactOperands,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkRunFlags(o, logFormat, check || withdraw); err != nil {
				return cli.UsageError{Err: err}
			}
			if check || withdraw {
				return checkOrWithdraw(o, withdraw && !check, cmd.OutOrStdout(), cmd.ErrOrStderr())
			}
			if o.Log = slog.New(slog.NewJSONHandler(os.Stderr, nil)); logFormat == "text" {
				o.Log = slog.New(slog.NewTextHandler(os.Stderr, nil))
			}
			o.Providers = provider.NewRegistry(o.Log, map[string]func(provider.Profile) provider.Provider{
				"aws": aws.New, "azure": azure.New, "oci": oci.New, "linux": linux.New,
			}).Provider
			o.DescribeHost = describeHost
			if os.Getenv("GOGC") == "" {
				debug.SetGCPercent(heapGrowth)
			}
			return agent.Serve(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Config, "config", "", "file or directory with MobilityPools, CloudProviderProfiles and a ProviderActionPolicy")
	f.StringVar(&o.Node, "node", "", "name of this host in the members of the pools (default: the hostname)")
	f.StringVar(&o.State, "state", "/var/lib/tasuki", "directory of the journal and the control socket")
	f.StringVar(&o.Claims, "claims", "", "claims file, if no ClaimsStore is shared between hosts; agents on one host may share the file (default STATE/claims.db)")
	f.StringVar(&o.MetricsAddress, "metrics-bind-address", "127.0.0.1:9480", "address of /metrics and /healthz; 0 turns them off")
	f.StringVar(&o.VRRPFIFO, "vrrp-fifo", "", "absolute path of keepalived's vrrp_notify_fifo, for proxy-arp; without it, no VRRP instance is proven to be MASTER")
	f.DurationVar(&o.VRRPAdvert, "vrrp-advert-int", time.Second, "longest advert_int of the VRRP instances")
	f.BoolVar(&withdraw, "withdraw", false, "remove the proxy-arp entries of this host, and exit; for ExecStopPost")
	f.BoolVar(&check, "check", false, "check the configuration and whether this host or --node is in it, print warnings, and exit")
	f.StringVar(&logFormat, "log-format", "json", "json or text")
	_ = cmd.RegisterFlagCompletionFunc("log-format", cobra.FixedCompletions([]string{"json", "text"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func checkRunFlags(o agent.Options, logFormat string, exitsAtOnce bool) error {
	switch {
	case o.Config == "":
		return errors.New("--config is missing: give a file or a directory")
	case exitsAtOnce:
		return nil
	case logFormat != "json" && logFormat != "text":
		return fmt.Errorf("--log-format %q: write json or text", logFormat)
	case o.VRRPFIFO != "" && !filepath.IsAbs(o.VRRPFIFO):
		return fmt.Errorf("--vrrp-fifo %q: give the absolute path, spelt as in keepalived's vrrp_notify_fifo", o.VRRPFIFO)
	case o.VRRPAdvert <= 0:
		return fmt.Errorf("--vrrp-advert-int %s: give the longest advert_int of keepalived's instances", o.VRRPAdvert)
	}
	return nil
}

// describeHost asks the metadata service of the cloud that a profile names. Without one, it asks those of all clouds at once: only the
// cloud in which this host is knows it.
func describeHost(ctx context.Context, p provider.Profile) (*provider.Host, error) {
	type describe func(context.Context, provider.Profile) (*provider.Host, error)
	clouds := map[string]describe{"aws": aws.DescribeHost, "azure": azure.DescribeHost, "oci": oci.DescribeHost}
	if ask := clouds[p.Provider]; ask != nil {
		clouds = map[string]describe{p.Provider: ask}
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	type answer struct {
		host *provider.Host
		err  error
	}
	answers := make(chan answer, len(clouds))
	for name, ask := range clouds {
		go func() {
			host, err := ask(ctx, p)
			if err != nil {
				err = fmt.Errorf("%s: %w", name, err)
			}
			answers <- answer{host, err}
		}()
	}
	var errs []error
	for range clouds {
		a := <-answers
		if a.err == nil || errors.As(a.err, new(provider.APIError)) { // the host is in this cloud, so the others do not matter
			return a.host, a.err
		}
		errs = append(errs, a.err)
	}
	return nil, errors.Join(errs...)
}

// checkOrWithdraw does what needs a configuration, but no running agent.
func checkOrWithdraw(o agent.Options, withdraw bool, stdout, stderr io.Writer) error {
	c, warnings, err := config.Load(o.Config)
	if err != nil {
		return agent.ConfigError{Cause: err}
	}
	hostname, _ := os.Hostname() // Linux always has one
	node := cmp.Or(o.Node, hostname)
	if withdraw {
		return agent.Withdraw(c, node)
	}
	for i := range c.Pools {
		for _, line := range config.MissingPrograms(&c.Pools[i]) {
			warnings = append(warnings, line+": install the program, or correct its path")
		}
	}
	for _, w := range warnings {
		fmt.Fprintln(stderr, "warning:", w)
	}
	switch r := control.CheckMembership(c, node); {
	case r == nil:
		fmt.Fprintln(stdout, "the configuration is valid")
	case o.Node != "":
		return agent.ConfigError{Cause: c.NotAMember(node)}
	default: // the check may run on another machine, or the service may have --node
		fmt.Fprintf(stderr, "warning: %s: %s\n", r.Detail, r.Remedy)
		fmt.Fprintln(stdout, "the configuration is valid only for other hosts: the agent would refuse to start here without --node")
	}
	return nil
}
