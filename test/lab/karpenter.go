package lab

import (
	"archive/zip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	goversion "go/version"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	kwokapis "sigs.k8s.io/karpenter/kwok/apis"
	karpenterapis "sigs.k8s.io/karpenter/pkg/apis"

	"github.com/tasuki-io/tasuki/test/lab/internal/build"
)

// defaultNodeClass is the one that the KWOK provider needs.
const defaultNodeClass = `
apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: default}
`

// karpenterRelease is one version of Karpenter with its KWOK provider.
type karpenterRelease struct {
	program string
	crds    [][]byte
}

// buildKarpenter returns the Karpenter that the options ask for. It builds another version than the lab's own unless the cache has it.
func (l *Lab) buildKarpenter(ctx context.Context) (release karpenterRelease, err error) {
	module, version := "sigs.k8s.io/karpenter", l.options.KarpenterVersion
	if l.options.AWSProvider != "" {
		module, version = "github.com/aws/karpenter-provider-aws", l.options.AWSProvider
		release.crds = [][]byte{kwokapis.KWOKNodeClassCRD} // for defaultNodeClass
	}
	if version == "" {
		return karpenterRelease{filepath.Join(l.programs, Karpenter), [][]byte{
			karpenterapis.NodePoolCRD, karpenterapis.NodeClaimCRD, karpenterapis.NodeOverlayCRD, karpenterapis.CapacityBufferCRD,
			kwokapis.KWOKNodeClassCRD,
		}}, nil
	}
	source, err := l.unpackKarpenter(ctx, module+"@"+version)
	if err != nil {
		return release, fmt.Errorf("get Karpenter %q, which must be a tag such as v1.0.8: %w", version, err)
	}
	crds, err := readDefinitions(source)
	if err != nil {
		return release, err
	}
	release.crds = append(release.crds, crds...)
	release.program = filepath.Join(filepath.Dir(l.programs), filepath.Base(source)+"-"+runtime.Version())
	lock, err := build.Lock(ctx, release.program, nil)
	if err != nil {
		return release, err
	}
	defer lock.Close()
	if _, err := os.Stat(release.program); err == nil {
		return release, nil
	}
	l.logProgress("building %s %s: this takes several minutes the first time", module, version)
	// It shares few packages with other builds, and compiles faster without optimization.
	if err := build.GoBuild(ctx, source, "-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w", "-o", release.program+".partial", "./kwok"); err != nil {
		return release, err
	}
	return release, os.Rename(release.program+".partial", release.program)
}

func readDefinitions(source string) (crds [][]byte, err error) {
	files, _ := filepath.Glob(filepath.Join(source, "*/apis/crds/*.yaml")) // the pattern is valid
	for _, file := range files {
		crd, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		crds = append(crds, crd)
	}
	return crds, nil
}

// UpgradeKarpenterDefinitions applies the CustomResourceDefinitions of another tag, which is the first step of an upgrade.
func (l *Lab) UpgradeKarpenterDefinitions(ctx context.Context, version string) error {
	source, err := l.unpackKarpenter(ctx, "sigs.k8s.io/karpenter@"+version)
	if err != nil {
		return err
	}
	crds, err := readDefinitions(source)
	if err != nil {
		return err
	}
	return l.Apply(ctx, crds...)
}

// unpackKarpenter returns a folder with the source of module@tag. Karpenter requires the newest patch release of Go, which a machine may be
// unable to get. Patch releases add nothing to the language, so the copy asks only for the Go that runs.
func (l *Lab) unpackKarpenter(ctx context.Context, name string) (string, error) {
	var module struct{ Zip string }
	answer, refusal := build.RunGo(ctx, l.dir, "mod", "download", "-json", name)
	if err := json.Unmarshal([]byte(answer), &module); err != nil || module.Zip == "" {
		return "", errors.Join(refusal, errors.New(answer))
	}
	archive, err := zip.OpenReader(module.Zip)
	if err != nil {
		return "", err
	}
	defer archive.Close()
	if err := os.CopyFS(l.dir, archive); err != nil {
		return "", err
	}
	source := filepath.Join(l.dir, name)
	text, err := os.ReadFile(filepath.Join(source, "go.mod"))
	if err != nil {
		return "", err
	}
	line := regexp.MustCompile(`(?m)^go ` + regexp.QuoteMeta(strings.TrimPrefix(goversion.Lang(runtime.Version()), "go")) + `\.\d+$`)
	if needed := strings.ReplaceAll(string(line.Find(text)), " ", ""); goversion.Compare(needed, runtime.Version()) > 0 {
		err = os.WriteFile(filepath.Join(source, "go.mod"), line.ReplaceAll(text, []byte(strings.Replace(runtime.Version(), "go", "go ", 1))), 0o644)
	}
	return source, err
}

// KarpenterMetricsURL returns where Karpenter serves its metrics.
func (l *Lab) KarpenterMetricsURL() string {
	return "http://" + l.address(karpenterMetricsPort) + "/metrics"
}
