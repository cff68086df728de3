package health

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"syscall"
	"testing"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// A standby whose service is down must not pass for a replica: curl exits with 7 for a closed port, and with 22 for the status 503.
func TestWhichExitCodesAreAnAnswer(t *testing.T) {
	for code, declines := range map[int]bool{1: true, 22: true, 3: false, 7: false, 28: false, 127: false} {
		failure := checkService(t.Context(), &capture.HealthCheck{Command: []string{"/bin/sh", "-c", fmt.Sprint("exit ", code)}})
		if h := (&Checks{checks: map[string]*check{"web": {spec: &capture.HealthCheck{}, failure: failure}}}); h.Declines("web") != declines {
			t.Errorf("the exit code %d counts as an answer: %t", code, !declines)
		}
	}
}

func TestWhenAClosedPortIsAnAnswer(t *testing.T) {
	for c, declines := range map[*check]bool{
		{spec: &capture.HealthCheck{TCP: "127.0.0.1:80", PrimaryOnly: true}, failure: syscall.ECONNREFUSED}:      true,
		{spec: &capture.HealthCheck{TCP: "127.0.0.1:80", PrimaryOnly: true}, failure: os.ErrDeadlineExceeded}:    false,
		{spec: &capture.HealthCheck{TCP: "127.0.0.1:80", ReplicasOnly: true}, failure: syscall.ECONNREFUSED}:     true,
		{spec: &capture.HealthCheck{TCP: "127.0.0.1:80"}, failure: syscall.ECONNREFUSED}:                         false,
		{spec: &capture.HealthCheck{HTTP: "http://127.0.0.1", PrimaryOnly: true}, failure: syscall.ECONNREFUSED}: false,
	} {
		if h := (&Checks{checks: map[string]*check{"db": c}}); h.Declines("db") != declines {
			t.Errorf("%+v: %v counts as an answer: %t", c.spec, c.failure, !declines)
		}
	}
}

// a replica that dies fails its check before and after. Only another kind of failure is worth a pass.
func TestAnotherKindOfFailureWakesTheAgent(t *testing.T) {
	exits := func(code string) error {
		return checkService(t.Context(), &capture.HealthCheck{Command: []string{"/bin/sh", "-c", "echo process $$; exit " + code}})
	}
	unavailable := statusError{errors.New("503")}
	for name, tt := range map[string]struct {
		before, after error
		wakes         bool
	}{
		"the replica dies":            {unavailable, syscall.ECONNREFUSED, true},
		"it freezes":                  {unavailable, os.ErrDeadlineExceeded, true},
		"it is back":                  {syscall.ECONNREFUSED, unavailable, true},
		"curl finds a closed port":    {exits("22"), exits("7"), true},
		"it stays a replica":          {unavailable, unavailable, false},
		"only the output has changed": {exits("1"), exits("1"), false},
	} {
		changed := wake.New()
		c := &check{spec: &capture.HealthCheck{Failures: 3, Successes: 3}, known: true, failure: tt.before}
		New(slog.New(slog.DiscardHandler), changed).record("db", c, tt.after)
		if wakes := len(changed) > 0; wakes != tt.wakes {
			t.Errorf("%s: the agent is woken: %t", name, wakes)
		}
	}
}
