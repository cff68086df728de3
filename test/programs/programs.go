// Package programs builds the commands of tasuki for tests. All test packages use the same files, so each command is linked once after a change.
//
// "make check" finds the tests of a command by the calls of these functions.
package programs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/gofrs/flock"

	"github.com/tasuki-io/tasuki/test/slowtest"
)

// Each of these functions returns the path of a command, which it builds if the source has changed. All are in one folder.
var (
	Tasuki     = sync.OnceValues(func() (string, error) { return build("tasuki") })
	Controller = sync.OnceValues(func() (string, error) { return build("tasuki-controller") })
	Agent      = sync.OnceValues(func() (string, error) { return build("tasuki-agent") })
)

// build uses the settings of the Makefile, or those of a plain "go test". Other settings would compile every package again.
func build(name string) (string, error) {
	path := filepath.Join(Root(), "bin", "test", name)
	isPlainTest := testing.Testing() && !slowtest.AreWanted()
	if isPlainTest { // CI runs both kinds side by side
		path = filepath.Join(Root(), "bin", "test", "plain", name)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	lock := flock.New(path + ".lock")
	if err := lock.Lock(); err != nil {
		return "", fmt.Errorf("wait for another build of %s: %w", path, err)
	}
	defer lock.Close()
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path)
	if !isPlainTest {
		cmd.Args, cmd.Env = append(cmd.Args, "-tags=grpcnotrace"), append(os.Environ(), "CGO_ENABLED=0")
	}
	cmd.Dir, cmd.Args = Root(), append(cmd.Args, "./cmd/"+name)
	if output, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, output)
	}
	return path, nil
}
