package health

import (
	"context"
	"encoding/pem"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// a service counts as broken after some failures in a row, and as repaired after some successes.
func TestHealthChecksCount(t *testing.T) {
	h := New(slog.New(slog.DiscardHandler), wake.New())
	c := &check{spec: &capture.HealthCheck{Failures: 3, Successes: 2}}
	h.checks["web"] = c
	failure := errors.New("it does not answer")
	for i, step := range []struct {
		result         error
		healthy, known bool
	}{
		{failure, false, false}, {failure, false, false}, {nil, true, true}, // the first success counts at once
		{failure, true, true}, {failure, true, true}, {nil, true, true}, {failure, true, true}, {failure, true, true}, {failure, false, true},
		{nil, false, true}, {failure, false, true}, {nil, false, true}, {nil, true, true},
	} {
		h.record("web", c, step.result)
		if healthy, known, _ := h.Result("web"); healthy != step.healthy || known != step.known {
			t.Errorf("after result %d: healthy %t, known %t; want %t, %t", i+1, healthy, known, step.healthy, step.known)
		}
	}
	if healthy, known, _ := h.Result("a pool without a check"); !healthy || !known {
		t.Error("a pool without a check is not healthy")
	}
}

func TestCheckService(t *testing.T) {
	status := atomic.Int64{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "/login")
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()
	address := server.Listener.Addr().String()
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	for _, tt := range []struct {
		spec   capture.HealthCheck
		status int64
		says   string // "" if the service works
	}{
		{capture.HealthCheck{HTTP: server.URL}, 200, ""},
		{capture.HealthCheck{HTTP: server.URL}, 302, ""},
		{capture.HealthCheck{HTTP: server.URL}, 503, "503"},
		{capture.HealthCheck{HTTP: "http://" + closed.Addr().String()}, 0, "refused"},
		{capture.HealthCheck{TCP: address}, 0, ""},
		{capture.HealthCheck{TCP: closed.Addr().String()}, 0, "refused"},
		{capture.HealthCheck{Command: []string{"/bin/sh", "-c", "exit 0"}}, 0, ""},
		{capture.HealthCheck{Command: []string{"/bin/sh", "-c", "echo no backend; exit 3"}}, 0, "exit status 3: no backend"},
	} {
		status.Store(tt.status)
		err := checkService(t.Context(), &tt.spec)
		if (err == nil) != (tt.says == "") || err != nil && !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%+v: %v, want %q", tt.spec, err, tt.says)
		}
	}
}

// Only a failure that is not confirmed yet is checked again early.
func TestFailureIsConfirmedQuickly(t *testing.T) {
	h := New(slog.New(slog.DiscardHandler), wake.New())
	c := &check{spec: &capture.HealthCheck{Failures: 3, Successes: 3, Interval: time.Minute, RetryInterval: time.Second}}
	failure := errors.New("refused")
	var got []float64
	for _, result := range []error{nil, failure, nil, failure, failure, failure, failure, nil} {
		h.record("web", c, result)
		got = append(got, h.pauseAfter(c, result).Seconds())
	}
	if want := []float64{60, 1, 60, 1, 1, 60, 60, 60}; !slices.Equal(got, want) {
		t.Errorf("pauses of %v seconds, want %v", got, want)
	}
}

func TestPrivateCertificate(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for caFile, says := range map[string]string{file: "", "": "in health.caFile", file + "x": "correct the path", os.DevNull: "has no certificate"} {
		err := checkService(t.Context(), &capture.HealthCheck{HTTP: server.URL, CAFile: caFile})
		if (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("caFile %q: %v, want %q", caFile, err, says)
		}
	}
}

// the agent hears of each check that contradicts the result, and of the one that confirms it again.
func TestLastCheck(t *testing.T) {
	changed := wake.New()
	h, c := New(slog.New(slog.DiscardHandler), changed), &check{spec: &capture.HealthCheck{Failures: 2, Successes: 3}, known: true, healthy: true}
	h.checks["web"] = c
	closed := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for i, step := range []struct {
		result                 error
		wavers, refused, wakes bool
	}{
		{nil, false, false, false}, {os.ErrDeadlineExceeded, true, false, true}, {nil, false, false, true},
		{closed, true, true, true}, {closed, false, true, true}, {closed, false, true, false},
		{nil, true, true, true}, {nil, true, true, false}, {nil, false, true, true},
	} {
		h.record("web", c, step.result)
		wakes := len(changed) > 0
		if wakes {
			<-changed
		}
		if wavers, refused, _ := h.LastCheck("web"); wavers != step.wavers || refused != step.refused || wakes != step.wakes {
			t.Errorf("after result %d: wavers %t, refused %t, wakes %t; want %+v", i+1, wavers, refused, wakes, step)
		}
	}
}

// each kind of check tells a timeout from an error.
func TestTimeoutIsKnown(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer server.Close()
	for _, tt := range []struct {
		spec    capture.HealthCheck
		timeout time.Duration
		want    bool
	}{
		{capture.HealthCheck{HTTP: server.URL}, 50 * time.Millisecond, true},
		{capture.HealthCheck{TCP: server.Listener.Addr().String()}, 0, true},
		{capture.HealthCheck{Command: []string{"/bin/sleep", "60"}}, 50 * time.Millisecond, true},
		{capture.HealthCheck{Command: []string{"/bin/false"}}, time.Minute, false},
	} {
		h, c := New(slog.New(slog.DiscardHandler), wake.New()), &check{spec: &tt.spec}
		h.checks["web"] = c
		ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
		h.record("web", c, checkService(ctx, c.spec))
		cancel()
		if _, _, timedOut := h.LastCheck("web"); timedOut != tt.want {
			t.Errorf("%+v: %v counts as a timeout: %t", tt.spec, c.failure, timedOut)
		}
	}
}
