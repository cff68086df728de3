package controller

import (
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// verdictLife is how long verdicts are kept, for each of them. So the controller reads ten nodes a second on average, however many are held up.
const verdictLife = 100 * time.Millisecond

// keptVerdicts carries the verdicts of each NodePool from one pass to the next (N-251). If they are lost, the nodes are read again.
type keptVerdicts struct{ byPool sync.Map } // of poolVerdicts; only the pass over a NodePool uses its entry

type poolVerdicts struct {
	byClaim map[string]*rotation.Verdict
	until   time.Time // zero until a decision has had all that it needs, or a slow search would never end
}

// of returns the verdicts of a NodePool, unless their time is over.
func (k *keptVerdicts) of(pool string, now time.Time) poolVerdicts {
	kept := k.load(pool)
	if !kept.until.IsZero() && !now.Before(kept.until) {
		k.forget(pool)
		return poolVerdicts{}
	}
	return kept
}

func (k *keptVerdicts) keep(pool string, verdicts map[string]*rotation.Verdict, decided bool, now time.Time) {
	kept := poolVerdicts{verdicts, k.load(pool).until}
	if decided && kept.until.IsZero() && len(verdicts) > 0 {
		kept.until = now.Add(time.Duration(len(verdicts)) * verdictLife)
	}
	k.byPool.Store(pool, kept)
}

func (k *keptVerdicts) forget(pool string) { k.byPool.Delete(pool) }

func (k *keptVerdicts) load(pool string) poolVerdicts {
	value, _ := k.byPool.Load(pool)
	kept, _ := value.(poolVerdicts)
	return kept
}
