// Package agent is the loop that keeps the addresses of one host in place. A pass has these steps, each in a file of that name:
//
//	observe   read the journal and the claims store; NICs are read beside the passes
//	remember  write to the journal what has to outlast the claims store
//	publish   tell the other members whether this host can serve
//	decide    capture.Decide, a pure function
//	act       write the plan, then begin attempts. Each attempt asks the gate again before it calls the provider
//	announce  tell people by log lines and metrics what was really written
//
// After each pass the agent publishes what it knows as a control.State that nobody changes. Everybody else reads this state.
package agent

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/delivery"
	"github.com/tasuki-io/tasuki/internal/addresses/dependency"
	"github.com/tasuki-io/tasuki/internal/addresses/health"
	"github.com/tasuki-io/tasuki/internal/addresses/journal"
	"github.com/tasuki-io/tasuki/internal/addresses/lan"
	"github.com/tasuki-io/tasuki/internal/addresses/probe"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/vrrp"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// Journal is what the agent needs of its journal.
type Journal interface {
	Load(context.Context) (journal.Contents, error)
	NoteClaims(context.Context, map[capture.Key]capture.Claim) error
	NoteNICs(context.Context, []capture.MemberNIC) error
	ApplyPlan(context.Context, *capture.Plan, time.Time) (journal.Receipt, error)
	StartAttempt(ctx context.Context, id string, now, deadline time.Time) (capture.Action, capture.Reason, error)
	FinishAttempt(context.Context, capture.Action, journal.Ending, time.Time) (capture.Action, error)
}

// Agent serves one node.
type Agent struct {
	node    string
	store   claims.Store
	journal Journal
	// openProvider returns the provider of a profile.
	openProvider func(provider.Profile) provider.Provider
	now          func() time.Time // with a monotonic clock
	jitter       func(time.Duration) time.Duration
	announcer    *announcer
	requests     chan func() // to run between two passes
	lease        lease
	progress     progress
	lan          *lan.Guard
	health       healthChecks
	prober       prober
	news         wake.Signal // of the health checks, the probes, the commands or the network of this host
	commands     addressCommands
	traffic      *delivery.Keeper
	network      dependency.Network // nil in a simulation
	openedStore  config.ClaimsStore // a changed ClaimsStore needs a restart
	state        atomic.Pointer[control.State]
	awaitsPass   atomic.Pointer[time.Time] // since when the agent tries to complete a pass; nil after one has succeeded

	// Only the goroutine that makes the passes uses the following fields.

	leaving        string     // why the Kubernetes Node of this host is about to be removed; "" if it is not
	setDrainHook   func(bool) // nil without a Kubernetes Node; removeHookFrom, too
	removeHookFrom func(context.Context, string)
	written        *config.Config // as the files have it
	config         *config.Config // with the NICs that the other members have published
	configProblems []string       // of newer files that were refused
	view           *capture.View
	journalUnsure  bool  // the journal may differ from the view, as at the start
	journalFailure error // why the journal could not be written last; nil when it could be written again
	storeState     claims.State
	claimed        map[capture.Key]bool // keys whose claims the view has learned
	liveness       capture.Liveness
	nics           map[capture.Target]capture.NIC
	nicReads       map[capture.Target]nicRead
	rates          map[callClass]*rate
	running        int                  // attempts in progress
	calls          map[providerCall]int // the same by the requests that they cost
	begunInRun     int                  // attempts begun since none was in progress
	decision       capture.Decision
	absent         capture.Absent // as the last decision saw it
	passFailure    error

	// About this host.
	self          capture.Host
	own           map[string]capture.OwnReport // by pool
	setbacks      map[capture.Key]capture.Setback
	unread        map[capture.Target]capture.Setback
	journalBlocks bool      // passes keep failing because of the journal
	assessAgain   time.Time // when its reports change without an event
	handoverEnds  time.Time
	hasRecalled   bool                          // it has read its own report from before the restart
	parts         map[capture.Part]capture.Part // by their IDs
	partsRemoved  time.Time                     // an earlier read of a NIC may show parts that are gone
	stayingParts  []capture.Part
	refusals      map[netip.Addr]capture.Refusal
	needsRoom     map[capture.Target]bool // NICs that have refused an address while a release was planned
	proof         proof

	// leftovers are the local addresses that left the files while the agent was stopped.
	leftovers         []netip.Addr
	hasFoundLeftovers bool

	// About the other members.
	storeRead   time.Time     // when the last read of the store began
	storeTook   time.Duration // how long it took
	reports     map[string]storedReport
	memberNICs  []capture.MemberNIC
	attachments claims.AttachmentRecords
	// attachmentsOfOthers are those of other networks in the same records.
	attachmentsOfOthers claims.AttachmentRecords
	reach               map[string]capture.Reach
	questions           map[string]*question
}

func newAgent(node string, c *config.Config, store claims.Store, j Journal, open func(provider.Profile) provider.Provider, announcer *announcer) *Agent {
	news := wake.New()
	a := &Agent{
		node: node, store: store, journal: j, openProvider: open, now: time.Now, jitter: addJitter, announcer: announcer, requests: make(chan func()),
		news: news, health: health.New(announcer.log, news), prober: probe.New(news), traffic: delivery.New(announcer.log, news),
		commands: addressCommands{log: announcer.log, news: news}, calls: map[providerCall]int{},
		unread: map[capture.Target]capture.Setback{}, reports: map[string]storedReport{}, questions: map[string]*question{},
		view: capture.NewView(), journalUnsure: true, openedStore: c.Store,
		nics: map[capture.Target]capture.NIC{}, nicReads: map[capture.Target]nicRead{}, claimed: map[capture.Key]bool{}, rates: map[callClass]*rate{},
	}
	a.proof.pools = map[string]poolProof{}
	a.parts = map[capture.Part]capture.Part{}
	a.needsRoom = map[capture.Target]bool{}
	a.lan = lan.New(lan.LinuxHost{}, announcer.log)
	a.lan.Now = func() time.Time { return a.now() }
	a.lan.HasLease = a.HasLease
	a.lan.HeldAddresses = a.heldAddresses
	a.lan.IsStalled = a.isStalled
	a.lan.Duties = a.dutiesOn
	a.useConfig(c)
	return a
}

