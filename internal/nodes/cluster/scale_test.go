package cluster

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// No pod names the API group of these owners (N-152).
func TestOwnerWithoutAPodIsAsked(t *testing.T) {
	const cluster = `{"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "spec": {"instances": 1}, "metadata": {"name": "db"`
	const scale = `{"apiVersion": "autoscaling/v1", "kind": "Scale", "spec": {"replicas": 2}}`
	answers := map[string]string{
		"/apis/postgresql.cnpg.io/v1/namespaces/runs/clusters/db":       cluster + `}}`,
		"/apis/postgresql.cnpg.io/v1/namespaces/hibernates/clusters/db": cluster + `, "annotations": {"cnpg.io/hibernation": "on"}}}`,
		"/apis/postgresql.cnpg.io/v1/namespaces/deleted/clusters/db":    cluster + `, "deletionTimestamp": "2027-01-01T00:00:00Z"}}`,
		"/apis/example.com/v1/namespaces/other/clusters/db/scale":       scale,
		"/apis/example.com/v1/namespaces/runs/clonesets/db/scale":       scale,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		answer, exists := answers[r.URL.Path]
		if !exists {
			w.WriteHeader(http.StatusNotFound)
			answer = `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "NotFound", "code": 404}`
		}
		_ = json.NewEncoder(w).Encode(json.RawMessage(answer))
	}))
	defer server.Close()
	mapper, other := meta.NewDefaultRESTMapper(nil), schema.GroupVersion{Group: "example.com", Version: "v1"}
	for _, kind := range []schema.GroupVersionKind{databases.CloudNativePG.Owner, other.WithKind("Cluster"), other.WithKind("CloneSet")} {
		mapper.Add(kind, meta.RESTScopeNamespace)
	}
	c, err := client.New(&rest.Config{Host: server.URL, QPS: -1}, client.Options{Mapper: mapper})
	if err != nil {
		t.Fatal(err)
	}
	for owner, want := range map[pods.Workload]int{
		{Kind: "Cluster", Namespace: "runs"}:       1,
		{Kind: "Cluster", Namespace: "hibernates"}: 0,
		{Kind: "Cluster", Namespace: "deleted"}:    0,
		{Kind: "Cluster", Namespace: "gone"}:       0,
		{Kind: "Cluster", Namespace: "other"}:      2,
		{Kind: "CloneSet", Namespace: "runs"}:      2,
		{Kind: "Unknown", Namespace: "runs"}:       0,
	} {
		owner.Name = "db"
		if got, err := (&Observer{Live: c}).ReadWantedPods(t.Context(), owner); got != want || err != nil {
			t.Errorf("%s wants %d pods (%v), want %d", owner, got, err, want)
		}
	}
}
