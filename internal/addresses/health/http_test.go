package health

import (
	"bufio"
	"context"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// startScript returns the URL of a service that runs a function for each connection, as xinetd does.
func startScript(t *testing.T, script func(net.Conn)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			script(conn)
			conn.Close()
		}
	}()
	return "http://" + l.Addr().String()
}

func skipRequest(conn net.Conn) { _, _ = http.ReadRequest(bufio.NewReader(conn)) }

//
func TestAnswerBeforeTheRequest(t *testing.T) {
	for name, then := range map[string]func(net.Conn){"reads it afterwards": skipRequest, "never reads it": func(net.Conn) {}} {
		for status, passes := range map[string]bool{"200 OK": true, "503 Service Unavailable": false} {
			t.Run(name+" "+status, func(t *testing.T) {
				spec := &capture.HealthCheck{HTTP: startScript(t, func(conn net.Conn) {
					io.WriteString(conn, "HTTP/1.0 "+status+"\r\n\r\n")
					then(conn)
				})}
				for i := range 500 {
					c := check{failure: checkService(t.Context(), spec)}
					if passes && c.failure != nil || !passes && c.kindOfFailure() != answersNo {
						t.Fatalf("check %d: %v", i, c.failure)
					}
				}
			})
		}
	}
}

//
func TestCheckAgreesWithCurl(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("needs curl")
	}
	for answer, passes := range map[string]bool{
		"HTTP/1.0 200 OK\r\n":                                     true,
		"HTTP/1.1 200\n\n":                                        true,
		"HTTP/1.1 200 OK\nContent-Type: text/plain\n":             true,
		"HTTP/1.1 200 OK\r\nNode (role): primary\r\n\r\n":         true,
		"HTTP/1.1 200 OK\r\nRole: \x1b[1mprimary\r\n\r\n":         true,
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\n\r\n":  true,
		"HTTP/1.1 302 Found\r\nLocation: http://%zz\r\n\r\n":      true,
		"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\n":    true,
		"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 503 Sorry\r\n\r\n": false,
		"HTTP/1.1 400 Bad Request\r\n\r\n":                        false,
		"HTTP/1.1 000 None\r\n\r\n":                               false,
		"+PONG\r\n":                                               false,
		"":                                                        false,
	} {
		url := startScript(t, func(conn net.Conn) {
			skipRequest(conn)
			io.WriteString(conn, answer)
		})
		ours := checkService(t.Context(), &capture.HealthCheck{HTTP: url})
		curls := exec.Command("curl", "-q", "-f", "--noproxy", "*", url).Run()
		if (ours == nil) != passes || curls == nil && !passes {
			t.Errorf("%q: the check ends with %v, and curl with %v", answer, ours, curls)
		}
		if curls != nil && passes {
			t.Logf("%q: this curl is stricter: %v", answer, curls)
		}
	}
}

func TestHeaderThatNeverEnds(t *testing.T) {
	url := startScript(t, func(conn net.Conn) {
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n")
		io.Copy(io.Discard, conn)
	})
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	c := check{failure: checkService(ctx, &capture.HealthCheck{HTTP: url})}
	if c.kindOfFailure() != noAnswer {
		t.Errorf("%v, want a timeout", c.failure)
	}
}

func TestRequestInBothVersionsOfHTTP(t *testing.T) {
	for _, version := range []int{1, 2} {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, password, _ := r.BasicAuth()
			if r.ProtoMajor != version || password != "secret" || r.Header.Get("Accept") != "*/*" {
				w.WriteHeader(http.StatusBadRequest)
			}
		}))
		server.EnableHTTP2 = version == 2
		server.StartTLS()
		t.Cleanup(server.Close)
		ca := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
			t.Fatal(err)
		}
		for password, passes := range map[string]bool{"secret": true, "wrong": false} {
			err := checkService(t.Context(), &capture.HealthCheck{HTTP: "https://user:" + password + "@" + server.Listener.Addr().String(), CAFile: ca})
			if (err == nil) != passes {
				t.Errorf("HTTP/%d with the password %q: %v", version, password, err)
			}
		}
	}
}

func TestURLMeansWhatItMeansToCurl(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI != "/health?deep=1" {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	if err := checkService(t.Context(), &capture.HealthCheck{HTTP: "http://app.localhost:" + port + "/a/../health?deep=1"}); err != nil {
		t.Error(err)
	}
}
