package vpc

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// Pools of a database, in which some members pass the check and others do not.
func TestDatabase(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, store string
		hosts       int
		play        func(*rig)
	}{
		{"replica-dies", "etcd", 2, replicaDies},
		{"former-primary", "s3", 2, formerPrimaryAndShortFaults},
		{"former-primary-and-lasting-fault", "etcd", 2, formerPrimaryAndLastingFault},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.play(newRig(t, c.store, c.hosts, nil))
		})
	}
}

// startManager answers on port 8008 of a host as Patroni does. Only the path of its role passes, such as /primary.
func (r *rig) startManager(h *Host, role func() string) *http.Server {
	return r.serve(h.listen("127.0.0.1:8008"), http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if request.URL.Path != "/"+role() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
}

const writers = `addresses: [10.0.1.50], deliver: host, health: {http: "http://127.0.0.1:8008/primary", primaryOnly: true}, mode: automatic, `

// nothing but the check tells the agent of a quiet pool.
func replicaDies(r *rig) {
	r.startManager(r.a, func() string { return "primary" })
	replica := r.startManager(r.b, func() string { return "replica" })
	r.begin(writers + pair)
	r.isHealthy()
	time.Sleep(2 * time.Second) // for the pass that follows a doctor
	r.must(replica.Close())
	time.Sleep(5 * time.Second)
	for h, want := range map[*Host]string{r.b: "serviceFails", r.a: "cannotTakeOver"} {
		if out, err := h.tryCommand("doctor"); err == nil || !strings.Contains(out, want) || strings.Contains(out, "503 Service") {
			r.t.Errorf("the first doctor on %s ends with %v, want %s:\n%s", h.Name, err, want, out)
		}
	}
}

// beginWithFormerPrimary lets b replace a, which returns and still passes the check.
func (r *rig) beginWithFormerPrimary() {
	r.b.StopService()
	r.begin(database + pair)
	r.a.Die()
	r.b.StartService()
	r.WaitForHolder(r.b)
	r.boot(r.a)
	r.says(r.b, "doctor", "serviceUnknown .*passes on a and b")
	r.staysOn(r.b, 16*time.Second)
}

//
func formerPrimaryAndShortFaults(r *rig) {
	r.beginWithFormerPrimary()
	r.startAgents(r.a)
	moves := r.countMoves(func() {
		r.restartService(r.b, 1500*time.Millisecond)
		time.Sleep(3 * time.Second)
	})
	if moves > 0 {
		r.t.Fatal("a failure of 1.5 s has sent the address to the former primary")
	}
	r.b.Agent.Stop()
	r.staysOn(r.b, 15*time.Second)
	r.startAgents(r.b)
	r.staysOn(r.b, 3*time.Second)
	r.WaitForHolder(r.b)
	r.says(r.a, "doctor", "passes on a and b. The holder is b")
}

//
func formerPrimaryAndLastingFault(r *rig) {
	r.beginWithFormerPrimary()
	report := r.Watch(func() {
		r.b.Die()
		r.says(r.a, "doctor", "(?s)notServed.*a has long passed the check")
		r.WaitForHolder(r.a)
	})
	if r.t.Log(report); report.LongestGap > 30*time.Second {
		r.t.Error("want a gap of at most 30 seconds")
	}
}
