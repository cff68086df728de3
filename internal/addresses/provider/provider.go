// Package provider is how the agent reads and changes the NICs of AWS, Azure, OCI and of the host itself.
//
// A Provider is called inside the agent's process, and the agent may be stopped, suspended or replaced while a
// call is under way. A change that arrives late could take an address from its new holder. Five
// things prevent that, as far as software on this host can:
//
//  1. A change begins only after the gate was asked at the end of its wait for other changes, and it makes at most one
//     request that changes something; a move of two steps returns OutcomeAgain between them. A throttled request changes
//     nothing, and is repeated after the gate was asked again.
//  2. Each call has a deadline, and its connection refuses to write once that deadline, or the lease under which
//     the gate agreed, has passed: a process that was suspended finds it closed when it continues.
//  3. When a call ends without an answer, its connection is reset and the kernel drops what it had not sent.
//  4. A call that has not returned although its deadline has passed blocks its NIC until it returns, and is logged.
//  5. What had left the host before is beyond recall, as it was for a process that was killed: the result is
//     OutcomeUnknown, and the next attempt reads before it changes anything.
package provider

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// Provider reads and changes the NICs that one profile leads to. Its methods are called by many goroutines at once,
// and return soon after the context has ended.
type Provider interface {
	// ReadNIC returns what the provider shows of a NIC and, if addresses are given, on which NICs of its subnet
	// they are. It changes nothing.
	ReadNIC(ctx context.Context, nic string, addresses ...netip.Addr) Reading
	// ChangeNIC makes at most one change, and reports it as done only when the provider shows it.
	ChangeNIC(ctx context.Context, c Change) Result
	// MoveTime returns about how long a move interrupts the clients. A fault of the holder has to last so long before it moves an
	// address. It makes no request.
	MoveTime() time.Duration
}

// MaxTogether is how many changes of a NIC a provider makes with one request. Few NICs have more addresses.
const MaxTogether = 50

// MaxLocated is how many addresses one ReadNIC may ask for. No NIC has so many.
const MaxLocated = 1000

// Profile is a CloudProviderProfile: where the provider is. It holds no credentials: the host's own cloud identity
// is used.
type Profile struct {
	Name string `yaml:"-"`
	// Provider is `aws`, `azure` or `oci`. Required.
	//
	// The agent itself also uses linux, for this host.
	Provider string `yaml:"provider"`
	// Region is the region, only for `aws` and `oci`. Default: required for these.
	Region string `yaml:"region"`
	// Subscription is the subscription, only for `azure`. Default: required for `azure`.
	Subscription string `yaml:"subscription"`
	// ResourceGroup is the resource group, only for `azure`. Default: required for `azure`.
	ResourceGroup string `yaml:"resourceGroup"`
	// Compartment is the compartment, only for `oci`. Default: required for `oci`.
	Compartment string `yaml:"compartment"`
	// Endpoint replaces the URL of the provider's API, for sovereign clouds and tests.
	Endpoint string `yaml:"endpoint"`

	Scope *Scope `yaml:"-"` // of the NIC that the calls are about; nil in the configuration
}

// Host is what a machine learns about itself from the metadata service of its cloud.
type Host struct {
	Profile Profile // without a name
	NICs    []HostNIC
}

// HostNIC is a network interface of a machine, with the networks of its subnet.
type HostNIC struct {
	ID       string
	Networks []netip.Prefix
}

// Change is one change of a NIC.
type Change struct {
	ID      string // the idempotencyKey, for the provider's own log
	Verb    capture.Verb
	NIC     string
	Address netip.Addr // only for assign and unassign

	TakeFrom  []string // the NICs from which an assign may take the address
	Together  int      // how many changes of this kind begin together for the NIC; some providers make them with one request
	ReadFirst bool     // an earlier attempt may have taken effect: do not repeat what is already so
	DryRun    bool     // only say whether the provider would do it, as far as it can tell
	Silent    bool     // an assign on a LAN announces nothing
	// IsRoutine means that a dry run only repeats a check. The provider may answer from memory if the request would set off an alarm.
	IsRoutine bool

	// Parts are removed if this host has placed them, and they are still on the NIC or lead to it. An assign removes them last.
	Parts []capture.Part
	// FormerTables are in no pool any more, and lead the address to other members. An assign moves their routes, too, while a table of
	// the pool is unusable: its ID may be a mistyped one of these.
	FormerTables []string

	// Attachments is what was last stored for the address, on a provider that forgets attachments. The provider passes a new list
	// to SaveAttachments before it removes the address from a NIC, and when it leaves one out.
	Attachments     []capture.Attachment
	SaveAttachments func(context.Context, []capture.Attachment) error
	// IsUrgent means that no other host serves the address. So an assign may leave out an attachment that the provider refuses.
	IsUrgent bool

	// Confirm asks the gate whether the change may still be made, right before it is sent to a cloud. It returns the time
	// after which the answer does not hold any more. Without it, the change is sent in any case.
	Confirm func(context.Context) (validUntil time.Time, err error)
}

