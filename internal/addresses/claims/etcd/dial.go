package etcd

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/tasuki-io/tasuki/internal/addresses/outbound"
)

// Proxy returns the proxy for a member, nil if there is none. As in gRPC, HTTPS_PROXY also counts for a member without TLS.
func Proxy(r *http.Request) (*url.URL, error) {
	return http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: r.URL.Host}})
}

// dialMember connects to a member from an address that stays. gRPC leaves HTTPS_PROXY to a dialer that replaces its own.
func dialMember(ctx context.Context, member string) (net.Conn, error) {
	proxy, err := Proxy(&http.Request{URL: &url.URL{Host: member}})
	if err != nil {
		return nil, err
	}
	if proxy == nil {
		return outbound.NewDialer(0).DialContext(ctx, "tcp", member)
	}
	return dialThrough(ctx, proxy, member)
}

func dialThrough(ctx context.Context, proxy *url.URL, member string) (net.Conn, error) {
	port := cmp.Or(proxy.Port(), "443") // the default of gRPC
	conn, err := outbound.NewDialer(0).DialContext(ctx, "tcp", net.JoinHostPort(proxy.Hostname(), port))
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	t, err := openTunnel(conn, proxy.User, member)
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("the proxy %s does not connect to %s: %w: allow that, or list etcd in NO_PROXY", proxy.Host, member, err)
	}
	return t, nil
}

func openTunnel(conn net.Conn, user *url.Userinfo, member string) (net.Conn, error) {
	r := &http.Request{Method: http.MethodConnect, URL: &url.URL{Host: member}, Header: http.Header{}}
	if user != nil {
		password, _ := user.Password()
		r.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := r.Write(conn); err != nil {
		return nil, err
	}
	received := bufio.NewReader(conn)
	answer, err := http.ReadResponse(received, r)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("it answers %s", answer.Status)
	}
	return tunnel{conn, received}, nil
}

// tunnel keeps the first bytes of the member, which can arrive together with the answer of the proxy.
type tunnel struct {
	net.Conn
	received io.Reader
}

func (t tunnel) Read(b []byte) (int, error) { return t.received.Read(b) }
