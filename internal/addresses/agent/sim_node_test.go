package agent

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// simNode is a host. Its disk outlives its agent.
type simNode struct {
	*sim
	name, nic string
	disk      simDisk
	host      *simHost // of a node on a LAN, nil in a cloud

	boot   time.Duration // what its monotonic clock showed when the world began
	skew   time.Duration // of its wall clock
	paused bool          // SIGSTOP
	leaves bool          // its Kubernetes Node is about to be removed
	hooked bool          // the agent wants the pre-drain hook
	equip  func(*Agent)  // replaces parts of a new agent
	cut    simCut        // from the store

	// Of the agent, while there is one.
	loop      *loop
	policy    simPolicy // that is in force
	procs     []*simProc
	waiting   bool // between two passes
	next      time.Time
	alarm     time.Duration // of the timer, by the monotonic clock
	told      []simTold
	asks      []func(context.Context)
	readings  []time.Time     // of the clock since the pass began
	fresh     []simTry        // begun in this pass
	flying    map[simTry]bool // attempts that the agent has not heard the end of
	begun     int             // since there was none
	alive     []string        // as the store has told last
	announcer *announcer
	until     time.Duration // the lease has not ended, as far as it was told
	simWitness
}

// simProc is what a coroutine does for an agent: its passes, or one attempt or look beside them.
type simProc struct {
	*simThread
	node    *simNode
	at      string // "" before it has begun
	isLoop  bool
	killed  bool
	nap     time.Duration  // of whoever renews: until when, by the clock of the world
	placing bool           // it is at a LAN, and has to end before a withdrawal
	try     simTry         // of an attempt
	read    *capture.Claim // what the store has answered since the attempt began, or since its last call
	answer  simAnswer      // the last one of the provider
}

// simThread is a coroutine. It outlives what it does, as it is dear to make.
type simThread struct {
	work  func() // nil when it has nothing to do
	yield func(struct{}) bool
	next  func() (struct{}, bool)
	stop  func()
}

func newSimThread() *simThread {
	t := &simThread{}
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		t.yield = yield
		for ok := true; ok; ok = yield(struct{}{}) {
			t.do()
		}
	})
	return t
}

// do does the work, up to its end or to that of its agent.
func (t *simThread) do() {
	defer func() {
		t.work = nil
		if r := recover(); r != nil && r != (simCrash{}) {
			panic(fmt.Sprintf("%v\n%s", r, debug.Stack()))
		}
	}()
	t.work()
}

// simTry names an attempt.
type simTry struct {
	id      string
	attempt int
}

// simTold is what a job has to say to its agent.
type simTold struct {
	do     func(context.Context) error
	try    simTry
	answer simAnswer
}

// simCrash ends a coroutine.
type simCrash struct{}

// pause is called before and after everything that the world may come between. Where it is
// called is for tests that wait for it.
func (s *sim) pause(at string) {
	p := s.current
	if p == nil {
		return // somebody else than an agent
	}
	p.at = at
	if !p.yield(struct{}{}) || p.killed {
		panic(simCrash{})
	}
}

func (n *simNode) start(run func()) *simProc {
	st := n.stage
	if len(st.free) == 0 {
		st.free = append(st.free, newSimThread())
	}
	t := st.free[len(st.free)-1]
	st.free = st.free[:len(st.free)-1]
	t.work = run
	p := &simProc{simThread: t, node: n}
	n.procs = append(n.procs, p)
	return p
}

// resume lets a coroutine go on to its next point.
func (s *sim) resume(p *simProc) {
	by := s.current // one that waits for it
	s.current = p
	p.next()
	s.current = by
	if p.work == nil {
		n := p.node
		n.procs = slices.DeleteFunc(n.procs, func(o *simProc) bool { return o == p })
		s.stage.free = append(s.stage.free, p.simThread)
	}
}

