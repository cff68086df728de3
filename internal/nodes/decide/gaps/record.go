package gaps

import (
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Event is what a drain has done to a workload, or what tasuki has spared it.
type Event uint8

// The first three events are interruptions.
const (
	Gap Event = iota
	LostMajority
	EndedJob

	HandOver    // the successor was ready before the drain ended the old pod
	Turn        // the eviction of a replica has waited until enough others were ready
	FinishedJob // the eviction of a Job has waited until the Job ended by itself
)

// IsInterruption reports whether the workload has suffered.
func (e Event) IsInterruption() bool { return e == Gap || e == LostMajority || e == EndedJob }

// HasLength reports whether the event lasts until pods are ready again.
func (e Event) HasLength() bool { return e == Gap || e == LostMajority }

// Record is one Event. Its fields are stored, and older releases read them.
type Record struct {
	Event Event `json:"-"` // each has a list of its own

	ID        string    `json:"id"` // from the UID of the pod that the drain has ended, so that each replica finds the same one
	Kind      string    `json:"kind,omitempty"`
	Namespace string    `json:"namespace,omitempty"`
	Name      string    `json:"name,omitempty"`
	NodePool  string    `json:"nodePool,omitempty"`
	NodeClaim string    `json:"nodeClaim,omitempty"`
	Node      string    `json:"node,omitempty"`
	Cause     Cause     `json:"cause,omitempty"`
	Time      time.Time `json:"time"`
	Seconds   int       `json:"seconds,omitempty"` // 0 while it lasts
	IsCut     bool      `json:"cut,omitempty"`     // no further pod was on its way or known to be wanted after these seconds: the workload may be deleted, or scaled down
	Budget    string    `json:"budget,omitempty"`  // in spite of which a rotation has deleted the pod, with its namespace

	// A StatefulSet that has lost its majority was left with so many ready members. It has the majority back with one more.
	Ready    int32 `json:"ready,omitempty"`
	Replicas int32 `json:"replicas,omitempty"`

	InWindow   bool `json:"inWindow,omitempty"`
	HasPolicy  bool `json:"hasPolicy,omitempty"`
	IsAccepted bool `json:"accepted,omitempty"` // by the annotation accept-gaps

	// One replica has added the record, and its seconds, to its counters.
	IsCounted    bool `json:"counted,omitempty"`
	IsEndCounted bool `json:"endCounted,omitempty"`
}

// Workload returns the owner of the pod, or the pod itself if it has none.
func (r Record) Workload() pods.Workload {
	return pods.Workload{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name}
}

// Lasts reports whether the workload is still down.
func (r Record) Lasts() bool { return r.Event.HasLength() && r.Seconds == 0 }

// BreaksPromise reports whether the record is a gap of which a person has to hear.
func (r Record) BreaksPromise() bool {
	return r.Event == Gap && r.HasPolicy && !r.InWindow && !r.IsAccepted
}
