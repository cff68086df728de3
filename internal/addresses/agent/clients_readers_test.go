package agent

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/control"
)

// promote makes a member of a pool for readers the primary, which serves no readers.
func promote(h *clientHost, by int) {
	h.isPrimary += by
	h.noService += by
}

func killReplica(h *clientHost, by int) { h.noReplica += by }

// declareReaders makes the last standby the primary, and says in the configuration that the pool is for readers.
func (w *clientWorld) declareReaders() {
	w.check.ReplicasOnly = true
	for _, h := range w.hosts {
		h.ask(func(context.Context) { h.loop.useConfig(h.files()) })
	}
	standbys := w.standbys()
	w.change(standbys[len(standbys)-1], promote, 1)
	w.watchClient(10 * time.Second)
}

func (w *clientWorld) primary() *clientHost {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *clientHost) bool { return h.isPrimary > 0 })]
}

func (w *clientWorld) replicas() []*clientHost {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *clientHost) bool { return h.isPrimary > 0 })
}

var readerEvents = []pastEvent{
	{"a reader is promoted", func(h *history) int {
		old, next := h.primary(), pick(h.clientWorld, h.replicas()...)
		h.change(old, promote, -1)
		h.watchClient(time.Duration(pick(h.clientWorld, 0, 1, 8)) * time.Second)
		if !h.isCalm() { // nobody is promoted yet, so a move until now belongs to the last event
			h.moves -= min(h.moves, h.unused)
		}
		h.change(next, promote, 1)
		if down := h.awaitService(); down > replacedWithin+h.writeTime+h.moveTime-fastMove {
			h.breaks("law 5, bound: the promotion costs the readers %s", down)
		}
		h.watchClient(h.timeToFail()) // until then, a promoted standby still passes for a replica
		return 1
	}},
	{"one standby breaks", func(h *history) int {
		h.restart(pick(h.clientWorld, h.standbys()...), pick(h.clientWorld, stopService, killReplica, powerOff), 25*time.Second)
		if h.isCalm() {
			return 0
		}
		return 1
	}},
}

// newMixedPool returns a pool without a declaration, whose holder is a. All checks answer no when they fail.
func newMixedPool(t *testing.T, hosts int) *clientWorld {
	w := newEquals(t, hosts, fastMove, func(w *clientWorld) { w.pollChecks(httpCheck, errorReply, noReply) })
	w.mayMove = true
	return w
}

// doctorSays returns what the doctors of all running agents find.
func (w *clientWorld) doctorSays() string {
	var lines []string
	for _, h := range w.hosts {
		if h.loop == nil {
			continue
		}
		for _, f := range h.loop.State().FindProblems(h.loop.HasLease(), h.now()) {
			lines = append(lines, h.name+": "+f.String()+": "+f.Remedy)
		}
	}
	return strings.Join(lines, "\n")
}

// a holds the address, and the last host is the primary.
func TestAlertsOfReaders(t *testing.T) {
	for name, tt := range map[string]struct {
		hosts  int
		fault  func(*clientHost, int) // of b
		alerts bool
		says   string // "" if doctor finds nothing
	}{
		"all is well":                     {3, nil, false, ""},
		"all is well with three replicas": {4, nil, false, ""},
		"there is one replica":            {2, nil, true, "no standby could take over"},
		"the standby answers no":          {3, stopService, true, "fails on b and c, but should fail only on the primary"},
		"the standby has a closed port":   {3, killReplica, true, "no standby could take over"},
		"the host of the standby dies":    {3, powerOff, true, "no standby could take over"},
		"the standby is drained":          {3, drainHost, true, "no standby could take over"},
		"one of two standbys answers no":  {4, stopService, false, "fails on b and d"},
		"one of two has a closed port":    {4, killReplica, true, "b: serviceFails"},
		"one of two standbys is drained":  {4, drainHost, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newMixedPool(t, tt.hosts)
			w.declareReaders()
			if tt.fault != nil {
				w.change(w.hosts[1], tt.fault, 1)
			}
			down := w.watchClient(30 * time.Second)
			if alerts := w.scrape(); down > 0 || w.moves > 0 || alerts.notServed || alerts.cannotServe != tt.alerts {
				t.Errorf("%d moves and %s without an answer, and the alerts have %+v", w.moves, down, alerts)
			}
			if says := w.doctorSays(); !strings.Contains(says, tt.says) || tt.says == "" && says != "" || strings.Contains(says, "primaryOnly") {
				t.Errorf("want %q, and doctor says:\n%s", tt.says, says)
			}
		})
	}
}

// the readers' address leaves a replica that is promoted, and never goes to the primary.
func TestReadersFollowTheReplicas(t *testing.T) {
	w := newMixedPool(t, 3)
	w.declareReaders()
	for range 4 {
		w.change(w.primary(), promote, -1)
		w.change(w.holder(), promote, 1)
		if down := w.watchClient(time.Minute); down > 2*fastMove+noticedWithin || !w.isServed() {
			t.Errorf("the switchover costs the readers %s", down)
		}
		w.checkQuiet()
	}
	holder := w.holder()
	for _, replica := range w.replicas() {
		w.change(replica, stopService, 1)
	}
	if w.watchClient(time.Minute); w.holder() != holder || !w.scrape().notServed {
		t.Errorf("without a replica, %s has the address, and the alerts have %+v", w.holder().name, w.scrape())
	}
}

func TestDoctorAdvisesWhatFits(t *testing.T) {
	type faults []func(*clientHost, int) // of the standbys; nil if one passes
	for name, tt := range map[string]struct {
		faults
		want string
	}{
		"one of two passes":               {faults{stopService}, "primaryOnly"},
		"one of three passes":             {faults{stopService, stopService}, "primaryOnly"},
		"two of three pass":               {faults{nil, stopService}, "replicasOnly"},
		"three of four pass":              {faults{nil, nil, stopService}, "replicasOnly"},
		"two of four pass":                {faults{nil, stopService, stopService}, ""},
		"a closed port":                   {faults{nil, killReplica}, ""},
		"an answer, and a closed port":    {faults{stopService, killReplica}, ""},
		"an answer, and a host that died": {faults{stopService, powerOff}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newMixedPool(t, 1+len(tt.faults))
			for i, fault := range tt.faults {
				if fault != nil {
					w.change(w.hosts[i+1], fault, 1)
				}
			}
			w.watchClient(20 * time.Second)
			says := w.doctorSays()
			for _, field := range []string{"primaryOnly", "replicasOnly"} {
				if says == "" || strings.Contains(says, field) != (field == tt.want) {
					t.Fatalf("want the advice %q, and doctor says:\n%s", tt.want, says)
				}
			}
		})
	}
}

func TestDoctorOnReadersWithPrimaryOnly(t *testing.T) {
	w := newMixedPool(t, 3)
	w.declarePrimary()
	w.returnAsPrimary(w.hosts[1], 5*time.Second)
	if !w.hosts[0].advises(control.ServiceUnknown, "health.replicasOnly in its place") {
		t.Errorf("doctor says:\n%s", w.doctorSays())
	}
}
