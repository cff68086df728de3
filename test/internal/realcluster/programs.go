package realcluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
	"github.com/tasuki-io/tasuki/internal/test/programs"
)

// module is a folder with a go.mod that pins an operator.
type module struct{ dir, operator string }

var (
	postgresModule = module{"programs", "github.com/cloudnative-pg/cloudnative-pg"}
	redisModule    = module{"programs/redis", "github.com/spotahome/redis-operator"}
)

// EnterSandbox builds the operators and the CSI driver, and then does what lab.EnterSandbox does.
func EnterSandbox() error {
	// The sandbox has no route out, so the modules are downloaded before.
	if !machine.InSandbox() && machine.CheckRequirements() == nil {
		if err := BuildPrograms(context.Background()); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	return lab.EnterSandbox()
}

// BuildPrograms builds the operators and the CSI driver unless they are up to date. The first build takes a few minutes.
func BuildPrograms(ctx context.Context) error {
	const install = "install -buildvcs=false -ldflags=-s tool"
	if _, err := postgresModule.runGo(ctx, install+" ./disk"); err != nil {
		return err
	}
	_, err := redisModule.runGo(ctx, install)
	return err
}

func builtProgram(name string) string { return machine.Downloaded(filepath.Join("built", name)) }

// readFile returns a file of the operator's source, which BuildPrograms has downloaded.
func (m module) readFile(ctx context.Context, file string) ([]byte, error) {
	dir, err := m.runGo(ctx, "list -m -f {{.Dir}} "+m.operator)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(strings.TrimSpace(dir), file))
}

func (m module) runGo(ctx context.Context, args string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", strings.Fields(args)...)
	cmd.Dir = filepath.Join(programs.Root(), "test/internal/realcluster", m.dir)
	cmd.Env = append(os.Environ(), "GOBIN="+builtProgram(""))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s in %s: %w", cmd, cmd.Dir, err)
	}
	return string(out), nil
}
