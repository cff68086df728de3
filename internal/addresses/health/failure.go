package health

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"syscall"
)

// failureKind says how a check has failed. The agent decides and reports by the kind, so it has to hear of each change. The text of an error
// is no such signal, because it can differ in every check.
type failureKind int

const (
	otherFailure failureKind = iota
	answersNo
	portClosed
	noAnswer
	notRun // the check waits for its address
)

// kindOfFailure returns the kind of the last failure. An answer is an HTTP status, or the exit code of "false" or of "curl -f" for such a
// status. Other codes say that the service is down, as 7 of curl and 3 of systemctl do.
func (c *check) kindOfFailure() failureKind {
	var exit *exec.ExitError
	switch {
	case errors.Is(c.failure, errAddressElsewhere):
		return notRun
	case errors.Is(c.failure, context.DeadlineExceeded), errors.Is(c.failure, os.ErrDeadlineExceeded):
		return noAnswer
	case errors.Is(c.failure, syscall.ECONNREFUSED):
		return portClosed
	case errors.As(c.failure, &statusError{}), errors.As(c.failure, &exit) && slices.Contains([]int{1, 22}, exit.ExitCode()):
		return answersNo
	}
	return otherFailure
}

// Declines reports whether the last failure of a check was an answer. To a tcp check, a member can say no only with a closed port.
func (h *Checks) Declines(pool string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.checks[pool]
	if c == nil {
		return false
	}
	if c.spec.TCP != "" {
		return (c.spec.PrimaryOnly || c.spec.ReplicasOnly) && c.kindOfFailure() == portClosed
	}
	return c.kindOfFailure() == answersNo
}
