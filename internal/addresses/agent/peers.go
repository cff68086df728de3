package agent

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/probe"
)

// A host that stops answering probes is asked in the claims store whether it is alive. If it does not answer there either, it is dead
// before its lease has ended. A fault of only the network between the hosts, or of only the store, moves nothing.

// prober is a probe.Prober. Tests simulate it.
type prober interface {
	Probe(ctx context.Context, addrs map[string]netip.Addr) map[string]capture.Reach
	IsOwn(netip.Addr) bool
}

// question asks a node whether it is alive.
type question struct {
	number    int64
	silent    time.Time     // since when the node has not answered probes
	asked     time.Time     // when the store had it; zero before
	storeTime time.Duration // of the slowest read or write since then
	isOverdue bool
}

// probePeers probes the members that may have an address, and prepares a question for those that have gone silent. While the way to
// one of them is cut, it probes all members, to find out which side is cut off.
func (a *Agent) probePeers(ctx context.Context) {
	addrs, waitsForLease := map[string]netip.Addr{}, false
	probesAll := slices.ContainsFunc(slices.Collect(maps.Keys(a.questions)), a.hasAnswered)
	for p, own := range a.config.MembershipsOf(a.node) {
		waitsForLease = waitsForLease || p.WaitsForLease
		for i := range p.Members {
			m, r := &p.Members[i], a.reports[p.Members[i].Node]
			if m.Node == a.node || !r.Host.IsValid() || m.Role != capture.RoleCloud || m.Domain() != own.Domain() {
				continue
			}
			if probesAll || a.questions[m.Node] != nil || r.Pools[p.Name].Placed || a.isHolder(capture.PoolMember{Pool: p.Name, Node: m.Node}) {
				addrs[m.Node] = r.Host
			}
		}
	}
	before := a.reach
	a.reach = a.prober.Probe(ctx, addrs)
	a.liveness.RecordProbes(before, a.reach, a.now())
	maps.DeleteFunc(a.questions, func(node string, _ *question) bool { return waitsForLease || a.reach[node] != capture.ReachDown })
	for node, reach := range a.reach {
		if reach == capture.ReachDown && !waitsForLease && a.questions[node] == nil {
			a.questions[node] = &question{number: a.now().UnixMilli(), silent: a.now().Add(-probe.SilentAfter)}
		}
		if a.hasAnswered(node) {
			a.reach[node] = capture.ReachCut
		}
	}
}

func (a *Agent) hasAnswered(node string) bool {
	q := a.questions[node]
	return q != nil && a.reports[node].Answers[a.node] == q.number
}

// probesToReport returns the results that the other members need. While all probes are answered, there are none, and nothing is written.
func (a *Agent) probesToReport() map[string]capture.Reach {
	hasCut := slices.Contains(slices.Collect(maps.Values(a.reach)), capture.ReachCut)
	results := maps.Clone(a.reach)
	maps.DeleteFunc(results, func(_ string, r capture.Reach) bool {
		return r == capture.ReachUnknown || r == capture.ReachUp && !hasCut
	})
	return results
}

// reportedProbes returns capture.Absent.Probes.
func (a *Agent) reportedProbes() map[string]map[string]capture.Reach {
	probes := map[string]map[string]capture.Reach{}
	for node, r := range a.reports {
		if len(r.Probes) > 0 {
			probes[node] = r.Probes
		}
	}
	return probes
}

func (a *Agent) questionsAndAnswers() (asks, answers map[string]int64) {
	asks, answers = map[string]int64{}, map[string]int64{}
	for node, q := range a.questions {
		asks[node] = q.number
	}
	for node, r := range a.reports {
		if number, isAsked := r.Asks[a.node]; isAsked {
			answers[node] = number
		}
	}
	return asks, answers
}

// noteAsked records that the store has all questions, and how long the store has needed in this pass.
func (a *Agent) noteAsked(writeTook time.Duration) {
	for _, q := range a.questions {
		if q.storeTime = max(q.storeTime, a.storeTook); q.asked.IsZero() {
			q.asked, q.storeTime = a.now(), max(q.storeTime, writeTook)
		}
	}
}

// addUnanswering adds the nodes that have not answered in time to the dead ones. It returns when the next answer is due.
func (a *Agent) addUnanswering(absent *capture.Absent, now time.Time) (next time.Time) {
	for node, q := range a.questions {
		if q.asked.IsZero() || a.hasAnswered(node) {
			continue
		}
		due := q.asked.Add(capture.AnswerTime(q.storeTime))
		if q.isOverdue = q.isOverdue || !a.storeRead.Before(due); !q.isOverdue {
			next = earliest(next, due)
			continue
		}
		absent.Dead[node], absent.SilentFor[node] = true, now.Sub(q.silent)
	}
	return next
}
