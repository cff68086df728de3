package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/page"
	"github.com/tasuki-io/tasuki/internal/nodes/report"
)

const (
	pageRefreshInterval = 15 * time.Second // how often an open page asks for new plans
	clusterReadInterval = 5 * time.Second  // how often the cluster is read at most
	clusterReadTimeout  = 30 * time.Second
)

// planServer serves the plans of a cluster as web pages. It reads the cluster only when a page asks.
type planServer struct {
	readCluster func(ctx context.Context) (report.Objects, error)
	days        int
	now         func() time.Time

	mu     sync.Mutex // held while the cluster is read, so that other requests wait for the answer
	latest clusterPlans
}

// clusterPlans are the plans that were made at a time, or the error.
type clusterPlans struct {
	at    time.Time
	in    planInput
	plans []report.Plan
	err   error
}

// run serves the pages at an address until ctx ends.
func (s *planServer) run(ctx context.Context, addr string, out io.Writer) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return cli.UsageError{Err: fmt.Errorf("--serve %q: write an address and a port, such as 127.0.0.1:8088", addr)}
	}
	if !isLoopback(host) {
		return cli.UsageError{Err: fmt.Errorf("--serve %q: the pages show the cluster to whoever asks: write an address of this machine alone, such as 127.0.0.1:8088, and reach it from elsewhere through ssh -L", addr)}
	}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("serve pages: %w", err)
	}
	fmt.Fprintf(out, "The plans are at http://%s/ until this is interrupted.\n", listener.Addr())
	server := &http.Server{Handler: s.handler(), ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve pages: %w", err)
	}
	return nil
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

func (s *planServer) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		s.respond(w, r, func(out io.Writer, c clusterPlans, to time.Time) error {
			return writePage(out, c.in, page.Page{Plans: c.plans, From: c.at, To: to, Live: pageRefreshInterval})
		})
	})
	mux.HandleFunc("GET /"+page.Fragment, func(w http.ResponseWriter, r *http.Request) {
		s.respond(w, r, func(out io.Writer, c clusterPlans, to time.Time) error {
			return page.WritePlans(out, c.plans, c.at, to)
		})
	})
	// The check of the name keeps other web sites from reading the cluster through a name that they point to this machine.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		if !isLoopback(strings.Trim(host, "[]")) {
			http.Error(w, fmt.Sprintf("%q is not a name of this machine alone: ask for 127.0.0.1 or localhost", r.Host), http.StatusForbidden)
			return
		}
		for key, value := range map[string]string{
			"Cache-Control": "no-store", "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer",
			"Content-Security-Policy": "frame-ancestors 'none'", "Cross-Origin-Resource-Policy": "same-origin",
		} {
			w.Header().Set(key, value)
		}
		mux.ServeHTTP(w, r)
	})
}

func (s *planServer) respond(w http.ResponseWriter, r *http.Request, write func(out io.Writer, c clusterPlans, to time.Time) error) {
	c := s.latestPlans(r.Context())
	var out bytes.Buffer
	if c.err == nil {
		c.err = write(&out, c, c.at.AddDate(0, 0, s.days))
	}
	if c.err != nil {
		http.Error(w, fmt.Sprintf("the cluster cannot be shown: %v", c.err), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = out.WriteTo(w)
}

// latestPlans reads the cluster, unless that was done or tried a moment ago.
func (s *planServer) latestPlans(ctx context.Context) clusterPlans {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := s.now(); s.latest.at.IsZero() || now.Sub(s.latest.at) >= clusterReadInterval {
		// Other requests use the answer, too, so it does not matter if this one is cancelled.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clusterReadTimeout)
		defer cancel()
		objects, err := s.readCluster(ctx)
		c := clusterPlans{at: s.now(), in: planInput{objects: objects, source: "the cluster as it is"}, err: err}
		if err == nil && len(objects.NodePools) > 0 {
			c.plans, c.err = objects.PlanPools(ctx, nil, c.at, c.at.AddDate(0, 0, s.days))
		}
		s.latest = c
	}
	return s.latest
}
