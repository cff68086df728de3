package etcd

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/etcd/etcdtest"
)

type testCA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	file string
}

func newTestCA(t *testing.T) *testCA {
	a := &testCA{file: filepath.Join(t.TempDir(), "ca.pem")}
	a.cert, a.key = a.sign(t, a.file, "", &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
	return a
}

// issue writes a certificate and its key, and returns the names of the files.
func (a *testCA) issue(t *testing.T, name string) (cert, key string) {
	dir := t.TempDir()
	cert, key = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	a.sign(t, cert, key, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
	return cert, key
}

func (a *testCA) sign(t *testing.T, certFile, keyFile string, c *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	c.SerialNumber, c.NotBefore, c.NotAfter = big.NewInt(time.Now().UnixNano()), time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, by := a.cert, a.key
	if parent == nil {
		parent, by = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), by)
	must(t, err)
	writeFile(t, certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	if keyFile != "" {
		b, err := x509.MarshalECPrivateKey(key)
		must(t, err)
		writeFile(t, keyFile, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: b}))
	}
	cert, err := x509.ParseCertificate(der)
	must(t, err)
	return cert, key
}

func writeFile(t *testing.T, path string, b []byte) {
	t.Helper()
	must(t, os.WriteFile(path, b, 0o600))
}

// openPatientStore opens a store for callEveryMethod. An impatient one leaves a member that is slow once, and that ends its watch.
func openPatientStore(t *testing.T, o Options) *Store {
	o.Timeout = etcdtest.MaxWait
	return openStore(t, o)
}

// callEveryMethod uses each permission that a store needs.
func callEveryMethod(t *testing.T, s *Store) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), etcdtest.MaxWait)
	defer cancel()
	raiseEpoch(t, s, testKey(1), "a")
	seen, err := s.ReadState(ctx)
	must(t, err)
	changed := make(chan error, 1)
	go func() { changed <- s.WaitForChange(ctx, seen) }()
	for range 2 {
		_, err = s.RenewLease(ctx, "a", time.Minute)
		must(t, err)
	}
	must(t, s.SetDrained(ctx, "b", true))
	must(t, s.SetDrained(ctx, "b", false))
	_, err = s.SetHome(ctx, capture.Home{Pool: "blue", Addr: testKey(1).Address}, capture.Location{Site: "tokyo"})
	must(t, err)
	must(t, <-changed)
}

// A client certificate that is renewed on disk is used for the next connection. Without a valid one the error says why.
func TestClientCertificate(t *testing.T) {
	t.Parallel()
	ca, stranger := newTestCA(t), newTestCA(t)
	cert, key := ca.issue(t, "member")
	c := etcdtest.NewCluster(t, 3, append([]string{"--cert-file=" + cert, "--key-file=" + key, "--client-cert-auth", "--trusted-ca-file=" + ca.file}, etcdtest.FastMembers...)...)
	o := impatientOptions(c.Members...)
	o.CA = ca.file
	o.Cert, o.Key = ca.issue(t, "agent")
	s := openPatientStore(t, o)
	callEveryMethod(t, s)

	foreign := o
	foreign.CA = stranger.file
	nameless := o
	nameless.Cert, nameless.Key = "", ""
	forged := o
	forged.Cert, forged.Key = stranger.issue(t, "agent")
	// If the members refuse a certificate, the client may only see that they close the connection.
	for want, o := range map[string]Options{"unknown authority": foreign, "etcd at https://": nameless, "read /tasuki/claims/": forged} {
		refused := openStore(t, o)
		etcdtest.WaitUntil(t, "an error with "+want, func() bool { // on a busy machine, a call can end before the handshake
			_, err := refused.ReadClaim(t.Context(), capture.Key{Pool: "blue"})
			if err == nil {
				t.Fatalf("the read succeeds, want an error with %q", want)
			}
			t.Log(err)
			return strings.Contains(err.Error(), want)
		})
	}

	// The next connection uses the certificate on disk, which is not valid any more.
	writeFile(t, o.Cert, readFile(t, forged.Cert))
	writeFile(t, o.Key, readFile(t, forged.Key))
	etcdtest.DisconnectClients(c.Members...)
	etcdtest.ReconnectClients(c.Members...)
	etcdtest.WaitUntil(t, "the certificate on disk being used", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), o.Timeout)
		defer cancel()
		_, err := s.ReadClaim(ctx, capture.Key{Pool: "blue"})
		return err != nil && strings.Contains(err.Error(), "tls: ")
	})
	good, goodKey := ca.issue(t, "agent")
	writeFile(t, o.Cert, readFile(t, good))
	writeFile(t, o.Key, readFile(t, goodKey))
	callEveryMethod(t, s)
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return b
}

