package main

import (
	"cmp"
	"context"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/tasuki-io/tasuki/internal/cli"
)

// completionTimeout is short, because a person waits.
var completionTimeout = 2 * time.Second

func (c *connection) completeAddress(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	s, err := c.completionClient().Status(ctx)
	if err != nil {
		return cli.NothingToComplete(err)
	}
	var words []string
	for _, a := range s.Addresses {
		words = append(words, cobra.CompletionWithDesc(a.Address.String(), string(a.State)+", held by "+cmp.Or(a.Holder, "-")))
	}
	return words, cobra.ShellCompDirectiveNoFileComp
}

func (c *connection) completeNode(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	s, err := c.completionClient().Status(ctx)
	if err != nil {
		return cli.NothingToComplete(err)
	}
	return s.Nodes, cobra.ShellCompDirectiveNoFileComp
}

// completeAction completes the actions in some states, or "all".
func (c *connection) completeAction(states ...string) cobra.CompletionFunc {
	q := url.Values{"state": states}
	if states[0] == "all" {
		q = url.Values{"all": {""}}
	}
	return func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		list, err := c.completionClient().Actions(ctx, q)
		if err != nil {
			return cli.NothingToComplete(err)
		}
		var words []string
		for _, a := range list {
			words = append(words, cobra.CompletionWithDesc(a.Handle, string(a.Verb)+" of "+subjectOf(a)+", "+string(a.State)))
		}
		return words, cobra.ShellCompDirectiveNoFileComp
	}
}
