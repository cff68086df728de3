package capture

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/window"
)

// Policy is the spec of a ProviderActionPolicy. The zero value executes nothing, because an
// empty list allows nothing.
type Policy struct {
	// Enabled must be `true`, or the agent does nothing, and does not even read from the provider. Default: `false`.
	Enabled bool `yaml:"enabled"`
	// DryRunOnly allows only `tasuki-agent actions execute --dry-run`. Default: `true`.
	DryRunOnly bool `yaml:"dryRunOnly"`
	// RequireApproval makes each action wait until a person approves it. Default: `true`.
	RequireApproval bool `yaml:"requireApproval"`

	// Providers are the providers that the agent may use: `aws`, `azure`, `oci`, or `linux` for `proxy-arp`.
	Providers []string `yaml:"allowedProviders"`
	// ProviderRefs are the names of the profiles that the agent may use. `linux` needs none.
	ProviderRefs []string `yaml:"allowedProviderRefs"`
	// Verbs are the allowed changes: `assign-secondary-ip`, `unassign-secondary-ip`, `ensure-forwarding-enabled`,
	// `ensure-forwarding-disabled`.
	Verbs []Verb `yaml:"allowedActions"`
	// CIDRs are the networks whose addresses the agent may move.
	CIDRs []netip.Prefix `yaml:"allowedCIDRs"`

	// MaxPerRun is how many actions may start together, 0 to 1000000. Default: `0`.
	MaxPerRun int `yaml:"maxActionsPerRun"`
	// AllowUndo allows `tasuki-agent actions rollback`. Default: `false`.
	AllowUndo bool             `yaml:"allowUndo"`
	Window    *window.Schedule `yaml:"-"` // when actions may start; nil means always

	// Modes has the mode of each pool if there is no ProviderActionPolicy. Then only the modes count. The one of the pool "" is for the
	// forwarding of NICs.
	Modes map[string]Mode `yaml:"-"`
}

// Mode says what the agent may do for the addresses of a pool.
type Mode string

// The modes.
const (
	Observe   Mode = "observe"   // only say what it would do
	Approve   Mode = "approve"   // do what a person has approved
	Automatic Mode = "automatic" // do everything
)

// ModesOf returns the modes of pools. The forwarding of a NIC serves all pools that need it, so the mode that allows most decides.
func ModesOf(pools []Pool) map[string]Mode {
	modes, forwarding := map[string]Mode{}, map[string]Mode{}
	for i := range pools {
		modes[pools[i].Name] = pools[i].Mode
		if pools[i].needsForwarding() {
			forwarding[pools[i].Name] = pools[i].Mode
		}
	}
	if len(forwarding) == 0 { // it may have to be switched off
		forwarding = modes
	}
	modes[""] = mostAllowing(forwarding)
	return modes
}

func mostAllowing(modes map[string]Mode) Mode {
	most := Observe
	for _, mode := range modes {
		if mode == Automatic || mode == Approve && most == Observe {
			most = mode
		}
	}
	return most
}

// modeOf returns the mode for an action. For a pool that was removed from the configuration, the mode that allows most decides.
func (p *Policy) modeOf(a *Action) Mode {
	if mode, listed := p.Modes[a.Key.Pool]; listed {
		return mode
	}
	return mostAllowing(p.Modes)
}

// AllowsChanges reports whether anything may change for a pool, if only with the approval of a person.
func (p *Policy) AllowsChanges(pool string) bool {
	if p.Modes != nil {
		return p.Modes[pool] != Observe
	}
	return p.Enabled && !p.DryRunOnly
}

// CheckAction returns the first setting that blocks an action. MaxPerRun is not checked, because it
// depends on other actions.
func (p *Policy) CheckAction(a *Action, now time.Time) Reason {
	needsApproval := a.State == Pending || a.Approver == ByPolicy
	if p.Modes != nil {
		switch mode := p.modeOf(a); {
		case mode == Observe:
			return Reason{Code: RuleMode, Detail: "the mode is observe"}
		case mode == Approve && needsApproval:
			return Reason{Code: RuleRequireApproval, Detail: "the mode is approve, and nobody has approved it"}
		}
		return Reason{}
	}
	switch {
	case !p.Enabled:
		return Reason{Code: RuleEnabled, Detail: "the policy is not enabled"}
	case !slices.Contains(p.Providers, a.Provider):
		return Reason{Code: RuleProviders, Detail: fmt.Sprintf("provider %s is not among the allowed %v", a.Provider, p.Providers)}
	case a.Provider != Linux && !slices.Contains(p.ProviderRefs, a.ProviderRef):
		return Reason{Code: RuleProviderRefs, Detail: fmt.Sprintf("profile %s is not among the allowed %v", a.ProviderRef, p.ProviderRefs)}
	case !slices.Contains(p.Verbs, a.Verb):
		return Reason{Code: RuleVerbs, Detail: fmt.Sprintf("%s is not among the allowed %v", a.Verb, p.Verbs)}
	case a.Undoes != "" && !p.AllowUndo:
		return Reason{Code: RuleAllowUndo, Detail: "the policy allows no undo"}
	case a.Key.Address.IsValid() && !slices.ContainsFunc(p.CIDRs, func(c netip.Prefix) bool { return c.Contains(a.Key.Address) }):
		return Reason{Code: RuleCIDRs, Detail: fmt.Sprintf("address %s is in none of %v", a.Key.Address, p.CIDRs)}
	}
	if p.Window != nil {
		if _, open := p.Window.At(now); !open {
			next, _ := p.Window.Next(now)
			return Reason{Code: RuleWindow, Detail: "the window opens at " + next.Start.Format(time.RFC3339), Until: next.Start}
		}
	}
	switch {
	case p.DryRunOnly:
		return Reason{Code: RuleDryRunOnly, Detail: "the policy allows dry runs only"}
	case p.RequireApproval && needsApproval:
		return Reason{Code: RuleRequireApproval, Detail: "nobody has approved it"}
	}
	return Reason{}
}

// AllowsReading reports whether the agent may read a NIC.
func (p *Policy) AllowsReading(t Target) bool {
	return p.Modes != nil || p.Enabled && slices.Contains(p.Providers, t.Provider) && (t.Provider == Linux || slices.Contains(p.ProviderRefs, t.ProviderRef))
}
