package health

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/command"
)

var errAddressElsewhere = errors.New("this host does not have the address that the check names")

// statusError is an HTTP answer that fails the check.
type statusError struct{ error }

// hasAddresses reports whether this host has all of some addresses. If the kernel does not say, the check itself decides.
func hasAddresses(addrs []netip.Addr) bool {
	if len(addrs) == 0 {
		return true
	}
	own, err := net.InterfaceAddrs()
	return err != nil || !slices.ContainsFunc(addrs, func(addr netip.Addr) bool {
		return !slices.ContainsFunc(own, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(addr.AsSlice())
		})
	})
}

func checkService(ctx context.Context, spec *capture.HealthCheck) error {
	switch {
	case spec.HTTP != "":
		return checkURL(ctx, spec)
	case spec.TCP != "":
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", spec.TCP)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	return command.Run(ctx, spec.Command)
}

// trust reads the file for each check, because certificates are renewed.
func trust(file string) (*tls.Config, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("health.caFile: %w: correct the path, or let the agent read the file", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("health.caFile %s has no certificate: give a file in PEM format", file)
	}
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, nil
}
