package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Whoever asks a cluster that is not there, or that lacks something, is told what to do.
func TestAClusterThatCannotBeAsked(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "nowhere"))
	var out strings.Builder
	const want = "tasuki: find the cluster: there is no kubeconfig: set $KUBECONFIG, or give --kubeconfig (tasuki plan -f reads files and needs no cluster)\n"
	if code := run(t.Context(), []string{"status"}, nil, &out, &out); code != exitFailure || out.String() != want {
		t.Errorf("exit code %d, and it says %q", code, out.String())
	}
	empty := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api" || r.URL.Path == "/apis" {
			respond(w, http.StatusOK, struct{}{})
			return
		}
		http.NotFound(w, r)
	}))
	defer empty.Close()
	if run(t.Context(), []string{"status", "-s", empty.URL}, nil, &out, &out); !strings.Contains(out.String(), "this cluster has no Karpenter") {
		t.Errorf("of a cluster that serves nothing it says %q", out.String())
	}
	other := errors.New("any other")
	if err := explainMissingKind(other); err != other {
		t.Errorf("%v becomes %v", other, err)
	}
	for kind, want := range map[schema.GroupKind]string{
		{Group: "karpenter.sh", Kind: "NodePool"}:          "list: this cluster has no Karpenter that serves karpenter.sh/v1: check the context of your kubeconfig, or install Karpenter.",
		{Group: "noderotation.io", Kind: "RotationPolicy"}: "tasuki is not installed in this cluster (install its Helm chart; tasuki plan works without): list: no matches",
	} {
		if err := explainMissingKind(fmt.Errorf("list: %w", &meta.NoKindMatchError{GroupKind: kind})); !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

// The flags of kubectl that name a cluster and a user do what they do there.
func TestTheFlagsOfKubectl(t *testing.T) {
	var asked http.Header
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = r.Header.Clone()
		http.NotFound(w, r)
	}))
	defer server.Close()
	t.Setenv("HOME", t.TempDir())
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "nowhere"))
	var out strings.Builder
	run(t.Context(), []string{"status", "-s", server.URL, "--as", "ken", "--as-group", "ops", "--as-group", "sre"}, nil, &out, &out)
	if asked.Get("Impersonate-User") != "ken" || strings.Join(asked.Values("Impersonate-Group"), ",") != "ops,sre" {
		t.Errorf("the cluster was asked with %v\n%s", asked, out.String())
	}
}
