// Package control lets people look into a running agent and steer it: through a local socket, its client, and the answers to
// "who has this address?" and "what is wrong?".
package control

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/delivery"
	"github.com/tasuki-io/tasuki/internal/addresses/vrrp"
)

// State is what an agent knows after a pass. The agent publishes a new State instead of changing one, so everybody may read it
// without a lock.
type State struct {
	Node           string
	Config         *config.Config
	ConfigProblems []string // of the files, if they were refused; Config is the one before
	PassFailure    error    // why the last pass failed: nothing is begun until one succeeds

	StoreUnread bool // since the start of the agent, so Store is empty
	Store       claims.State
	Absent      capture.Absent    // members that cannot hold addresses now
	Unhealthy   map[string]string // why the service of a pool does not work on this host

	Own            map[string]capture.OwnReport // by pool; also up to date while passes fail
	Delivery       *delivery.Findings
	FailedCommands []FailedCommand
	MemberNICs     []capture.MemberNIC
	Attachments    claims.AttachmentRecords
	// StayingParts are those that no pool names any more, and that this host does not remove.
	StayingParts []capture.Part
	// PartsInTheWay are private addresses that this host has not placed, on a NIC without room to replace them. Only Inspect sets them.
	PartsInTheWay []capture.Part
	// MemberParts has the parts that each member reports.
	MemberParts map[string][]capture.Part
	// Unproven has the pools whose takeover check has had no answer yet.
	Unproven    []string
	MemberHosts map[string]netip.Addr // the primary address that each node has published

	Addresses map[capture.Key]KnownAddress // that the node may hold
	Open      []capture.Action             // unfinished, sorted by key
	Releases  []capture.Marker             // releases that are not known to be done
	Running   int                          // attempts in progress
	Decision  capture.Decision

	NICs  []NIC
	VRRP  map[string]vrrp.State // by instance
	Rates []Rate
}

var errStoreUnread = errors.New("the agent has not read the claims store yet, so it does not know who has the addresses")

// whyBlind returns why the state does not tell what the claims store has now, nil if it does.
func (s *State) whyBlind() error {
	switch {
	case s.PassFailure != nil:
		return fmt.Errorf("the last pass failed: %w", s.PassFailure)
	case s.StoreUnread:
		return errStoreUnread
	}
	return nil
}

// FailedCommand is the last command of onAcquire or onRelease for an address, if it failed.
type FailedCommand struct {
	Key   capture.Key
	Error error
}

// KnownAddress is what an agent knows of one address.
type KnownAddress struct {
	Claim    capture.Claim  // that the gate uses; its epoch is 0 while it is unknown
	Since    time.Time      // when the agent saw the claim change
	Acquired capture.Effect // of the last successful assignment
	IsLost   bool           // the address has left the NIC, and this host cannot ask the claims store who has it
	MayHave  bool           // the address may be on a NIC of this host
}

// NIC is a network interface that an agent reads.
type NIC struct {
	Target capture.Target
	Shown  capture.NIC // as it was last read; Shown.At is zero if it never was
	Tried  time.Time   // when the last read began
	Next   time.Time   // when it is read again after an error
	Error  error       // of the last read
}

// Rate is how fast calls start while a provider throttles a profile.
type Rate struct {
	ProviderRef string
	Calls       string // changes or reads
	PerSecond   float64
}

// nic returns what is known of a NIC, nil if it is not read.
func (s *State) nic(t capture.Target) *NIC {
	for i := range s.NICs {
		if s.NICs[i].Target == t {
			return &s.NICs[i]
		}
	}
	return nil
}

func (s *State) absent() capture.Absent {
	absent := s.Absent
	absent.Drained, absent.Forced = s.Store.Drains() // a drain is known before the next pass
	return absent
}
