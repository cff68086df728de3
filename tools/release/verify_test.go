package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// Only GitHub can sign a release. This shows that the workflow signs what SECURITY.md tells users to verify.
func TestWorkflowSignsWhatUsersVerify(t *testing.T) {
	const path = ".github/workflows/release.yml"
	page, workflow := string(readFile(t, root, "SECURITY.md")), string(readFile(t, root, path))
	for promise, steps := range map[string][]string{
		"gh attestation verify":                   {"attestations: write", "subject-checksums: dist/SHA256SUMS"},
		"cosign verify ghcr.io/tasuki-io/tasuki:": {"REGISTRY: ghcr.io/tasuki-io\n", `cosign sign --yes "$REGISTRY/tasuki@`},
		"ghcr.io/tasuki-io/charts/tasuki:":        {`"$REGISTRY/charts/tasuki@`},
		path + "@refs/tags/v":                     {"tags: [v*]", "id-token: write"},
	} {
		if !strings.Contains(page, promise) {
			t.Errorf("SECURITY.md no longer has %q", promise)
		}
		for _, step := range steps {
			if !strings.Contains(workflow, step) {
				t.Errorf("SECURITY.md has %q, but %s lacks %q", promise, path, step)
			}
		}
	}
}

// Two checkouts differ in their folder and in the times of their files. Small programs stand for the real ones, which take minutes with these flags.
func TestTwoCheckoutsGiveTheSameImage(t *testing.T) {
	first, second := imageOfCheckout(t, time.Now()), imageOfCheckout(t, time.Now().Add(-time.Hour))
	if !bytes.Equal(first, second) {
		t.Errorf("the manifests differ:\n%s\n%s", first, second)
	}
}

func imageOfCheckout(t *testing.T, builtAt time.Time) (manifest []byte) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(t.TempDir())
	must(os.WriteFile("go.mod", []byte("module example.com/small\n"), 0o644))
	must(os.MkdirAll("cmd/tasuki-controller", 0o755))
	must(os.WriteFile("cmd/tasuki-controller/main.go", []byte("package main\n\nfunc main() {}\n"), 0o644))
	must(buildPrograms(t.Context(), "bin", "linux", "amd64", releaseFlags...))
	must(os.Chtimes("bin/linux-amd64/tasuki-controller", builtAt, builtAt))
	index, err := buildIndex("bin", "amd64")
	must(err)
	manifest, err = index.RawManifest()
	must(err)
	return manifest
}
