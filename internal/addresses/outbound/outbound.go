// Package outbound opens the agent's own connections from an address that stays on this host, and drops them after a
// timeout.
//
// A route can make a floating address the source of all new connections. After a move, their answers go to the new holder, so the former
// one would never learn that it has lost the address.
package outbound

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"
)

// floating is a set of netip.Addr. It belongs to the process, as the connection pools of the SDKs do. It never shrinks, because an
// address that has left the configuration stays on the host until the agent has released it.
var floating sync.Map

// Avoid keeps all later connections from using some addresses as their source.
func Avoid(addrs ...netip.Addr) {
	for _, addr := range addrs {
		floating.Store(addr, true)
	}
}

func isFloating(addr netip.Addr) bool {
	_, found := floating.Load(addr)
	return found
}

// Resolver asks the name servers from an address that stays.
var Resolver = &net.Resolver{Dial: dialNameServer}

// floatingServerTime is how long a name server at a floating address may take. It dies with the holder, and the default of 5 seconds
// would use up the time of each connection before the next server is asked.
const floatingServerTime = 2 * time.Second

func dialNameServer(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Control: bindSource}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if server, err := netip.ParseAddrPort(address); err == nil && isFloating(server.Addr()) {
		time.AfterFunc(floatingServerTime, func() { conn.Close() }) // the resolver would replace a deadline
	}
	return conn, nil
}

// NewDialer returns a dialer that connects from an address that stays. Without a timeout, only the context limits it.
func NewDialer(timeout time.Duration) *net.Dialer {
	d := &net.Dialer{Timeout: timeout}
	Configure(d)
	return d
}

// Configure makes the dialer of an SDK connect from an address that stays.
func Configure(d *net.Dialer) {
	d.Control = bindSource
	d.Resolver = Resolver
}
