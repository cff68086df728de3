package agent

import (
	"fmt"
	"testing"
	"time"
)

// the holder of the readers' address is promoted again and again. Then a replica stops.
func TestPromotionsAreNoFlapping(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		hosts, dead    int
		rejoins, pause time.Duration // until the former primary passes as a replica, and from then to the next switchover
	}{{3, 0, 0, 25 * s}, {3, 0, 0, 8 * s}, {3, 0, 15 * s, 10 * s}, {4, 0, 5 * s, 20 * s}, {4, 1, 0, 25 * s}} {
		t.Run(fmt.Sprint(tt.hosts, tt.dead, tt.rejoins, tt.pause), func(t *testing.T) {
			w := newMixedPool(t, tt.hosts)
			w.declareReaders()
			for _, h := range w.standbys()[:tt.dead] {
				w.change(h, powerOff, 1)
			}
			for i := range 5 {
				former := w.primary()
				w.change(w.holder(), promote, 1)
				w.watchClient(tt.rejoins)
				w.change(former, promote, -1)
				w.watchClient(tt.pause)
				if w.isFlapping() || !w.isServed() {
					t.Fatalf("after switchover %d, doctor says:\n%s", i+1, w.doctorSays())
				}
			}
			w.change(w.holder(), stopService, 1)
			down, most := w.awaitService(), w.timeToFail()+fastMove+w.writeTime+s/2
			if down > most || w.isFlapping() {
				t.Errorf("the stopped replica costs %s, want at most %s. doctor says:\n%s", down, most, w.doctorSays())
			}
		})
	}
}

// an overloaded replica answers as the primary does.
func TestOverloadIsNoPromotion(t *testing.T) {
	for name, fault := range map[string]func(*clientHost, int){"works": nil, "is off": powerOff, "has a closed port": killReplica} {
		t.Run("the primary "+name, func(t *testing.T) {
			w := newMixedPool(t, 3)
			w.declareReaders()
			if fault != nil {
				w.change(w.primary(), fault, 1)
			}
			w.watchClient(20 * time.Second)
			w.loadArrives, w.loadDrains, w.whenOverloaded, w.overload = 3*time.Second, 5*time.Second, errorReply, true
			for range 12 {
				w.grant(time.Hour)
				w.watchClient(10 * time.Second)
			}
			if w.moves > 7 || !w.isFlapping() {
				t.Errorf("%d moves in two minutes, flapping: %t; want at most 7, and flapping", w.moves, w.isFlapping())
			}
		})
	}
}
