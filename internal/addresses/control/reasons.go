package control

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// Reason says why something does not happen or is not as it should be, and what ends this.
type Reason struct {
	capture.Reason
	// Remedy says what ends it.
	Remedy string `json:"will,omitempty"`
	// By is who does that: a node, or "you".
	By string `json:"by"`
}

func newReason(code capture.Code, detail, remedy, by string, until time.Time) Reason {
	return Reason{capture.Reason{Code: code, Detail: detail, Until: until}, remedy, by}
}

// ByPerson marks a reason that no agent can end.
const ByPerson = "you"

// `tasuki-agent doctor` reports these problems. Each line also says who repairs the problem: a host, or you.
const (
	// NotServed means that clients get no answer. Remedy: Do what the line says. See docs/addresses/runbook.md#clients-get-no-answer.
	NotServed capture.Code = "notServed"
	// ServiceUnknown means that this member cannot know whether clients get an answer. Remedy: Try the address yourself.
	ServiceUnknown capture.Code = "serviceUnknown"
	// CannotTakeOver means that a member is passed over, the cloud would refuse a takeover by this host, clients would not reach it, a
	// route table is missing, the host would lose its way out, a takeover needs the holder itself, or no standby could take
	// over. Remedy: Do what the message says, or look up the word of the member on this page.
	CannotTakeOver capture.Code = "cannotTakeOver"
	// NotChecked means that the cloud has throttled a check of `doctor`, or has not answered it in time. Remedy: Run `doctor` again. If it
	// lasts, look at the way to the API and at the rate limits of your account.
	NotChecked capture.Code = "notChecked"
	// Flapping means that the addresses move again and again. Remedy: Find the cause that follows them. See
	// docs/addresses/runbook.md#an-address-is-flapping.
	Flapping capture.Code = "flapping"
	// ProbeBlocked means that the holder has never answered a probe. Remedy: Allow TCP port 9481 between the members.
	ProbeBlocked capture.Code = "probeBlocked"
	// DrainWaits means that a drained holder has no member that can take over. Remedy: Repair a member. On a primary, switch over.
	DrainWaits capture.Code = "drainWaits"
	// PoolSplit means that the addresses of a pool have several holders. Or the pool is apart from another one of its `service`.
	// Remedy: Nothing: one holder takes all addresses if it can get them.
	PoolSplit capture.Code = "poolSplit"
	// AttachmentMissing means that an address on Azure has moved without its public IP address, a backend pool or a NAT rule. Remedy: See
	// docs/addresses/runbook.md#an-attachment-is-missing.
	AttachmentMissing capture.Code = "attachmentMissing"
	// PartStays means that no pool names a route or a private address any more. It stays, because it was there before tasuki, or the
	// record of who created it is lost. Remedy: Remove it if nothing needs it. Then run `tasuki-agent forget ADDRESS` on
	// this host.
	PartStays capture.Code = "partStays"
	// PartTakesRoom means that the agent would not remove a private address of an Elastic IP, and the NIC may have no room for another
	// one in its place. Remedy: See docs/addresses/zones.md#a-private-address-takes-room.
	PartTakesRoom capture.Code = "partTakesRoom"
	// InNoPool means that no member has the name of this host. Remedy: Correct `--node` or the pool.
	InNoPool capture.Code = "inNoPool"
	// CommandFails means that a program is missing, or `onAcquire` or `onRelease` failed. Remedy: Correct it. A restart of the agent runs
	// it again. See docs/addresses/configuration.md#commands.
	CommandFails capture.Code = "commandFails"
	// AddressCopied means that another tool has put a forwarded address on this host, and the agent removes it. Remedy: Stop that tool.
	// See docs/addresses/site.md#images-that-configure-secondary-addresses.
	AddressCopied capture.Code = "addressCopied"
	// RepliesAstray means that replies would leave through another NIC. Remedy: Add the routing rule that is shown.
	RepliesAstray capture.Code = "repliesAstray"
	// Contested means that two live members take the address from each other. Remedy: Give both the same configuration.
	Contested capture.Code = "contested"
	// NotTakenOver means that the next holder should have taken the address a minute ago, and has not. Remedy: Run `doctor` on that host.
	// The address stays on this one.
	NotTakenOver capture.Code = "notTakenOver"
	// ServiceFails means that the health check of this host fails, and the pool does not declare that it should. Remedy: Repair the
	// service. Until then, its addresses are on a host where it works, if there is one.
	ServiceFails capture.Code = "serviceFails"
	// ConfigDiffers means that another host uses other configuration files. Remedy: Give all hosts the same files.
	ConfigDiffers capture.Code = "configDiffers"
	// NoHolder means that no host has the address. Remedy: Run `tasuki-agent explain ADDRESS` to see why each member cannot hold it.
	NoHolder capture.Code = "noHolder"
	// ReleaseFails means that an old address cannot be released. Remedy: Change what the reason says. This host tries again.
	ReleaseFails capture.Code = "releaseFails"
	// ActionFails means that an assignment or a forwarding change fails. Remedy: Change what the reason says. This host tries again.
	ActionFails capture.Code = "actionFails"
	// AwaitsApproval means that an action waits for approval. Remedy: Run the command that is shown.
	AwaitsApproval capture.Code = "awaitsApproval"
	// PolicyForbids means that the policy does not allow an action. Remedy: Change the settings that are shown.
	PolicyForbids capture.Code = "policyForbids"
	// MemberWithoutLease means that another member is silent. Remedy: Start it and its agent. Other members take its addresses if they can
	// serve.
	MemberWithoutLease capture.Code = "memberWithoutLease"
	// NoLease means that the lease of this host may have ended. Remedy: Nothing: this host renews it, and starts nothing until then.
	NoLease capture.Code = "noLease"
	// EpochUnknown means that the claims store has lost epochs that this host remembers. Remedy: Nothing: this host raises the epochs.
	EpochUnknown capture.Code = "epochUnknown"
	// NICNotRead means that a NIC cannot be read. Remedy: Add the missing permission, or allow the provider in the policy.
	NICNotRead capture.Code = "nicNotSeen"
	// NICReadOld means that a NIC was not read for three minutes. Remedy: Nothing. If it stays, see `passFails`.
	NICReadOld capture.Code = "lookStale"
	// PassFails means that the agent cannot read or write the claims store or its journal. Remedy: See
	// docs/addresses/runbook.md#when-something-fails.
	PassFails capture.Code = "passFails"
	// ConfigRefused means that the files on disk are invalid, or may be half-written. Remedy: Correct them. If they are right, reload the
	// agent.
	ConfigRefused capture.Code = "configRefused"
)