// MayTakeFrom reports whether the address may be taken from a NIC.
func (c *Change) MayTakeFrom(nic string) bool {
	return slices.ContainsFunc(c.TakeFrom, func(n string) bool { return capture.IsSameNIC(n, nic) })
}

// IsStoppedBy reports whether the result of a rehearsal keeps an assignment from taking the address off another NIC. Clients who
// are without service do not wait for a clear answer.
func (c *Change) IsStoppedBy(rehearsal Result) bool {
	return rehearsal.Outcome == OutcomePermanent || (rehearsal.Outcome != OutcomeDone && !c.IsUrgent)
}

// Result is how a call ended.
type Result struct {
	Outcome Outcome
	Code    string // the provider's own code of an error
	Message string // what a person needs to know
	// RetryAfter is how long a provider that throttles wants to be left alone; zero if it did not say.
	RetryAfter time.Duration
	Calls      int  // requests sent to the provider, including reads and repeated reads
	Joined     bool // the change was made together with another one, whose result has the calls
	// Misconfigured means that the pool names something wrongly, so every member would get this permanent error.
	Misconfigured bool
	// LacksRoom means that the release of another address from the NIC could end this permanent error.
	LacksRoom bool
	// LeavesParts means that the change has succeeded, but has not removed all of its parts.
	LeavesParts bool
	// Placed is the part that the call has given to the NIC, or may still give. It is zero if there is none. If the part existed
	// before, it does not count as placed, and TakenFrom is the NIC or the gateway that had it.
	Placed    capture.Part
	TakenFrom string
}

// Misconfiguredf returns a permanent error that no other member could avoid.
func Misconfiguredf(code, format string, args ...any) Result {
	return Result{Outcome: OutcomePermanent, Code: code, Message: fmt.Sprintf(format, args...), Misconfigured: true}
}

// NoRoomf returns the permanent error of an assignment whose place on the NIC is taken.
func NoRoomf(code, format string, args ...any) Result {
	return Result{Outcome: OutcomePermanent, Code: code, Message: fmt.Sprintf(format, args...), LacksRoom: true}
}

// Resultf returns a result with the provider's code, if it gave one, and a message.
func Resultf(o Outcome, code, format string, args ...any) Result {
	return Result{Outcome: o, Code: code, Message: fmt.Sprintf(format, args...)}
}

// Reading is what a provider shows. Its outcome is OutcomeDone only if it shows everything that was asked for.
type Reading struct {
	Result
	NIC *NIC // nil if the NIC could not be read
	// Places has an entry for each address that was asked for: the NICs that have it, in order.
	Places map[netip.Addr][]string
}

// NIC is what a provider shows of a network interface.
type NIC struct {
	Primary   netip.Addr   // the primary IPv4 address
	Addresses []netip.Addr // the secondary ones, every IPv6 one, and the Elastic IPs and routes of the Scope that lead here
	Forwards  bool
	// Incomplete has those of the addresses whose traffic arrives only in part.
	Incomplete map[netip.Addr]capture.Lack
	// Routes has the routes of the Scope that lead here.
	Routes map[capture.Part]bool
	// Attached has the attachments of each secondary address, on a provider that forgets them. It is empty during a write.
	Attached map[netip.Addr][]capture.Attachment
}

// Outcome says how a call ended.
type Outcome string

// An attempt ends with one of these results. The metrics say `unasked` if the provider was not called.
const (
	OutcomeDone      Outcome = "done"      // the provider shows the result
	OutcomeAlready   Outcome = "already"   // nothing had to be changed
	OutcomeAgain     Outcome = "again"     // the first of two changes is done; the agent asks the gate, then calls again
	OutcomePending   Outcome = "pending"   // the provider is still working on this change or on those before it, on Azure for up to minutes; the agent calls again at once
	OutcomeThrottled Outcome = "throttled" // the provider gets too many requests, and has also refused the repetitions; this is not a failure
	OutcomeRetry     Outcome = "retry"     // it failed, but may succeed the next time
	OutcomePermanent Outcome = "permanent" // it fails until a person changes something; the reason says what
	OutcomeTaken     Outcome = "taken"     // another NIC has the address, and it may not be taken from there
	OutcomeUnknown   Outcome = "unknown"   // the provider did not answer, so the change may still happen; the next attempt reads first
	OutcomeRefused   Outcome = "refused"   // the request is invalid, and the provider was not asked; the reason says what to change
)
