// Package claimstest is the conformance suite of claims stores. A store that passes [Run] can be used by the agent.
package claimstest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// Backend is an empty store for one test.
type Backend struct {
	// Open opens the store once more, as another process would. It closes it at the end of the test.
	Open func(t *testing.T) claims.Store
	// Now and Sleep are the clock that decides when leases end. A test clock makes the suite faster.
	Now   func() time.Time
	Sleep func(time.Duration)
	// TTL is longer than any pause of a busy machine.
	TTL time.Duration
}

// Run tests a kind of store. It calls newBackend for each test.
func Run(t *testing.T, newBackend func(t *testing.T) Backend) {
	for name, test := range map[string]func(*testing.T, Backend){
		"EmptyStore":                    testEmptyStore,
		"RaiseOnlyExpectedClaims":       testRaiseOnlyExpectedClaims,
		"RaiseEachClaimOnItsOwn":        testRaiseEachClaimOnItsOwn,
		"RefuseLowerEpochs":             testRefuseLowerEpochs,
		"RaiseThousandEpochs":           testRaiseThousandEpochs,
		"OneWinnerOfConcurrentChanges":  testOneWinnerOfConcurrentChanges,
		"ReadAcknowledgedClaims":        testReadAcknowledgedClaims,
		"SimilarKeysAreDifferent":       testSimilarKeysAreDifferent,
		"WaitForEachKindOfChange":       testWaitForEachKindOfChange,
		"WaitReturnsForEarlierChanges":  testWaitReturnsForEarlierChanges,
		"DrainIsIdempotent":             testDrainIsIdempotent,
		"HomesHaveTheirOwnEpochs":       testHomesHaveTheirOwnEpochs,
		"MembersStayWithoutLease":       testMembersStayWithoutLease,
		"LeaseLastsForItsTTL":           testLeaseLastsForItsTTL,
		"RenewedLeaseIsNoChange":        testRenewedLeaseIsNoChange,
		"WaitForLeases":                 testWaitForLeases,
		"RefuseLeaseWithoutTTL":         testRefuseLeaseWithoutTTL,
		"HistoryIsLinearizable":         testHistoryIsLinearizable,
		"EndedContextChangesNothing":    testEndedContextChangesNothing,
		"WaitEndsWithItsContext":        testWaitEndsWithItsContext,
		"StateOfOneStoreIsSeenByOthers": testStateIsShared,
	} {
		t.Run(name, func(t *testing.T) { test(t, newBackend(t)) })
	}
}

const testDomain = "provider:cloud-a:placement:g"

func testKey(i int) capture.Key {
	return capture.Key{Pool: "blue", Address: netip.AddrFrom4([4]byte{10, 0, byte(i / 256), byte(i % 256)}), Domain: testDomain}
}

var testHome = capture.Home{Pool: "blue", Addr: testKey(1).Address}

func newClaim(epoch capture.Epoch, holder capture.Holder) capture.Claim {
	return capture.Claim{Epoch: epoch, Holder: holder}
}

func newChange(key capture.Key, from, to capture.Claim) capture.ClaimChange {
	return capture.ClaimChange{Key: key, From: from, To: to, Why: capture.CauseHolder}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectRaised(t *testing.T, s claims.Store, want []bool, changes ...capture.ClaimChange) {
	t.Helper()
	got, err := s.RaiseEpochs(t.Context(), changes)
	must(t, err)
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Fatalf("replaced claims (-want +got):\n%s", diff)
	}
}

func expectClaim(t *testing.T, s claims.Store, key capture.Key, want capture.Claim) {
	t.Helper()
	if got, err := s.ReadClaim(t.Context(), key); err != nil || got != want {
		t.Errorf("the claim of %s is %s, %v; want %s", key, got, err, want)
	}
}

func readState(t *testing.T, s claims.Store) claims.State {
	t.Helper()
	state, err := s.ReadState(t.Context())
	must(t, err)
	return state
}

// expectState compares everything but the revision.
func expectState(t *testing.T, s claims.Store, want claims.State) {
	t.Helper()
	got := readState(t, s)
	got.Revision = ""
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.EquateComparable(netip.Addr{})); diff != "" {
		t.Errorf("state (-want +got):\n%s", diff)
	}
}

// maxWait is how long a test waits for something that must happen.
const maxWait = time.Minute

func waitUntil(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(maxWait); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("after %s still not: %s", maxWait, what)
		}
	}
}

// startWaiting calls WaitForChange and sends its result.
func startWaiting(t *testing.T, s claims.Store, seen claims.State) <-chan error {
	t.Helper()
	result := make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), maxWait)
	t.Cleanup(cancel)
	go func() { result <- s.WaitForChange(ctx, seen) }()
	return result
}

