// Package webhook answers the evictions of other programs, for controller.gentleDrains of the chart (N-330). It holds the server, its certificate
// and its limits. A [Judge] decides which evictions wait.
//
// Anybody in the cluster can reach the port. So a request only names a pod, and the Judge asks the API server about it.
package webhook

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/semaphore"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrlwebhook "sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// Path is where the chart sends the evictions.
const Path = "/evictions"

// The limits of the port (N-334). The review of an eviction has about a kilobyte.
const (
	largestRequest = 64 << 10
	mostRequests   = 512
	readTime       = 2 * time.Second
)

// NewServer returns the server for an address such as ":9443". The controller runs in the namespace.
func NewServer(address, namespace string, certificate *Certificate, judge Judge) (ctrlwebhook.Server, error) {
	host, portText, err := net.SplitHostPort(address)
	port, noNumber := strconv.Atoi(portText)
	if err != nil || noNumber != nil || port <= 0 {
		return nil, fmt.Errorf("the address of the webhook is %q: write a port, such as :%d", address, cluster.WebhookPort)
	}
	mux := http.NewServeMux()
	mux.Handle(Path, newHandler(namespace, newDelays(judge, time.Now)))
	return ctrlwebhook.NewServer(ctrlwebhook.Options{Host: host, Port: port, WebhookMux: mux, TLSOpts: []func(*tls.Config){func(c *tls.Config) {
		c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &certificate.pair, nil }
		c.NextProtos = []string{"http/1.1"} // with HTTP/2, one connection could begin any number of requests
	}}}), nil
}

func newHandler(namespace string, d *delays) http.Handler {
	// The usual answer to a panic is a refusal, which would abort kubectl drain. Without an answer, the eviction goes on.
	reviews := &admission.Webhook{Handler: reviewer{namespace, d}, RecoverPanic: new(false)}
	limited, open := http.MaxBytesHandler(reviews, largestRequest), semaphore.NewWeighted(mostRequests)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !open.TryAcquire(1) {
			w.Header().Set("Connection", "close") // otherwise the server first reads the body
			http.Error(w, "too many requests", http.StatusServiceUnavailable)
			return
		}
		defer open.Release(1)
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(readTime)) // each real connection can
		limited.ServeHTTP(w, r.WithContext(context.WithoutCancel(r.Context())))     // that deadline would end the context
	})
}

// reviewer turns the review of an eviction into a question for delays.
type reviewer struct {
	namespace string // of the controller
	delays    *delays
}

// Handle never refuses with another code than 429.
func (r reviewer) Handle(ctx context.Context, request admission.Request) admission.Response {
	if request.Namespace == r.namespace && request.Name == cluster.ProbePod {
		return askAgain(cluster.ProbeAnswer)
	}
	e, mayWait := r.evictionIn(request)
	if !mayWait {
		return admission.Allowed("")
	}
	v := r.delays.answer(ctx, e)
	if !v.Delays {
		return admission.Allowed("")
	}
	return askAgain(fmt.Sprintf("tasuki delays this eviction until %s at the latest: %s", v.Until.UTC().Format(time.RFC3339), v.Why))
}

// evictionIn returns false unless another program really evicts a pod.
func (r reviewer) evictionIn(request admission.Request) (Eviction, bool) {
	var body policyv1.Eviction
	if request.SubResource != "eviction" || json.Unmarshal(request.Object.Raw, &body) != nil {
		return Eviction{}, false
	}
	e, options := Eviction{Pod: types.NamespacedName{Namespace: request.Namespace, Name: request.Name}}, metav1.DeleteOptions{}
	if body.DeleteOptions != nil {
		options = *body.DeleteOptions
	}
	if options.Preconditions != nil && options.Preconditions.UID != nil {
		e.UID = *options.Preconditions.UID
	}
	isDryRun := len(options.DryRun) > 0 || request.DryRun != nil && *request.DryRun // kubectl drain says so only in the options
	isOwn := request.UserInfo.Username == "system:serviceaccount:"+r.namespace+":"+cluster.AccountName
	wrongNames := slices.Concat(content.IsDNS1123Label(e.Pod.Namespace), content.IsDNS1123Subdomain(e.Pod.Name))
	return e, !isDryRun && !isOwn && len(wrongNames) == 0
}

func askAgain(why string) admission.Response {
	response := admission.Denied(why)
	response.Result.Code, response.Result.Reason = http.StatusTooManyRequests, metav1.StatusReasonTooManyRequests
	return response
}
