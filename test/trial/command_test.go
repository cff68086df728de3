package trial

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// command is a run of tasuki try.
type command struct {
	*exec.Cmd
	t      *testing.T
	pipe   io.Closer
	lines  *bufio.Scanner
	output strings.Builder
}

// try starts the command as the user. Later flags override earlier ones.
func (c *cluster) try(t *testing.T, input string, args ...string) *command {
	t.Helper()
	return c.tasuki(t, input, append([]string{"try", "--kubeconfig", c.kubeconfig, "--timeout", "3m"}, args...)...)
}

func (c *cluster) tasuki(t *testing.T, input string, args ...string) *command {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute)
	t.Cleanup(cancel)
	reader, writer, err := os.Pipe()
	must(t, err)
	defer writer.Close()
	t.Cleanup(func() { _ = reader.Close() })
	r := &command{Cmd: exec.CommandContext(ctx, c.program, args...), t: t, pipe: reader, lines: bufio.NewScanner(reader)}
	r.Stdin, r.Stdout, r.Stderr = strings.NewReader(input), writer, writer
	must(t, r.Start())
	return r
}

// readUntil returns the next line that matches.
func (r *command) readUntil(pattern string) string {
	r.t.Helper()
	for wanted := regexp.MustCompile(pattern); r.lines.Scan(); {
		if r.output.WriteString(r.lines.Text() + "\n"); wanted.MatchString(r.lines.Text()) {
			return r.lines.Text()
		}
	}
	r.t.Fatalf("no line matches %q:\n%s", pattern, &r.output)
	return ""
}

// name returns the name of the trial, once it has said what it creates.
func (r *command) name() string {
	r.t.Helper()
	const announcement = `all named (tasuki-try-\w+)`
	if !regexp.MustCompile(announcement).MatchString(r.output.String()) {
		r.readUntil(announcement)
	}
	return regexp.MustCompile(announcement).FindStringSubmatch(r.output.String())[1]
}

// expect waits for the end. The output has to match the patterns, in their order. A signal gives the exit code -1.
func (r *command) expect(exitCode int, patterns ...string) string {
	r.t.Helper()
	for r.lines.Scan() {
		r.output.WriteString(r.lines.Text() + "\n")
	}
	_ = r.Wait() // the exit code tells more
	out := r.output.String()
	if got := r.ProcessState.ExitCode(); got != exitCode {
		r.t.Errorf("the exit code is %d, want %d", got, exitCode)
	}
	rest := out
	for _, pattern := range patterns {
		if at := regexp.MustCompile(pattern).FindStringIndex(rest); at == nil {
			r.t.Errorf("the output lacks %q, or has it too early", pattern)
		} else {
			rest = rest[at[1]:]
		}
	}
	if r.t.Failed() || testing.Verbose() {
		r.t.Logf("%s printed:\n%s", r.Args[1:], out)
	}
	return out
}

// reportIn returns what a user pastes into an issue.
func reportIn(t *testing.T, output string) string {
	t.Helper()
	_, report, found := strings.Cut(output, "----- report of tasuki try -----")
	report, _, ends := strings.Cut(report, "----- end of the report -----")
	if !found || !ends {
		t.Errorf("there is no report in:\n%s", output)
	}
	return report
}
