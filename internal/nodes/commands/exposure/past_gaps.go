package exposure

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// PastGap is a gap outside the window that the controller has recorded.
type PastGap struct {
	Time     time.Time  `json:"time"`
	Cause    gaps.Cause `json:"cause"` // as in tasuki history
	Node     string     `json:"node"`
	Duration string     `json:"duration,omitempty"` // omitted if the gap has had no end
}

// NewPastGap returns a record as a plan shows it.
func NewPastGap(r gaps.Record) PastGap {
	g := PastGap{Time: r.Time, Cause: r.Cause, Node: r.Node}
	if !r.Lasts() && !r.IsCut {
		g.Duration = (time.Duration(r.Seconds) * time.Second).String()
	}
	return g
}

// NotePastGaps gives each safe workload its gaps, the oldest first. The outcome stays: the workload may have changed since.
func (v Verdict) NotePastGaps(byWorkload map[string][]PastGap) {
	for i, w := range v.Workloads {
		if w.Outcome == Safe {
			v.Workloads[i].PastGaps = byWorkload[w.Name]
		}
	}
}

// DescribePastGaps returns "" unless the workload is safe, and has had a gap outside the window all the same.
func (w Workload) DescribePastGaps() string {
	if len(w.PastGaps) == 0 {
		return ""
	}
	last := w.PastGaps[len(w.PastGaps)-1]
	text := fmt.Sprintf("%s%s, the last by %s at %s", human.Count(len(w.PastGaps), "gap"), outsideIf(w.hasPolicy), last.Cause, times.FormatTime(last.Time))
	if last.Duration == "" {
		return text
	}
	return text + " for " + human.Durations(last.Duration)
}

func (w Workload) aboutPastGaps() (advice, why string) {
	isPromised := func(g PastGap) bool { return g.Cause != gaps.Repair && g.Cause != gaps.Unknown }
	if !slices.ContainsFunc(w.PastGaps, isPromised) {
		return "the verdict covers neither Karpenter's repair of a node nor a reason that tasuki does not know; tasuki history has each gap", w.DescribePastGaps()
	}
	if w.hadGapsOnlyByNodeDrains() {
		return "kubectl drain and kured do not wait for the window, so drain the nodes of these workloads in a window", w.DescribePastGaps()
	}
	return "unless they or their pools have changed since, do not rely on the verdict; tasuki history has each gap", w.DescribePastGaps()
}

// hadGapsOnlyByNodeDrains reports whether the gaps agree with the verdict, because only its window protects the workload.
func (w Workload) hadGapsOnlyByNodeDrains() bool {
	waitsForWindow := slices.Contains(w.Proofs, ByHold) || slices.Contains(w.Proofs, ByLabel)
	hadOtherCause := slices.ContainsFunc(w.PastGaps, func(g PastGap) bool { return g.Cause != gaps.NodeDrain })
	return waitsForWindow && !hadOtherCause
}

func (v Verdict) outside() string { return outsideIf(v.hasWindow()) }

func outsideIf(hasWindow bool) string {
	if hasWindow {
		return " outside the window"
	}
	return ""
}
