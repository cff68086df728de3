package azure

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/cloud"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// follow calls the provider until a change has ended. Before each call, it calls prepare.
func (h *host) follow(v capture.Verb, a netip.Addr, prepare ...func(*provider.Change)) (r provider.Result) {
	for range 40 {
		if r = h.change(v, a, prepare...); r.Outcome != provider.OutcomePending && r.Outcome != provider.OutcomeAgain {
			break
		}
	}
	return r
}

func isSuccess(r provider.Result) bool {
	return r.Outcome == provider.OutcomeDone || r.Outcome == provider.OutcomeAlready
}

// a move takes as long as its two writes, and no call fails on the way.
func TestMoveWithSlowWrites(t *testing.T) {
	tier.Declare(t, tier.CI)
	for _, seconds := range []time.Duration{10, 20, 30, 45, 90, 120} {
		for _, restarts := range []bool{false, true} {
			write := seconds * time.Second
			t.Run(fmt.Sprintf("%s, restarts %t", write, restarts), func(t *testing.T) {
				h := newHost(t)
				h.PlaceAddress("nic-b", mobile)
				h.SetWriteTime(write)
				start := h.clock.Now()
				r := h.follow(capture.Assign, mobile, mayTake, func(*provider.Change) {
					if restarts {
						h.armProvider = armProvider{profile: h.profile, clock: h.clock}
					}
				})
				if took := h.clock.Now().Sub(start); !isSuccess(r) || took > 2*(write+cloud.LongestPause) {
					t.Errorf("after %s: %+v", took, r)
				}
				h.WantOn(mobile, "nic-a")
				if _, accepted := h.puts(); len(accepted) != 2 {
					t.Errorf("%d writes, want 2", len(accepted))
				}
			})
		}
	}
}

func TestMoveWaitsForOtherWrites(t *testing.T) {
	tier.Declare(t, tier.CI)
	for _, busy := range []string{"nic-a", "nic-b"} {
		h := newHost(t)
		h.PlaceAddress("nic-b", mobile)
		h.SetWriteTime(2 * time.Minute)
		h.Want(h.change(capture.EnableForwarding, netip.Addr{}, func(c *provider.Change) { c.NIC = busy }), provider.OutcomePending)
		h.Want(h.change(capture.Assign, mobile, mayTake), provider.OutcomePending, busy)
		h.wantPuts(1, 1)
		if r := h.follow(capture.Assign, mobile, mayTake); !isSuccess(r) {
			t.Errorf("while %s is busy: %+v", busy, r)
		}
		h.WantOn(mobile, "nic-a")
	}
}

func TestSlowWritesStayTogether(t *testing.T) {
	h := newHost(t)
	addresses := []netip.Addr{mobile, mobile.Next(), mobile.Next().Next()}
	for _, a := range addresses {
		h.PlaceAddress("nic-b", a)
	}
	h.SetWriteTime(time.Minute)
	var all sync.WaitGroup
	for _, a := range addresses {
		all.Go(func() {
			if r := h.follow(capture.Assign, a, mayTake, func(c *provider.Change) { c.Together = len(addresses) }); !isSuccess(r) {
				t.Errorf("%s: %+v", a, r)
			}
			h.WantOn(a, "nic-a")
		})
	}
	all.Wait()
	if _, accepted := h.puts(); len(accepted) != 2 {
		t.Errorf("%d writes, want 2", len(accepted))
	}
}

func TestSlowWriteFailsWithItsReason(t *testing.T) {
	h := newHost(t)
	h.SetWriteTime(time.Minute)
	h.FailNextOperation("PrivateIPAddressNotInSubnet", "it is outside")
	h.Want(h.follow(capture.Assign, mobile), provider.OutcomePermanent, "it is outside")
}

// the old host must go on answering while ARM removes the address.
func TestNICHasAddressUntilRemovalEnds(t *testing.T) {
	h := newHost(t)
	old := &armProvider{profile: h.profile, clock: h.clock}
	check := func(want ...netip.Addr) {
		t.Helper()
		if r := old.ReadNIC(t.Context(), "nic-b"); r.NIC == nil || !slices.Equal(r.NIC.Addresses, want) {
			t.Errorf("nic-b is %+v, want it with %v", r.NIC, want)
		}
	}
	h.PlaceAddress("nic-b", mobile)
	check(mobile)
	h.SetWriteTime(time.Minute)
	h.change(capture.Assign, mobile, mayTake)
	check(mobile)
	h.clock.Sleep(t.Context(), time.Minute)
	check()
}

// ARM lists the address at once, but its traffic arrives only when the write has ended.
func TestNICLacksAddressUntilAdditionEnds(t *testing.T) {
	h := newHost(t)
	own := &armProvider{profile: h.profile, clock: h.clock}
	shows := func() bool { return slices.Contains(own.ReadNIC(t.Context(), "nic-a").NIC.Addresses, mobile) }
	before := shows()
	h.SetWriteTime(time.Minute)
	h.change(capture.Assign, mobile)
	during := shows()
	h.clock.Sleep(t.Context(), time.Minute)
	if after := shows(); before || during || !after {
		t.Errorf("the NIC has the address before the write: %t, during it: %t, after it: %t", before, during, after)
	}
}
