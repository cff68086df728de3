package rotate

import "testing"

// pass plays a whole pass of a NodePool that wants a turn. The function runs while the pass reads.
func (t *turns) pass(pool string, meanwhile func()) (had bool) {
	defer t.endPass(pool)
	since := t.count()
	meanwhile()
	if had = t.take(pool, since); had {
		t.end()
	}
	return had
}

// During each pass of a slow NodePool, a fast one completes a pass (N-39).
func TestSlowPoolGetsItsTurn(t *testing.T) {
	var all turns
	fastOnes := 0
	fast := func() {
		if all.pass("fast", func() {}) {
			fastOnes++
		}
	}
	if all.pass("slow", fast) {
		t.Fatal("it has a turn, although it has not seen what the fast one did")
	}
	if !all.pass("slow", fast) {
		t.Fatal("it loses its turn again")
	}
	if fast(); fastOnes != 2 {
		t.Errorf("the fast one had %d turns, want one before the slow one and one after it", fastOnes)
	}
}

func TestPoolThatWantsNoTurnLeavesTheLine(t *testing.T) {
	var all turns
	all.pass("frozen", func() { all.pass("other", func() {}) })
	all.endPass("frozen")
	if !all.pass("other", func() {}) {
		t.Error("a NodePool that no longer asks holds up another one")
	}
}
