package realcluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/test/internal/manual"
)

// InstallTasuki does steps 2 and 3 of the README in a clone of tasuki. Only the window differs from the README's: it is closed for the next two days.
func (c *Cluster) InstallTasuki(ctx context.Context, clone string) error {
	for _, dir := range []string{"bin", "charts"} {
		if err := os.Symlink(filepath.Join(clone, dir), filepath.Join(c.dir, dir)); err != nil {
			return err
		}
	}
	follow := func(text string, adapt func(command string) string) error {
		command, err := manual.Command(filepath.Join(clone, "README.md"), text)
		if err == nil {
			_, err = c.Run(ctx, adapt(command))
		}
		return err
	}
	asPrinted := func(command string) string { return command }
	inClone := func(command string) string { return fmt.Sprintf("cd %q; %s NATIVE=1", clone, command) }
	for _, step := range []func() error{
		func() error { return follow("IMAGE=", inClone) },
		func() error { return follow("helm install tasuki ", asPrinted) },
		func() error { return follow("kubectl label namespace", asPrinted) },
		func() error { return c.AwaitWorkloads(ctx) },
		func() error { return c.awaitGentleDrains(ctx) },
		func() error { return follow("bin/tasuki init", withClosedWindow) },
		func() error { return follow("kubectl apply -f policy.yaml", asPrinted) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

var windowFlag = regexp.MustCompile(`--window "[^"]*"`)

func withClosedWindow(command string) string {
	in := func(days int) string { return time.Now().AddDate(0, 0, days).Format("Mon") }
	return windowFlag.ReplaceAllString(command, fmt.Sprintf(`--window "%s,%s 02:00-06:00"`, in(3), in(5)))
}

func (c *Cluster) awaitGentleDrains(ctx context.Context) error {
	const works = "Gentle drains work"
	return c.Await(ctx, "tasuki says: "+works, func() error {
		// The exit code is about other things, too.
		status, _ := c.Lab.RunShell(ctx, c.dir, "tasuki status")
		if !strings.Contains(status, works) {
			return fmt.Errorf("tasuki status says:\n%s", status)
		}
		return nil
	})
}