// kill ends everything that an agent does.
func (n *simNode) kill() {
	for len(n.procs) > 0 {
		p := n.procs[0]
		if p.killed = true; p.at == "" { // it has not begun
			p.work = func() {}
		}
		n.resume(p)
	}
}

// now is the clock of the node.
func (n *simNode) now() time.Time {
	t := instant(simStart.Add(n.clock+n.skew), time.Hour+n.boot+n.clock)
	n.readings = append(n.readings, t)
	if n.disk.restoring {
		n.disk.restored(t)
	}
	return t
}

func (n *simNode) monotonic() time.Duration { return n.boot + n.clock }

func (n *simNode) jitter(d time.Duration) time.Duration {
	if n.calm {
		return d
	}
	return d/2 + time.Duration(n.rng.Int64N(int64(d/2)+1))
}

// up starts the agent of a node that has none.
func (n *simNode) up() {
	if len(n.procs) > 0 {
		return
	}
	n.flying, n.begun, n.until = map[simTry]bool{}, 0, 0
	n.simWitness = simWitness{lastAnswers: map[simSubject]provider.Outcome{}, heard: map[string]simFacts{}}
	n.start(n.live).isLoop = true
}

// live is Run, under the schedule.
func (n *simNode) live() {
	ctx := context.Background()
	a := newAgent(n.name, n.inForce, simHandle{&n.store, n}, &n.disk, n.provider, n.announcer)
	a.now, a.jitter, a.prober = n.now, n.jitter, noProbes{}
	if n.equip != nil {
		n.equip(a)
	}
	a.setDrainHook = func(wanted bool) { n.hooked = wanted }
	n.setLeaving(a)
	n.policy = n.sim.config.policy
	n.loop = &loop{Agent: a}
	n.start(func() { n.keepLease(a) })
	if n.host != nil {
		n.host.started(a)
		n.start(func() { n.minds(a) })
	}
	for {
		n.readings, n.fresh = n.readings[:0], n.fresh[:0]
		if len(n.flying) == 0 {
			n.begun = 0
		}
		jobs, next := n.loop.makePass(ctx)
		n.happens("pass")
		n.diskFailed = n.diskFailed && n.loop.failures > 0
		n.recheck()
		for i, work := range jobs {
			n.loop.unfinished++
			try := simTry{}
			if i < len(n.fresh) {
				try = n.fresh[i]
				n.flying[try] = true
			}
			n.start(func() {
				do := work(ctx)
				n.told = append(n.told, simTold{do, try, n.current.answer})
			}).try = try
		}
		n.next = next
		if !next.IsZero() {
			n.alarm = n.monotonic() + next.Sub(n.now())
		}
		n.waiting = true
		n.pause("wait")
		n.waiting = false
		select {
		case <-a.lan.PassNeeded:
		default:
		}
		for len(n.told)+len(n.asks) > 0 {
			if len(n.asks) > 0 {
				do := n.asks[0]
				n.asks = n.asks[1:]
				do(ctx)
				continue
			}
			told := n.told[0]
			n.told = n.told[1:]
			n.loop.applyResult(ctx, told.do)
			delete(n.flying, told.try)
			n.lastAnswers[told.answer.simSubject] = told.answer.outcome
		}
	}
}

// keepAlive is what renews, under the schedule.
func (n *simNode) keepLease(a *Agent) {
	for {
		pause := leaseTTL(a.State().Config, a.node) / 3
		if a.renewLease(context.Background()) != nil {
			if pause = pause * 3 / triesPerLease; !a.HasLease() {
				n.ask(func(context.Context) {})
			}
		}
		n.current.nap = n.clock + pause
		n.pause("nap")
	}
}

// due reports what makes Run begin another pass.
func (n *simNode) due() bool {
	return len(n.told)+len(n.asks)+len(n.loop.lan.PassNeeded) > 0 || !n.next.IsZero() && n.monotonic() >= n.alarm ||
		n.loop.failures == 0 && n.cut == 0 && (n.store.revision() != n.loop.storeState.Revision || !slices.Equal(n.alive, n.store.alive()))
}

