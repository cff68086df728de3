package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	karpapis "sigs.k8s.io/karpenter/pkg/apis"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/build"
	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/controller"
)

// clusterFlags are the flags that say which cluster a command asks. They are those of kubectl.
type clusterFlags struct {
	kubeconfig string
	overrides  clientcmd.ConfigOverrides
	flags      *pflag.FlagSet
	namespace  string // of the controller and its placeholders
}

// flagsInHelp are the flags of kubectl that the help lists. The others work, too.
var flagsInHelp = []string{"kubeconfig", "context", "cluster", "user", "as", "as-group", "server", "request-timeout"}

func (c *clusterFlags) addTo(cmd *cobra.Command) {
	c.flags = pflag.NewFlagSet("cluster", pflag.ContinueOnError)
	c.flags.StringVar(&c.kubeconfig, "kubeconfig", "", "kubeconfig file (default: that of kubectl, $KUBECONFIG or ~/.kube/config)")
	names := clientcmd.RecommendedConfigOverrideFlags("")
	names.ContextOverrideFlags.Namespace = clientcmd.FlagInfo{} // -n is the namespace of the controller
	names.ClusterOverrideFlags.APIServer.ShortName = "s"
	clientcmd.BindOverrideFlags(&c.overrides, c.flags, names)
	c.flags.VisitAll(func(f *pflag.Flag) { f.Hidden = !slices.Contains(flagsInHelp, f.Name) })
	cmd.Flags().AddFlagSet(c.flags)
	_ = cmd.MarkFlagFilename("kubeconfig")
	completeFrom := func(names func(*clientcmdapi.Config) []string) cobra.CompletionFunc {
		return func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			config, err := c.loadingRules().Load()
			if err != nil {
				return cli.NothingToComplete(err)
			}
			return names(config), cobra.ShellCompDirectiveNoFileComp
		}
	}
	_ = cmd.RegisterFlagCompletionFunc("context", completeFrom(func(k *clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(k.Contexts)) }))
	_ = cmd.RegisterFlagCompletionFunc("cluster", completeFrom(func(k *clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(k.Clusters)) }))
	_ = cmd.RegisterFlagCompletionFunc("user", completeFrom(func(k *clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(k.AuthInfos)) }))
}

// addWithNamespaceTo also adds the flag -n.
func (c *clusterFlags) addWithNamespaceTo(cmd *cobra.Command) {
	c.addTo(cmd)
	cmd.Flags().StringVarP(&c.namespace, "namespace", "n", cluster.DefaultNamespace, "namespace of the controller and its placeholders")
	_ = cmd.RegisterFlagCompletionFunc("namespace", c.completeNames(&corev1.NamespaceList{}, 0))
}

// areSet reports whether the command line names a cluster.
func (c *clusterFlags) areSet() (set bool) {
	c.flags.VisitAll(func(f *pflag.Flag) { set = set || f.Changed })
	return set
}

func (c *clusterFlags) loadingRules() *clientcmd.ClientConfigLoadingRules {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = c.kubeconfig
	return rules
}

// clusterName returns the name that the kubeconfig has for the cluster, or "" if it has none.
func (c *clusterFlags) clusterName() string {
	config, err := c.loadingRules().Load()
	if err != nil || c.overrides.ClusterInfo.Server != "" {
		return ""
	}
	name := c.overrides.Context.Cluster
	if context := config.Contexts[cmp.Or(c.overrides.CurrentContext, config.CurrentContext)]; context != nil {
		name = cmp.Or(name, context.Cluster)
	}
	return name
}

func (c *clusterFlags) restConfig() (*rest.Config, error) {
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(c.loadingRules(), &c.overrides).ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, errors.New("find the cluster: there is no kubeconfig: set $KUBECONFIG, or give --kubeconfig (tasuki plan -f reads files and needs no cluster)")
	}
	if err != nil {
		return nil, fmt.Errorf("find the cluster: %w", err)
	}
	config.QPS, config.Burst = 200, 400
	// The API server names the owner of a field after the program. Flux removes what belongs to one whose name begins with kubectl.
	config.UserAgent = "tasuki/" + build.Version()
	return config, nil
}

func (c *clusterFlags) newClient() (personalClient, error) {
	paceCollector()
	config, err := c.restConfig()
	if err != nil {
		return personalClient{}, err
	}
	own, err := client.New(config, client.Options{Scheme: controller.Scheme()})
	if err != nil {
		return personalClient{}, err
	}
	return personalClient{cluster.NewWrittenReasons(config).Reordering(own), config}, nil
}

// personalClient is a cluster.Impersonator.
type personalClient struct {
	client.Client
	config *rest.Config
}

func (c personalClient) As(user string) (client.Client, error) {
	config := rest.CopyConfig(c.config)
	config.Impersonate, config.WarningHandler = rest.ImpersonationConfig{UserName: user}, rest.NoWarnings{}
	return client.New(config, client.Options{Scheme: c.Scheme(), Mapper: c.RESTMapper()})
}

func (c *clusterFlags) newInspector() (*report.Inspector, personalClient, error) {
	from, err := c.newClient()
	return &report.Inspector{Client: from, Namespace: c.namespace, Now: time.Now}, from, err
}

// explainMissingKind replaces the client library's words about a cluster without Karpenter or tasuki by what to do.
func explainMissingKind(err error) error {
	const (
		noKarpenter = "this cluster has no Karpenter that serves " + karpapis.Group + "/v1: check the context of your kubeconfig, or install Karpenter. " +
			"Without it, only tasuki plan, tasuki status, tasuki history and tasuki cleanup work, and they take no NodePool and no policy (" + exposure.OtherNodesGuide + ")"
		noTasuki = "tasuki is not installed in this cluster (install its Helm chart; tasuki plan works without)"
	)
	var group string
	var ofLibrary error
	if noKind, is := errors.AsType[*meta.NoKindMatchError](err); is {
		group, ofLibrary = noKind.GroupKind.Group, noKind
	}
	if noResource, is := errors.AsType[*meta.NoResourceMatchError](err); is {
		group, ofLibrary = noResource.PartialResource.Group, noResource
	}
	if noDiscovery, is := errors.AsType[*apiutil.ErrResourceDiscoveryFailed](err); is && ofLibrary != nil {
		ofLibrary = noDiscovery
	}
	switch {
	case ofLibrary == nil:
		return err
	case group == karpapis.Group:
		return errors.New(strings.Replace(err.Error(), ofLibrary.Error(), noKarpenter, 1))
	}
	return fmt.Errorf("%s: %w", noTasuki, err)
}

// completionTimeout is short, because a person waits for the completion.
var completionTimeout = 2 * time.Second

// completeNames completes the names of the objects in a list. maxArgs is how many the command takes; 0 is any number.
func (c *clusterFlags) completeNames(list client.ObjectList, maxArgs int) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		if maxArgs > 0 && len(args) >= maxArgs {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		c.overrides.Timeout = completionTimeout.String()
		from, err := c.newClient()
		if err == nil {
			err = from.List(cmd.Context(), list)
		}
		if err != nil {
			return cli.NothingToComplete(err)
		}
		var names []string
		_ = meta.EachListItem(list, func(item runtime.Object) error {
			o := item.(client.Object)
			name := o.GetName()
			if !strings.HasPrefix(name, word) || slices.Contains(args, name) {
				return nil
			}
			if pool := o.GetLabels()[karpv1.NodePoolLabelKey]; pool != "" {
				name = cobra.CompletionWithDesc(name, "of NodePool "+pool)
			}
			names = append(names, name)
			return nil
		})
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}
