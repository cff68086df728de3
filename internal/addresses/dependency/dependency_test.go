package dependency

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func addresses(text string) (addrs []netip.Addr) {
	for word := range strings.FieldsSeq(text) {
		addrs = append(addrs, netip.MustParseAddr(word))
	}
	return addrs
}

type fakeNetwork struct{ servers string }

func (n fakeNetwork) NameServers(_ context.Context, name string) []netip.Addr {
	if _, err := netip.ParseAddr(name); err == nil {
		return nil
	}
	return addresses(n.servers)
}

func (fakeNetwork) LookUp(_ context.Context, name string) ([]netip.Addr, error) {
	switch name {
	case "floating":
		return addresses("::ffff:10.0.1.50"), nil
	case "fixed":
		return addresses("10.0.9.1"), nil
	case "both":
		return addresses("10.0.1.50 10.0.9.1"), nil
	case "missing":
		return nil, errors.New("no such host")
	}
	return addresses(name), nil
}

func (fakeNetwork) Router(to netip.Addr) netip.Addr {
	if to.IsPrivate() || to.IsLoopback() {
		return netip.Addr{}
	}
	if to.String() == "198.51.100.1" {
		return netip.MustParseAddr("10.0.1.11")
	}
	return netip.MustParseAddr("10.0.1.50")
}

func newChecker(nameServers string) Checker {
	return Checker{fakeNetwork{nameServers}, addresses("10.0.1.50 fd00::50"), Holder{"db-a", netip.MustParseAddr("10.0.1.11")}}
}

//
func TestFindLostQuorum(t *testing.T) {
	for hosts, want := range map[string]string{
		"fixed":                         "",
		"10.0.1.11 10.0.1.12 fixed":     "",
		"10.0.1.11":                     "1 of its 1",
		"10.0.1.11 10.0.1.12":           "1 of its 2",
		"10.0.1.11:1 10.0.1.11:2 fixed": "2 of its 3",
		"10.0.1.11 missing":             "1 of its 2",
		"10.0.1.11 missing fixed":       "no such host",
		"10.0.1.12 missing fixed":       "",
	} {
		var voters []string
		for host := range strings.FieldsSeq(hosts) {
			voters = append(voters, "https://"+host)
		}
		got, err := newChecker("").FindLostQuorum(t.Context(), voters)
		if err != nil {
			got = err.Error()
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", hosts, got, want)
		}
	}
}

//
func TestFindObstacle(t *testing.T) {
	const atEndpoint, atProxy, atServers = "endpoint is at the floating address", "proxy is at the floating address", "all name servers"
	for name, tt := range map[string]struct{ hosts, proxy, servers, obstacle, doubt string }{
		"a local file":                  {},
		"the address":                   {hosts: "10.0.1.50:2379", obstacle: atEndpoint},
		"IPv6":                          {hosts: "[fd00::50]:2379", obstacle: atEndpoint},
		"its name":                      {hosts: "floating", obstacle: atEndpoint + " 10.0.1.50"},
		"one of two endpoints":          {hosts: "floating fixed"},
		"one of two addresses":          {hosts: "both"},
		"an unknown name":               {hosts: "floating missing", doubt: "no such host"},
		"the proxy":                     {hosts: "missing", proxy: "floating:3128", obstacle: atProxy},
		"behind a proxy":                {hosts: "floating", proxy: "fixed", obstacle: atEndpoint},
		"the only name server":          {hosts: "fixed", servers: "10.0.1.50", obstacle: atServers},
		"one of two name servers":       {hosts: "fixed", servers: "10.0.1.50 10.0.0.2"},
		"no name":                       {hosts: "10.0.9.1", servers: "10.0.1.50"},
		"the proxy finds the name":      {hosts: "fixed", proxy: "10.0.9.1", servers: "10.0.1.50"},
		"the name of the proxy":         {hosts: "10.0.9.1", proxy: "fixed", servers: "10.0.1.50", obstacle: atServers},
		"the holder":                    {hosts: "10.0.1.11:2379", obstacle: "endpoint 10.0.1.11 is on the holder db-a"},
		"the holder and another host":   {hosts: "10.0.1.11 fixed"},
		"both addresses of the holder":  {hosts: "10.0.1.11 floating", obstacle: "on the holder db-a"},
		"a proxy on the holder":         {hosts: "fixed", proxy: "10.0.1.11:3128", obstacle: "proxy 10.0.1.11 is on the holder"},
		"a name server on the holder":   {hosts: "fixed", servers: "10.0.1.11 10.0.1.50", obstacle: "behind the holder db-a"},
		"the holder as the router":      {hosts: "198.51.100.1", obstacle: "198.51.100.1 is the holder db-a"},
		"a local cache":                 {hosts: "fixed", servers: "127.0.0.1", doubt: "name server on this host"},
		"the router":                    {hosts: "192.0.2.1", obstacle: "the router to its endpoint"},
		"the router to the name server": {hosts: "fixed", servers: "192.0.2.1", obstacle: atServers},
	} {
		s := Service{Name: "the store", Proxy: http.ProxyURL(nil)}
		for host := range strings.FieldsSeq(tt.hosts) {
			s.Endpoints = append(s.Endpoints, "https://"+host)
		}
		if tt.proxy != "" {
			s.Proxy = http.ProxyURL(&url.URL{Host: tt.proxy})
		}
		obstacle, err := newChecker(tt.servers).FindObstacle(t.Context(), s)
		if (obstacle == "") != (tt.obstacle == "") || !strings.Contains(obstacle, tt.obstacle) {
			t.Errorf("%s: the obstacle is %q, want %q", name, obstacle, tt.obstacle)
		}
		if strings.Contains(obstacle, "/etc/hosts") {
			t.Errorf("%s: %q advises to pin an address that can change", name, obstacle)
		}
		if (err == nil) != (tt.doubt == "") || !strings.Contains(fmt.Sprint(err), tt.doubt) {
			t.Errorf("%s: the doubt is %v, want %q", name, err, tt.doubt)
		}
	}
}

func TestServersBehindResolved(t *testing.T) {
	file := filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(file, []byte("#nameserver 10.0.0.2\nnameserver 10.0.1.50\nnameserver fd00::50\nsearch .\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for server, want := range map[string]string{"127.0.0.53": "10.0.1.50 fd00::50", "127.0.0.1": "127.0.0.1"} {
		if got := serversBehind(netip.MustParseAddr(server), file); !slices.Equal(got, addresses(want)) {
			t.Errorf("%s asks %v, want %s", server, got, want)
		}
	}
}