// runnable reports a coroutine that can go on.
func (n *simNode) runnable(p *simProc) bool {
	return !n.paused && p.nap <= n.clock && (!p.isLoop || !n.waiting || n.due())
}

// crash ends the agent as a kill or a power failure does: only the disk is left. A call in progress may or may not reach the
// provider.
func (n *simNode) crash() {
	n.note("%s crashes", n.name)
	n.kill()
	n.loop, n.told, n.asks, n.waiting = nil, nil, nil, false
}

// ask has the agent do something between two passes.
func (n *simNode) ask(do func(context.Context)) {
	if n.loop != nil {
		n.asks = append(n.asks, do)
	}
}

func (n *simNode) setLeaving(a *Agent) {
	if a.leaving, n.toldToLeave = "", n.leaves; n.leaves {
		a.leaving = "its Node is being deleted"
	}
}

// reload takes the files into use.
func (n *simNode) reload() {
	c, p := n.inForce, n.sim.config.policy
	n.ask(func(context.Context) {
		n.setLeaving(n.loop.Agent)
		n.loop.useConfig(c)
		n.policy = p
	})
}

// simEar hears what an agent tells people.
type simEar struct {
	node *simNode
}

func (e *simEar) Enabled(context.Context, slog.Level) bool { return true }
func (e *simEar) WithAttrs([]slog.Attr) slog.Handler       { return e }
func (e *simEar) WithGroup(string) slog.Handler            { return e }
func (e *simEar) Handle(_ context.Context, r slog.Record) error {
	n := e.node
	id := ""
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "action" {
			id = a.Value.String()
		}
		if n.rechecks && strings.Contains(a.Value.String(), simSecret) {
			n.breaks("I12: the log of %s has a secret: %s %s", n.name, r.Message, a)
		}
		return true
	})
	if strings.HasPrefix(r.Message, "action succeeded") && n.disk.rows[id].State != capture.Succeeded {
		n.breaks("told: %s tells that %s has succeeded, and the journal says %q", n.name, id, n.disk.rows[id].State)
	}
	if n.read {
		n.note("%s: %s %s", n.name, r.Message, id)
	}
	return nil
}

// simStage is what the worlds of one worker have in common, as it is dear to make.
type simStage struct {
	tells []*announcer
	ears  []*simEar
	free  []*simThread // that have nothing to do
}

func newSimStage() *simStage {
	st := &simStage{}
	for range simNames {
		ear := &simEar{}
		st.ears = append(st.ears, ear)
		st.tells = append(st.tells, newAnnouncer(slog.New(ear), ""))
	}
	return st
}

// enter puts a world on the stage.
func (st *simStage) enter(s *sim) {
	s.stage = st
	for i, n := range s.nodes {
		st.ears[i].node = n
		n.announcer = st.tells[i]
	}
}

// leave ends every agent of a world.
func (s *sim) leave() {
	for _, n := range s.nodes {
		n.kill()
	}
}

func (st *simStage) close() {
	for _, t := range st.free {
		t.stop()
	}
}

// server answers people.
func (n *simNode) server() control.Server {
	return control.Server{Agent: n.loop.Agent, Claims: n.loop.store}
}

// rehearse has a person ask what would become of an action.
func (n *simNode) rehearse(row capture.Action) {
	n.start(func() {
		if r := n.server().RehearseAction(context.Background(), row); r.Outcome == provider.OutcomeDone {
			n.happens("dry run")
		}
	})
}

// noProbes is a network in which the hosts do not reach each other.
type noProbes struct{}

func (noProbes) Probe(context.Context, map[string]netip.Addr) map[string]capture.Reach { return nil }
func (noProbes) IsOwn(netip.Addr) bool                                                 { return false }
