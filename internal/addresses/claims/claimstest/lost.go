package claimstest

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// LoseAnswers returns the URL of a proxy in front of an HTTP server. It forwards all requests, and loses the answer to every
// fourth write: it closes the connection, or says that the client should try again.
func LoseAnswers(t *testing.T, server string, transport http.RoundTripper) string {
	target, err := url.Parse(server)
	must(t, err)
	var writes, lost atomic.Int64
	proxy := &httputil.ReverseProxy{
		Transport: transport,
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = target.Scheme, target.Host }, // keeps the signed Host header
		ModifyResponse: func(r *http.Response) error {
			if r.Request.Method == http.MethodGet || r.StatusCode >= 300 || writes.Add(1)%4 > 0 {
				return nil
			}
			if lost.Add(1)%2 == 0 {
				panic(http.ErrAbortHandler)
			}
			r.StatusCode = http.StatusServiceUnavailable
			r.Header.Set("Retry-After", "1")
			return nil
		},
	}
	s := httptest.NewServer(proxy)
	t.Cleanup(func() {
		s.Close()
		if lost.Load() < 2 {
			t.Errorf("%d answers were lost: the test proves nothing", lost.Load())
		}
	})
	return s.URL
}

// RunWithLostAnswers fails if one of the stores repeats a write after its answer was lost. The second write would report that
// nothing was replaced.
func RunWithLostAnswers(t *testing.T, stores ...claims.Store) {
	h := NewHistory()
	var wg sync.WaitGroup
	for client, store := range stores {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(client), 0))
			for range 30 {
				key := testKey(rng.IntN(2))
				seen, err := h.ReadClaim(t.Context(), store, client, key)
				if err != nil {
					t.Error(err)
					return
				}
				_, _ = h.RaiseEpoch(t.Context(), store, client, key, seen, capture.Claim{Epoch: seen.Epoch + 1, Holder: nodeName(client)})
			}
		})
	}
	wg.Wait()
	h.Check(t)
}
