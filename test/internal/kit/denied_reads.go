package kit

import (
	"os"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// ExpectNoDeniedReads fails a test at its end if the chart's roles have denied a read of the controller. The controller goes on without such a check.
func (c *Cluster) ExpectNoDeniedReads(t testing.TB) {
	t.Cleanup(func() {
		for _, path := range c.Lab.ControllerLogs() {
			text, err := os.ReadFile(path)
			Must(t, err)
			for line := range strings.Lines(string(text)) {
				if strings.Contains(line, cluster.DeniedRead) {
					t.Errorf("the chart lacks a right: %s", line)
				}
			}
		}
	})
}
