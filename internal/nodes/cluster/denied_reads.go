package cluster

import (
	"net/http"
	"time"

	"golang.org/x/time/rate"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

// DeniedRead is the message with which the controller logs a read that its roles do not allow.
const DeniedRead = "a read is forbidden, so a check is left out: " + grantRights

// LogDeniedReads wraps the transport of the controller. Many checks go on without their right (N-58), and only this shows all of them.
func LogDeniedReads(next http.RoundTripper) http.RoundTripper {
	return deniedReads{next, &rate.Sometimes{Interval: time.Minute}}
}

type deniedReads struct {
	next      http.RoundTripper
	sometimes *rate.Sometimes
}

func (d deniedReads) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := d.next.RoundTrip(request)
	if err == nil && request.Method == http.MethodGet && response.StatusCode == http.StatusForbidden {
		d.sometimes.Do(func() { log.FromContext(request.Context()).Info(DeniedRead, "path", request.URL.Path) })
	}
	return response, err
}

// WrappedRoundTripper lets client-go close the idle connections of the transport.
func (d deniedReads) WrappedRoundTripper() http.RoundTripper { return d.next }
