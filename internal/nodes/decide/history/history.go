// Package history is the record of rotations, expiries and interruptions that people read. Nothing is decided by it (N-271). It does no I/O and reads no clock.
package history

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
)

// The history is one key of a ConfigMap in the namespace of the controller, with one Entry in each line. Another format would get another key.
const (
	ConfigMap = "tasuki-history"
	Key       = "entries-1.jsonl"
)

// The bounds of the history. Expiries and removals have their own, so that no kind pushes out another.
const (
	MostRotations = 1000
	MostExpiries  = 500
	mostRemovals  = 200

	mostBytes        = 900 << 10 // a ConfigMap holds 1 MiB
	newestBytes      = 300 << 10 // older entries lose their gaps and Jobs, which could push out many entries
	longestDetail    = 300
	mostDamagedBytes = 50 << 10
)

// Outcome says how a rotation or a node has ended.
type Outcome string

// The outcomes.
const (
	Running      Outcome = "running"
	Success      Outcome = "success"
	Failure      Outcome = "failure"
	NotRecovered Outcome = "notRecovered" // the node was replaced, but its workloads did not come back
	TakenBack    Outcome = "takenBack"    // the attempt ended without a fault, for example because of a freeze
	Interrupted  Outcome = "interrupted"  // somebody else deleted the node or its NodePool first
	Unknown      Outcome = "unknown"      // the end was not recorded
	Expired      Outcome = "expired"      // Karpenter has deleted the node because of its age
	Removed      Outcome = "removed"      // the node was due, and left in another way
	Drained      Outcome = "drained"      // another drain is in the GapBook; WithRecords adds these entries
)

// IsOfAttempt reports whether tasuki had begun to replace the node.
func (o Outcome) IsOfAttempt() bool { return o != Expired && o != Removed && o != Drained }

// kind returns Running for all attempts.
func (o Outcome) kind() Outcome {
	if o.IsOfAttempt() {
		return Running
	}
	return o
}

// Entry is one attempt to replace a node, one expiry, one removal, or another drain that has interrupted a workload or would have. Durations are Go durations.
type Entry struct {
	Time      time.Time `json:"time"`     // when the attempt began, the node expired, or the drain ended the first pod on record
	NodePool  string    `json:"nodePool"` // empty if no NodePool owns the node
	NodeClaim string    `json:"nodeClaim"`
	Node      string    `json:"node,omitempty"`
	Age       string    `json:"age,omitempty"`       // of the node at that time
	Successor string    `json:"successor,omitempty"` // the node that took over; the youngest, if there were several
	Duration  string    `json:"duration,omitempty"`  // of an attempt that has ended
	Outcome   Outcome   `json:"outcome"`             // running, success, failure, notRecovered, takenBack, interrupted, unknown, expired, removed or drained
	Reason    string    `json:"reason,omitempty"`    // of an expiry: why tasuki had not replaced the node, as a word of docs/nodes/reference/reasons.md; of a removal: Karpenter's reason; of a drain: its cause
	Detail    string    `json:"detail,omitempty"`
	Gaps      []Gap     `json:"gaps,omitempty"`

	LostMajorities []LostMajority `json:"lostMajorities,omitempty"`
	EndedJobs      []Job          `json:"endedJobs,omitempty"` // whose running pods the drain has ended
	Prevented      []Prevented    `json:"prevented,omitempty"`
}

// Gap is a time in which a workload had no ready pod, because a drain had ended the last one.
type Gap struct {
	Kind      string    `json:"kind"`
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	Time      time.Time `json:"time"`
	Duration  string    `json:"duration,omitempty"` // omitted while the gap lasts, unless its rotation has frozen the pool
	IsOpen    bool      `json:"open,omitempty"`     // the workload was still down then, or has had no pod since

	// Why the node was drained: consolidation, drift, expiry, spot, deletion, nodeDrain, rotation, repair or unknown. Omitted if 8c21dbf or an earlier release has recorded the gap.
	Cause gaps.Cause `json:"cause,omitempty"`
	// Whether a window of the NodePool's policy was open when the gap began. false without a policy. Omitted together with the cause.
	InWindow *bool `json:"inWindow,omitempty"`
	// The PodDisruptionBudget in spite of which a rotation has deleted the pod, with its namespace.
	OverriddenBudget string `json:"overriddenBudget,omitempty"`
}

// LostMajority is a time in which a StatefulSet had too few ready members, because a drain had ended one.
type LostMajority struct {
	Gap
	Ready    int32 `json:"ready"` // members that the drain has left
	Replicas int32 `json:"replicas"`
}