// waitDetails say what an action waits for.
var waitDetails = map[capture.Code]string{
	capture.WaitBackoff:  "its last attempt did not succeed, and the next one has to wait",
	capture.WaitRunning:  "an attempt for this address is in progress",
	capture.WaitPace:     "the provider throttles its profile, so calls start one after the other",
	capture.WaitTakeover: "the provider does not show yet that the next holder has the address, and shows changes up to 30 s late: releasing it now could make a gap",
	capture.WaitService:  "this host cannot serve the address yet, and the host that has it can",
	capture.WaitHold:     "deprovisionHoldDuration is not over",
	capture.WaitAnew:     "this node holds the address again, under another key",
	capture.WaitForwards: "the host has to forward before it answers for an address",
	capture.WaitCaptured: "addresses are left on the NIC, which needs it to forward",
}

// DriftDetails say where a drifted address is.
var DriftDetails = map[capture.DriftKind]string{
	capture.DriftNoNIC:      "no NIC of its subnet has it",
	capture.DriftForeign:    "a NIC of no member has it",
	capture.DriftMember:     "the NIC of another member has it",
	capture.DriftTwo:        "this node's NIC has it, and another one too",
	capture.DriftNotShown:   "this node's NIC does not have it, and it is not known where it is",
	capture.DriftIncomplete: "only a part of its traffic reaches this node",
	capture.DriftLeftover:   "the pool no longer names a part that this node has placed. It stays until all that the pool names is in place, and a route needs the right ec2:DeleteRoute",
	capture.DriftForwarded:  "it does not forward: on AWS, its source/destination check is on",
}

// actionReasons returns a function that lists everything that keeps an unfinished action from beginning. Only actions that the
// last decision did not begin have any.
func (s *State) actionReasons(now time.Time) func(*capture.Action) []Reason {
	waiting := make(map[string]*capture.WaitingAction, len(s.Decision.Waiting))
	for i := range s.Decision.Waiting {
		waiting[s.Decision.Waiting[i].Action.ID()] = &s.Decision.Waiting[i]
	}
	return func(a *capture.Action) (reasons []Reason) {
		h := waiting[a.ID()]
		if h == nil || !a.State.IsOpen() {
			return nil
		}
		if !h.Code.IsPolicy() {
			r := Reason{Reason: h.Reason, By: s.Node}
			r.Detail = waitDetails[h.Code]
			if h.Code == capture.WaitBackoff {
				r.Remedy = "to try now: tasuki-agent actions execute --approved " + ShortID(a.ID())
			}
			reasons = append(reasons, r)
		}
		if a.State == capture.Running {
			return reasons
		}
		blocks := PolicyReasons(s.Config.Policy, *a, now)
		if len(blocks) == 0 && h.Code == capture.RuleMaxPerRun {
			blocks = []Reason{{h.Reason, "it goes on when one of them has ended", s.Node}}
		}
		return append(reasons, blocks...)
	}
}

