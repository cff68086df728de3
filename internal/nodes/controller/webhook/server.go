// Package webhook answers the evictions of other programs, for controller.gentleDrains of the chart (N-330). It holds the server, its certificate
// and its limits. A [Judge] decides which evictions wait.
//
// Anybody in the cluster can reach the port. So a request only names a pod, and the Judge asks the API server about it.
package webhook

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// Path is where the chart sends the evictions.
const Path = "/evictions"

// The limits of the port (N-334). The review of an eviction has about a kilobyte.
const (
	largestHeader   = 4 << 10
	largestRequest  = 32 << 10
	mostConnections = 512

	requestTime = 5 * time.Second // the API server waits no longer
	idleTime    = 2 * time.Minute // the API server closes first, so that it sends no request into a closed connection
)

// ReadsPerSecond is the rate limit for Judge.Locate. With it, a real eviction waits for a second if all other connections ask for unknown pods.
const ReadsPerSecond = mostConnections

// NewServer listens at an address such as ":9443". The controller runs in the namespace.
func NewServer(address, namespace string, certificate *Certificate, judge Judge) (*manager.Server, error) {
	_, portText, err := net.SplitHostPort(address)
	port, noNumber := strconv.Atoi(portText)
	if err != nil || noNumber != nil || port <= 0 {
		return nil, fmt.Errorf("the address of the webhook is %q: write a port, such as :%d", address, cluster.WebhookPort)
	}
	listener, err := tls.Listen("tcp", address, &tls.Config{
		Certificates: []tls.Certificate{certificate.pair},
		NextProtos:   []string{"http/1.1"}, // with HTTP/2, one connection could begin any number of requests
	})
	if err != nil {
		return nil, err
	}
	server := newHTTPServer(reviewer{namespace, newDelays(judge, time.Now)})
	return &manager.Server{Name: "webhook", Server: server, Listener: listener, ShutdownTimeout: new(2 * requestTime)}, nil
}

// Offline returns what the server would answer to each eviction. It is for simulations, which have no network.
func Offline(judge Judge) func(Eviction) Decision { return newDelays(judge, time.Now).answer }

// newHTTPServer takes the place of controller-runtime's server, which accepts a megabyte of headers on any number of connections.
func newHTTPServer(reviews http.Handler) *http.Server {
	mux := http.NewServeMux()
	mux.Handle("POST "+Path, reviews)
	return &http.Server{
		Handler:        mux,
		MaxHeaderBytes: largestHeader,
		ReadTimeout:    requestTime,
		WriteTimeout:   requestTime,
		IdleTimeout:    idleTime,
		ConnState:      limitConnections(),
		ErrorLog:       slog.NewLogLogger(logr.ToSlogHandler(log.Log.WithName("webhook")), slog.LevelDebug), // anybody can cause these lines
	}
}

// limitConnections closes each connection beyond the limit, so that its eviction goes on at once. In a queue, it would wait for the timeout.
func limitConnections() func(net.Conn, http.ConnState) {
	var open atomic.Int64
	return func(c net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			open.Add(-1)
		}
		if state == http.StateNew && open.Add(1) > mostConnections {
			c.Close()
		}
	}
}
