package agent

import (
	"fmt"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// freezeHolders lets the service of one holder after the other hang until the address has left.
func (w *clientWorld) freezeHolders(times int) {
	for range times {
		h := w.holder()
		w.change(h, stopService, 1)
		w.watchClient(time.Second)
		w.awaitService()
		w.change(h, stopService, -1)
		w.watchClient(2 * time.Second)
	}
}

// announcedMoves returns the times that the doctors name for the next move, by the clock of the world.
func (w *clientWorld) announcedMoves() (times []time.Duration) {
	for _, h := range w.hosts {
		for _, f := range h.loop.State().FindProblems(h.loop.HasLease(), h.now()) {
			if f.Code == control.NotServed && !f.Until.IsZero() {
				times = append(times, w.clock+f.Until.Sub(h.now()))
			}
		}
	}
	return times
}

// from its second outage on, doctor knows when a crash loop loses the address.
func TestCrashLoopAfterFutileMoves(t *testing.T) {
	tier.RaceAtNight(t)
	const s = time.Second
	for _, tt := range []struct {
		move, down, up time.Duration
		fails          symptom
		movesAfter     time.Duration
	}{
		{fastMove, 15 * s, 2 * s, errorReply, time.Minute},
		{fastMove, 18 * s, 8 * s, portClosed, time.Minute},
		{fastMove, 4 * s, 3 * s, portClosed, time.Minute},
		{fastMove, 7 * s, 4 * s, noReply, time.Minute},
		{slowMove, 20 * s, 15 * s, portClosed, time.Minute},
		{fastMove, 5 * s, 8 * s, errorReply, 5 * time.Minute}, // it works most of the time, so the rest goes on
	} {
		t.Run(fmt.Sprintf("%s for %s of %s", tt.fails, tt.down, tt.down+tt.up), func(t *testing.T) {
			w := newPolledPair(t, tt.move, true)
			w.freezeHolders(4)
			w.whenStopped, w.moves = tt.fails, 0
			w.planCrashLoop(0, tt.down, tt.up, 6*time.Minute)
			began, slack := w.clock, tt.up+w.timeToFail()+2*s // nothing moves while the holder works
			var announced []time.Duration
			for w.watchClient(tt.down + tt.up); w.moves == 0 && w.clock-began < 6*time.Minute && w.broken == ""; w.watchClient(s) {
				announced = append(announced, w.announcedMoves()...)
			}
			if t.Logf("the move comes after %s", w.clock-began); (w.clock-began-tt.movesAfter).Abs() > slack || len(announced) == 0 {
				t.Fatalf("doctor has named %d times; want some, and a move after %s", len(announced), tt.movesAfter)
			}
			for _, at := range announced {
				if at > w.clock+s || at < w.clock-slack {
					t.Fatalf("doctor has announced it after %s", at-began)
				}
			}
		})
	}
}

// without primaryOnly, switchovers are damped like other moves, within the bound.
func TestUndeclaredPrimary(t *testing.T) {
	eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
		w.change(w.hosts[1], stopService, 1)
		if w.watchClient(10 * time.Second); !w.hosts[0].finds(control.CannotTakeOver) || !w.hosts[1].finds(control.ServiceFails) {
			t.Error("a doctor does not report the failing standby")
		}
		for i := range 5 {
			if down := w.switchOver(w.standbys()[0], time.Second); down > replacedWithin {
				t.Errorf("switchover %d costs %s", i+1, down)
			}
			w.watchClient(3 * time.Second)
		}
	})
}
