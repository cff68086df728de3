package claimstest

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// History records what clients asked a store and what it answered. Its Check finds out whether one store that handles one
// call at a time could have given these answers.
type History struct {
	mu    sync.Mutex
	calls []porcupine.Operation
	start time.Time
}

// NewHistory returns an empty history.
func NewHistory() *History { return &History{start: time.Now()} }

type historyCall struct {
	key      capture.Key
	raises   bool
	from, to capture.Claim
}

type historyAnswer struct {
	claim  capture.Claim
	raised bool
	lost   bool // the write may have happened, or may still happen
}

// ReadClaim reads a claim and records the answer. It does not record errors, which say nothing about the claim.
func (h *History) ReadClaim(ctx context.Context, s claims.Store, client int, key capture.Key) (capture.Claim, error) {
	started := time.Since(h.start)
	got, err := s.ReadClaim(ctx, key)
	if err == nil {
		h.record(client, started, historyCall{key: key}, historyAnswer{claim: got})
	}
	return got, err
}

// RaiseEpoch raises one epoch and records the answer.
func (h *History) RaiseEpoch(ctx context.Context, s claims.Store, client int, key capture.Key, from, to capture.Claim) (bool, error) {
	started := time.Since(h.start)
	done, err := s.RaiseEpochs(ctx, []capture.ClaimChange{newChange(key, from, to)})
	answer := historyAnswer{lost: err != nil, raised: err == nil && done[0]}
	h.record(client, started, historyCall{key, true, from, to}, answer)
	return answer.raised, err
}

func (h *History) record(client int, started time.Duration, c historyCall, a historyAnswer) {
	end := int64(time.Since(h.start))
	if a.lost {
		end = math.MaxInt64
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, porcupine.Operation{ClientId: client, Input: c, Call: int64(started), Output: a, Return: end})
}

// Check fails the test if no single store could have given the recorded answers.
func (h *History) Check(t *testing.T) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	result, info := porcupine.CheckOperationsVerbose(storeModel, withoutLosers(h.calls), maxWait)
	if result == porcupine.Ok {
		return
	}
	picture := t.ArtifactDir() + "/history.html"
	if err := porcupine.VisualizePath(storeModel, info, picture); err != nil {
		t.Error(err)
	}
	t.Errorf("no single store could have given these %d answers: %s; see %s (kept with -artifacts)", len(h.calls), result, picture)
}

// withoutLosers leaves out each write without an answer whose epoch another holder is known to have got. A correct store has not made it, and
// each would double the orders to try. This excuses no store: the check has fewer ways to explain an answer.
func withoutLosers(calls []porcupine.Operation) []porcupine.Operation {
	type epochOfKey struct {
		key   capture.Key
		epoch capture.Epoch
	}
	winners := map[epochOfKey]capture.Claim{}
	for _, op := range calls {
		switch c, a := op.Input.(historyCall), op.Output.(historyAnswer); {
		case a.raised:
			winners[epochOfKey{c.key, c.to.Epoch}] = c.to
		case !c.raises:
			winners[epochOfKey{c.key, a.claim.Epoch}] = a.claim
		}
	}
	return slices.DeleteFunc(slices.Clone(calls), func(op porcupine.Operation) bool {
		c := op.Input.(historyCall)
		winner, isKnown := winners[epochOfKey{c.key, c.to.Epoch}]
		return op.Output.(historyAnswer).lost && isKnown && winner.Holder != c.to.Holder
	})
}

// storeModel is a correct store: one claim for each key.
var storeModel = porcupine.Model{
	Partition: func(calls []porcupine.Operation) (parts [][]porcupine.Operation) {
		byKey := map[capture.Key][]porcupine.Operation{}
		for _, c := range calls {
			k := c.Input.(historyCall).key
			byKey[k] = append(byKey[k], c)
		}
		for _, part := range byKey {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() any { return capture.Claim{} },
	Step: func(state, input, output any) (bool, any) {
		now, c, a := state.(capture.Claim), input.(historyCall), output.(historyAnswer)
		fits := now == c.from
		switch {
		case !c.raises:
			return a.claim == now, now
		case fits && (a.raised || a.lost):
			return true, c.to
		}
		return a.lost || fits == a.raised, now
	},
	DescribeOperation: func(input, output any) string {
		c, a := input.(historyCall), output.(historyAnswer)
		switch {
		case !c.raises:
			return fmt.Sprintf("claim: %s", a.claim)
		case a.lost:
			return fmt.Sprintf("raise %s -> %s: no answer", c.from, c.to)
		}
		return fmt.Sprintf("raise %s -> %s: %t", c.from, c.to, a.raised)
	},
	DescribeState: func(state any) string { return state.(capture.Claim).String() },
}

// Nine clients in three processes read and raise two epochs as fast as they can.
func testHistoryIsLinearizable(t *testing.T, b Backend) {
	h := NewHistory()
	handles := []claims.Store{b.Open(t), b.Open(t), b.Open(t)}
	var wg sync.WaitGroup
	for client := range 3 * len(handles) {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(client), 0))
			store, seen := handles[client%len(handles)], map[capture.Key]capture.Claim{}
			for range 40 {
				key := testKey(rng.IntN(2))
				var err error
				if rng.IntN(2) == 0 {
					seen[key], err = h.ReadClaim(t.Context(), store, client, key)
				} else {
					_, err = h.RaiseEpoch(t.Context(), store, client, key, seen[key], newClaim(seen[key].Epoch+1, nodeName(client)))
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	h.Check(t)
}
