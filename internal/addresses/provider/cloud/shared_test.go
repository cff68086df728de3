package cloud

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

type throttlingCloud struct{ Dialect }

func (throttlingCloud) Classify(error) (provider.Outcome, string, bool) {
	return provider.OutcomeThrottled, "RequestLimitExceeded", true
}

//
func TestAThrottledReadIsNotShared(t *testing.T) {
	for want, firstErr := range map[string]error{"the first answer": nil, "its own answer": errors.New("throttled")} {
		synctest.Test(t, func(t *testing.T) {
			var reads SharedReads[string]
			s := &Session{Change: provider.Change{Verb: "acquire"}, Cloud: throttlingCloud{}}
			go reads.Read(t.Context(), s, "nic", func() (string, error) {
				time.Sleep(time.Second)
				return "the first answer", firstErr
			})
			synctest.Wait()
			got, err := reads.Read(t.Context(), s, "nic", func() (string, error) { return "its own answer", nil })
			if got != want || err != nil {
				t.Errorf("the second change gets %q and %v, want %s", got, err, want)
			}
		})
	}
}
