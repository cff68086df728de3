package agent

import (
	"slices"
	"time"
)

// The situations about which law 7 speaks.
const (
	quietWithEquals  = "equal members are quiet"
	quietWithPrimary = "a primary with replicas is quiet"
	quietWithReaders = "a pool for readers is quiet"
	quietBesideFault = "only the broken member raises an alert"
	twoPrimaries     = "two primaries raise an alert"
)

const (
	settlesWithin = 10 * time.Second // for the checks, the reports and the reads of the NICs. Each of these alerts waits a minute or more
	flappingEnds  = time.Minute      // of service by one holder: the 45 seconds of A-172, and the time for slow checks
)

// quietJudge remembers since when nothing has given an alert a reason to change.
type quietJudge struct {
	unsettled   time.Duration // the last time with a new or ended fault, or without a standby
	holderFails time.Duration // the last time with an outage, an overload or a write
}

// isBroken reports whether a host has a fault. A check that fails by design is none, as long as it gets an answer.
func (h *clientHost) isBroken() bool {
	if h.off+h.frozen+h.noAgent+h.noReplica > 0 {
		return true
	}
	if h.world.check.PrimaryOnly {
		return h.noService > 0 && h.world.whenStopped != errorReply
	}
	return h.noService > h.isPrimary
}

// checkFalseAlerts checks law 7: while every request is answered and a standby could take over, no alert's condition holds, except that of
// two primaries or of a member that is really broken.
func (w *clientWorld) checkFalseAlerts(hasServiceAndStandby, isDue bool) {
	isLoaded := w.overload || slices.ContainsFunc(w.hosts, func(h *clientHost) bool { return w.clock < h.loadedUntil })
	if isLoaded || !w.isServed() || w.writes[simAddr(1)] > w.clock {
		w.holderFails = w.clock
	}
	if !hasServiceAndStandby {
		w.unsettled = w.clock
	}
	holder := w.holder()
	if !isDue || w.clock-max(w.unsettled, w.holderFails) < settlesWithin || holder.isBroken() {
		return
	}
	holders, isServed := 0, false
	for _, h := range w.hosts {
		if h.loop == nil || h.paused {
			continue
		}
		isSet := h.gauges()
		if isSet["tasuki_capture_holder"] {
			holders++
		}
		isServed = isServed || isSet["tasuki_capture_served"]
		switch {
		case !isSet["tasuki_capture_can_serve"] && !h.isBroken():
			w.breaks("law 7, cannot serve: %s is not broken", h.name)
		case isSet["tasuki_capture_flapping"] && w.clock-w.holderFails > flappingEnds:
			w.breaks("law 7, flapping: %s says so, and the holder has worked since %s", h.name, w.holderFails)
		case isSet["tasuki_capture_holder_unreachable"], isSet["tasuki_capture_probe_blocked"]:
			w.breaks("law 7, probes: %s misses the holder", h.name)
		}
	}
	switch {
	case holders != 1:
		w.breaks("law 7, holders: %d agents say that they hold the address", holders)
	case w.check.PrimaryOnly && slices.ContainsFunc(w.standbys(), (*clientHost).couldServe):
		if w.happens(twoPrimaries); isServed && !slices.ContainsFunc(w.standbys(), (*clientHost).isBroken) {
			w.breaks("law 6, two primaries: no alert")
		}
	case !isServed:
		w.breaks("law 7, not served: every request is answered")
	case slices.ContainsFunc(w.hosts, (*clientHost).isBroken):
		w.happens(quietBesideFault)
	case w.check.PrimaryOnly:
		w.happens(quietWithPrimary)
	case w.check.ReplicasOnly:
		w.happens(quietWithReaders)
	default:
		w.happens(quietWithEquals)
	}
}