func testEmptyStore(t *testing.T, b Backend) {
	store := b.Open(t)
	expectClaim(t, store, testKey(1), capture.Claim{})
	expectState(t, store, claims.State{})
}

//
func testRaiseOnlyExpectedClaims(t *testing.T, b Backend) {
	store, key := b.Open(t), testKey(1)
	for _, step := range []struct {
		from, to capture.Claim
		want     bool
	}{
		{capture.Claim{}, newClaim(1, "a"), true},
		{capture.Claim{}, newClaim(1, "b"), false}, // another member was first
		{newClaim(1, "a"), newClaim(2, "b"), true},
		{newClaim(1, "a"), newClaim(2, "c"), false}, // an old epoch
		{newClaim(2, "a"), newClaim(3, "c"), false}, // another holder
		{newClaim(2, "b"), newClaim(3, capture.None), true},
		{newClaim(3, capture.None), newClaim(4, "a"), true},
		{newClaim(4, "a"), newClaim(9, "a"), true}, // a gap, as after a restored backup
	} {
		expectRaised(t, store, []bool{step.want}, newChange(key, step.from, step.to))
	}
	expectClaim(t, store, key, newClaim(9, "a"))
	expectRaised(t, store, []bool{false}, newChange(testKey(2), newClaim(1, "a"), newClaim(2, "b")))
	expectClaim(t, store, testKey(2), capture.Claim{})
}

func testRaiseEachClaimOnItsOwn(t *testing.T, b Backend) {
	store := b.Open(t)
	expectRaised(t, store, []bool{true}, newChange(testKey(2), capture.Claim{}, newClaim(1, "z")))
	expectRaised(t, store, []bool{true, false, true},
		newChange(testKey(1), capture.Claim{}, newClaim(1, "a")),
		newChange(testKey(2), capture.Claim{}, newClaim(1, "a")),
		newChange(testKey(3), capture.Claim{}, newClaim(5, "a")))
	expectClaim(t, store, testKey(1), newClaim(1, "a"))
	expectClaim(t, store, testKey(2), newClaim(1, "z"))
	expectClaim(t, store, testKey(3), newClaim(5, "a"))
	expectRaised(t, store, nil)
}

//
func testRefuseLowerEpochs(t *testing.T, b Backend) {
	store := b.Open(t)
	current := newClaim(math.MaxInt64, "a")
	expectRaised(t, store, []bool{true, true}, newChange(testKey(1), capture.Claim{}, newClaim(7, "a")), newChange(testKey(2), capture.Claim{}, current))
	for _, change := range []capture.ClaimChange{
		newChange(testKey(1), newClaim(7, "a"), newClaim(7, "b")),
		newChange(testKey(1), newClaim(7, "a"), newClaim(6, "b")),
		newChange(testKey(1), newClaim(7, "a"), newClaim(0, capture.None)),
		newChange(testKey(2), current, newClaim(math.MaxInt64+1, "b")),
	} {
		if _, err := store.RaiseEpochs(t.Context(), []capture.ClaimChange{newChange(testKey(3), capture.Claim{}, newClaim(1, "a")), change}); err == nil {
			t.Errorf("%s goes from %s to %s", change.Key, change.From, change.To)
		}
	}
	expectState(t, store, claims.State{Claims: map[capture.Key]capture.Claim{testKey(1): newClaim(7, "a"), testKey(2): current}})
}

func testRaiseThousandEpochs(t *testing.T, b Backend) {
	store := b.Open(t)
	want := claims.State{Claims: map[capture.Key]capture.Claim{}}
	var changes []capture.ClaimChange
	for i := range 1000 {
		want.Claims[testKey(i)] = newClaim(1, nodeName(i%3))
		changes = append(changes, newChange(testKey(i), capture.Claim{}, newClaim(1, nodeName(i%3))))
	}
	expectRaised(t, store, slices.Repeat([]bool{true}, len(changes)), changes...)
	expectState(t, b.Open(t), want)
}

// Four processes with eight goroutines each claim the same address at the same epoch.
func testOneWinnerOfConcurrentChanges(t *testing.T, b Backend) {
	handles := []claims.Store{b.Open(t), b.Open(t), b.Open(t), b.Open(t)}
	from := capture.Claim{}
	for round := range 5 {
		winners := make(chan capture.Claim, 8*len(handles))
		var wg sync.WaitGroup
		for i := range cap(winners) {
			wg.Go(func() {
				to := newClaim(from.Epoch+1, nodeName(100*round+i))
				done, err := handles[i%len(handles)].RaiseEpochs(t.Context(), []capture.ClaimChange{newChange(testKey(1), from, to)})
				if err != nil {
					t.Error(err)
				} else if done[0] {
					winners <- to
				}
			})
		}
		wg.Wait()
		if len(winners) != 1 {
			t.Fatalf("%d of %d changes from %s succeeded, want 1", len(winners), cap(winners), from)
		}
		from = <-winners
		for _, h := range handles {
			expectClaim(t, h, testKey(1), from)
		}
	}
}

