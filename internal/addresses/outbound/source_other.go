//go:build !linux

package outbound

import "syscall"

// bindSource does nothing, because only hosts with Linux have floating addresses.
func bindSource(_, _ string, _ syscall.RawConn) error { return nil }
