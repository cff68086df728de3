package loop

import (
	"errors"
	"testing"
	"time"
)

func TestScatteredFailuresAreNotReported(t *testing.T) {
	var f Failures
	now := time.Now()
	lost := errors.New("connection reset")
	for i, err := range []error{lost, lost, nil, lost, nil, lost, lost} {
		if f.NotePass(Pool("web"), err, now.Add(time.Duration(i)*lastingFailure/2)); f.Lasting(Pool("web")) != "" {
			t.Errorf("pass %d is reported", i)
		}
	}
}
