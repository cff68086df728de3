package bucket

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/outbound"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// Answer is what a service has answered.
type Answer struct {
	Status int
	Header http.Header
	Body   string
}

// Get reads a URL. It asks up to three times while the service is busy or the connection fails.
func Get(ctx context.Context, identity *Identity, url string) (Answer, error) {
	for try := 1; ; try++ {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return Answer{}, err
		}
		a, err := send(identity, r)
		if try == 3 || err == nil && a.Status < http.StatusInternalServerError && a.Status != http.StatusTooManyRequests {
			return a, err
		}
		if wake.Sleep(ctx, time.Duration(try)*100*time.Millisecond) != nil {
			return a, err
		}
	}
}

// Put writes an object once, if it has this ETag. Without an ETag, the object must not exist.
func Put(ctx context.Context, identity *Identity, url, etag, text string) (Answer, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPut, url, strings.NewReader(text))
	if err != nil {
		return Answer{}, err
	}
	r.Header.Set("Content-Type", "application/json")
	if etag == "" {
		r.Header.Set("If-None-Match", "*")
	} else {
		r.Header.Set("If-Match", etag)
	}
	return send(identity, r)
}

// transport follows no redirect, so a token goes only to the endpoint.
var transport = outbound.NewTransport(&http.Transport{
	Proxy:              http.ProxyFromEnvironment,
	DialContext:        outbound.NewDialer(5 * time.Second).DialContext,
	DisableCompression: true, // a compressed answer may have another ETag
})

func send(identity *Identity, r *http.Request) (Answer, error) {
	credential, err := identity.Credential(r.Context())
	if err != nil {
		return Answer{}, err
	}
	r.Header.Set("User-Agent", "tasuki")
	r.Header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	if err := credential.Authorize(r); err != nil {
		return Answer{}, err
	}
	answer, err := transport.RoundTrip(r)
	if err != nil {
		return Answer{}, &NoAnswerError{r.URL.Host, err}
	}
	defer answer.Body.Close()
	var body strings.Builder
	body.Grow(int(min(max(answer.ContentLength, 0), 1<<20)))
	if _, err := io.Copy(&body, answer.Body); err != nil {
		return Answer{}, &NoAnswerError{r.URL.Host, err}
	}
	a := Answer{answer.StatusCode, answer.Header, body.String()}
	if a.Status == http.StatusUnauthorized {
		identity.renewSoon()
	}
	if a.Status != http.StatusOK { // some errors repeat the request
		a.Body = strings.ReplaceAll(a.Body, credential.Token, "[redacted]")
	}
	return a, nil
}

// NoAnswerError means that a service was not reached, or that its answer was lost.
type NoAnswerError struct {
	Host  string
	Cause error
}

func (e *NoAnswerError) Error() string { return e.Host + " does not answer: " + e.Cause.Error() }

func (e *NoAnswerError) Unwrap() error { return e.Cause }
