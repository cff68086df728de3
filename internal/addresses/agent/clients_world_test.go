package agent

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/etcd"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// clientWorld is a sim with a client, and with the default times. Only its faults go wrong, so that time limits can be laws.
type clientWorld struct {
	*sim
	hosts  []*clientHost
	agenda []appointment                // sorted
	writes map[netip.Addr]time.Duration // when the provider ends the write that it has accepted

	writeTime time.Duration
	moveTime  time.Duration // that the provider declares
	twoWrites bool          // a move removes the address first
	toSite    bool
	passive   bool // the service runs only on a host that has the address
	firewall  bool // no probe gets through
	overload  bool // the check fails on the host that has the address, although it serves

	hasPrivateAddresses bool // the first address needs an entry of privateAddresses, and each host has a subnet of its own

	checksTakeovers bool                                // the standbys run the takeover check
	secondPool      string                              // the name of a pool with the other addresses; "" if there is none
	inFirstPool     int                                 // so many addresses are not in the second pool
	secondPriority  map[string]int                      // replaces the priorities in the second pool
	service         string                              // of both pools
	routes          *routeWorld                         // nil if the pool has no routeTables
	room            int                                 // for so many addresses on a NIC; 0 is no limit
	attached        map[netip.Addr][]capture.Attachment // on a provider that forgets them: to each address that is on a NIC

	check                       capture.HealthCheck
	whenStopped, whenOverloaded symptom       // for a polledCheck
	loadDrains                  time.Duration // how long a polledCheck still fails after the overload has left its host
	loadArrives                 time.Duration // how long it still passes after the address has come

	judge
	alertJudge
}

type appointment struct {
	at time.Duration
	do func()
}

// clientHost is a machine. Its counters say how many faults of each kind it has.
type clientHost struct {
	*simNode
	world  *clientWorld
	kernel *fakeTraffic
	addr   netip.Addr

	off, frozen, noAgent, noService, noTunnel, noStore, noAPI, denied, failing, throttled, alone, observes int

	noReplica int // a polledCheck finds a closed port, whatever whenStopped says
	isPrimary int // in a pool for readers: so many of noService are by design, and a polledCheck gets an error

	noFirstService     int // only the service of the first pool is down
	noSecondService    int // only the service of the second pool is down
	refusesAttachments attachmentRefusal

	refusals map[netip.Addr]provider.Outcome // how its assignments of some addresses end
	listed   []netip.Addr                    // the addresses in its files, while it has not got the current ones
	layout   layout                          // the pools in its files; nil if the world decides that

	isChecked, isHealthy bool            // what its health check says
	isSilent             bool            // what probes say of it
	brokenSince          time.Duration   // 0 while it could serve
	loadedUntil          time.Duration   // see loadDrains
	idleUntil            time.Duration   // see loadArrives
	probed               map[string]bool // the hosts that have answered its probes
}

func (w *clientWorld) after(d time.Duration, do func()) {
	i := len(w.agenda)
	for i > 0 && w.agenda[i-1].at > w.clock+d {
		i--
	}
	w.agenda = slices.Insert(w.agenda, i, appointment{w.clock + d, do})
}

// runUntil lets time pass from timer to timer.
func (w *clientWorld) runUntil(done func() bool) {
	for rounds := 0; w.broken == ""; {
		for len(w.agenda) > 0 && w.agenda[0].at <= w.clock {
			do := w.agenda[0].do
			w.agenda = w.agenda[1:]
			do()
		}
		made, first := 0, w.rng.IntN(len(w.nodes))
		for i := range w.nodes {
			made += w.goOn(w.nodes[(first+i)%len(w.nodes)], 1<<w.rng.IntN(7))
		}
		if rounds++; rounds > 1000 {
			w.breaks("I10: they keep each other busy at one instant")
		}
		if made > 0 {
			continue
		}
		w.checkAlerts()
		if w.checkClients(); done() {
			return
		}
		rounds = 0
		if w.tick(); len(w.agenda) > 0 {
			w.clock = min(w.clock, w.agenda[0].at)
		}
	}
}

