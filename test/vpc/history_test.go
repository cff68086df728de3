package vpc

import (
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// restartInTurns restarts the service of both hosts, and again 90 seconds later, as two changes of its configuration do.
func restartInTurns(r *rig) {
	for _, pause := range []time.Duration{69 * time.Second, 30 * time.Second} {
		r.restartService(r.a, 6*time.Second)
		time.Sleep(9 * time.Second)
		r.restartService(r.b, 6*time.Second)
		time.Sleep(pause)
	}
}

// makeReplica lets the check of b fail, for long enough that every contender has noticed it.
func makeReplica(r *rig) {
	r.b.StopService()
	time.Sleep(10 * time.Second)
}

// switchOver demotes the primary, and promotes the replica a second later. The next switchover begins three seconds after clients are
// served again.
func (r *rig) switchOver(times int) {
	primary, replica := r.a, r.b
	for range times {
		primary.StopService()
		time.Sleep(time.Second)
		replica.StartService()
		r.WaitForHolder(replica)
		time.Sleep(3 * time.Second)
		primary, replica = replica, primary
	}
}

// with the wait of A-170, the first switchover would take five seconds, and with the rests of A-172 the third more than twenty.
func TestQuickSwitchBack(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	r := newRig(t, "s3", 2, nil)
	r.begin(database + pair)
	makeReplica(r)
	report := r.Watch(func() { r.switchOver(5) })
	if t.Log(report); report.LongestGap > 4*time.Second {
		t.Error("want a gap of at most four seconds")
	}
	for _, h := range r.Hosts {
		r.exports(h, "flapping", 0)
	}
}
