package azure

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/arm"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/cloud"
)

// operations remembers what ARM was last seen to do with each NIC. A write can take minutes, so several calls follow it.
// A move does not depend on this memory: after a restart, the state of the NICs tells what is left to do.
type operations struct {
	mu   sync.Mutex
	nics map[string]progress // by the lower case of the ID
}

// progress is what is remembered of one NIC.
type progress struct {
	busyAt      time.Time  // when ARM was last seen to work on it
	url         string     // where ARM says how the last write of this host ended
	provisioned []ipConfig // when an operation had last succeeded
}

// update changes the memory of a NIC, and returns it.
func (o *operations) update(id string, change func(*progress)) progress {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.nics == nil {
		o.nics = map[string]progress{}
	}
	key := strings.ToLower(id)
	p := o.nics[key]
	change(&p)
	o.nics[key] = p
	return p
}

func (o *operations) progressOf(id string) progress { return o.update(id, func(*progress) {}) }

func (o *operations) noteRead(id *arm.ResourceID, n *nic, now time.Time) {
	o.update(id.String(), func(p *progress) {
		switch {
		case n.isBusy():
			p.busyAt = now
		case n.state == stateSucceeded:
			p.provisioned = n.configs
		}
	})
}

// isBusy reports whether ARM is working on the NIC. It accepts no other write then.
func (n *nic) isBusy() bool { return n.state == "Updating" || n.state == "Deleting" }

// followsOperation reports whether a NIC that the change needs was busy a moment ago.
func (s *session) followsOperation() bool {
	wasBusy := func(id string) bool {
		return s.Clock.Now().Sub(s.operations.progressOf(id).busyAt) < 2*cloud.LongestPause
	}
	return wasBusy(s.here.String()) || slices.ContainsFunc(s.TakeFrom, wasBusy)
}

// awaitIdle waits for a busy NIC, as long as the session may. The next call has to read again where the address is.
func (s *session) awaitIdle(ctx context.Context, id *arm.ResourceID) provider.Result {
	pending := provider.Resultf(provider.OutcomePending, "", "the change waits for an operation of ARM that is in progress on %s", s.nicName(id))
	r := s.PollForOutcome(ctx, func() provider.Result {
		switch n, err := s.readNIC(ctx, id); {
		case err == nil && n.state == stateFailed:
			return provider.Resultf(provider.OutcomeRetry, "", "ARM failed to provision %s: its activity log says why", s.nicName(id))
		case err == nil && !n.isBusy(), hasStatus(err, http.StatusNotFound):
			return pending
		}
		return provider.Result{}
	})
	return cmp.Or(r, pending)
}

// awaitRemoval waits for a former holder if ARM has refused an address as in use. While ARM removes an address, no NIC may show it,
// and no other NIC can get it. The result has no outcome if no operation explains the refusal.
func (s *session) awaitRemoval(ctx context.Context, refusal error) provider.Result {
	if !isInUse(refusal) {
		return provider.Result{}
	}
	for _, name := range s.TakeFrom {
		id, err := arm.ParseResourceID(name)
		if err != nil {
			continue
		}
		if n, err := s.readNIC(ctx, id); err == nil && n.isBusy() {
			return s.awaitIdle(ctx, id)
		}
	}
	return provider.Result{}
}

// configsWithTraffic returns the IP configurations of the session's NIC, with those that ARM is still removing, and without those that
// it has not finished adding.
func (s *session) configsWithTraffic(here *nic) []ipConfig {
	provisioned := nic{configs: s.operations.progressOf(s.here.String()).provisioned}
	configs := slices.DeleteFunc(slices.Clone(here.configs), func(c ipConfig) bool {
		return here.state != stateSucceeded && len(provisioned.configs) > 0 && !c.primary && !provisioned.has(c.address)
	})
	for _, c := range provisioned.configs {
		if here.isBusy() && !here.has(c.address) {
			configs = append(configs, c)
		}
	}
	return configs
}