// A password is read again after it was refused. It is in no error message.
func TestPassword(t *testing.T) {
	t.Parallel()
	c := etcdtest.StartCluster(t, 1, append([]string{"--auth-token-ttl=1", "--bcrypt-cost=4"}, etcdtest.FastMembers...)...)
	ctx, a := t.Context(), c.Admin
	for user, password := range map[string]string{"root": "toor", "agent": "open sesame", "guest": "open sesame"} {
		_, err := a.RoleAdd(ctx, user)
		must(t, err)
		_, err = a.UserAdd(ctx, user, password)
		must(t, err)
		_, err = a.UserGrantRole(ctx, user, user)
		must(t, err)
	}
	_, err := a.RoleGrantPermission(ctx, "agent", "/tasuki/", clientv3.GetPrefixRangeEnd("/tasuki/"), clientv3.PermissionType(clientv3.PermReadWrite))
	must(t, err)
	_, err = a.AuthEnable(ctx)
	must(t, err)

	o := impatientOptions(c.Members...)
	o.User, o.PasswordFile = "agent", filepath.Join(t.TempDir(), "password")
	writeFile(t, o.PasswordFile, []byte("open barley\n"))
	s := openPatientStore(t, o)
	_, err = s.ReadClaim(ctx, testKey(1))
	if err == nil || !strings.Contains(err.Error(), `check the user "agent" and the password in the file "`+o.PasswordFile) || strings.Contains(err.Error(), "barley") {
		t.Errorf("a wrong password: %v", err)
	}
	writeFile(t, o.PasswordFile, []byte("open sesame\n"))
	callEveryMethod(t, s)
	time.Sleep(2500 * time.Millisecond) // the token has expired
	callEveryMethod(t, s)

	guest := o
	guest.User = "guest"
	_, err = openStore(t, guest).ReadClaim(ctx, testKey(1))
	if err == nil || !strings.Contains(err.Error(), "let the user guest read and write every key under /tasuki/") {
		t.Errorf("a user without rights: %v", err)
	}
	nobody := o
	nobody.User, nobody.PasswordFile = "", ""
	_, err = openStore(t, nobody).ReadClaim(ctx, testKey(1))
	if err == nil || !strings.Contains(err.Error(), "check the user") {
		t.Errorf("no user at all: %v", err)
	}
}

func TestRefuseInvalidOptions(t *testing.T) {
	dir := t.TempDir()
	empty := filepath.Join(dir, "empty")
	writeFile(t, empty, []byte("\n"))
	tls, plain := []string{"https://a:2379"}, []string{"http://a:2379"}
	for want, o := range map[string]Options{
		"is not https like the first": {Endpoints: append(tls, plain...)},
		"would not be used":           {Endpoints: plain, CA: empty},
		"no PEM certificate":          {Endpoints: tls, CA: empty},
		"no such file":                {Endpoints: tls, CA: dir + "/none"},
		"certificate file":            {Endpoints: tls, Cert: empty, Key: empty},
		"password file " + empty:      {Endpoints: tls, User: "u", PasswordFile: empty},
	} {
		if s, err := Open(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, %v; want %q", o, s, err, want)
		}
	}
}