func testReadAcknowledgedClaims(t *testing.T, b Backend) {
	writer, reader, key := b.Open(t), b.Open(t), testKey(1)
	for from := (capture.Claim{}); from.Epoch < 50; {
		to := newClaim(from.Epoch+1, nodeName(int(from.Epoch)))
		expectRaised(t, writer, []bool{true}, newChange(key, from, to))
		expectClaim(t, reader, key, to)
		if got := readState(t, reader).Claims[key]; got != to {
			t.Errorf("the state has %s after %s was acknowledged", got, to)
		}
		writer, reader, from = reader, writer, to
	}
}

func testSimilarKeysAreDifferent(t *testing.T, b Backend) {
	store := b.Open(t)
	v4 := testKey(1)
	want := claims.State{Claims: map[capture.Key]capture.Claim{}}
	for i, key := range []capture.Key{
		v4,
		{Pool: "blue", Address: netip.AddrFrom16(v4.Address.As16()), Domain: testDomain},
		{Pool: "blue", Address: netip.MustParseAddr("2001:db8::1"), Domain: testDomain},
		{Pool: "blue/", Address: v4.Address, Domain: testDomain},
		{Pool: "blue", Address: v4.Address, Domain: testDomain + "/x"},
		{Pool: "青 %'\"", Address: v4.Address, Domain: testDomain},
		{Domain: "provider:cloud-a:nic:eni-1"}, // the forwarding of a NIC
		{Domain: "provider:cloud-a:nic:/subscriptions/0/networkInterfaces/n1"},
	} {
		want.Claims[key] = newClaim(capture.Epoch(i+1), nodeName(i))
		expectRaised(t, store, []bool{true}, newChange(key, capture.Claim{}, want.Claims[key]))
	}
	for key, claim := range want.Claims {
		expectClaim(t, store, key, claim)
	}
	expectState(t, store, want)
}

func testStateIsShared(t *testing.T, b Backend) {
	writer, reader := b.Open(t), b.Open(t)
	expectRaised(t, writer, []bool{true}, newChange(testKey(1), capture.Claim{}, newClaim(1, "a")))
	home, err := writer.SetHome(t.Context(), testHome, capture.Location{Node: "n", Site: "tokyo"})
	must(t, err)
	must(t, writer.SetDrained(t.Context(), "b", true))
	want := claims.State{
		Claims: map[capture.Key]capture.Claim{testKey(1): newClaim(1, "a")}, Homes: map[capture.Home]claims.HomeRecord{testHome: home}, Drained: []string{"b"},
	}
	expectState(t, reader, want)
	seen := readState(t, reader)
	expectRaised(t, writer, []bool{false}, newChange(testKey(1), newClaim(2, "a"), newClaim(3, "c")))
	expectState(t, reader, want)
	expectRaised(t, writer, []bool{true}, newChange(testKey(1), newClaim(1, "a"), newClaim(2, "b")))
	if got := seen.Claims[testKey(1)]; got != newClaim(1, "a") {
		t.Errorf("a state that was read earlier changes to %s", got)
	}
}

func testWaitForEachKindOfChange(t *testing.T, b Backend) {
	reader, writer := b.Open(t), b.Open(t)
	for what, write := range map[string]func() error{
		"a raised epoch": func() error {
			_, err := writer.RaiseEpochs(t.Context(), []capture.ClaimChange{newChange(testKey(1), capture.Claim{}, newClaim(1, "a"))})
			return err
		},
		"a drain":  func() error { return writer.SetDrained(t.Context(), "a", true) },
		"a member": func() error { return writer.SetMember(t.Context(), testMember, claims.Member{NIC: "eni-a"}) },
		"a home": func() error {
			_, err := writer.SetHome(t.Context(), testHome, capture.Location{Site: "tokyo"})
			return err
		},
	} {
		own, other := startWaiting(t, writer, readState(t, writer)), startWaiting(t, reader, readState(t, reader))
		select {
		case err := <-own:
			t.Fatalf("WaitForChange returns %v before %s", err, what)
		case err := <-other:
			t.Fatalf("WaitForChange returns %v before %s", err, what)
		case <-time.After(10 * time.Millisecond):
		}
		must(t, write())
		if err := errors.Join(<-own, <-other); err != nil {
			t.Errorf("after %s: %v", what, err)
		}
	}
}

