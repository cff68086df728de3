package act

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

func evictThrough(t *testing.T, answer http.HandlerFunc) error {
	server := httptest.NewServer(answer)
	defer server.Close()
	c, err := client.New(&rest.Config{Host: server.URL}, client.Options{Mapper: testrestmapper.TestOnlyStaticRESTMapper(clientscheme.Scheme)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), StepTimeout)
	defer cancel()
	return EvictPod(ctx, c, rotation.Step{On: rotation.Object{Name: "shop/web"}})
}

func TestEvictionOutlastsSlowAdmission(t *testing.T) {
	t.Parallel()
	err := evictThrough(t, func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(evictionTimeout + time.Second)
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"apiVersion": "v1", "kind": "Status", "status": "Success"}`)
	})
	if err != nil {
		t.Error(err)
	}
}

func TestEvictionDoesNotWaitForABudget(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	err := evictThrough(t, func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Retry-After", "10")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	if err == nil || requests.Load() != 1 {
		t.Errorf("got %v after %d requests, want an error after one", err, requests.Load())
	}
}