func (a *Agent) useConfig(c *config.Config) {
	a.written, a.config, a.configProblems = c, c.WithPublishedMembers(a.node, a.storeState.Members), nil
	a.lan.SetInterfaces(proxyInterfaces(c, a.node))
	a.health.Use(c, a.node)
	a.setbacks = map[capture.Key]capture.Setback{} // a person may have mended the cause
	a.refusals = map[netip.Addr]capture.Refusal{}
	a.proof.isOutdated = true
	for pool, f := range a.self.Fitness {
		a.self.Fitness[pool] = f.Repaired()
	}
	a.publishState()
}

// State returns what the agent knew after its last pass. Nobody changes it. Any goroutine may call this.
func (a *Agent) State() *control.State { return a.state.Load() }

// HasLease reports whether the lease of this node has certainly not ended. Any goroutine may call this.
func (a *Agent) HasLease() bool { return a.lease.isValid(a.now()) }

// Now returns the time by the clock of the agent.
func (a *Agent) Now() time.Time { return a.now() }

func (a *Agent) publishState() {
	s := &control.State{
		Node: a.node, Config: a.config, ConfigProblems: a.configProblems, PassFailure: a.passFailure, Store: a.storeState, Absent: a.absent,
		StoreUnread: a.storeRead.IsZero(), Own: a.own, Delivery: a.traffic.Findings(), FailedCommands: a.commands.failures(), MemberNICs: a.memberNICs, Unhealthy: map[string]string{},
		Addresses: map[capture.Key]control.KnownAddress{}, Open: a.view.OpenActions(), Releases: a.view.Markers(), Running: a.running, Decision: a.decision, VRRP: map[string]vrrp.State{},
		Attachments: a.attachments, StayingParts: a.stayingParts, Unproven: a.unprovenPools(),
	}
	for p, m := range a.config.MembershipsOf(a.node) {
		key := capture.Key{Pool: p.Name, Domain: m.Domain()}
		for i := range p.Addresses {
			key.Address = p.Addresses[i].Addr
			h := a.view.History(key)
			s.Addresses[key] = control.KnownAddress{Claim: h.CurrentClaim(), Since: h.Since, Acquired: h.Acquired, MayHave: h.MayHave(), IsLost: a.isLost(key, a.config.TargetOf(m))}
		}
		if instance := m.Capture.Instance; instance != "" {
			s.VRRP[instance] = a.lan.VRRPState(instance)
		}
		if healthy, known, problem := a.health.Result(p.Name); known && !healthy {
			s.Unhealthy[p.Name] = problem
		}
	}
	s.MemberHosts = make(map[string]netip.Addr, len(a.reports))
	s.MemberParts = make(map[string][]capture.Part, len(a.reports))
	for node, report := range a.reports {
		s.MemberParts[node] = report.Parts
		s.MemberHosts[node] = report.Host
	}
	for _, t := range a.watchedNICs() {
		s.NICs = append(s.NICs, control.NIC{Target: t, Shown: a.nics[t], Tried: a.nicReads[t].began, Next: a.nicReads[t].began.Add(a.readInterval(t)), Error: a.nicReads[t].err})
	}
	for class, r := range a.rates {
		if r.perSecond > 0 {
			s.Rates = append(s.Rates, control.Rate{ProviderRef: class.providerRef, Calls: class.String(), PerSecond: r.at(a.now())})
		}
	}
	a.state.Store(s)
}

// WriteJournal implements control.Agent.
func (a *Agent) WriteJournal(ctx context.Context, write func(context.Context, time.Time) ([]capture.Action, error)) (ids []string, err error) {
	between := a.runBetweenPasses(ctx, func() { ids, err = a.recordWrites(ctx, write) })
	if between != nil {
		return nil, between
	}
	return ids, err
}

func (a *Agent) recordWrites(ctx context.Context, write func(context.Context, time.Time) ([]capture.Action, error)) ([]string, error) {
	now := a.now()
	actions, err := write(ctx, now)
	if err != nil && !errors.Is(err, journal.ErrNoAction) && !errors.As(err, new(control.Failure)) {
		err = a.distrustJournal(err)
	}
	ids := []string{}
	for _, action := range actions {
		action.Updated, action.NotBefore = now, time.Time{}
		a.view.RecordAction(action)
		ids = append(ids, action.ID())
	}
	a.publishState() // the next request may come before the next pass
	return ids, err
}

// DryRun implements control.Agent.
func (a *Agent) DryRun(ctx context.Context, action capture.Action) provider.Result {
	ctx, cancel := context.WithTimeout(ctx, capture.AttemptTimeout)
	defer cancel()
	s := a.State()
	c := s.Config
	change := newProviderChange(c, s.MemberNICs, &action)
	change.DryRun = true
	return a.openProvider(c.ProfileOf(action.Target)).ChangeNIC(ctx, change)
}
