package etcd

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

// Options say which cluster has the claims, and how to log in. The configuration of the agent checks them, except for the
// files. Files are read again for each connection.
type Options struct {
	// Endpoints are the client URLs of all members, such as `https://etcd-1:2379`: all `http` or all `https`. Required.
	Endpoints []string `yaml:"endpoints"`

	// CA is the absolute path of the CA certificate (PEM). Default: the CAs of the system.
	CA string `yaml:"caFile"`
	// Cert is the absolute path of the client certificate (PEM), if etcd asks for one.
	Cert string `yaml:"certFile"`
	// Key is the absolute path of the key of `certFile`.
	Key string `yaml:"keyFile"`

	// User is the login, if etcd asks for one.
	User string `yaml:"username"`
	// PasswordFile is the absolute path of a file with the password of `username`.
	PasswordFile string `yaml:"passwordFile"`

	// Prefix is the start of all keys. It begins and ends with `/`. Default: `/tasuki/`.
	Prefix string `yaml:"prefix"`
	// Timeout is the limit for one call, `100ms` to `1m`. Default: `5s`.
	Timeout time.Duration `yaml:"timeout"`

	// Agent identifies the agent that renews the lease of a node. It survives a restart, so that
	// only the same agent continues the lease.
	Agent string `yaml:"-"`
}

// withDefaults also checks that the files can be used.
func (o Options) withDefaults() (Options, error) {
	o.Timeout, o.Prefix = cmp.Or(o.Timeout, 5*time.Second), cmp.Or(o.Prefix, "/tasuki/")
	scheme, _, _ := strings.Cut(o.Endpoints[0], "://")
	for _, endpoint := range o.Endpoints {
		if !strings.HasPrefix(endpoint, scheme+"://") {
			return o, fmt.Errorf("etcd: endpoint %q is not %s like the first one: use https for all members", endpoint, scheme)
		}
	}
	if scheme == "http" && o.CA+o.Cert != "" {
		return o, fmt.Errorf("etcd: endpoint %q is not https: the certificate files would not be used", o.Endpoints[0])
	}
	_, _, err := o.readSecrets()
	if err != nil {
		err = fmt.Errorf("etcd: %w", err)
	}
	return o, err
}

func (o *Options) readSecrets() (config *tls.Config, password string, err error) {
	if o.PasswordFile != "" {
		content, err := os.ReadFile(o.PasswordFile)
		if err == nil && len(strings.TrimSpace(string(content))) == 0 {
			err = errors.New("it is empty")
		}
		if err != nil {
			return nil, "", fmt.Errorf("password file %s of user %s: %w", o.PasswordFile, o.User, err)
		}
		password = strings.TrimRight(string(content), "\r\n")
	}
	config = &tls.Config{MinVersion: tls.VersionTLS12}
	if o.CA != "" {
		content, err := os.ReadFile(o.CA)
		if err != nil {
			return nil, "", fmt.Errorf("CA file: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(content) {
			return nil, "", fmt.Errorf("CA file %s has no PEM certificate in it", o.CA)
		}
	}
	if o.Cert != "" {
		// A client reconnects by itself, also after the certificate was renewed on disk.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(o.Cert, o.Key)
			if err != nil {
				err = fmt.Errorf("certificate file %s with key file %s: %w", o.Cert, o.Key, err)
			}
			return &pair, err
		}
		if _, err := config.GetClientCertificate(nil); err != nil {
			return nil, "", err
		}
	}
	return config, password, nil
}
