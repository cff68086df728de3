package exposure

import (
	"fmt"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
)

// HeldNodes is the price of moveInWindow, by the pods of today (N-414). It leaves out the nodes that a labelled pod keeps anyway.
type HeldNodes struct {
	Kept      int `json:"kept"`      // how many nodes it keeps from consolidation between windows
	WouldKeep int `json:"wouldKeep"` // the same, in NodePools whose policy lacks it or that have no policy
	Nodes     int `json:"nodes"`     // how many nodes there are

	// The other fields also cover the nodes of labelled pods (N-544).
	Labelled    int  `json:"-"`
	ForGood     int  `json:"-"` // are in NodePools whose budgets allow no consolidation in the window
	CPU, Memory Room `json:"-"`
}

// Room is how much of a resource some nodes have, and how much of that their pods request.
type Room struct{ Allocatable, Requested float64 }

func (r Room) plus(other Room) Room {
	return Room{r.Allocatable + other.Allocatable, r.Requested + other.Requested}
}

func (r Room) percentIdle() float64 { return 100 * max(0, 1-r.Requested/r.Allocatable) }

// IsZero reports whether moveInWindow costs nothing today.
func (h HeldNodes) IsZero() bool { return h.Kept+h.WouldKeep == 0 }

// Plus returns the sum for two NodePools.
func (h HeldNodes) Plus(other HeldNodes) HeldNodes {
	return HeldNodes{
		Kept: h.Kept + other.Kept, WouldKeep: h.WouldKeep + other.WouldKeep, Nodes: h.Nodes + other.Nodes,
		Labelled: h.Labelled + other.Labelled, ForGood: h.ForGood + other.ForGood, CPU: h.CPU.plus(other.CPU), Memory: h.Memory.plus(other.Memory),
	}
}

// String returns some sentences, or "" if no node is kept.
func (h HeldNodes) String() string {
	all := h.Kept + h.WouldKeep + h.Labelled
	if all == 0 {
		return ""
	}
	who := "tasuki keeps"
	if h.WouldKeep > 0 {
		who = "A policy with moveInWindow would keep"
	}
	sentences := []string{fmt.Sprintf("%s %d of today's %s from consolidation between windows, %s.", who, all, human.Count(h.Nodes, "node"), h.why())}
	if h.CPU.Allocatable > 0 && h.Memory.Allocatable > 0 {
		sentences = append(sentences, fmt.Sprintf("Requested by no pod: %.0f%% of their CPU and %.0f%% of their memory.", h.CPU.percentIdle(), h.Memory.percentIdle()))
	}
	const budgets = "the disruption budgets allow consolidation only outside the window."
	switch {
	case h.ForGood == all:
		sentences = append(sentences, "Kept nodes are never consolidated, because "+budgets)
	case h.ForGood > 0:
		sentences = append(sentences, fmt.Sprintf("Karpenter never consolidates %d of them, because %s", h.ForGood, budgets))
	}
	return strings.Join(sentences, " ")
}

func (h HeldNodes) why() string {
	const held, labelled = "for pods that cannot run twice", "for the label move-in-window"
	switch {
	case h.Labelled == 0:
		return held
	case h.IsZero():
		return labelled
	}
	return fmt.Sprintf("%d %s and %d %s", h.Kept+h.WouldKeep, held, h.Labelled, labelled)
}