// PolicyReasons returns every rule of a policy that blocks an action, so that a person can open all of them at once.
func PolicyReasons(p capture.Policy, a capture.Action, now time.Time) (reasons []Reason) {
	for why := p.CheckAction(&a, now); why.Code != ""; why = p.CheckAction(&a, now) {
		remedy := openRule(&p, &a, why.Code)
		reasons = append(reasons, Reason{why, remedy, ByPerson})
		if remedy == "" {
			return reasons
		}
	}
	if p.MaxPerRun == 0 {
		reasons = append(reasons, newReason(capture.RuleMaxPerRun, "no run may begin an action", "set maxActionsPerRun above 0", ByPerson, time.Time{}))
	}
	return reasons
}

// openRule changes a copy of the policy so that one rule permits an action. It returns how a person does the same in the files.
func openRule(p *capture.Policy, a *capture.Action, rule capture.Code) (remedy string) {
	switch rule {
	case capture.RuleEnabled:
		p.Enabled = true
		return "set enabled: true in the ProviderActionPolicy, or add one"
	case capture.RuleProviders:
		p.Providers = append(slices.Clone(p.Providers), a.Provider)
		return "add " + a.Provider + " to allowedProviders"
	case capture.RuleProviderRefs:
		p.ProviderRefs = append(slices.Clone(p.ProviderRefs), a.ProviderRef)
		return "add " + a.ProviderRef + " to allowedProviderRefs"
	case capture.RuleVerbs:
		p.Verbs = append(slices.Clone(p.Verbs), a.Verb)
		return "add " + string(a.Verb) + " to allowedActions"
	case capture.RuleAllowUndo:
		p.AllowUndo = true
		return "set allowUndo: true"
	case capture.RuleCIDRs:
		one, _ := a.Key.Address.Prefix(a.Key.Address.BitLen())
		p.CIDRs = append(slices.Clone(p.CIDRs), one)
		return fmt.Sprintf("add %s, or a prefix that contains it, to allowedCIDRs", one)
	case capture.RuleWindow:
		p.Window = nil
		return "wait for the window, or widen executionWindow"
	case capture.RuleDryRunOnly:
		p.DryRunOnly = false
		return "set dryRunOnly: false"
	case capture.RuleMode:
		p.Modes = map[string]capture.Mode{a.Key.Pool: capture.Automatic}
		return "set mode: approve or mode: automatic in the MobilityPool"
	case capture.RuleRequireApproval:
		if p.Modes != nil {
			p.Modes = map[string]capture.Mode{a.Key.Pool: capture.Automatic}
			return "tasuki-agent actions approve " + ShortID(a.ID()) + ", or set mode: automatic"
		}
		p.RequireApproval = false
		return "tasuki-agent actions approve " + ShortID(a.ID()) + ", or set requireApproval: false"
	}
	return ""
}

// SummarizePolicy says in a line what a policy lets happen.
func SummarizePolicy(p *capture.Policy) string {
	if p.Modes != nil {
		return summarizeModes(p.Modes)
	}
	var empty []string
	profiles := len(p.ProviderRefs)
	if slices.Contains(p.Providers, capture.Linux) {
		profiles = 1 // the host itself has no profile
	}
	for _, list := range []struct {
		rule capture.Code
		n    int
	}{
		{capture.RuleProviders, len(p.Providers)}, {capture.RuleProviderRefs, profiles},
		{capture.RuleVerbs, len(p.Verbs)}, {capture.RuleCIDRs, len(p.CIDRs)}, {capture.RuleMaxPerRun, p.MaxPerRun},
	} {
		if list.n == 0 {
			empty = append(empty, string(list.rule))
		}
	}
	switch {
	case !p.Enabled:
		return "executes nothing: enabled is false"
	case len(empty) > 0:
		return "executes nothing: " + strings.Join(empty, ", ") + " allow none"
	case p.DryRunOnly:
		return "executes nothing: dryRunOnly is true"
	case p.RequireApproval:
		return "executes what somebody approves: requireApproval is true"
	}
	return "executes what is planned"
}

// summarizeModes says what the modes of the pools let happen.
func summarizeModes(modes map[string]capture.Mode) string {
	says := map[capture.Mode]string{
		capture.Observe: "executes nothing: mode is observe", capture.Approve: "executes what somebody approves: mode is approve", capture.Automatic: "executes what is planned",
	}
	var all []string
	modes = maps.Clone(modes)
	delete(modes, "") // of the NICs, which follows from the others
	for _, pool := range slices.Sorted(maps.Keys(modes)) {
		all = append(all, fmt.Sprintf("%s in MobilityPool %s", says[modes[pool]], pool))
	}
	for _, mode := range modes {
		if !slices.ContainsFunc(slices.Collect(maps.Values(modes)), func(m capture.Mode) bool { return m != mode }) {
			return says[mode]
		}
	}
	return strings.Join(all, "; ")
}
