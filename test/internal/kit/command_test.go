package kit

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// failureRecorder notes a failure instead of failing the test.
type failureRecorder struct {
	testing.TB
	failure string
}

func (r *failureRecorder) Errorf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
}

func TestHangingCommandFailsItsTest(t *testing.T) {
	tier.Declare(t, tier.CI) // waits for a real timeout
	r := &failureRecorder{TB: t}
	cmd := commandWithin(r, 3*time.Second, "bash", "-c", "trap '' QUIT; exec sleep 60")
	if err := cmd.Run(); err == nil || cmd.ProcessState.Success() {
		t.Errorf("the command ran to its end: %v", err)
	}
	if !strings.Contains(r.failure, "sleep 60 has not ended within 3s") {
		t.Errorf("the failure %q does not name the command", r.failure)
	}
}