// files returns the configuration as a host reads it: it knows only its own NIC.
func (h *clientHost) files() *config.Config {
	w := h.world
	p := capture.Pool{Name: "p", Mode: capture.Automatic, Deliver: capture.DeliverToHost, Hold: simHold, LeaseTTL: config.DefaultLeaseTTL, Health: new(w.check)}
	home := capture.Location{}
	if w.toSite {
		p.Deliver, p.Sites, home.Site = capture.DeliverToSite, []capture.Site{{Name: "home", Device: "tun0"}}, "home"
	}
	if w.passive {
		p.Health.TCP = simAddr(1).String() + ":80"
	}
	if h.observes > 0 {
		p.Mode = capture.Observe
	}
	addresses := w.config.addresses
	if h.listed != nil {
		addresses = h.listed
	}
	for _, a := range addresses {
		p.Addresses = append(p.Addresses, capture.Address{Addr: a, Owner: home})
	}
	for _, o := range w.hosts {
		if w.hasPrivateAddresses {
			p.Addresses[0].PrivateAddresses = append(p.Addresses[0].PrivateAddresses, netip.PrefixFrom(o.privateAddress(), 29))
		}
		m := capture.Member{
			Node: o.name, Site: "cloud", Role: capture.RoleCloud, Placement: capture.Placement{Group: "g", Priority: w.config.priority[o.name]},
			Capture: capture.Capture{Method: capture.SecondaryIP, ProviderRef: simRef},
		}
		if o == h {
			m.Capture.NIC = h.nic
		}
		p.Members = append(p.Members, m)
	}
	if w.routes != nil {
		p.RouteTables = w.routes.named
	}
	p.Service = w.service
	pools := []capture.Pool{p}
	if w.secondPool != "" {
		first := min(w.inFirstPool, len(p.Addresses))
		pools = append(pools, p)
		pools[0].Addresses, pools[1].Addresses, pools[1].Name = p.Addresses[:first], p.Addresses[first:], w.secondPool
		pools[1].Members = slices.Clone(p.Members)
		for i, m := range p.Members {
			pools[1].Members[i].Priority = cmp.Or(w.secondPriority[m.Node], m.Priority)
		}
	}
	if h.layout != nil {
		pools = h.layout.pools(p)
	}
	return &config.Config{
		Pools: pools, Profiles: w.inForce.Profiles, Policy: capture.Policy{Modes: capture.ModesOf(pools), MaxPerRun: 100},
		Store: config.ClaimsStore{Etcd: &etcd.Options{}}, Digest: "1",
	}
}

func (h *clientHost) wake() { h.ask(func(context.Context) {}) }

// apply brings a host into the state that its faults ask for. Checks, probes and netlink need their time to notice it.
func (h *clientHost) apply() {
	w := h.world
	switch runs := h.off+h.noAgent == 0; {
	case runs:
		h.up()
	case len(h.procs) > 0:
		h.crash()
	}
	if h.paused = h.frozen > 0; h.off > 0 {
		h.kernel.local, h.kernel.routes = nil, nil
	}
	if h.cut = 0; h.noStore > 0 {
		h.cut = simDeafened
	}
	if h.kernel.noRoute = nil; h.noTunnel > 0 {
		h.kernel.noRoute, h.kernel.routes = errors.New("there is no tun0"), nil
	}
	if h.brokenSince = cmp.Or(h.brokenSince, w.clock); h.couldServe() {
		h.brokenSince = 0
	}
	if w.toSite {
		w.after(200*time.Millisecond, h.noticeNetwork)
	}
	w.after(600*time.Millisecond, h.checkHealth)
	w.after(time.Second, func() {
		if isSilent := h.off+h.frozen+h.alone > 0; isSilent != h.isSilent {
			h.isSilent = isSilent
			for _, o := range w.hosts {
				o.wake()
			}
		}
	})
}

func (h *clientHost) checkHealth() {
	if healthy := h.noService == 0 && !h.isOverloaded() && (!h.world.passive || h.serves(simAddr(1))); healthy != h.isHealthy || !h.isChecked {
		h.isHealthy, h.isChecked = healthy, true
		h.noticeHealth()
	}
}

func (h *clientHost) isOverloaded() bool { return h.world.overload && h.cloud.on[simAddr(1)] == h.nic }

