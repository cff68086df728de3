package azure

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/test/fakes"
)

const joinPublicIP = "Microsoft.Network/publicIPAddresses/join/action"

// attachedHost is a host whose address is on nic-b with a public address and two pools. It plays the claims store.
type attachedHost struct {
	*host
	public string
	pools  []string
	stored sync.Map // the attachments by address
}

func newAttachedHost(t *testing.T) *attachedHost {
	h := &attachedHost{host: newHost(t)}
	h.PlaceAddress("nic-b", mobile)
	h.public = h.Attach("nic-b", mobile, fakes.ARMPublicIP, "web")
	h.pools = []string{h.Attach("nic-b", mobile, fakes.ARMBackendPool, "web"), h.Attach("nic-b", mobile, fakes.ARMBackendPool, "web2")}
	return h
}

func (h *attachedHost) withStore(c *provider.Change) {
	stored, _ := h.stored.Load(c.Address)
	c.Attachments, _ = stored.([]capture.Attachment)
	c.SaveAttachments = func(_ context.Context, all []capture.Attachment) error {
		h.stored.Store(c.Address, all)
		return nil
	}
}

// assign calls the provider as an attempt does.
func (h *attachedHost) assign(a netip.Addr, options ...func(*provider.Change)) (r provider.Result) {
	for range 5 {
		if r = h.change(capture.Assign, a, append([]func(*provider.Change){mayTake, h.withStore}, options...)...); r.Outcome != provider.OutcomeAgain {
			break
		}
	}
	return r
}

func (h *attachedHost) wantAttached(nic string, missing int, ids ...string) {
	h.Helper()
	h.WantOn(mobile, nic)
	if got := h.AttachedTo(mobile); !slices.Equal(got, slices.Sorted(slices.Values(ids))) {
		h.Errorf("the address has %q, want %q", got, ids)
	}
	stored, _ := h.stored.Load(mobile)
	all, _ := stored.([]capture.Attachment)
	if _, got := capture.SplitAttachments(all); len(got) != missing {
		h.Errorf("the store has %v, want %d missing", all, missing)
	}
}

func (h *attachedHost) all() []string { return append(h.pools, h.public) }

func urgent(c *provider.Change) { c.IsUrgent = true }

//
func TestMoveCarriesAttachments(t *testing.T) {
	h := newAttachedHost(t)
	rule := h.Attach("nic-b", mobile, fakes.ARMNATRule, "ssh")
	h.Want(h.assign(mobile), provider.OutcomeDone)
	h.wantAttached("nic-a", 0, append(h.all(), rule)...)
}

//
func TestBatchCarriesAttachments(t *testing.T) {
	h, other := newAttachedHost(t), mobile.Next()
	h.PlaceAddress("nic-b", other)
	pool := h.Attach("nic-b", other, fakes.ARMGatewayPool, "web")
	var moving sync.WaitGroup
	for _, a := range []netip.Addr{mobile, other} {
		moving.Go(func() { h.assign(a, func(c *provider.Change) { c.Together = 2 }) })
	}
	moving.Wait()
	h.wantPuts(2, 2)
	h.wantAttached("nic-a", 0, h.all()...)
	if got := h.AttachedTo(other); !slices.Equal(got, []string{pool}) {
		t.Errorf("the other address has %q", got)
	}
}

// the last holder was drained by force.
func TestAttachmentsOutlastARelease(t *testing.T) {
	h := newAttachedHost(t)
	h.Want(h.change(capture.Unassign, mobile, onB, h.withStore), provider.OutcomeDone)
	h.Want(h.assign(mobile), provider.OutcomeDone)
	h.wantAttached("nic-a", 0, h.all()...)
}

//
func TestNothingMovesUntilTheAttachmentsAreStored(t *testing.T) {
	h := newAttachedHost(t)
	fails := func(c *provider.Change) {
		c.SaveAttachments = func(context.Context, []capture.Attachment) error { return errors.New("the store is down") }
	}
	h.Want(h.assign(mobile, fails), provider.OutcomeRetry, "the store is down")
	h.Want(h.change(capture.Unassign, mobile, onB, fails), provider.OutcomeRetry, "the store is down")
	h.wantAttached("nic-b", 0, h.all()...)
}

//
func TestAddressStaysIfItCouldNotBeAdded(t *testing.T) {
	for _, option := range []func(*provider.Change){mayTake, urgent} {
		h := newAttachedHost(t)
		h.InjectFault(fakes.Rule{
			Match: func(c fakes.Call) bool { return c.IsChange() && c.NIC == "nic-a" },
			Fault: fakes.Fault{Status: 409, Code: "ScopeLocked", Message: "nic-a is locked"},
		})
		h.Want(h.assign(mobile, option), provider.OutcomePermanent, "stays on nic-b", "locked")
		h.wantAttached("nic-b", 0, h.all()...)
	}
}

