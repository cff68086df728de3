package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/control"
)

// newDatabase returns a primary, and a replica with a worse priority.
func newDatabase(t *testing.T) (w *clientWorld, primary, replica *clientHost) {
	w = newPair(t, fastMove, func(w *clientWorld) {
		w.pollChecks(httpCheck, errorReply, noReply)
		w.config.priority["b"] = 1
	})
	w.mayMove = true
	w.declarePrimary()
	return w, w.hosts[0], w.hosts[1]
}

// a restarted Redis is a master until Sentinel demotes it, and loses what clients write to it meanwhile.
func TestFormerPrimaryReturnsAsPrimary(t *testing.T) {
	w, former, promoted := newDatabase(t)
	w.switchOver(promoted, time.Second)
	w.watchClient(time.Minute)
	w.change(former, stopService, -1)
	if w.watchClient(15 * time.Second); !former.finds(control.ServiceUnknown) || !promoted.finds(control.ServiceUnknown) || !w.scrape().notServed {
		t.Error("a doctor or the alert does not report the two primaries")
	}
	w.change(former, stopService, 1)
	if down := w.watchClient(10 * time.Second); down > 0 || w.moves != 1 {
		t.Errorf("%d moves and %s without an answer, want only the move of the switchover", w.moves, down)
	}
	w.checkQuiet()
}

// The last report of a dead primary still says that it passes.
func TestDeadPrimaryIsNoSecondPrimary(t *testing.T) {
	w, primary, replica := newDatabase(t)
	w.change(primary, powerOff, 1)
	w.change(replica, stopService, -1)
	if w.watchClient(8 * time.Second); !w.isServed() || w.scrape().notServed {
		t.Errorf("served: %t, and the alerts have %+v", w.isServed(), w.scrape())
	}
}

// addresses do not return to a drained member, so they would stay on the replica.
func TestDrainedPrimaryRestarts(t *testing.T) {
	for name, fault := range map[string]func(*clientHost, int){"the service": stopService, "the host": powerOff} {
		t.Run(name, func(t *testing.T) {
			w, primary, replica := newDatabase(t)
			w.change(primary, drainHost, 1)
			w.watchClient(5 * time.Second)
			w.restart(primary, fault, 15*time.Second)
			if down := w.watchClient(time.Minute); down > noticedWithin || w.moves > 0 {
				t.Fatalf("%d moves, and %s without an answer after the restart", w.moves, down)
			}
			if down := w.switchOver(replica, time.Second); down > w.switchoverPrice(time.Second) {
				t.Errorf("the switchover costs %s", down)
			}
		})
	}
}

func TestDoctorWithoutPrimary(t *testing.T) {
	w, primary, replica := newDatabase(t)
	expectRemedy := func(want string) {
		t.Helper()
		w.watchClient(5 * time.Second)
		for _, f := range replica.loop.State().FindProblems(true, replica.now()) {
			if f.Code == control.ServiceFails && strings.Contains(f.Remedy, want) {
				return
			}
		}
		t.Errorf("the doctor of the replica does not say %q", want)
	}
	w.change(primary, stopService, 1)
	expectRemedy("no member is known to be the primary")
	replica.noReplica++
	expectRemedy("repair the service")
}
