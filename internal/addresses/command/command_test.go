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

// an argument may be a token, and the error goes into the log and to doctor.
func TestErrorHasNoArguments(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx     context.Context
		command []string
		want    string
	}{
		{t.Context(), []string{"/bin/sh", "-c", "echo refused; exit 3", "https://hooks.example.com/s3cret"}, "/bin/sh: exit status 3: refused"},
		{t.Context(), []string{"/no/program", "--token=s3cret"}, "/no/program: "},
		{ended, []string{"/bin/sleep", "60", "s3cret"}, "/bin/sleep: it did not end in time"},
	} {
		if err := Run(c.ctx, c.command); err == nil || !strings.HasPrefix(err.Error(), c.want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%v, want %q and no argument", err, c.want)
		}
	}
}

//
func TestCommandGetsNoKeys(t *testing.T) {
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_SECRET_KEY", "AWS_CONTAINER_AUTHORIZATION_TOKEN", "IDENTITY_HEADER"} {
		t.Setenv(name, "s3cret")
	}
	t.Setenv("AWS_REGION", "eu-west-1")
	file := filepath.Join(t.TempDir(), "environment")
	if err := Run(t.Context(), []string{"/bin/sh", "-c", `env | grep -e s3cret -e ^AWS_REGION= -e ^TASUKI_POOL= | sort > "$0"`, file}, "TASUKI_POOL=web"); err != nil {
		t.Fatal(err)
	}
	const want = "AWS_REGION=eu-west-1\nTASUKI_POOL=web\n"
	if got, err := os.ReadFile(file); string(got) != want {
		t.Errorf("the command gets %q (%v), want %q", got, err, want)
	}
}
