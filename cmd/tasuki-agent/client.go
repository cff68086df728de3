package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/cli"
)

// connection has the flags of all commands that ask the running agent.
type connection struct {
	state  string
	output outputFormat

	firstUse sync.Once
	waitEnds time.Time // all requests of a command share one wait for the agent
}

func (c *connection) addFlags(cmd *cobra.Command) *cobra.Command {
	cmd.PersistentFlags().StringVar(&c.state, "state", "/var/lib/tasuki", "state directory of the agent to ask")
	cmd.PersistentFlags().VarP(&c.output, "output", "o", "table or json")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"table", "json"}, cobra.ShellCompDirectiveNoFileComp))
	_ = cmd.MarkPersistentFlagDirname("state")
	return cmd
}

// agentStartTime is how long a command waits for the socket, because a script may have just started the agent.
const agentStartTime = 5 * time.Second

func (c *connection) client() *control.Client {
	c.firstUse.Do(func() { c.waitEnds = time.Now().Add(agentStartTime) })
	return control.NewWaitingClient(control.SocketPath(c.state), c.waitEnds)
}

// completionClient does not wait for the agent, because a person is typing.
func (c *connection) completionClient() *control.Client {
	return control.NewClient(control.SocketPath(c.state))
}

// tableCuts make a table fit a narrow terminal. They keep addresses, nodes and IDs whole, because people copy those into commands.
var tableCuts = []cli.Cut{cli.Drop("LIVES AT"), cli.Drop("EPOCH"), cli.Shorten("VERB", 21), cli.Shorten("POOL", 12)}

// printAnswer writes an answer as JSON, or calls table to write it for people.
func (c *connection) printAnswer(out io.Writer, answer any, table func(io.Writer)) error {
	if c.output == "json" {
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		e.SetEscapeHTML(false)
		return e.Encode(answer)
	}
	w := cli.NewTable(cli.NewScreen(out), tableCuts...)
	table(w)
	return w.Flush()
}

// outputFormat is the value of -o.
type outputFormat string

func (o *outputFormat) String() string { return cmp.Or(string(*o), "table") }

func (o *outputFormat) Type() string { return "format" }

func (o *outputFormat) Set(value string) error {
	if value != "table" && value != "json" {
		return errors.New("write table or json")
	}
	*o = outputFormat(value)
	return nil
}

// withExitCode gives an error of the agent the exit code of its kind.
func withExitCode(err error) error {
	var f control.Failure
	if !errors.As(err, &f) {
		return err
	}
	switch f.FailureKind {
	case control.BadRequest:
		return inputError{err}
	case control.Refused:
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return err
}

// timeAndAge returns a time for people, and how long ago it was.
func timeAndAge(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return fmt.Sprintf("%s (%s ago)", localTime(t), max(0, time.Since(t).Round(time.Second)))
}

// localTime returns a time to the second, without the date if it is today.
func localTime(t time.Time) string {
	t, now := t.Local(), time.Now()
	if t.YearDay() == now.YearDay() && t.Year() == now.Year() {
		return t.Format(time.TimeOnly)
	}
	return t.Format(time.DateTime)
}

// cutText shortens a text to the width of a column.
func cutText(s string, width int) string {
	if r := []rune(s); len(r) > width {
		return string(r[:width-1]) + "…"
	}
	return s
}

// labelledLines writes lines of which only the first has a label.
type labelledLines struct {
	w     io.Writer
	label string
}

func (l *labelledLines) printf(format string, args ...any) {
	fmt.Fprintf(l.w, "%s\t%s\n", l.label, fmt.Sprintf(format, args...))
	l.label = ""
}
