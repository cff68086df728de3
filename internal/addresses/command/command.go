// Package command runs the programs that users name in their configuration.
package command

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Run runs a command until it ends. If ctx ends first, Run kills the command with its process group. The error has the end of
// the output.
func Run(ctx context.Context, command []string, env ...string) error {
	from, to, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("%s: %w", strings.Join(command, " "), err)
	}
	out, isRead := &tail{}, make(chan struct{})
	go func() { // as long as anybody writes: a service that the command has started would die of a closed pipe
		defer close(isRead)
		defer from.Close()
		_, _ = io.Copy(out, from)
	}()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Environ(), env...), to, to
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	err = cmd.Run()
	if to.Close(); err == nil {
		return nil
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("it did not end in time and was killed: %w", ctx.Err())
	}
	select {
	case <-isRead:
	case <-time.After(time.Second):
	}
	if text := out.String(); text != "" {
		err = fmt.Errorf("%w: %s", err, text)
	}
	return fmt.Errorf("%s: %w", strings.Join(command, " "), err)
}

// tail keeps the end of what is written to it.
type tail struct {
	mu   sync.Mutex
	text []byte
}

func (t *tail) Write(p []byte) (int, error) {
	const size = 1000
	t.mu.Lock()
	defer t.mu.Unlock()
	all := append(t.text, p...)
	t.text = all[max(0, len(all)-size):]
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.text))
}
