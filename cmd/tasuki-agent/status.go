package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/cli"
)

func newStatus() *cobra.Command {
	c := &connection{}
	return c.addFlags(&cobra.Command{
		Use:   "status",
		Short: "Show the agent and the addresses that its host may hold",
		Long: `Show the agent and the addresses that its host may hold: which configuration is in force, who is drained, whether passes
succeed, and who holds each address.`,
		Example: `  tasuki-agent status
  tasuki-agent status -o json | jq '.addresses[] | select(.state != "held")'`,
		Args: cli.ExactOperands,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := c.client().Status(cmd.Context())
			if err != nil {
				return withExitCode(err)
			}
			return c.printAnswer(cmd.OutOrStdout(), s, func(w io.Writer) {
				printAgent(w, s)
				fmt.Fprintln(w)
				printAddresses(w, s.Addresses)
			})
		},
	})
}

func printAddresses(w io.Writer, addresses []control.AddressStatus) {
	fmt.Fprintln(w, "POOL\tADDRESS\tSTATE\tHOLDER\tEPOCH\tLIVES AT\tPENDING")
	for _, a := range addresses {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%s\t%s\n", a.Pool, a.Address, a.State, cmp.Or(a.Holder, "-"), a.Epoch, cmp.Or(a.Home.Site, "-"), cmp.Or(pendingSummary(a), "-"))
	}
}

func printAgent(w io.Writer, s control.Status) {
	fmt.Fprintf(w, "Node\t%s\n", s.Node)
	state := "works"
	if len(s.Outages) > 0 && s.Outages[0].Code == control.InNoPool {
		state, s.Outages = s.Outages[0].Detail+": "+s.Outages[0].Remedy, nil
	}
	fmt.Fprintf(w, "Agent\t%s\n", cmp.Or(s.Failure, state))
	outages := labelledLines{w, "Outage"}
	for _, o := range s.Outages {
		outages.printf("%s: %s", o.About, o.Detail)
	}
	rules, printed := labelledLines{w, "Rule"}, map[string]bool{}
	for _, a := range s.Addresses {
		if line := a.Pool + ": " + describeRule(a); a.Rule != "" && !printed[line] {
			printed[line] = true
			rules.printf("%s", line)
		}
	}
	fmt.Fprintf(w, "Policy\t%s\n", s.Policy)
	drained := cmp.Or(strings.Join(s.Drained, ", "), "none")
	if s.StoreUnread {
		drained = "unknown"
	}
	fmt.Fprintf(w, "Drained\t%s\n", drained)
	fmt.Fprintf(w, "Attempts\t%d under way\n", s.Running)
	if len(s.Failed) > 0 {
		fmt.Fprintf(w, "Failed\t%d: tasuki-agent actions show %s\n", len(s.Failed), s.Failed[0])
	}
	unread := labelledLines{w, "Not read"}
	for _, r := range s.NICs {
		unread.printf("%s", r.Detail)
	}
	fmt.Fprintf(w, "Config\t%s, digest %s\n", strings.Join(s.Files, ", "), s.Digest)
	refused := labelledLines{w, "Refused"}
	for _, problem := range s.Refused {
		refused.printf("%s", problem)
	}
}

func newExplain() *cobra.Command {
	c := &connection{}
	return c.addFlags(&cobra.Command{
		Use:               "explain ADDRESS",
		Short:             "Say who holds an address, at which epoch, since when, and what is pending or blocked",
		Example:           "  tasuki-agent explain 10.0.0.7",
		Args:              cli.ExactOperands,
		ValidArgsFunction: c.completeAddress,
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := c.client().Explain(cmd.Context(), args[0])
			if err != nil {
				return withExitCode(err)
			}
			return c.printAnswer(cmd.OutOrStdout(), list, func(w io.Writer) {
				for i, e := range list {
					if i > 0 {
						fmt.Fprintln(w)
					}
					printExplanation(w, e)
				}
			})
		},
	})
}

