package rotate

import (
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// verdictLife is how long verdicts are kept, for each of them. So the controller reads ten nodes a second on average, however many are held up.
const verdictLife = 100 * time.Millisecond

// Verdicts carries the verdicts of each NodePool from one pass to the next (N-251). If they are lost, the nodes are read again.
type Verdicts struct{ byPool sync.Map } // of poolVerdicts; only the pass over a NodePool writes its entry

type poolVerdicts struct {
	byClaim map[string]*rotation.Verdict
	until   time.Time // zero until a decision has had all that it needs, or a slow search would never end
}

// Current returns the verdicts of a NodePool to another loop, which must not change them.
func (k *Verdicts) Current(pool string, now time.Time) map[string]*rotation.Verdict {
	kept := k.load(pool)
	if times.HasPassed(kept.until, now) {
		return nil
	}
	return kept.byClaim
}

// of returns the verdicts of a NodePool, unless their time is over.
func (k *Verdicts) of(pool string, now time.Time) poolVerdicts {
	kept := k.load(pool)
	if times.HasPassed(kept.until, now) {
		k.forget(pool)
		return poolVerdicts{}
	}
	return kept
}

func (k *Verdicts) keep(pool string, verdicts map[string]*rotation.Verdict, decided bool, now time.Time) {
	kept := poolVerdicts{verdicts, k.load(pool).until}
	if decided && kept.until.IsZero() && len(verdicts) > 0 {
		kept.until = now.Add(time.Duration(len(verdicts)) * verdictLife)
	}
	k.byPool.Store(pool, kept)
}

func (k *Verdicts) forget(pool string) { k.byPool.Delete(pool) }

func (k *Verdicts) load(pool string) poolVerdicts {
	value, _ := k.byPool.Load(pool)
	kept, _ := value.(poolVerdicts)
	return kept
}
