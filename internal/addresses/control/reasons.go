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

// Codes of reasons that only the agent knows. docs/addresses/runbook.md explains all codes.
const (
	PassFails          capture.Code = "passFails"
	ConfigRefused      capture.Code = "configRefused"
	NoLease            capture.Code = "noLease"
	MemberWithoutLease capture.Code = "memberWithoutLease"
	EpochUnknown       capture.Code = "epochUnknown"
	ReleaseFails       capture.Code = "releaseFails"
	ActionFails        capture.Code = "actionFails"
	AwaitsApproval     capture.Code = "awaitsApproval"
	PolicyForbids      capture.Code = "policyForbids"
	NICNotRead         capture.Code = "nicNotSeen"
	NICReadOld         capture.Code = "lookStale"
	Contested          capture.Code = "contested"
	NotTakenOver       capture.Code = "notTakenOver"
	ServiceFails       capture.Code = "serviceFails"
	ConfigDiffers      capture.Code = "configDiffers"
	NoHolder           capture.Code = "noHolder"
	NotServed          capture.Code = "notServed"
	ServiceUnknown     capture.Code = "serviceUnknown"
	CannotTakeOver     capture.Code = "cannotTakeOver"
	DrainWaits         capture.Code = "drainWaits"
	Flapping           capture.Code = "flapping"
	ProbeBlocked       capture.Code = "probeBlocked"
	PoolSplit          capture.Code = "poolSplit"
	InNoPool           capture.Code = "inNoPool"
	CommandFails       capture.Code = "commandFails"
	AddressCopied      capture.Code = "addressCopied"
	RepliesAstray      capture.Code = "repliesAstray"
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
