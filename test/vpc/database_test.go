package vpc

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// Pools of a database, in which some members pass the check and others do not.
func TestDatabase(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	for _, c := range []struct {
		tier        tier.Tier
		name, store string
		hosts       int
		play        func(*rig)
	}{
		{tier.Long, "replica-dies", "etcd", 2, replicaDies},
		{tier.Long, "readers", "s3", 3, readers},
		{tier.Long, "readers-and-switchovers", "s3", 3, readersAndSwitchovers},
		{tier.CI, "former-primary", "s3", 2, formerPrimaryAndShortFaults},
		{tier.Long, "former-primary-and-lasting-fault", "etcd", 2, formerPrimaryAndLastingFault},
	} {
		t.Run(c.name, func(t *testing.T) {
			tier.Declare(t, c.tier)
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

// addPool adds a second pool to the files of all hosts.
func (r *rig) addPool(name, spec string) {
	for _, h := range r.Hosts {
		text, err := os.ReadFile(r.configPath(h))
		r.must(err)
		text = fmt.Appendf(text, "---\napiVersion: mobility.tasuki.io/v1alpha1\nkind: MobilityPool\nmetadata: {name: %s}\nspec: {%s}\n", name, spec)
		r.must(os.WriteFile(r.configPath(h)+".new", text, 0o600))
		r.must(os.Rename(r.configPath(h)+".new", r.configPath(h)))
	}
}

// isQuiet is isHealthy for hosts with several pools.
func (r *rig) isQuiet() {
	r.t.Helper()
	r.isHealthy()
	alerts := regexp.MustCompile(`(?m)^tasuki_capture_(served|can_serve)\{.*\} 0$`)
	for _, h := range r.Hosts {
		r.eventually(func() (bool, string) {
			text, err := r.scrape(h)
			return err == nil && !alerts.Match(text), fmt.Sprintf("%s exports %s (%v)", h.Name, alerts.Find(text), err)
		})
	}
}

// one address for writers, and one for readers. The client is a reader.
func readers(r *rig) {
	var roles sync.Map
	c := r.Hosts[2]
	for h, role := range map[*Host]string{r.a: "replica", r.b: "replica", c: "primary"} {
		roles.Store(h, role)
		r.startManager(h, func() string {
			role, _ := roles.Load(h)
			return role.(string)
		})
	}
	configure := func(declaration string) {
		r.configure(`addresses: [10.0.1.50], deliver: host, health: {http: "http://127.0.0.1:8008/replica"`+declaration+`}, mode: automatic, `+trio, r.Hosts...)
		r.addPool("writer", strings.Replace(writers, "10.0.1.50", "10.0.1.51", 1)+trio)
	}
	configure("")
	r.startAgents(r.Hosts...)
	holder := r.WaitForHolder(r.a, r.b)
	for _, h := range r.Hosts {
		r.says(h, "doctor", "write health.replicasOnly")
		if out, _ := h.tryCommand("doctor"); strings.Contains(out, "primaryOnly") {
			r.t.Errorf("doctor on %s:\n%s", h.Name, out)
		}
	}
	configure(", replicasOnly: true")
	r.isQuiet()

	roles.Store(c, "replica")
	roles.Store(holder, "primary")
	primary, holder := holder, r.WaitForHolder(r.without(holder)...)
	r.isQuiet()

	for _, standby := range r.without(holder) {
		if standby != primary {
			roles.Store(standby, "stopped")
			r.exports(standby, "can_serve", 0)
		}
	}
	r.says(holder, "doctor", "should fail only on the primary")
	r.WaitForHolder(holder)
}

// the holder of the readers' address is promoted three times. Then the replica with the address stops.
func readersAndSwitchovers(r *rig) {
	var primary atomic.Pointer[Host]
	primary.Store(r.Hosts[2])
	managers := map[*Host]*http.Server{}
	for _, h := range r.Hosts {
		managers[h] = r.startManager(h, func() string {
			if primary.Load() == h {
				return "primary"
			}
			return "replica"
		})
	}
	r.begin(`addresses: [10.0.1.50], deliver: host, health: {http: "http://127.0.0.1:8008/replica", replicasOnly: true}, mode: automatic, ` + trio)
	holder := r.a
	for range 3 {
		primary.Store(holder)
		holder = r.WaitForHolder(r.without(holder)...)
		r.staysOn(holder, 12*time.Second)
	}
	r.t.Log(r.Watch(func() {
		r.must(managers[holder].Close())
		holder.StopService()
		r.WaitForHolder(r.without(holder)...)
	}))
	for _, h := range r.Hosts {
		if out, _ := h.tryCommand("doctor"); strings.Contains(out, "flapping") {
			r.t.Errorf("doctor on %s:\n%s", h.Name, out)
		}
	}
}
