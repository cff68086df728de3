package health

import (
	"fmt"
	"testing"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// A standby whose service is down must not pass for a replica: curl exits with 7 for a closed port, and with 22 for the status 503.
func TestWhichExitCodesAreAnAnswer(t *testing.T) {
	for code, declines := range map[int]bool{1: true, 22: true, 3: false, 7: false, 28: false, 127: false} {
		failure := checkService(t.Context(), &capture.HealthCheck{Command: []string{"/bin/sh", "-c", fmt.Sprint("exit ", code)}})
		if h := (&Checks{checks: map[string]*check{"web": {failure: failure}}}); h.Declines("web") != declines {
			t.Errorf("the exit code %d counts as an answer: %t", code, !declines)
		}
	}
}
