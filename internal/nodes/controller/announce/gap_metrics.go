package announce

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// GapMetrics are the time series of the record of interruptions (N-313). The label nodepool is empty for a node that no NodePool owns.
type GapMetrics struct {
	Gaps    *prometheus.CounterVec
	Seconds *prometheus.CounterVec
	Avoided *prometheus.CounterVec

	Majorities, Jobs, Turns, FinishedJobs *prometheus.CounterVec

	// LastUnaccepted is a gauge, because a counter ends with its replica, and the same drain can end that before the next scrape.
	LastUnaccepted *prometheus.GaugeVec
}

// NewGapMetrics registers the time series.
func NewGapMetrics(reg prometheus.Registerer) *GapMetrics {
	const ns = "noderotation"
	registered := promauto.With(reg)
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return registered.NewCounterVec(prometheus.CounterOpts{Namespace: ns, Name: name, Help: help}, labels)
	}
	return &GapMetrics{
		Gaps:         counter("gaps_total", "Times that a drain has left a workload without a ready pod. One replica counts each, so take the sum of all.", "nodepool", "cause", "in_window"),
		Seconds:      counter("gap_seconds_total", "The length of the gaps that have ended. One replica counts each.", "nodepool", "cause", "in_window"),
		Avoided:      counter("gaps_avoided_total", "Hand-overs whose successor was ready before a drain ended the old pod. One replica counts each.", "nodepool"),
		Majorities:   counter("lost_majorities_total", "Times that a drain has taken the majority of a StatefulSet of three or more, and no budget allowed that. One replica counts each.", "nodepool", "cause", "in_window"),
		Jobs:         counter("ended_jobs_total", "Running pods of Jobs, and others that would have ended by themselves, that a drain has ended. One replica counts each.", "nodepool", "cause", "in_window"),
		Turns:        counter("turns_total", "Evictions that have waited for their turn, and then left enough replicas ready. One replica counts each.", "nodepool"),
		FinishedJobs: counter("finished_jobs_total", "Pods whose eviction has waited until they had ended by themselves (finishJobs). One replica counts each.", "nodepool"),
		LastUnaccepted: registered.NewGaugeVec(prometheus.GaugeOpts{
			Namespace: ns, Name: "last_unaccepted_gap_timestamp",
			Help: "Unix seconds of the last gap outside the window in a pool with a policy, of a workload without accept-gaps. Every replica shows it.",
		}, []string{"nodepool"}),
	}
}

// Start gives the counters of a pool their zero: increase() does not see the first count of a series that begins with 1.
func (m *GapMetrics) Start(pool string) {
	m.Avoided.WithLabelValues(pool)
	m.Turns.WithLabelValues(pool)
	m.FinishedJobs.WithLabelValues(pool)
	for _, cause := range gaps.Causes {
		for _, inWindow := range []string{"true", "false"} {
			for _, counter := range []*prometheus.CounterVec{m.Gaps, m.Seconds, m.Majorities, m.Jobs} {
				counter.WithLabelValues(pool, string(cause), inWindow)
			}
		}
	}
}

// Add counts what this replica has taken from the record.
func (m *GapMetrics) Add(taken history.Uncounted) {
	byCause := func(counter *prometheus.CounterVec, r gaps.Record) prometheus.Counter {
		return counter.WithLabelValues(r.NodePool, string(r.Cause), strconv.FormatBool(r.InWindow))
	}
	for _, r := range taken.Begun {
		switch r.Event {
		case gaps.Gap:
			byCause(m.Gaps, r).Inc()
		case gaps.LostMajority:
			byCause(m.Majorities, r).Inc()
		case gaps.EndedJob:
			byCause(m.Jobs, r).Inc()
		case gaps.HandOver:
			m.Avoided.WithLabelValues(r.NodePool).Inc()
		case gaps.Turn:
			m.Turns.WithLabelValues(r.NodePool).Inc()
		case gaps.FinishedJob:
			m.FinishedJobs.WithLabelValues(r.NodePool).Inc()
		}
	}
	for _, r := range taken.Ended {
		if r.Event == gaps.Gap {
			byCause(m.Seconds, r).Add(float64(r.Seconds))
		}
	}
}

// ShowBrokenPromises sets LastUnaccepted from all stored gaps.
func (m *GapMetrics) ShowBrokenPromises(all []gaps.Record) {
	last := map[string]time.Time{}
	for _, r := range all {
		if r.BreaksPromise() {
			last[r.NodePool] = times.LaterOf(last[r.NodePool], r.Time)
		}
	}
	for pool, at := range last {
		m.LastUnaccepted.WithLabelValues(pool).Set(float64(at.Unix()))
	}
}
