package vpc

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/etcd/etcdtest"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

//
func TestTakeoverNeedsTheAddress(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	for name, check := range map[string]func(*testing.T, *rig){
		"store": func(t *testing.T, r *rig) {
			r.serve(r.a.listen(":2379"), r.store)
			r.store.spec = strings.Replace(r.store.spec, "10.0.9.1", Address.String(), 1)
			r.configure(service+pair, r.Hosts...)
			r.startAgents(r.b)
			if out := r.b.Command("run", "--check", "--node", "b", "--config", r.configPath(r.b)); !strings.Contains(out, "s3.endpoint is at the floating address 10.0.1.50") {
				t.Errorf("--check does not warn:\n%s", out)
			}
			wantDoctor(t, r.b, true, "cannotTakeOver", "the claims store", "endpoint is at the floating address 10.0.1.50")
		},
		"proxy": func(t *testing.T, r *rig) {
			r.serve(r.a.listen(":3128"), r.store)
			r.restartThrough(r.b, "env", "HTTP_PROXY=http://10.0.1.50:3128", "NO_PROXY=", "no_proxy=")
			wantDoctor(t, r.b, true, "cannotTakeOver", "proxy is at the floating address 10.0.1.50")
		},
		"name-server": func(t *testing.T, r *rig) {
			r.serveNames(r.a.id, "10.0.1.50:53")
			r.findStoreByName("nameserver 10.0.1.50\n")
			wantDoctor(t, r.b, true, "cannotTakeOver", "all name servers [10.0.1.50]")
		},
		"second-name-server": func(t *testing.T, r *rig) {
			r.serveNames(r.a.id, "10.0.1.50:53")
			r.serveNames("vpc", "10.0.9.1:53")
			const servers = "nameserver 10.0.1.50\nnameserver 10.0.9.1\n"
			r.findStoreByName(servers)
			r.restartWithNameServers(r.a, servers) // a changed ClaimsStore needs a restart on every host
			r.says(r.a, "status", " held ")
			wantDoctor(t, r.b, false, "nothing is wrong")
			r.a.Die()
			r.restartWithNameServers(r.b, servers) // it has no connection left
			r.WaitForHolder(r.b)
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "name-server" {
				tier.Declare(t, tier.Long)
			}
			t.Parallel()
			r := newRig(t, "s3", 2, nil)
			r.begin(service + pair)
			check(t, r)
		})
	}
}

//
func TestTakeoverNeedsTheHolder(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	t.Run("endpoint", func(t *testing.T) {
		t.Parallel()
		r := newRig(t, "etcd", 2, nil)
		r.store.forwardAll(r, r.a.listen(":2379"))
		r.store.spec = `etcd: {endpoints: ["http://10.0.1.10:2379"]}`
		r.begin(service + pair)
		wantDoctor(t, r.b, true, "cannotTakeOver", "the claims store", "endpoint 10.0.1.10 is on the holder a")

		r.store.spec = `etcd: {endpoints: ["http://10.0.1.10:2379", "http://10.0.9.1:2379"]}`
		r.begin(service + pair)
		wantDoctor(t, r.b, false, "nothing is wrong")
		r.a.Die()
		r.WaitForHolder(r.b)
	})
	t.Run("quorum", func(t *testing.T) {
		t.Parallel()
		r := newRig(t, "etcd", 2, nil)
		cluster := etcdtest.StartCluster(t, 1)
		list, err := cluster.Admin.MemberList(t.Context())
		r.must(err)
		// The endpoint is elsewhere, like a load balancer. The only member never calls its own peer URL.
		_, err = cluster.Admin.MemberUpdate(t.Context(), list.Members[0].ID, []string{"http://10.0.1.10:2380"})
		r.must(err)
		r.store.target.Store(strings.TrimPrefix(cluster.Members[0].Client, "http://"))
		r.begin(service + pair)
		wantDoctor(t, r.b, true, "cannotTakeOver", "etcd loses its quorum")
	})
}

// restartThrough lets a program start the agent.
func (r *rig) restartThrough(h *Host, program string, args ...string) {
	h.Agent.Stop()
	r.startIn(h, program, append(append(args, r.agent), r.runArguments(h)...)...)
}

// findStoreByName makes b depend on its name servers.
func (r *rig) findStoreByName(resolvConf string) {
	r.store.spec = strings.Replace(r.store.spec, "10.0.9.1", "store.test", 1)
	r.configure(service+pair, r.Hosts...)
	r.restartWithNameServers(r.b, resolvConf)
}

// restartWithNameServers replaces /etc/resolv.conf in a mount namespace that only the agent has.
func (r *rig) restartWithNameServers(h *Host, resolvConf string) {
	path := filepath.Join(r.dir, "resolv.conf")
	r.must(os.WriteFile(path, []byte(resolvConf), 0o600))
	r.restartThrough(h, "unshare", "--mount", "sh", "-ec", `mount --bind "$0" /etc/resolv.conf; exec "$@"`, path)
}

// serveNames answers for each name with the address of the store.
func (r *rig) serveNames(namespace, address string) {
	var conn net.PacketConn
	r.inNamespace(namespace, func() (err error) {
		conn, err = net.ListenPacket("udp", address)
		return err
	})
	r.stop = append(r.stop, func() { conn.Close() })
	go func() {
		packet := make([]byte, 1500)
		for {
			n, from, err := conn.ReadFrom(packet)
			var m dnsmessage.Message
			if err != nil || m.Unpack(packet[:n]) != nil {
				return
			}
			m.Response, m.Authoritative = true, true
			if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
				header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
				m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: [4]byte{10, 0, 9, 1}}}}
			}
			answer, _ := m.Pack()
			_, _ = conn.WriteTo(answer, from)
		}
	}()
}