//
func TestAddressStaysWhileTheOwnNICFails(t *testing.T) {
	h := newAttachedHost(t)
	for range 2 {
		h.FailNextOperation("InternalServerError", "The host of nic-a is ill.")
	}
	h.Want(h.change(capture.EnableForwarding, netip.Addr{}), provider.OutcomeRetry)
	h.Want(h.assign(mobile), provider.OutcomeRetry, "is ill")
	h.wantAttached("nic-b", 0, h.all()...)
	h.Want(h.assign(mobile), provider.OutcomeDone)
	h.wantAttached("nic-a", 0, h.all()...)
}

// a move writes both NICs.
func TestCheckOfTheRights(t *testing.T) {
	for _, locked := range []string{"nic-a", "nic-b", "nic-c"} {
		h := newAttachedHost(t)
		h.InjectFault(fakes.Rule{
			Match: func(c fakes.Call) bool { return c.IsChange() && c.NIC == locked },
			Fault: fakes.Fault{Status: 409, Code: "ScopeLocked", Message: "it is locked"},
		})
		c := provider.Change{Verb: capture.Assign, NIC: "nic-a", Address: mobile}
		mayTake(&c)
		want := provider.OutcomePermanent
		if locked == "nic-c" {
			want = provider.OutcomeDone
		}
		h.Want(h.CheckRights(t.Context(), c), want)
		h.wantPuts(0, 0)
	}
}

// only a move that clients need leaves an attachment behind, and a repair adds it when it may.
func TestRefusedAttachment(t *testing.T) {
	h := newAttachedHost(t)
	h.InjectFault(fakes.Rule{
		Match: func(c fakes.Call) bool { return c.IsChange() && strings.Contains(c.Body, h.public) },
		Fault: fakes.Fault{Status: 403, Code: "LinkedAuthorizationFailed", Message: "it may not perform action(s) '" + joinPublicIP + "' on '" + h.public + "'"},
	})
	h.Want(h.assign(mobile), provider.OutcomePermanent, "stays on nic-b", joinPublicIP)
	h.wantAttached("nic-b", 0, h.all()...)
	h.Want(h.assign(mobile, urgent), provider.OutcomeDone)
	h.wantAttached("nic-a", 1, h.pools...)
	h.Want(h.assign(mobile), provider.OutcomeDone, "still lacks")
	h.RemoveFaults()
	h.Want(h.assign(mobile), provider.OutcomeDone)
	if got := h.AttachedTo(mobile); len(got) != 3 {
		t.Errorf("after the repair, the address has %q", got)
	}
}

// while no NIC has the address, a person deletes a pool, and gives the public address to another machine.
func TestAttachmentsThatAreGoneKeepNoAddressDown(t *testing.T) {
	h := newAttachedHost(t)
	h.Want(h.change(capture.Unassign, mobile, onB, h.withStore), provider.OutcomeDone)
	h.DeleteAttachment(h.pools[1])
	h.Attach("nic-b", primaryB, fakes.ARMPublicIP, "web")
	h.Want(h.assign(mobile), provider.OutcomeDone)
	h.wantAttached("nic-a", 2, h.pools[0])
	h.Want(h.assign(mobile), provider.OutcomeDone, "still lacks")
	h.wantAttached("nic-a", 2, h.pools[0])

	// The deleted pool does not keep the public address away when that is free again.
	h.EditNIC("nic-b", func(properties map[string]any) {
		primary := properties["ipConfigurations"].([]any)[0].(map[string]any)
		delete(primary["properties"].(map[string]any), fakes.ARMPublicIP)
	})
	h.Want(h.assign(mobile), provider.OutcomeDone, "still lacks")
	h.wantAttached("nic-a", 2, h.pools[0], h.public)
}

// ARM says once that a pool does not exist, although it does.
func TestWrongRefusalLosesNoAttachment(t *testing.T) {
	h := newAttachedHost(t)
	h.InjectFault(fakes.Rule{
		Match: func(c fakes.Call) bool { return fakes.IsRealChange(c) && c.NIC == "nic-a" }, Times: 1,
		Fault: fakes.Fault{Status: 400, Code: "InvalidResourceReference", Message: "Resource " + h.pools[0] + " referenced by resource nic-a was not found."},
	})
	h.Want(h.assign(mobile), provider.OutcomeDone)
	h.wantAttached("nic-a", 1, h.pools[1], h.public)
	h.Want(h.assign(mobile), provider.OutcomeDone)
	h.wantAttached("nic-a", 1, h.all()...)
}

