package claimstest

import (
	"slices"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// renewLease checks that the owner of a lease does not expect it to last longer than it does.
func renewLease(t *testing.T, b Backend, store claims.Store, node string) (end time.Time) {
	t.Helper()
	before := b.Now()
	end, err := store.RenewLease(t.Context(), node, b.TTL)
	must(t, err)
	if after := b.Now(); end.Before(before.Add(b.TTL)) || end.After(after.Add(b.TTL)) {
		t.Errorf("a lease of %s that was renewed between %s and %s is expected to last until %s", b.TTL, before, after, end)
	}
	return end
}

//
func testLeaseLastsForItsTTL(t *testing.T, b Backend) {
	handles := []claims.Store{b.Open(t), b.Open(t)}
	ends := map[string]time.Time{"b": renewLease(t, b, handles[0], "b"), "a": renewLease(t, b, handles[0], "a")}
	expectAlive := func() {
		t.Helper()
		for _, h := range handles {
			got := readState(t, h).Alive
			if len(got) > len(ends) {
				t.Errorf("alive: %v", got)
			}
			for node, end := range ends {
				if !slices.Contains(got, node) && b.Now().Before(end) { // later it proves nothing: the machine has paused
					t.Errorf("%s is dead before its lease ends; alive: %v", node, got)
				}
			}
		}
	}
	expectAlive()
	b.Sleep(b.TTL / 2)
	ends["a"] = renewLease(t, b, handles[0], "a")
	b.Sleep(b.TTL / 4)
	expectAlive()
	b.Sleep(b.TTL / 2)
	for _, h := range handles {
		waitUntil(t, "b is dead", func() bool { return !slices.Contains(readState(t, h).Alive, "b") })
	}
	b.Sleep(b.TTL)
	for _, h := range handles {
		waitUntil(t, "a is dead", func() bool { return len(readState(t, h).Alive) == 0 })
	}
	ends = map[string]time.Time{"b": renewLease(t, b, handles[1], "b")} // a dead node returns
	expectAlive()
}

func testRenewedLeaseIsNoChange(t *testing.T, b Backend) {
	writer, reader := b.Open(t), b.Open(t)
	end := renewLease(t, b, writer, "a")
	waiting := startWaiting(t, reader, readState(t, reader))
	for range 6 {
		b.Sleep(b.TTL / 3)
		previousEnd := end
		if end = renewLease(t, b, writer, "a"); !b.Now().Before(previousEnd) {
			t.Skip("the machine paused for longer than a lease")
		}
		expectState(t, reader, claims.State{Alive: []string{"a"}})
	}
	select {
	case err := <-waiting:
		t.Errorf("WaitForChange returns %v for renewed leases", err)
	default:
	}
}

func testWaitForLeases(t *testing.T, b Backend) {
	writer, reader := b.Open(t), b.Open(t)
	waiting := startWaiting(t, reader, readState(t, reader))
	renewLease(t, b, writer, "a")
	if err := <-waiting; err != nil {
		t.Fatalf("a new lease: %v", err)
	}
	seen := readState(t, reader)
	if !slices.Equal(seen.Alive, []string{"a"}) {
		t.Fatalf("alive: %v", seen.Alive)
	}
	waiting = startWaiting(t, reader, seen)
	b.Sleep(b.TTL + b.TTL/4)
	if err := <-waiting; err != nil {
		t.Fatalf("an ended lease: %v", err)
	}
	if got := readState(t, reader).Alive; len(got) > 0 {
		t.Errorf("alive: %v", got)
	}
}

func testRefuseLeaseWithoutTTL(t *testing.T, b Backend) {
	store := b.Open(t)
	if _, err := store.RenewLease(t.Context(), "a", 0); err == nil {
		t.Error("a lease without a TTL is not refused")
	}
	expectState(t, store, claims.State{})
}