func (h *clientHost) couldServe() bool { return h.off+h.frozen+h.noService+h.noTunnel == 0 }

// serves reports whether a request for an address is answered through this host.
func (h *clientHost) serves(a netip.Addr) bool {
	_, hasRoute := h.kernel.routes[a]
	if (h.noSecondService > 0 && a != simAddr(1)) || (h.noFirstService > 0 && a == simAddr(1)) {
		return false
	}
	return h.cloud.on[a] == h.nic && h.couldServe() && (slices.Contains(h.kernel.local, a) || hasRoute && h.cloud.forwards[h.nic])
}

func (h *clientHost) sleep(d time.Duration) {
	h.current.nap = h.clock + d
	h.pause("sleep")
}

// MoveTime implements provider.Provider.
func (h *clientHost) MoveTime() time.Duration { return h.world.moveTime }

// ReadNIC implements provider.Provider.
func (h *clientHost) ReadNIC(ctx context.Context, nic string, addresses ...netip.Addr) provider.Reading {
	if h.noAPI > 0 {
		return provider.Reading{Result: provider.Result{Outcome: provider.OutcomeRetry}}
	}
	if h.throttled > 0 {
		return provider.Reading{Result: provider.Result{Outcome: provider.OutcomeThrottled}}
	}
	r := h.simNode.ReadNIC(ctx, nic, addresses...)
	r.NIC.Primary, r.NIC.Attached = h.addr, h.world.attachmentsOf(r.NIC.Addresses)
	h.showRoutes(r.NIC)
	return r
}

// ChangeNIC implements provider.Provider. Like the real ones, it waits 25 seconds for a write, and begins none while another is under way.
func (h *clientHost) ChangeNIC(ctx context.Context, q provider.Change) provider.Result {
	if r := h.tryAttachments(ctx, q); r.Outcome != "" {
		return r
	}
	if err := h.saveAttachments(ctx, q); err != nil {
		return provider.Result{Outcome: provider.OutcomeRetry}
	}
	return h.changeRoutes(q, h.changeUntil(q, h.clock+25*time.Second))
}

func (h *clientHost) changeUntil(q provider.Change, giveUp time.Duration) provider.Result {
	w := h.world
	h.asked(h.simNode, q)
	awaitWrite := func(then provider.Outcome) provider.Result {
		end := w.writes[q.Address]
		if h.sleep(min(end, giveUp) - w.clock); end > giveUp {
			w.happens("a write outlasts its attempt")
			return provider.Result{Outcome: stillWorking}
		}
		return provider.Result{Outcome: then}
	}
	to, then := q.NIC, provider.OutcomeDone
	switch at := w.cloud.on[q.Address]; {
	case h.noAPI > 0:
		return provider.Result{Outcome: provider.OutcomeRetry}
	case h.throttled > 0:
		return provider.Result{Outcome: provider.OutcomeThrottled}
	case w.writes[q.Address] > w.clock:
		return awaitWrite(stillWorking)
	case w.cloud.has(q):
		return provider.Result{Outcome: provider.OutcomeAlready}
	case h.failing > 0:
		return provider.Result{Outcome: provider.OutcomeRetry}
	case h.denied > 0:
		return provider.Result{Outcome: provider.OutcomePermanent}
	case !q.Address.IsValid():
		return w.cloud.do(q)
	case q.Verb == capture.Unassign:
		to = ""
	case h.refusal(q.Address) != "":
		return h.refuse(q, giveUp)
	case h.isFull():
		w.happens("a NIC is full")
		return provider.NoRoomf("", "%s is full", h.nic)
	case at != "" && !q.MayTakeFrom(at):
		return provider.Result{Outcome: provider.OutcomeTaken}
	case at != "" && w.twoWrites:
		to, then = "", provider.OutcomeAgain
	}
	w.checkMove(h, q)
	if to != "" {
		w.moves++
	}
	w.writes[q.Address] = w.clock + w.writeTime
	w.after(w.writeTime, func() {
		w.note("the provider has put %s on %q", q.Address, to)
		w.cloud.move(q.Address, to)
		w.moveAttachments(q, to)
		for _, o := range w.hosts {
			w.after(600*time.Millisecond, o.checkHealth)
		}
	})
	return awaitWrite(then)
}