// the address is on the holder, or on no NIC.
func TestCheckDoesNoHarmIfItIsCarriedOut(t *testing.T) {
	for _, isFree := range []bool{false, true} {
		h := newAttachedHost(t)
		c := provider.Change{Verb: capture.Assign, NIC: "nic-a", Address: mobile, Attachments: []capture.Attachment{{Kind: fakes.ARMPublicIP, ID: h.public}}}
		if mayTake(&c); isFree {
			h.PlaceAddress("", mobile)
		}
		on, attached := h.NICsWith(mobile), h.AttachedTo(mobile)
		h.IgnoreETags()
		h.Want(h.CheckRights(t.Context(), c), provider.OutcomePermanent, "carried out")
		calls := len(h.Calls())
		h.Want(h.CheckRights(t.Context(), c), provider.OutcomePermanent, "carried out")
		if h.WantOn(mobile, on...); !slices.Equal(h.AttachedTo(mobile), attached) || len(h.Calls()) > calls {
			t.Errorf("the address has %q, and the second check has sent %d requests", h.AttachedTo(mobile), len(h.Calls())-calls)
		}
	}
}

// ARM accepts the write, and then fails because of one attachment.
func TestAttachmentThatFailsLater(t *testing.T) {
	h := newAttachedHost(t)
	h.Want(h.change(capture.Unassign, mobile, onB, h.withStore), provider.OutcomeDone)
	h.SetWriteTime(3 * time.Second)
	h.FailNextOperation("LoadBalancerFailure", "%s cannot be used.", h.pools[0])
	h.Want(h.assign(mobile, urgent), provider.OutcomeDone)
	h.wantAttached("nic-a", 1, h.pools[1], h.public)
}

// ARM refuses these only in a real write, when the address has left its last NIC.
func TestRefusalAfterTheRemovalKeepsNoAddressDown(t *testing.T) {
	try := func(h *attachedHost, id string, f fakes.Fault, missing int, carried ...string) {
		h.Helper()
		h.InjectFault(fakes.Rule{Fault: f, Match: func(c fakes.Call) bool {
			return fakes.IsRealChange(c) && c.NIC == "nic-a" && strings.Contains(c.Body, id)
		}})
		h.Want(h.assign(mobile, urgent), provider.OutcomeDone)
		h.wantAttached("nic-a", missing, carried...)
		h.Want(h.assign(mobile), provider.OutcomeDone, "still lacks")
		h.RemoveFaults()
		h.Want(h.assign(mobile), provider.OutcomeDone)
		if got := h.AttachedTo(mobile); len(got) != 3 {
			h.Errorf("after the repair, the address has %q", got)
		}
	}
	t.Run("the NIC has another load balancer", func(t *testing.T) {
		h := newAttachedHost(t)
		balancer, _, _ := strings.Cut(h.pools[0], "/backendAddressPools")
		try(h, balancer, fakes.Fault{
			Status: 400, Code: "NetworkInterfaceUsesMultipleLoadBalancersOfSameType",
			Message: "nic-a references more than one load balancer of the same type (internal or public): " + balancer + "-other, " + balancer + ".",
		}, 2, h.public)
	})
	t.Run("the public address has failed", func(t *testing.T) {
		h := newAttachedHost(t)
		try(h, h.public, fakes.Fault{
			Status: 400, Code: "ReferencedResourceNotProvisioned",
			Message: "Cannot proceed with operation because resource " + h.public + " used by resource nic-a is not in Succeeded state.",
		}, 1, h.pools...)
	})
}

//
func TestPolicyAgainstPublicAddressesKeepsNoAddressDown(t *testing.T) {
	h := newAttachedHost(t)
	h.InjectFault(fakes.Rule{
		Fault: fakes.Fault{Status: 403, Code: "RequestDisallowedByPolicy", Message: "Resource 'nic-a' was disallowed by policy."},
		Match: func(c fakes.Call) bool {
			return fakes.IsChange(c) && c.NIC == "nic-a" && strings.Contains(c.Body, h.public)
		},
	})
	h.Want(h.assign(mobile), provider.OutcomePermanent)
	h.WantOn(mobile, "nic-b")
	h.Want(h.assign(mobile, urgent), provider.OutcomeDone)
	h.wantAttached("nic-a", 1, h.pools...)
}
