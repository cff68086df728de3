package command

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// a timeout ends the children of a command, and a command that succeeds may leave a service behind.
func TestChildren(t *testing.T) {
	for ending, survives := range map[string]bool{"wait": false, "exit 0": true} {
		file := filepath.Join(t.TempDir(), "pid")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		result := make(chan error, 1)
		go func() {
			result <- Run(ctx, []string{"/bin/sh", "-c", `sleep 60 & echo $! > "$FILE"; ` + ending}, "FILE="+file)
		}()
		pid := 0
		await(t, "the child starts", func() bool {
			text, _ := os.ReadFile(file)
			pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
			return pid > 0
		})
		if !survives {
			cancel()
		}
		if err := <-result; (err == nil) != survives {
			t.Errorf("%s: %v", ending, err)
		}
		await(t, fmt.Sprintf("%s: the child runs: %t", ending, survives), func() bool {
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
			return survives == (err == nil && !strings.Contains(string(stat), ") Z"))
		})
		if survives {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

func TestServiceCanWriteAfterTheCommand(t *testing.T) {
	file := filepath.Join(t.TempDir(), "alive")
	if err := Run(t.Context(), []string{"/bin/sh", "-c", `(sleep 2; echo log; touch "$FILE") &`}, "FILE="+file); err != nil {
		t.Fatal(err)
	}
	await(t, "the service survives its first log line", func() bool {
		_, err := os.Stat(file)
		return err == nil
	})
}

func await(t *testing.T, what string, is func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !is(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("it is not true that " + what)
		}
	}
}