func testWaitReturnsForEarlierChanges(t *testing.T, b Backend) {
	store := b.Open(t)
	before := readState(t, store)
	expectRaised(t, store, []bool{true}, newChange(testKey(1), capture.Claim{}, newClaim(1, "a")))
	for _, seen := range []claims.State{before, {}} {
		if err := <-startWaiting(t, store, seen); err != nil {
			t.Error(err)
		}
	}
}

func testWaitEndsWithItsContext(t *testing.T, b Backend) {
	store := b.Open(t)
	seen := readState(t, store)
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error)
	go func() { result <- store.WaitForChange(ctx, seen) }()
	cancel()
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
}

func testDrainIsIdempotent(t *testing.T, b Backend) {
	writer, reader := b.Open(t), b.Open(t)
	for _, step := range []struct {
		node    string
		drained bool
		want    []string
	}{
		{"b", true, []string{"b"}}, {"a", true, []string{"a", "b"}}, {"a", true, []string{"a", "b"}}, {"a", false, []string{"b"}}, {"a", false, []string{"b"}},
	} {
		must(t, writer.SetDrained(t.Context(), step.node, step.drained))
		expectState(t, reader, claims.State{Drained: step.want})
	}
}

func testHomesHaveTheirOwnEpochs(t *testing.T, b Backend) {
	writer, reader := b.Open(t), b.Open(t)
	expectRaised(t, writer, []bool{true}, newChange(testKey(1), capture.Claim{}, newClaim(9, "a")))
	tokyo, osaka := capture.Location{Node: "n1", Site: "tokyo"}, capture.Location{Node: "n1", Site: "osaka"}
	for _, want := range []claims.HomeRecord{
		{Location: tokyo, Epoch: 1}, {Location: tokyo, Epoch: 1}, {Location: osaka, Epoch: 2}, {Location: tokyo, Epoch: 3},
		{Location: capture.Location{Node: "n2", Site: "tokyo"}, Epoch: 4}, {Epoch: 5}, {Location: tokyo, Epoch: 6},
	} {
		if got, err := writer.SetHome(t.Context(), testHome, want.Location); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		expectState(t, reader, claims.State{
			Claims: map[capture.Key]capture.Claim{testKey(1): newClaim(9, "a")}, Homes: map[capture.Home]claims.HomeRecord{testHome: want},
		})
	}
}

var testMember = capture.PoolMember{Pool: "blue/1", Node: "a"}

func testMembersStayWithoutLease(t *testing.T, b Backend) {
	writer, reader := b.Open(t), b.Open(t)
	other := capture.PoolMember{Pool: testMember.Pool, Node: "b"}
	must(t, writer.SetMember(t.Context(), other, claims.Member{Unhealthy: true}))
	for _, record := range []claims.Member{{NIC: "eni-a"}, {NIC: "eni-a", Unhealthy: true, Config: "1"}, {NIC: "eni-a", Leaving: true}, {}, {}, {NIC: "eni-b"}} {
		must(t, writer.SetMember(t.Context(), testMember, record))
		want := map[capture.PoolMember]claims.Member{testMember: record, other: {Unhealthy: true}}
		if record == (claims.Member{}) {
			delete(want, testMember)
		}
		expectState(t, reader, claims.State{Members: want})
	}
}

func testEndedContextChangesNothing(t *testing.T, b Backend) {
	store := b.Open(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	change := newChange(testKey(1), capture.Claim{}, newClaim(1, "a"))
	for name, call := range map[string]func() error{
		"ReadState":   func() error { _, err := store.ReadState(ctx); return err },
		"ReadClaim":   func() error { _, err := store.ReadClaim(ctx, change.Key); return err },
		"RaiseEpochs": func() error { _, err := store.RaiseEpochs(ctx, []capture.ClaimChange{change}); return err },
		"SetDrained":  func() error { return store.SetDrained(ctx, "a", true) },
		"SetMember":   func() error { return store.SetMember(ctx, testMember, claims.Member{NIC: "eni-a"}) },
		"SetHome":     func() error { _, err := store.SetHome(ctx, testHome, capture.Location{Site: "tokyo"}); return err },
		"RenewLease":  func() error { _, err := store.RenewLease(ctx, "a", b.TTL); return err },
	} {
		if err := call(); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: error %v", name, err)
		}
	}
	expectState(t, b.Open(t), claims.State{})
	expectRaised(t, store, []bool{true}, change) // nothing is left locked
}

func nodeName(i int) capture.Holder { return capture.Holder(fmt.Sprintf("node-%d", i)) }
