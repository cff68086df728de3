package rotate

import (
	"slices"
	"sync"
)

// turns lets NodePools begin to rotate or to drain one after the other. Each decides on what it has observed after the one
// before. Otherwise two could begin together, because neither sees the other (N-39).
//
// Those that were refused go first, in their order. Otherwise a NodePool with slow passes would lose to all faster ones, until its attempt fails.
type turns struct {
	mu    sync.Mutex
	busy  bool
	taken int
	line  []waiter
}

// waiter is a NodePool that was refused a turn.
type waiter struct {
	pool    string
	refused bool // in its present pass
}

// count returns how many turns have ended.
func (t *turns) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.taken
}

// take begins a turn. It returns false if another NodePool has one, waits longer, or has ended one since the caller called count.
func (t *turns) take(pool string, since int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.busy && t.taken == since && (len(t.line) == 0 || t.line[0].pool == pool) {
		t.busy = true
		return true
	}
	if i := t.placeOf(pool); i >= 0 {
		t.line[i].refused = true
	} else {
		t.line = append(t.line, waiter{pool, true})
	}
	return false
}

func (t *turns) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy, t.taken = false, t.taken+1
}

// endPass keeps the place of a NodePool only if this pass was refused, too. So one that has failed or has changed its mind holds nobody up.
func (t *turns) endPass(pool string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := t.placeOf(pool); i >= 0 && t.line[i].refused {
		t.line[i].refused = false
	} else if i >= 0 {
		t.line = slices.Delete(t.line, i, i+1)
	}
}

func (t *turns) placeOf(pool string) int {
	return slices.IndexFunc(t.line, func(w waiter) bool { return w.pool == pool })
}
