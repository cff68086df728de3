package lab

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/gofrs/flock"
)

// kubernetesVersion is what the API server reports. It has to match test/lab/tools/go.mod.
const kubernetesVersion = "v1.36.3"

// buildPrograms returns the folder of the lab's programs, which it builds unless the cache has them. The module
// test/lab/tools uses the same versions and build settings as tasuki, so that the go command compiles most packages
// once for both.
func buildPrograms(ctx context.Context, progress io.Writer) (string, error) {
	source := sourceDir("test/lab/tools")
	key := sha256.New()
	for _, file := range []string{"go.mod", "go.sum", "etcd/main.go"} {
		content, err := os.ReadFile(filepath.Join(source, file))
		if err != nil {
			return "", fmt.Errorf("the lab is built from the source tree of tasuki: %w", err)
		}
		key.Write(content)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "tasuki", fmt.Sprintf("lab-%s-%x", runtime.Version(), key.Sum(nil)[:8]))
	lock, err := lockBuild(ctx, dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if progress != nil {
		fmt.Fprintln(progress, "building Kubernetes, etcd, KWOK and Karpenter: this takes several minutes the first time")
	}
	const version = " -X k8s.io/component-base/version."
	flags := "-s -w" + version + "gitVersion=" + kubernetesVersion + version + "gitMajor=1" + version + "gitMinor=36"
	for _, args := range [][]string{
		{
			"-ldflags", flags, "-o", dir + ".partial/", "./etcd", "k8s.io/kubernetes/cmd/kube-apiserver",
			"k8s.io/kubernetes/cmd/kube-controller-manager", "k8s.io/kubernetes/cmd/kube-scheduler", "sigs.k8s.io/kwok/cmd/kwok",
		},
		{"-ldflags", "-s -w", "-o", dir + ".partial/karpenter", "sigs.k8s.io/karpenter/kwok"},
	} {
		if err := goBuild(ctx, source, args...); err != nil {
			return "", err
		}
	}
	return dir, os.Rename(dir+".partial", dir)
}

// lockBuild waits until nobody else builds this file or folder. The caller closes the lock.
func lockBuild(ctx context.Context, path string) (io.Closer, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	lock := flock.New(path + ".lock")
	if _, err := lock.TryLockContext(ctx, 100*time.Millisecond); err != nil {
		return nil, fmt.Errorf("wait for another build of %s: %w", path, err)
	}
	return lock, nil
}

// goBuild runs go build with the settings of the Makefile. Other settings would compile every package again.
func goBuild(ctx context.Context, dir string, args ...string) error {
	_, err := runGo(ctx, dir, append([]string{"build", "-buildvcs=false", "-tags", "grpcnotrace"}, args...)...)
	return err
}

// runGo returns the standard output of a go command.
func runGo(ctx context.Context, dir string, args ...string) (string, error) {
	var messages strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = dir, &messages
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	output, err := cmd.Output()
	if err != nil {
		return string(output), fmt.Errorf("%s in %s: %w\n%s", cmd, dir, err, &messages)
	}
	return string(output), nil
}

// sourceDir returns a folder of the source tree that this package was compiled from.
func sourceDir(path string) string {
	_, file, _, _ := runtime.Caller(0)
	return filepath.Join(filepath.Dir(file), "..", "..", filepath.FromSlash(path))
}
