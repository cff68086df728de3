package vpc

import (
	"fmt"
	"syscall"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/probe"
)

// Faults that end by themselves, for tests and for the comparison with keepalived.

func (r *rig) restartService(h *Host, away time.Duration) {
	h.StopService()
	time.Sleep(away)
	h.StartService()
}

func (r *rig) failBackend(d time.Duration) {
	r.backendDown.Store(true)
	time.Sleep(d)
	r.backendDown.Store(false)
}

// cutOff keeps the packets of a host from the other hosts and from the client. It still reaches the claims store and the cloud.
func (r *rig) cutOff(h *Host) (undo func()) { return r.addRule("iif " + h.NIC + " blackhole") }

// closeProbePort closes it between all hosts. The action is blackhole or prohibit.
func (r *rig) closeProbePort(action string) (undo func()) {
	return r.addRule(fmt.Sprintf("ipproto tcp dport %d %s", probe.Port, action))
}

func (r *rig) addRule(rule string) (undo func()) {
	r.ip("vpc", "rule add "+rule)
	return func() { r.ip("vpc", "rule del "+rule) }
}

// pause stops a machine for some time, as a cloud does for maintenance.
func (r *rig) pause(h *Host, d time.Duration) {
	end := time.After(d)
	r.must(syscall.Kill(-h.Agent.PID(), syscall.SIGSTOP)) // keepalived has a child
	undo := r.cutOff(h)
	<-end
	undo()
	r.must(syscall.Kill(-h.Agent.PID(), syscall.SIGCONT))
}

// countMoves returns how often the cloud has given the address to another host while f ran.
func (r *rig) countMoves(f func()) int {
	done, result := make(chan struct{}), make(chan int, 1)
	last := r.hostWithAddress()
	go func() {
		for moves := 0; ; {
			select {
			case <-done:
				result <- moves
				return
			case <-time.After(20 * time.Millisecond):
			}
			if h := r.hostWithAddress(); h != nil && h != last {
				moves, last = moves+1, h
			}
		}
	}()
	func() {
		defer close(done) // also if a test fails in f
		f()
	}()
	return <-result
}
