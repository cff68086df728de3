package main

import (
	"cmp"
	"io"
	"time"

	"github.com/spf13/cobra"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/cli"
)

func newExplainCommand() *cobra.Command {
	var cluster clusterFlags
	var output outputFlags
	explain := func(cmd *cobra.Command, pool, claim string) error {
		inspector, _, err := cluster.newInspector()
		if err != nil {
			return err
		}
		if claim != "" {
			if claim, pool, err = inspector.FindClaim(cmd.Context(), claim); err != nil {
				return err
			}
		}
		inspector.LookAhead = true
		x, err := inspector.Explain(cmd.Context(), pool, claim)
		if err != nil {
			return err
		}
		x.Zone = cmp.Or(output.zone, x.Zone)
		return output.write(cmd.OutOrStdout(), x, func(out io.Writer) error { return writeExplanation(out, x, time.Now()) })
	}
	cmd := &cobra.Command{
		Use:   "explain",
		Short: "Say why a node is not rotating, and when it will",
		Long: `Say why a node or a NodePool is not rotating, and when it will. The answer has the first reason (in a pipe, with the
word of the log and the Events), its numbers, the time at which it ends by itself, all other reasons, the number of windows before the
deadline, and the forecast. If a rotation is under way, the answer says what it waits for: a PodDisruptionBudget, a pod or a
NodeClaim.

The answer comes from the controller's own code. Nothing is written. You need the rights to get and list NodePools, NodeClaims,
Nodes, RotationPolicies and Pods, and to list PodDisruptionBudgets.

Exit codes: 0 answered, 1 the cluster cannot be read, 2 a mistake in the command or in what it names.`,
		Example: `  tasuki explain node node-a
  tasuki explain nodepool api
  tasuki explain nodepool api -o json | jq -r '.reason, .detail'`,
		Args: cli.KnownSubcommand,
		RunE: cli.RequireSubcommand,
	}
	cmd.AddCommand(
		&cobra.Command{
			Use: "nodeclaim NAME", Aliases: []string{"nodeclaims", "node", "nodes"}, Short: "Say why a node is not rotating, and when it will", Args: cli.ExactOperands,
			Long:              "Say why a node is not rotating, and when it will. Give the name of the NodeClaim or of the Node.",
			Example:           "  tasuki explain nodeclaim api-x7k2p",
			ValidArgsFunction: cluster.completeNames(&karpv1.NodeClaimList{}, 1),
			RunE:              func(cmd *cobra.Command, args []string) error { return explain(cmd, "", args[0]) },
		},
		&cobra.Command{
			Use: "nodepool NAME", Aliases: []string{"nodepools"}, Short: "Say why no node of a NodePool is rotating, and when one will", Args: cli.ExactOperands,
			Example:           "  tasuki explain nodepool api -o yaml",
			ValidArgsFunction: cluster.completeNames(&karpv1.NodePoolList{}, 1),
			RunE:              func(cmd *cobra.Command, args []string) error { return explain(cmd, args[0], "") },
		},
	)
	for _, sub := range cmd.Commands() {
		cluster.addWithNamespaceTo(sub)
		output.addTo(sub)
		output.addZoneTo(sub, "the table")
	}
	return cmd
}
