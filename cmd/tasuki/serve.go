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
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/page"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

const (
	pageRefreshInterval = 15 * time.Second // how often an open page asks for new plans
	clusterReadInterval = 5 * time.Second  // how often the cluster is read at most
	clusterReadTimeout  = 30 * time.Second
)

// planServer serves the plans of a cluster as web pages. It reads the cluster only when a page asks.
type planServer struct {
	cluster     string // its name; may be empty
	readCluster func(ctx context.Context) (report.Objects, error)
	now         func() time.Time

	mu      sync.Mutex     // held while the cluster is read, so that other requests wait for the answer
	objects report.Objects // of the last read
	page    page.Page      // its plans, from its time on
	err     error          // of the read or the plans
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
	mux.Handle("GET /{$}", s.respondWith(writePage))
	mux.Handle("GET /"+page.Fragment, s.respondWith(func(out io.Writer, _ report.Objects, p page.Page) error {
		return page.WritePlans(out, p.Answer, p.From, p.To)
	}))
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

func (s *planServer) respondWith(write func(io.Writer, report.Objects, page.Page) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		objects, p, err := s.latestPlans(r.Context())
		var out bytes.Buffer
		if err == nil {
			err = write(&out, objects, p)
		}
		if err != nil {
			http.Error(w, fmt.Sprintf("the cluster cannot be shown: %v", err), http.StatusBadGateway)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = out.WriteTo(w)
	}
}

// latestPlans reads the cluster, unless that was done or tried a moment ago.
func (s *planServer) latestPlans(ctx context.Context) (report.Objects, page.Page, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.now().Sub(s.page.From) >= clusterReadInterval {
		// Other requests use the answer, too, so it does not matter if this one is cancelled.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clusterReadTimeout)
		defer cancel()
		s.objects, s.err = s.readCluster(ctx)
		now := s.now()
		s.objects.Source, s.page = "the cluster as it is", page.Page{From: now, To: now.AddDate(0, 0, report.DefaultDays), Live: pageRefreshInterval, Cluster: s.cluster}
		if s.err == nil {
			s.page.Answer, s.err = s.objects.Answer(ctx, nil, now, s.page.To)
		}
		if s.err == nil {
			s.page.Answer = s.objects.WithPast(ctx, s.page.Answer, cluster.DefaultNamespace, nil, now)
		}
		// The page says that there are no NodePools.
		if errors.Is(s.err, report.ErrNoNodePool) {
			s.err = nil
		}
	}
	return s.objects, s.page, s.err
}
