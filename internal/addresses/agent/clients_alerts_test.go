package agent

import (
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tasuki-io/tasuki/internal/addresses/control"
)

// The situations about which law 6 speaks.
const (
	noAnswer    = "clients get no answer"
	noStandby   = "no standby could take over"
	doctorWarns = "doctor has to say that no standby could take over"
	keepsMoving = "an overload keeps moving the address"
	allIsWell   = "all is well"
)

// alertJudge compares the faults of the world with what Prometheus would scrape.
type alertJudge struct {
	judgesAlerts bool
	lastScrape   time.Duration
	began        map[string]time.Duration // when each situation began, while it lasts
	quietJudge
}

// alertConditions are those of the alerts with these names in capture-alerts.yaml.
type alertConditions struct{ notServed, cannotServe, flapping, agentDown bool }

func (w *clientWorld) scrape() alertConditions {
	c := alertConditions{notServed: true}
	for _, h := range w.hosts {
		if h.loop == nil || h.paused {
			c.agentDown = true
			continue
		}
		for name, isSet := range h.gauges() {
			switch name {
			case "tasuki_capture_served":
				c.notServed = c.notServed && !isSet
			case "tasuki_capture_can_serve":
				c.cannotServe = c.cannotServe || !isSet
			case "tasuki_capture_flapping":
				c.flapping = c.flapping || isSet
			}
		}
	}
	return c
}

// gauges returns for each metric of a running agent whether it is 1.
func (h *clientHost) gauges() map[string]bool {
	registry := prometheus.NewRegistry()
	registry.MustRegister(stateCollector(h.loop.State))
	families, err := registry.Gather()
	if err != nil {
		h.world.breaks("law 6, metrics: %v", err)
	}
	isSet := map[string]bool{}
	for _, f := range families {
		isSet[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue() == 1
	}
	return isSet
}

// checkAlerts checks law 6: when the checks have had the time to notice a bad situation, the condition of its alert holds.
func (w *clientWorld) checkAlerts() {
	if !w.judgesAlerts {
		return
	}
	if w.began == nil {
		w.began = map[string]time.Duration{}
	}
	isDue := w.clock-w.lastScrape >= 3*time.Second
	if isDue {
		w.lastScrape = w.clock
	}
	check := func(situation string, isThere bool, isAlerted func(alertConditions) bool) {
		if since, isKnown := w.began[situation]; !isThere {
			delete(w.began, situation)
		} else if !isKnown {
			w.began[situation] = w.clock
		} else if isDue && w.clock-since > w.timeToFail()+time.Second {
			if w.happens(situation); !isAlerted(w.scrape()) {
				w.breaks("law 6, %s: since %s, and the alerts have %+v", situation, since, w.scrape())
			}
		}
	}
	holder := w.holder()
	hasStandby := slices.ContainsFunc(w.hosts, func(h *clientHost) bool {
		return h != holder && !h.isDrained() && h.off+h.noReplica == 0 && (h.noService == 0 || w.check.PrimaryOnly)
	})
	check(noAnswer, !w.isServed(), func(c alertConditions) bool { return c.notServed || c.agentDown })
	check(noStandby, !hasStandby, func(c alertConditions) bool { return c.cannotServe || c.agentDown })
	standbysRun := !slices.ContainsFunc(w.hosts, func(h *clientHost) bool { return h.off+h.noAgent+h.frozen > 0 })
	isKnown := standbysRun || w.clock-w.lastChange > reportedWithin // the others see a death when the lease ends
	check(doctorWarns, !hasStandby && isKnown && w.isServed(), func(alertConditions) bool { return w.doctorsMissAStandby() })
	check(keepsMoving, w.overload && w.moves >= 4, func(c alertConditions) bool { return c.flapping })
	w.checkFalseAlerts(w.isServed() && hasStandby, isDue)
}

// checkQuiet is the other half of law 6, for a world without a fault. A replica counts as well only if its check gets an answer.
func (w *clientWorld) checkQuiet() {
	want := alertConditions{cannotServe: w.check.PrimaryOnly && w.whenStopped != errorReply}
	if w.happens(allIsWell); w.scrape() != want {
		w.breaks("law 6, %s: the alerts have %+v", allIsWell, w.scrape())
	}
}

func (h *clientHost) isDrained() bool { return slices.Contains(h.store.drained, h.name) }

// doctorsMissAStandby reports whether doctor says on every running member that no standby could take over.
func (w *clientWorld) doctorsMissAStandby() bool {
	saysSo := func(f control.Finding) bool { return strings.Contains(f.Detail, noStandby) }
	for _, h := range w.hosts {
		if h.loop == nil || h.paused {
			continue
		}
		if !slices.ContainsFunc(h.loop.State().FindProblems(h.loop.HasLease(), h.now()), saysSo) {
			return false
		}
	}
	return true
}
