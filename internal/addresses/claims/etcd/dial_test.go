package etcd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestDialThroughProxy(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Header.Get("Proxy-Authorization") != "Basic dXNlcjpzZWNyZXQ=" {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\nthis is "+r.RequestURI)
	}))
	defer server.Close()
	proxy := &url.URL{Host: server.Listener.Addr().String(), User: url.UserPassword("user", "secret")}
	conn, err := dialThrough(t.Context(), proxy, "etcd.invalid:2379")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if text, err := io.ReadAll(conn); string(text) != "this is etcd.invalid:2379" {
		t.Errorf("the tunnel has %q (%v)", text, err)
	}
	proxy.User = url.UserPassword("user", "wrong")
	_, err = dialThrough(t.Context(), proxy, "etcd.invalid:2379")
	if err == nil || !strings.Contains(err.Error(), "407") || strings.Contains(err.Error(), "wrong") {
		t.Errorf("error %v, want the status without the password", err)
	}
}
