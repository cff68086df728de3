package kit

import (
	"context"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// commandLimit is longer than any --timeout that a test gives to a command.
const commandLimit = 12 * time.Minute

// Command returns a command that fails its test if it hangs. The timeout of go test would end all tests, and would not name the command.
func Command(t testing.TB, program string, args ...string) *exec.Cmd {
	return commandWithin(t, commandLimit, program, args...)
}

func commandWithin(t testing.TB, limit time.Duration, program string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), limit) // t.Context has ended when a cleanup runs a command
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Cancel = func() error {
		t.Errorf("%s has not ended within %s", cmd, limit)
		return cmd.Process.Signal(syscall.SIGQUIT) // a Go program then prints where it waits
	}
	cmd.WaitDelay = limit / 10 // then it is killed
	return cmd
}
