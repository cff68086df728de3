package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
)

// a drain by force would put the address on b, now or when b is back.
func TestNoAdviceToForceOntoReplica(t *testing.T) {
	for name, tt := range map[string]struct {
		faults []func(*clientHost, int) // of b
		force  bool
		says   string
	}{
		"it answers no":              {faults: []func(*clientHost, int){stopService}, says: "health.primaryOnly"},
		"it has a closed port":       {faults: []func(*clientHost, int){killReplica}, says: "switch over first"},
		"its agent is being updated": {faults: []func(*clientHost, int){stopService, stopAgent}, says: "switch over first"},
		"it is drained":              {faults: []func(*clientHost, int){stopService, drainHost}, says: "switch over first"},
		"it has died as the primary": {faults: []func(*clientHost, int){powerOff}, says: "repair b"},
		"it passes, and is drained":  {faults: []func(*clientHost, int){drainHost}, force: true, says: "repair another member"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newMixedPool(t, 2)
			for _, fault := range tt.faults {
				w.change(w.hosts[1], fault, 1)
				w.watchClient(15 * time.Second)
			}
			w.change(w.hosts[0], drainHost, 1)
			down := w.watchClient(5 * time.Second)
			if says := w.doctorSays(); down > 0 || strings.Contains(says, "--force") != tt.force || !w.hosts[0].advises(control.DrainWaits, tt.says) {
				t.Errorf("%s without an answer, and doctor says:\n%s", down, says)
			}
		})
	}
}

// only the end of the drain brings the address back to the primary.
func TestDoctorAfterForcedDrainOfPrimary(t *testing.T) {
	w, primary, replica := newDatabase(t)
	w.change(primary, powerOff, 1) // law 2 does not know that a person may take the address from a host that serves
	w.change(primary, func(h *clientHost, _ int) {
		h.store.drain(claims.ForcedName(h.name), true)
		h.store.drain(h.name, true)
	}, 1)
	w.watchClient(20 * time.Second)
	w.change(primary, powerOff, -1)
	w.watchClient(10 * time.Second)
	if w.holder() != replica || !replica.advises(control.NotServed, "tasuki-agent undrain a") {
		t.Errorf("%s has the address, and doctor says:\n%s", w.holder().name, w.doctorSays())
	}
}

// a holds the address, and b is drained.
func TestDrainedStandby(t *testing.T) {
	equals := func(*clientWorld) {}
	for name, tt := range map[string]struct {
		hosts   int
		declare func(*clientWorld)
		isLast  bool
	}{
		"the only standby":    {2, equals, true},
		"one of two standbys": {3, equals, false},
		"the only replica":    {2, (*clientWorld).declarePrimary, true},
		"one of two replicas": {3, (*clientWorld).declarePrimary, false},
		"the second reader":   {3, (*clientWorld).declareReaders, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newMixedPool(t, tt.hosts)
			tt.declare(w)
			w.change(w.hosts[1], drainHost, 1)
			w.watchClient(5 * time.Second)
			advises := w.hosts[0].advises(control.CannotTakeOver, "tasuki-agent undrain b")
			if advises != tt.isLast || w.scrape() != (alertConditions{cannotServe: tt.isLast}) {
				t.Errorf("the alerts have %+v, and doctor says:\n%s", w.scrape(), w.doctorSays())
			}
			w.change(w.hosts[1], drainHost, -1)
			w.watchClient(5 * time.Second)
			if w.scrape() != (alertConditions{}) || w.doctorSays() != "" {
				t.Errorf("after the undrain, the alerts have %+v, and doctor says:\n%s", w.scrape(), w.doctorSays())
			}
		})
	}
}
