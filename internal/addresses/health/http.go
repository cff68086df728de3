package health

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/net/idna"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// Many checks are answered by a script behind xinetd or socat, which was tested with curl. Such a script answers before it has read the
// request, or writes headers that are not quite right. net/http refuses both, so this file reads the answers of HTTP/1 itself.

// maxHeaderBytes limits how much of an answer is read.
const maxHeaderBytes = 10 << 20

// bodyTime limits the wait for a service that keeps the connection open.
const bodyTime = 100 * time.Millisecond

var statusLine = regexp.MustCompile(`^(?i:HTTP)/\d(?:\.\d)?\s+(([1-9]\d\d)(?:\D.*)?)$`)

type status struct {
	code int
	text string // such as "200 OK"
}

func (s status) isInterim() bool { return s.code/100 == 1 && s.code != http.StatusSwitchingProtocols }

// checkURL makes a new connection for each check, as a new client of the service would. It uses no proxy, and accepts a redirect as an answer.
func checkURL(ctx context.Context, spec *capture.HealthCheck) error {
	r, err := newRequest(ctx, spec.HTTP)
	if err != nil {
		return err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if spec.CAFile != "" {
		config, err = trust(spec.CAFile)
		if err != nil {
			return err
		}
	}
	answer, err := ask(r, config)
	if errors.As(err, &x509.UnknownAuthorityError{}) {
		return fmt.Errorf("GET %s: %w: name the certificate, or that of its CA, in health.caFile", r.URL.Redacted(), err)
	}
	if err != nil {
		return fmt.Errorf("GET %s: %w", r.URL.Redacted(), cmp.Or(ctx.Err(), err))
	}
	if answer.code >= http.StatusBadRequest {
		return statusError{fmt.Errorf("GET %s: %.200s", r.URL.Redacted(), answer.text)}
	}
	return nil
}

func newRequest(ctx context.Context, address string) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	r.URL = r.URL.ResolveReference(r.URL) // curl removes "." and ".." from the path
	r.Close = true
	r.Header.Set("Accept", "*/*")
	if r.URL.User != nil {
		password, _ := r.URL.User.Password()
		r.SetBasicAuth(r.URL.User.Username(), password)
	}
	return r, nil
}

func ask(r *http.Request, config *tls.Config) (status, error) {
	conn, err := connect(r.Context(), r.URL, config)
	if err != nil {
		return status{}, err
	}
	defer conn.Close()
	stop := context.AfterFunc(r.Context(), func() { _ = conn.SetDeadline(time.Now()) })
	defer stop()
	secure, isTLS := conn.(*tls.Conn)
	if isTLS && secure.ConnectionState().NegotiatedProtocol == "h2" {
		return askWithHTTP2(r, secure)
	}
	_ = r.Write(conn) // the service may have answered and hung up already. If it has not answered, the read fails
	lines := bufio.NewReader(http.MaxBytesReader(nil, conn, maxHeaderBytes))
	for {
		answer, err := readHeader(lines)
		if err != nil {
			return answer, err
		}
		if !answer.isInterim() {
			skipBody(conn, lines)
			return answer, nil
		}
	}
}

// skipBody lets the service finish its answer. Otherwise, it would log a broken pipe for each check.
func skipBody(conn net.Conn, body io.Reader) {
	_ = conn.SetReadDeadline(time.Now().Add(bodyTime))
	_, _ = io.Copy(io.Discard, body)
}

func connect(ctx context.Context, u *url.URL, config *tls.Config) (net.Conn, error) {
	host, err := idna.Lookup.ToASCII(u.Hostname())
	if err != nil { // an IPv6 address, or a name with an underscore
		host = u.Hostname()
	}
	config.ServerName = host
	if strings.HasSuffix(host, ".localhost") { // RFC 6761
		host = "localhost"
	}
	if u.Scheme == "http" {
		return (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(host, cmp.Or(u.Port(), "80")))
	}
	config.NextProtos = []string{"h2", "http/1.1"}
	config.Renegotiation = tls.RenegotiateOnceAsClient
	return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", net.JoinHostPort(host, cmp.Or(u.Port(), "443")))
}

func askWithHTTP2(r *http.Request, conn *tls.Conn) (status, error) {
	transport := &http.Transport{
		ForceAttemptHTTP2: true,
		DialTLSContext:    func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	client, err := transport.NewClientConn(r.Context(), "https", conn.RemoteAddr().String())
	if err != nil {
		return status{}, err
	}
	defer client.Close()
	answer, err := client.RoundTrip(r)
	if err != nil {
		return status{}, err
	}
	answer.Body.Close()
	return status{answer.StatusCode, answer.Status}, nil
}

// readHeader reads a status line, and skips the fields after it. They end with an empty line, or with the connection.
func readHeader(lines *bufio.Reader) (status, error) {
	first, err := readLine(lines)
	if err != nil {
		return status{}, err
	}
	if first == "" {
		return status{}, errors.New("the service has sent no status line")
	}
	parts := statusLine.FindStringSubmatch(first)
	if parts == nil {
		return status{}, fmt.Errorf("the answer %.60q is not HTTP: correct the URL, or use health.tcp", first)
	}
	code, _ := strconv.Atoi(parts[2]) // three digits
	for {
		field, err := readLine(lines)
		if err != nil || field == "" {
			return status{code, parts[1]}, err
		}
	}
}

// readLine returns "" at the end of the connection. A service that hangs up without reading the request ends it with a reset.
func readLine(lines *bufio.Reader) (string, error) {
	line, err := lines.ReadString('\n')
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		err = nil
	}
	return strings.TrimRight(line, "\r\n"), err
}
