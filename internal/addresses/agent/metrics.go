package agent

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
)

// metrics count what was done.
type metrics struct {
	actions  *prometheus.CounterVec   // by verb and outcome
	fenced   *prometheus.CounterVec   // by where and why
	drift    *prometheus.CounterVec   // by kind
	duration *prometheus.HistogramVec // seconds, by verb
	success  prometheus.Gauge
	alive    prometheus.Gauge
}

const namespace = "tasuki_capture"

func newMetrics() *metrics {
	m := &metrics{
		actions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: namespace, Name: "action_total", Help: "Attempts that ended, by verb and by the provider's outcome (unasked when the provider was not asked).",
		}, []string{"verb", "outcome"}),
		fenced: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: namespace, Name: "fenced_total", Help: "Actions that the gate refused, by where it was asked (import, sweep, execution) and why.",
		}, []string{"where", "why"}),
		drift: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: namespace, Name: "drift_total", Help: "Times the provider did not show what was done, and a repair was planned, by what it showed.",
		}, []string{"kind"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: namespace, Name: "action_duration_seconds", Help: "From the begin of an attempt to its end, the provider's confirmation included.",
			Buckets: []float64{.05, .1, .25, .5, 1, 2.5, 5, 10, 20, 30},
		}, []string{"verb"}),
		success: prometheus.NewGauge(prometheus.GaugeOpts{
			Namespace: namespace, Name: "last_success_timestamp", Help: "When an action last succeeded, in Unix seconds; 0 since the start of the agent.",
		}),
		alive: prometheus.NewGauge(prometheus.GaugeOpts{
			Namespace: namespace, Name: "lease_held", Help: "1 while this node's lease has certainly not ended.",
		}),
	}
	for kind := range control.DriftDetails {
		m.drift.WithLabelValues(string(kind)) // a series that begins with its first drift shows no increase
	}
	return m
}

func (m *metrics) register(r prometheus.Registerer, state func() *control.State) {
	r.MustRegister(m.actions, m.fenced, m.drift, m.duration, m.success, m.alive, stateCollector(state))
}

func gauge(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// stateCollector returns metrics of the published state. The status shows the same state, so the two never disagree.
type stateCollector func() *control.State

var (
	failingDesc  = prometheus.NewDesc(namespace+"_pass_failing", "1 while the last pass could not be completed.", nil, nil)
	refusedDesc  = prometheus.NewDesc(namespace+"_config_refused", "1 while the configuration on disk is refused and an older one is in force.", nil, nil)
	epochDesc    = prometheus.NewDesc(namespace+"_epoch", "captureEpoch of an address, as this node knows it.", []string{"pool", "address", "domain"}, nil)
	holdsDesc    = prometheus.NewDesc(namespace+"_holder", "1 while this node is the holder of an address.", []string{"pool", "address", "domain"}, nil)
	vrrpDesc     = prometheus.NewDesc(namespace+"_vrrp_master", "1 while this node is proven to be MASTER of a VRRP instance.", []string{"instance"}, nil)
	rateDesc     = prometheus.NewDesc(namespace+"_pace", "How many calls per second may begin, of changes or of reads, while a provider throttles a profile.", []string{"provider_ref", "of"}, nil)
	servedDesc   = prometheus.NewDesc(namespace+"_served", "1 while this node knows that a member has all addresses of a pool, and serves them. It is 0 while the pools of a service are apart.", []string{"pool", "domain"}, nil)
	ableDesc     = prometheus.NewDesc(namespace+"_can_serve", "1 while this node could take the addresses of a pool and serve them, or is a replica beside a healthy primary (health.primaryOnly). A drained node, and the primary of a pool with health.replicasOnly, have 1 only while another standby could take over.", []string{"pool"}, nil)
	flappingDesc = prometheus.NewDesc(namespace+"_flapping", "1 while the addresses of a pool keep moving because the service fails on each holder.", []string{"pool", "domain"}, nil)
	cutDesc      = prometheus.NewDesc(namespace+"_holder_unreachable", "1 while the holder of a pool has stopped answering the probes of a member, although its agent is alive.", []string{"pool", "domain"}, nil)
	blockedDesc  = prometheus.NewDesc(namespace+"_probe_blocked", "1 while the holder of a pool has never answered the probes of a member, so that a failover waits for the lease.", []string{"pool", "domain"}, nil)
	commandsDesc = prometheus.NewDesc(namespace+"_failed_commands", "Addresses whose last command of onAcquire or onRelease failed.", nil, nil)
	openDesc     = prometheus.NewDesc(namespace+"_pending_actions", "Actions that are not over, by state.", []string{"state"}, nil)
)

// Describe implements prometheus.Collector.
func (c stateCollector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{failingDesc, refusedDesc, epochDesc, holdsDesc, vrrpDesc, rateDesc, servedDesc, ableDesc, flappingDesc, cutDesc, blockedDesc, commandsDesc, openDesc} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c stateCollector) Collect(to chan<- prometheus.Metric) {
	s := c()
	send := func(d *prometheus.Desc, value float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	send(failingDesc, gauge(s.PassFailure != nil))
	send(refusedDesc, gauge(len(s.ConfigProblems) > 0))
	for k, known := range s.Addresses {
		send(epochDesc, float64(known.Claim.Epoch), k.Pool, k.Address.String(), string(k.Domain))
		send(holdsDesc, gauge(known.Claim.Epoch > 0 && known.Claim.Holder == capture.Holder(s.Node)), k.Pool, k.Address.String(), string(k.Domain))
	}
	for p, m := range s.Config.MembershipsOf(s.Node) {
		if _, isKnown := s.Own[p.Name]; isKnown {
			send(servedDesc, gauge(len(s.FindOutages(p, m)) == 0), p.Name, string(m.Domain()))
			send(ableDesc, gauge(s.CountsAsAble(p, m)), p.Name)
			signs := s.FindSigns(p, m)
			send(flappingDesc, gauge(signs.Flapping), p.Name, string(m.Domain()))
			send(cutDesc, gauge(signs.HolderUnreachable), p.Name, string(m.Domain()))
			send(blockedDesc, gauge(signs.ProbeBlocked), p.Name, string(m.Domain()))
		}
	}
	send(commandsDesc, float64(len(s.FailedCommands)))
	for instance, state := range s.VRRP {
		send(vrrpDesc, gauge(state.Proven), instance)
	}
	for _, r := range s.Rates {
		send(rateDesc, r.PerSecond, r.ProviderRef, r.Calls)
	}
	open := map[capture.State]int{capture.Pending: 0, capture.Approved: 0, capture.Running: 0, capture.Failed: 0}
	for i := range s.Open {
		open[s.Open[i].State]++
	}
	for state, n := range open {
		send(openDesc, float64(n), string(state))
	}
}
