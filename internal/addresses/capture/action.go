package capture

import (
	"cmp"
	"strconv"
	"time"
)

// Verb is a change that a provider can make.
type Verb string

// The verbs.
const (
	Assign            Verb = "assign-secondary-ip"
	Unassign          Verb = "unassign-secondary-ip"
	EnableForwarding  Verb = "ensure-forwarding-enabled"
	DisableForwarding Verb = "ensure-forwarding-disabled"
)

// Verbs returns all verbs.
func Verbs() []Verb { return []Verb{Assign, Unassign, EnableForwarding, DisableForwarding} }

// Acquires reports whether the verb gives something to a host. The others take it away.
func (v Verb) Acquires() bool { return v == Assign || v == EnableForwarding }

func (v Verb) opposite() Verb {
	return map[Verb]Verb{Assign: Unassign, Unassign: Assign, EnableForwarding: DisableForwarding, DisableForwarding: EnableForwarding}[v]
}

// Token says for which host and in which epoch an action was planned. The gate compares it with the
// current claim.
type Token struct {
	Verb   Verb
	Key    Key
	Epoch  Epoch
	Holder Holder // the host that acquires or releases
}

// Target is the NIC that an action changes.
type Target struct {
	Provider    string // aws, azure, oci or Linux
	ProviderRef string // empty for Linux
	NIC         string
}

// JoinsChanges reports whether the provider changes several addresses of a NIC with one request.
func (t Target) JoinsChanges() bool { return t.Provider == "aws" || t.Provider == "azure" }

// forwardingKey returns the key of the forwarding switch of a NIC in a cloud.
func (t Target) forwardingKey() Key {
	return Key{Domain: Domain("provider:" + t.ProviderRef + ":nic:" + t.NIC)}
}

// State is the state of an action in the journal.
type State string

// An action in the journal has one of these states. See docs/addresses/design.md#actions-in-the-journal.
const (
	Pending    State = "pending"    // it is planned
	Approved   State = "approved"   // it may begin
	Running    State = "running"    // an attempt is under way
	Succeeded  State = "succeeded"  // the provider shows the result
	Failed     State = "failed"     // it will be tried again
	Skipped    State = "skipped"    // the gate has refused it
	RolledBack State = "rolledBack" // a person has undone it
)

// IsOpen reports whether the provider may still be called for the action.
func (s State) IsOpen() bool { return s == Pending || s == Approved || s == Running || s == Failed }

// ByPolicy is the approver of actions that need no person.
const ByPolicy = "policy"

// Action is one change that this host asks of a provider. It is a row of the journal.
type Action struct {
	Token
	Target
	Reassign bool   // Assign may take the address from another member
	Repair   int    // counts the repairs in one epoch, from 1
	Approver string // ByPolicy, or a person
	Undoes   string // ID of the action that a person takes back with this one

	State      State
	Attempts   int
	Unanswered int       // attempts without a known result
	NotBefore  time.Time // when the next attempt may start
	Deadline   time.Time // when the running attempt has certainly ended
	Reason     string    // why it failed or was skipped
	Updated    time.Time // when its state last changed

	Preexisting bool // it succeeded because the NIC was like this before tasuki changed it
	Taken       bool // it failed because a NIC outside of the pool has the address
}

func (a *Action) isRunning(now time.Time) bool { return a.State == Running && now.Before(a.Deadline) }

func (a *Action) ref() actionRef { return actionRef{a.Epoch, a.Target, a.Repair, a.Undoes != ""} }

// ID returns the idempotency key of the action. It is the same in every pass of an epoch. Repairs and undos
// have their own, because an action that succeeded never runs again.
func (a Action) ID() string {
	id := "mobility:" + cmp.Or(a.Key.Pool, "-") + ":" + a.Provider + ":" + a.NIC + ":" + string(a.Verb) + ":" +
		a.Key.addressText() + ":epoch:" + strconv.FormatUint(uint64(a.Epoch), 10)
	if a.Repair > 0 {
		id += ":repair:" + strconv.Itoa(a.Repair)
	}
	if a.Undoes != "" {
		id += ":undo"
	}
	return id
}

// Undo returns the action that takes back a successful one. It has the current epoch, and must pass the gate
// like any other.
func (a Action) Undo(current Claim) Action {
	undo := Action{
		Token:  Token{Verb: a.Verb.opposite(), Key: a.Key, Epoch: current.Epoch, Holder: a.Holder},
		Target: a.Target, Repair: a.Repair, Undoes: a.ID(), State: Pending,
	}
	undo.Reassign = undo.Verb == Assign && (undo.Epoch > 1 || undo.Repair > 0)
	return undo
}

// effect returns the result of a successful action, given the result of an earlier one.
func (a *Action) effect(before Effect) Effect {
	e := Effect{Epoch: a.Epoch, Target: a.Target, Repair: a.Repair, At: a.Updated}
	if e.Epoch == before.Epoch {
		e.Repairs = e.countRepairs(before)
		e.Repair = max(e.Repair, before.Repair) // an undo between two repairs does not reset the count
	}
	return e
}

// Marker is a release marker: this host still has to release something.
type Marker struct {
	Token
	Target
	Repair int
}

// Marker returns the release marker of a release.
func (a Action) Marker() Marker { return Marker{a.Token, a.Target, a.Repair} }

// ID returns the ID of the release.
func (m Marker) ID() string { return Action{Token: m.Token, Target: m.Target, Repair: m.Repair}.ID() }
