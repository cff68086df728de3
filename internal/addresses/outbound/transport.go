package outbound

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/connrotation"
)

// NewTransport completes the transport of a store or a cloud. After a timeout, the next request gets a new connection.
// Requests that are under way keep theirs.
func NewTransport(t *http.Transport) http.RoundTripper {
	ConfigureTransport(t)
	return droppingTransport{t, t.CloseIdleConnections} // they have probably died of the same cause
}

// ConfigureTransport makes a request that times out close its connection. Prefer NewTransport, unless an SDK builds the client.
func ConfigureTransport(t *http.Transport) {
	t.Protocols = new(http.Protocols)
	t.Protocols.SetHTTP1(true) // with HTTP/2, a timeout ends only the stream
	if t.TLSClientConfig != nil {
		t.TLSClientConfig.NextProtos = nil // the clone of a transport would still offer HTTP/2
	}
	t.TLSHandshakeTimeout = 5 * time.Second
	t.IdleConnTimeout = 15 * time.Second
	t.MaxIdleConnsPerHost = 16
}

// ConfigureKubernetes makes a client close all its connections after a timeout, because its watches have no timeout of their own.
func ConfigureKubernetes(config *rest.Config, dialTimeout time.Duration) {
	dialer := connrotation.NewDialer(NewDialer(dialTimeout).DialContext)
	config.Dial = dialer.DialContext
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return droppingTransport{next, dialer.CloseAll} })
}

// droppingTransport calls drop when a request times out on a connection.
type droppingTransport struct {
	next http.RoundTripper
	drop func()
}

func (t droppingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	var isConnected atomic.Bool // a slow dial has to go on, so that the next request can use it
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { isConnected.Store(true) }}
	dropIfTimedOut := func() {
		if isConnected.Load() && errors.Is(r.Context().Err(), context.DeadlineExceeded) {
			t.drop()
		}
	}
	answer, err := t.next.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err != nil {
		dropIfTimedOut()
		return nil, err
	}
	answer.Body = watchedBody{answer.Body, dropIfTimedOut}
	return answer, nil
}

// watchedBody notices a connection that dies in the middle of an answer.
type watchedBody struct {
	io.ReadCloser
	onFailure func()
}

func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		b.onFailure()
	}
	return n, err
}
