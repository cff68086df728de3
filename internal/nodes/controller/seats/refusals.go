package seats

import (
	"fmt"
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/seat"
)

// refusalPause is how long the loop writes no pod of a kind that the cluster has refused.
const refusalPause = 10 * time.Minute

// refusalShown is how long a refusal stands without a further try. Only a restart causes one, so nothing may ever show that it is repaired.
const refusalShown = 24 * time.Hour

// Refusals has the last answer for each kind of pod, if that was a refusal (N-423).
type Refusals struct {
	Changed func() // may be nil

	byKind sync.Map // a refusal for each seat.Kind
}

type refusal struct {
	at  time.Time
	why string
}

func (r *Refusals) noteRefusal(kind seat.Kind, why error, now time.Time) {
	r.byKind.Store(kind, refusal{now, why.Error()})
	r.announce()
}

func (r *Refusals) noteSuccess(kind seat.Kind) {
	if _, wasRefused := r.byKind.LoadAndDelete(kind); wasRefused {
		r.announce()
	}
}

func (r *Refusals) announce() {
	if r.Changed != nil {
		r.Changed()
	}
}

func (r *Refusals) within(d time.Duration, kind seat.Kind, now time.Time) (refusal, bool) {
	stored, _ := r.byKind.Load(kind)
	last, exists := stored.(refusal)
	return last, exists && now.Before(last.at.Add(d))
}

// Describe returns a sentence for people, or "" if nothing is refused.
func (r *Refusals) Describe(now time.Time) string {
	for _, kind := range []seat.Kind{seat.KindSeat, seat.KindBar} {
		if last, stands := r.within(refusalShown, kind, now); stands {
			return fmt.Sprintf("The cluster has refused a %s, so restarted pods can keep more nodes until the window: %s", kind, last.why)
		}
	}
	return ""
}