// Job has lost a running pod that would have ended by itself, and with it the work of that pod.
type Job struct {
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	Time      time.Time `json:"time"` // when its first pod was ended

	// These are omitted if ef18794 or an earlier release has recorded the Job.
	Kind     string     `json:"kind,omitempty"` // Job, another owner such as Workflow, or Pod
	Pods     int        `json:"pods,omitempty"` // that it has lost on this node
	Cause    gaps.Cause `json:"cause,omitempty"`
	InWindow *bool      `json:"inWindow,omitempty"`
}

// Prevented is the end of a pod that would have interrupted its workload without tasuki.
type Prevented struct {
	Kind      string     `json:"kind"`
	Namespace string     `json:"namespace"`
	Name      string     `json:"name"`
	Time      time.Time  `json:"time"`
	By        Means      `json:"by"` // handOver, turn, or wait for a Job that has finished
	Cause     gaps.Cause `json:"cause"`
}

// Means says how tasuki has prevented an interruption.
type Means string

// The means.
const (
	ByHandOver Means = "handOver"
	ByTurn     Means = "turn"
	ByWait     Means = "wait" // for a Job
)

// Change is news for the history: an Entry that is Running or Expired, or the successor or the end of the attempt on a NodeClaim.
type Change struct {
	Entry
	Begins bool
}

// Apply returns the entries with the change, and whether it was new. To apply a change twice does no harm.
func Apply(all []Entry, c Change) ([]Entry, bool) {
	c.Time, c.Detail = c.Time.UTC().Truncate(time.Second), strings.ToValidUTF8(c.Detail[:min(len(c.Detail), longestDetail)], "")
	last := -1
	for i, e := range all {
		if e.NodeClaim != c.NodeClaim || e.Outcome.kind() != c.Outcome.kind() {
			continue
		}
		if last = i; !e.Outcome.IsOfAttempt() || c.Begins && e.Time.Equal(c.Time) {
			return all, false
		}
	}
	isOpen := last >= 0 && all[last].Outcome == Running
	switch {
	case last >= 0 && c.Time.Before(all[last].Time): // about an earlier attempt
		return all, false
	case c.Begins && isOpen:
		all[last].Outcome = Unknown
	case isOpen, last >= 0 && all[last].Outcome == Unknown && c.Outcome != Running: // the end has turned up after all
		e := &all[last]
		if e.Outcome, e.Successor, e.Detail = c.Outcome, cmp.Or(e.Successor, c.Successor), cmp.Or(c.Detail, e.Detail); c.Outcome != Running && c.Outcome != Unknown {
			e.Duration = max(0, c.Time.Sub(e.Time)).String()
		}
		return all, true
	case c.Begins, !c.Outcome.IsOfAttempt():
	case c.Outcome == Running, c.Outcome == TakenBack, c.Outcome == Unknown, last >= 0 && all[last].Outcome == c.Outcome && !all[last].End().Before(c.Time):
		return all, false
	}
	return append(all, c.Entry), true
}

// End returns when the attempt ended, or when it began if it still runs.
func (e Entry) End() time.Time {
	d, _ := time.ParseDuration(e.Duration)
	return e.Time.Add(d)
}

// Format returns the newest entries that the bounds allow, as the ConfigMap holds them.
func Format(all []Entry) string {
	var lines []string
	left, size := map[Outcome]int{Running: MostRotations, Expired: MostExpiries, Removed: mostRemovals}, 0
	for _, e := range slices.Backward(all) {
		if left[e.Outcome.kind()]--; left[e.Outcome.kind()] < 0 {
			continue
		}
		if size > newestBytes {
			e.Gaps, e.EndedJobs = nil, nil
		}
		line, _ := json.Marshal(e) // of texts and a time of the clock
		if size += len(line) + 1; size > mostBytes {
			break
		}
		lines = append(lines, string(line)+"\n")
	}
	slices.Reverse(lines)
	return strings.Join(lines, "")
}

// Parse returns what Format has written, and the lines that cannot be read.
func Parse(text string) (all []Entry, damaged []string) {
	for line := range strings.Lines(text) {
		var e Entry
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.NodeClaim == "" {
			damaged = append(damaged, line)
		} else {
			all = append(all, e)
		}
	}
	return all, damaged
}

// FormatDamaged returns the lines that go before those of Format, so that the commands keep naming them (N-463).
func FormatDamaged(lines []string) string {
	var text strings.Builder
	for _, line := range lines {
		if line = strings.TrimSpace(line); line != "" && text.Len() < mostDamagedBytes {
			text.WriteString(strings.ToValidUTF8(line[:min(len(line), mostDamagedBytes)], "") + "\n")
		}
	}
	return text.String()
}
