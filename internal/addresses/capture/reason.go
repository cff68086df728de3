package capture

import (
	"strings"
	"time"
)

// Reason says why something does not happen. The zero value means that nothing prevents it.
type Reason struct {
	Code Code `json:"kind"`
	// Detail says for people what is the matter.
	Detail string `json:"what"`
	// Until is when the reason ends without an event. It is zero if that is unknown.
	Until time.Time `json:"until,omitzero"`
}

// String returns "code: detail", as the journal stores it.
func (r Reason) String() string {
	if r.Detail == "" {
		return string(r.Code)
	}
	return string(r.Code) + ": " + r.Detail
}

// ParseReason is the reverse of String.
func ParseReason(text string) Reason {
	code, detail, _ := strings.Cut(text, ": ")
	return Reason{Code: Code(code), Detail: detail}
}

// Code identifies a reason for programs. docs/addresses/runbook.md explains all of them.
type Code string

// The gate refuses the action.
const (
	UnknownEpoch Code = "unknownEpoch"
	OtherEpoch   Code = "otherEpoch"
	NotHolder    Code = "notHolder"
	IsHolder     Code = "isHolder"
)

// The action has to wait.
const (
	WaitBackoff  Code = "backoff"          // the last attempt failed or was throttled
	WaitRunning  Code = "running"          // another attempt for the same key is running
	WaitPace     Code = "pace"             // the provider throttles the profile: calls start one after the other
	WaitTakeover Code = "awaitingTakeover" // the next holder does not have the address, or its traffic, yet
	WaitHold     Code = "deprovisionHold"  // deprovisionHoldDuration has not passed
	WaitAnew     Code = "capturedAnew"     // this host holds the address on the same NIC under another key
	WaitForwards Code = "forwardingFirst"  // the interface does not forward yet
	WaitService  Code = "awaitingService"  // this host cannot serve the address, and the host that has it can
	WaitCaptured Code = "addressesRemain"  // the NIC still has captured addresses
)

// A setting of the policy blocks the action. The code is the name of the setting.
const (
	RuleEnabled         Code = "enabled"
	RuleProviders       Code = "allowedProviders"
	RuleProviderRefs    Code = "allowedProviderRefs"
	RuleVerbs           Code = "allowedActions"
	RuleAllowUndo       Code = "allowUndo"
	RuleCIDRs           Code = "allowedCIDRs"
	RuleWindow          Code = "executionWindow"
	RuleDryRunOnly      Code = "dryRunOnly"
	RuleRequireApproval Code = "requireApproval"
	RuleMaxPerRun       Code = "maxActionsPerRun"
	RuleMode            Code = "mode"
)

// A member cannot hold the address.
const (
	BarHome   Code = "home"      // it is at the home site of the address
	BarDrain  Code = "drained"   // by the configuration or by a command
	BarDead   Code = "dead"      // its lease has ended
	BarMaster Code = "notMaster" // its VRRP instance is not proven to be MASTER

	// The member holds the address only if no other member can.
	BarHealth     Code = "unhealthy"     // its service does not work
	BarDormant    Code = "dormant"       // its service does not work, and may start only when the host has the address
	BarRoute      Code = "noRoute"       // traffic would not get through the host
	BarSomeRoutes Code = "routesMissing" // the same for some addresses of the pool, or for some clients
	BarCutOff     Code = "cutOff"        // most members cannot reach it
	BarLeaving    Code = "leaving"       // it is shutting down, or its node is about to be removed
	BarFailed     Code = "attemptsFail"  // the provider has not given it the address
	BarProvider   Code = "noProvider"    // it cannot read its NIC
	BarJournal    Code = "journalFails"  // it cannot write its journal
	BarPolicy     Code = "mayNotChange"  // its mode or its policy forbids the change
)

// IsPolicy reports whether the code is a setting of the policy.
func (c Code) IsPolicy() bool {
	switch c {
	case RuleEnabled, RuleProviders, RuleProviderRefs, RuleVerbs, RuleAllowUndo, RuleCIDRs, RuleWindow, RuleDryRunOnly, RuleRequireApproval, RuleMaxPerRun, RuleMode:
		return true
	}
	return false
}
