package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/cli"
)

func newForget() *cobra.Command {
	c := &connection{}
	return c.addFlags(&cobra.Command{
		Use:     "forget ADDRESS",
		Short:   "Give up a missing or retired attachment of an address, or a part that stays",
		Example: "  tasuki-agent forget 10.0.0.7",
		Long: `End the retired attachments of an address, and its problems attachmentMissing, partStays and partTakesRoom. The command changes nothing in the cloud.

On Azure, the agents no longer try to attach a public IP address, a backend pool or a NAT rule that the address lacks.
An address that has left its pool does not get its attachments back. Run the command on one host, after the release.
On AWS, this host no longer names a route or a private address that it has left in place, or would leave there.

` + exitCodes,
		Args:              cli.ExactOperands,
		ValidArgsFunction: c.completeAddress,
		RunE: func(cmd *cobra.Command, args []string) error {
			address, err := config.ParseAddress(args[0])
			if err != nil {
				return inputError{err}
			}
			answer, err := c.client().Forget(cmd.Context(), address)
			if err != nil {
				return withExitCode(err)
			}
			return c.printAnswer(cmd.OutOrStdout(), answer, func(w io.Writer) {
				for _, what := range answer.Forgotten {
					fmt.Fprintf(w, "forgotten for %s: %s\n", address, what)
				}
			})
		},
	})
}
