package claimstest

import (
	"fmt"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

func TestHistoryCheck(t *testing.T) {
	k, none, one, two := testKey(1), capture.Claim{}, newClaim(1, "a"), newClaim(1, "b")
	op := func(from, to int64, c historyCall, a historyAnswer) porcupine.Operation {
		c.key = k
		return porcupine.Operation{Input: c, Call: from, Output: a, Return: to}
	}
	raise := func(to capture.Claim) historyCall { return historyCall{raises: true, from: none, to: to} }
	for what, c := range map[string]struct {
		calls []porcupine.Operation
		ok    bool
	}{
		"a read after a write":         {[]porcupine.Operation{op(1, 2, raise(one), historyAnswer{raised: true}), op(3, 4, historyCall{}, historyAnswer{claim: one})}, true},
		"a stale read after a write":   {[]porcupine.Operation{op(1, 2, raise(one), historyAnswer{raised: true}), op(3, 4, historyCall{}, historyAnswer{claim: none})}, false},
		"a stale read during a write":  {[]porcupine.Operation{op(1, 4, raise(one), historyAnswer{raised: true}), op(2, 3, historyCall{}, historyAnswer{claim: none})}, true},
		"two winners":                  {[]porcupine.Operation{op(1, 4, raise(one), historyAnswer{raised: true}), op(2, 3, raise(two), historyAnswer{raised: true})}, false},
		"no winner":                    {[]porcupine.Operation{op(1, 4, raise(one), historyAnswer{}), op(2, 3, raise(two), historyAnswer{})}, false},
		"a lost answer, written":       {[]porcupine.Operation{op(1, 99, raise(one), historyAnswer{lost: true}), op(3, 4, historyCall{}, historyAnswer{claim: one})}, true},
		"a lost answer, never written": {[]porcupine.Operation{op(1, 99, raise(one), historyAnswer{lost: true}), op(3, 4, historyCall{}, historyAnswer{claim: none})}, true},
		"a lost answer, written beside a winner": {[]porcupine.Operation{
			op(1, 99, raise(one), historyAnswer{lost: true}), op(3, 4, historyCall{}, historyAnswer{claim: one}), op(5, 6, raise(two), historyAnswer{raised: true}),
		}, false},
		"a lost answer, written and undone": {[]porcupine.Operation{
			op(1, 99, raise(one), historyAnswer{lost: true}), op(3, 4, historyCall{}, historyAnswer{claim: one}), op(5, 6, historyCall{}, historyAnswer{claim: none}),
		}, false},
	} {
		if got := porcupine.CheckOperations(storeModel, withoutLosers(c.calls)); got != c.ok {
			t.Errorf("%s: %t", what, got)
		}
	}
}

// A busy machine loses many answers. The check must not try them in all orders.
func TestHistoryWithManyLostAnswers(t *testing.T) {
	h := NewHistory()
	for client := range 60 {
		to := capture.Claim{Epoch: 1, Holder: capture.Holder(fmt.Sprint(client))}
		h.record(client, 0, historyCall{key: testKey(1), raises: true, to: to}, historyAnswer{lost: true})
	}
	h.record(60, 1, historyCall{key: testKey(1), raises: true, to: newClaim(1, "a")}, historyAnswer{raised: true})
	h.Check(t)
}
