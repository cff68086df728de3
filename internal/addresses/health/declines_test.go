package health

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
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
		{spec: &capture.HealthCheck{TCP: "127.0.0.1:80"}, failure: syscall.ECONNREFUSED}:                         false,
		{spec: &capture.HealthCheck{HTTP: "http://127.0.0.1", PrimaryOnly: true}, failure: syscall.ECONNREFUSED}: false,
	} {
		if h := (&Checks{checks: map[string]*check{"db": c}}); h.Declines("db") != declines {
			t.Errorf("%+v: %v counts as an answer: %t", c.spec, c.failure, !declines)
		}
	}
}
