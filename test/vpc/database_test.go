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
