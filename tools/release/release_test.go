package main

import (
	"archive/tar"
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"sigs.k8s.io/yaml"
)

const root = "../.."

func TestRelease(t *testing.T) {
	if testing.Short() {
		t.Skip("builds all programs: run without -short")
	}
	if runtime.GOOS != "linux" || !slices.Contains(architectures, runtime.GOARCH) {
		t.Skipf("there is no image for %s/%s", runtime.GOOS, runtime.GOARCH)
	}
	// Without -trimpath, Go uses the packages that it compiled for other tests.
	programs := t.TempDir()
	build := exec.Command("go", "build", "-buildvcs=auto", "-tags=grpcnotrace", "-ldflags=-s -w", "-o", programs+"/", "./cmd/...")
	build.Dir, build.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Run("image", func(t *testing.T) { testImage(t, programs) })
	t.Run("files", func(t *testing.T) { testFiles(t, programs) })
}

// testImage starts every program of the image as the chart starts the controller: as the same user, on a read-only file system.
func testImage(t *testing.T, programs string) {
	image := throughLayout(t, programs)
	config, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}

	pod := podOfController(t)
	user := fmt.Sprintf("%d:%d", pod.SecurityContext.RunAsUser, pod.SecurityContext.RunAsGroup)
	if config.Config.User != user {
		t.Errorf("the user of the image is %s, and the chart uses %s", config.Config.User, user)
	}
	if !slices.Equal(config.Config.Entrypoint, pod.Containers[0].Command) {
		t.Errorf("the entrypoint of the image is %v, and the chart runs %v", config.Config.Entrypoint, pod.Containers[0].Command)
	}

	dir := unpack(t, image)
	contents, err := os.ReadFile(filepath.Join(dir, "etc/ssl/certs/ca-certificates.crt"))
	if err != nil || !x509.NewCertPool().AppendCertsFromPEM(contents) {
		t.Errorf("the image has no certificates (%v)", err)
	}
	if os.Getuid() != 0 {
		t.Skip("only root can change to the file system of the image")
	}
	const script = `mount --bind "$1" "$1" && mount -o remount,bind,ro "$1" && exec chroot --userspec="$2" "$1" "$3" --version`
	for _, program := range []string{config.Config.Entrypoint[0], "/tasuki", "/tasuki-agent"} {
		out, err := exec.Command("unshare", "--mount", "sh", "-c", script, "sh", dir, config.Config.User, program).CombinedOutput()
		if want := strings.TrimPrefix(program, "/") + " "; err != nil || !strings.HasPrefix(string(out), want) {
			t.Errorf("%s --version: %v, printed %q", program, err, out)
		}
	}
}

// standIns returns a folder with a small program under the name of each of these. Real ones take long to compress.
func standIns(t *testing.T, programs string) string {
	t.Helper()
	entries, err := os.ReadDir(programs)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, e := range entries {
		build := exec.Command("go", "build", "-ldflags=-s -w", "-o", filepath.Join(dir, e.Name()), "./testdata/empty")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	return dir
}

// testFiles writes a release in which only the platform of this machine has the real programs.
func testFiles(t *testing.T, programs string) {
	platforms, dist, small := t.TempDir(), t.TempDir(), standIns(t, programs)
	for _, goos := range systems {
		for _, arch := range architectures {
			source := small
			if goos == runtime.GOOS && arch == runtime.GOARCH {
				source = programs
			}
			if err := os.Symlink(source, filepath.Join(platforms, goos+"-"+arch)); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Chdir(root)
	if err := writeRelease(t.Context(), platforms, dist, "1.2.3"); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("sh", "-c", `cd "$1" && sha256sum --check SHA256SUMS && tar -xzOf tasuki-1.2.3.tgz tasuki/Chart.yaml`, "sh", dist).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, want := range []string{
		"tasuki_1.2.3_linux_amd64.tar.gz: OK\n", "tasuki_1.2.3_darwin_arm64.tar.gz: OK\n", "tasuki_1.2.3_image.tar: OK\n",
		"tasuki-agent_1.2.3_amd64.deb: OK\n", "tasuki-agent_1.2.3_arm64.rpm: OK\n",
		"tasuki-controller_1.2.3.cdx.json: OK\n", "\nversion: 1.2.3\n", "\nappVersion: 1.2.3\n",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("no %q in the checksums and Chart.yaml:\n%s", want, out)
		}
	}
	testPackages(t, filepath.Join(dist, "tasuki-agent_1.2.3_"+runtime.GOARCH))
}

// throughLayout writes the image for this machine as an OCI layout and reads it again.
func throughLayout(t *testing.T, programs string) v1.Image {
	t.Helper()
	built, err := buildImage(programs, runtime.GOARCH)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := writeLayout(dir, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: built})); err != nil {
		t.Fatal(err)
	}
	top, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	index, err := top.ImageIndex(onlyDigest(t, top))
	if err != nil {
		t.Fatal(err)
	}
	image, err := index.Image(onlyDigest(t, index))
	if err != nil {
		t.Fatal(err)
	}
	if err := validate.Image(image); err != nil {
		t.Error(err)
	}
	return image
}

func onlyDigest(t *testing.T, index v1.ImageIndex) v1.Hash {
	t.Helper()
	manifest, err := index.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	if len(manifest.Manifests) != 1 {
		t.Fatalf("the index has %d entries, want 1", len(manifest.Manifests))
	}
	return manifest.Manifests[0].Digest
}

// unpack writes the files of the image into a directory that every user can read.
func unpack(t *testing.T, image v1.Image) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "tasuki-image-") // t.TempDir is inside a directory that only this user can read
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	files := mutate.Extract(image)
	defer files.Close()
	for archive := tar.NewReader(files); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, filepath.FromSlash(header.Name))
		if header.Typeflag == tar.TypeDir {
			err = os.Mkdir(path, header.FileInfo().Mode().Perm())
		} else {
			err = writeFile(path, archive, header.FileInfo().Mode().Perm())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func writeFile(path string, contents io.Reader, mode os.FileMode) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, contents)
	return errors.Join(err, file.Close())
}

type podSpec struct {
	SecurityContext struct{ RunAsUser, RunAsGroup int64 }
	Containers      []struct{ Command []string }
}

// podOfController returns the pod of the Deployment in deploy/tasuki.yaml, which helm renders from the chart.
func podOfController(t *testing.T) podSpec {
	t.Helper()
	manifests, err := os.ReadFile(filepath.Join(root, "deploy", "tasuki.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for document := range bytes.SplitSeq(manifests, []byte("\n---\n")) {
		var object struct {
			Kind string
			Spec struct{ Template struct{ Spec podSpec } }
		}
		if err := yaml.Unmarshal(document, &object); err != nil {
			t.Fatal(err)
		}
		if object.Kind == "Deployment" && len(object.Spec.Template.Spec.Containers) > 0 {
			return object.Spec.Template.Spec
		}
	}
	t.Fatal("deploy/tasuki.yaml has no Deployment with a container")
	return podSpec{}
}
