package vpc

import (
	"fmt"
	"net/http"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// firewall is a service with two pools. The client uses the inner address, and the outer one has a check of its own.
type firewall struct {
	*rig
	inner, outer netip.Addr
	outerFails   sync.Map // by host
}

func newFirewall(r *rig) *firewall {
	f := &firewall{rig: r, inner: r.address, outer: r.address.Next()}
	for _, h := range r.Hosts {
		r.serve(h.listen("127.0.0.1:8405"), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if _, fails := f.outerFails.Load(h); fails {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
	}
	return f
}

// beginWith lets a serve both pools. Each gets further fields.
func (f *firewall) beginWith(inner, outer string) {
	spec := func(a netip.Addr) string {
		return fmt.Sprintf("service: firewall, addresses: [%s], %s", a, checkedService)
	}
	f.configureTwo(spec(f.inner)+inner, "outer", strings.Replace(spec(f.outer), "8404", "8405", 1)+outer)
	f.startAgents(f.Hosts...)
	f.WaitForHolder(f.a)
	f.awaitOn(f.outer, f.a)
	for _, h := range f.Hosts {
		f.says(h, "doctor", "nothing is wrong")
	}
}

// timeApart lets the outer check fail on a. It returns for how long the addresses were on different NICs until a host had both.
func (f *firewall) timeApart(next *Host) (apart time.Duration) {
	f.outerFails.Store(f.a, true)
	for began, last := time.Now(), time.Now(); ; time.Sleep(5 * time.Millisecond) {
		inner, outer, now := f.Cloud.NICsWith(f.inner), f.Cloud.NICsWith(f.outer), time.Now()
		switch {
		case !slices.Equal(inner, outer):
			apart += now.Sub(last)
		case slices.Equal(inner, []string{next.NIC}):
			f.WaitForHolder(next)
			return apart
		}
		if last = now; now.Sub(began) > time.Minute {
			f.t.Fatalf("the inner address is on %v, and the outer one on %v, want both on %s", inner, outer, next.NIC)
		}
	}
}

//
func TestServiceMovesAsOne(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	expectOneStep := func(f *firewall, next *Host) {
		apart := f.timeApart(next)
		if f.t.Logf("the pools were apart for %.2f s", apart.Seconds()); apart > 3*time.Second {
			f.t.Error("want one step")
		}
	}
	t.Run("routes", func(t *testing.T) {
		t.Parallel()
		f := newFirewall(newRigInThreeZones(t, true))
		f.beginWith("routeTables: [rtb-1], "+trio, "routeTables: [rtb-2], "+trio)
		expectOneStep(f, f.b)
	})
	t.Run("the better member takes no half back", func(t *testing.T) {
		t.Parallel()
		const members = "members: [{node: a, placement: {priority: 1}}, {node: b, placement: {priority: 2}}]"
		f := newFirewall(newRig(t, "s3", 2, nil))
		f.beginWith(members, members)
		expectOneStep(f, f.b)
		f.staysOn(f.b, 40*time.Second) // longer than the rest after a move
		f.outerFails.Clear()
		f.WaitForHolder(f.a)
		f.awaitOn(f.outer, f.a)
	})
	t.Run("no member can serve both", func(t *testing.T) {
		t.Parallel()
		f := newFirewall(newRig(t, "s3", 2, nil))
		f.beginWith(pair, pair)
		f.b.StopService()
		f.says(f.a, "doctor", "cannotTakeOver")
		f.outerFails.Store(f.a, true)
		f.awaitOn(f.outer, f.b)
		f.staysOn(f.a, 5*time.Second)
		for _, h := range f.Hosts {
			f.says(h, "doctor", "serviceUnknown .*service firewall is apart")
			f.exports(h, "served", 0)
		}
	})
}

// BenchmarkServiceApart compares for how long two addresses are on different hosts: with a sync group of keepalived, and with a service.
func BenchmarkServiceApart(b *testing.B) {
	if _, err := exec.LookPath("keepalived"); err != nil {
		b.Skip("needs keepalived")
	}
	for round := range *failoverRounds {
		for _, c := range []contender{contenders[bareKeepalived], contenders[firstTasuki], contenders[firstTasuki+1]} {
			f := newFirewall(newRig(b, c.store, 2, nil))
			if c.store == "" {
				f.startSyncGroups()
			} else {
				f.beginWith(pair, pair)
			}
			var apart time.Duration
			began := time.Now()
			gap := f.Watch(func() { apart = f.timeApart(f.b) }).LongestGap
			const watchAdds = 2500 * time.Millisecond
			b.Logf("round %d, %-10s apart for %.3f s; both on b after %.1f s; gap of the inner address %.2f s", round+1, c.name, apart.Seconds(), (time.Since(began) - watchAdds).Seconds(), gap.Seconds())
			f.Close()
			f.Hosts = nil // their logs are gone
		}
	}
	b.ReportMetric(0, "ns/op")
}

// startSyncGroups lets keepalived on a serve both addresses, with its default times.
func (f *firewall) startSyncGroups() {
	const instance = `vrrp_instance %s {
  interface eth0
  virtual_router_id %d
  unicast_peer {
    %s
  }
  virtual_ipaddress {
    %s/32
  }
}
`
	const group = `vrrp_sync_group firewall {
  group {
    inner
    outer
  }
  track_script {
    service
  }
}
`
	for _, h := range f.Hosts {
		peer := f.without(h)[0].primary
		instances := fmt.Sprintf(instance, "inner", 50, peer, f.inner) + fmt.Sprintf(instance, "outer", 51, peer, f.outer)
		f.runKeepalived(h, strings.Replace(askHealth, "8404", "8405", 1), "", group+instances, func(line string) {
			for name, address := range map[string]netip.Addr{"inner": f.inner, "outer": f.outer} {
				if strings.HasPrefix(line, fmt.Sprintf("INSTANCE %q", name)) {
					f.ec2.PlaceAddress(h.NIC, address)
				}
			}
		})
		f.WaitForHolder(f.a)
	}
	time.Sleep(5 * time.Second)
	f.awaitOn(f.outer, f.a)
}