// printExplanation writes the answer first, then the details.
func printExplanation(w io.Writer, e control.Explanation) {
	if e.Pool == "" {
		fmt.Fprintf(w, "Address\t%s in no MobilityPool, %s\n", e.Address, e.Domain)
		printAttachments(w, e)
		return
	}
	since := "since"
	if !e.Journalled {
		since = "seen since"
	}
	fmt.Fprintf(w, "Address\t%s in MobilityPool %s, %s\n", e.Address, e.Pool, e.Domain)
	fmt.Fprintf(w, "Holder\t%s at epoch %d, %s %s\n", cmp.Or(e.Holder, "unknown"), e.Epoch, since, timeAndAge(e.Since))
	fmt.Fprintf(w, "State\t%s: %s\n", e.State, phaseMeanings[e.State])
	if e.Rule != "" {
		fmt.Fprintf(w, "Rule\t%s\n", describeRule(e.AddressStatus))
	}
	if e.Home.Site != "" || e.Home.State != "active" { // otherwise it lives on its holder
		fmt.Fprintf(w, "Lives at\t%s (%s, location epoch %d)\n", cmp.Or(e.Home.Site, "no site"), e.Home.State, e.Home.Epoch)
	}
	members := labelledLines{w, "Members"}
	for _, m := range e.Members {
		name := m.Node
		if m.Site != "" {
			name += " at " + m.Site
		}
		members.printf("%s, priority %d%s", name, m.Priority, exclusion(m))
	}
	if v := e.VRRP; v != nil {
		fmt.Fprintf(w, "VRRP\t%s says %s, %s\n", v.Instance, v.Word, cmp.Or(v.Reason, "proven to be MASTER"))
	}
	if !e.Confirmed.IsZero() {
		fmt.Fprintf(w, "Journal\tthe provider confirmed the last action for it at %s\n", timeAndAge(e.Confirmed))
	}
	provider := labelledLines{w, "Provider"}
	if s := e.Shown; s != nil {
		has, forwards := "has", "forwards"
		if !s.Has {
			has = "does not have"
		}
		if !s.Forwards {
			forwards = "does not forward"
		}
		provider.printf("NIC %s %s it and %s, read at %s", s.NIC, has, forwards, timeAndAge(s.Seen))
		if s.Stale {
			provider.printf("  the last action may not show yet: the next read tells")
		}
	}
	if e.NICProblem != nil {
		provider.printf("%s", e.NICProblem.Detail)
	}
	printAttachments(w, e)
	pending := labelledLines{w, "Pending"}
	for _, p := range append(e.Pending, e.NIC...) {
		printAction(&pending, p)
	}
	outbox := labelledLines{w, "Outbox"}
	for _, id := range e.Outbox {
		outbox.printf("%s", id)
	}
}

func printAttachments(w io.Writer, e control.Explanation) {
	lines := labelledLines{w, "Attached"}
	for _, a := range e.Attachments {
		switch {
		case !a.Until.IsZero():
			lines.printf("%s, returns only in MobilityPool %s%s", a.ID, a.Pool, untilText(a.Until))
			lines.printf("  to end that now, run tasuki-agent forget %s", e.Address)
		case a.Missing:
			lines.printf("%s, missing", a.ID)
		case a.BroughtFrom != "":
			lines.printf("%s, brought from MobilityPool %s", a.ID, a.BroughtFrom)
		default:
			lines.printf("%s", a.ID)
		}
	}
}

// phaseMeanings say what a state means for the node that was asked.
var phaseMeanings = map[control.Phase]string{
	control.PhaseHeld:      "this node holds it: the provider confirmed its last action, and shows nothing else since",
	control.PhaseAcquiring: "this node is its holder, but does not have it yet",
	control.PhaseReleasing: "this node is no longer its holder, but has not released it yet",
	control.PhaseElsewhere: "another node is its holder",
	control.PhaseNone:      "it has no holder",
	control.PhaseUnknown:   "the epoch is unknown, so nothing is done",
}

// exclusion says why a member cannot hold an address, and whether probes fail. It is "" if all is well.
func exclusion(m control.Member) (text string) {
	if m.Bar != "" {
		text = ": " + control.DescribeBar(m.Bar) + untilText(m.Until)
	}
	switch m.Probes {
	case control.ProbesUnanswered:
		text += " (has never answered a probe: allow TCP port 9481 between the members for a faster failover)"
	case capture.ReachDown:
		text += " (has stopped answering probes)"
	}
	return text
}

func describeRule(a control.AddressStatus) string {
	return fmt.Sprintf("%s (%s)%s", a.Rule, control.RuleMeanings[a.Rule], untilText(a.RuleUntil))
}

func untilText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return ", until " + localTime(t)
}
