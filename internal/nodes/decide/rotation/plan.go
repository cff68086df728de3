package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/podwrite"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Act says what a step does.
type Act string

const (
	ActClaimAnchor        Act = "claimAnchor"        // NodePool: write the anchor; the rotation begins
	ActMarkPending        Act = "markPending"        // NodeClaim: begin an attempt
	ActCheckClaim         Act = "checkClaim"         // NodeClaim: no change, but refused if the object has changed
	ActProtectNode        Act = "protectNode"        // Node: set do-not-disrupt, and cordon the candidate's Node
	ActCreatePlaceholder  Act = "createPlaceholder"  // Pods: all of one rotation
	ActMarkDue            Act = "markDue"            // Node that is due, too: keep the moving pods away from it
	ActUnmarkDue          Act = "unmarkDue"          // Node
	ActKeepNode           Act = "keepNode"           // Node: set do-not-disrupt for a Purpose
	ActReleaseNode        Act = "releaseNode"        // Node: that Purpose is over
	ActFreeSlot           Act = "freeSlot"           // Pod: delete one placeholder, so that a full node can pull images
	ActPullImage          Act = "pullImage"          // Pod: create it, so that the surge node pulls an image
	ActBeginHandOvers     Act = "beginHandOvers"     // NodeClaim: from now on pods move
	ActGiveUpHandOver     Act = "giveUpHandOver"     // NodeClaim: the pods of these Deployments leave before their successors come
	ActAwaitPods          Act = "awaitPods"          // Node: cordon it until its jobs have ended; no rotation is under way
	ActAnnounceDrain      Act = "announceDrain"      // Node: tell the programs with a hook that it is leaving
	ActRecordPace         Act = "recordPace"         // NodePool: record the workloads before a paced drain
	ActBeginPace          Act = "beginPace"          // NodeClaim: from now on pods move
	ActLeaveBalancers     Act = "leaveBalancers"     // Node: load balancers send no more traffic to it
	ActRecordForbidden    Act = "recordForbidden"    // NodeClaim: these pods are left to Karpenter
	ActMarkStep           Act = "markStep"           // NodeClaim: evictions follow
	ActRecordSurgeClaim   Act = "recordSurgeClaim"   // NodeClaim: record which NodeClaim takes over
	ActRecordDraining     Act = "recordDraining"     // NodePool: record the drain; from now on the rotation counts as a success
	ActMarkDraining       Act = "markDraining"       // NodeClaim
	ActRecordDrained      Act = "recordDrained"      // NodePool: the node is gone, but its workloads have not recovered
	ActDeletePlaceholder  Act = "deletePlaceholder"  // Pods: delete them and check that they are gone
	ActDeleteNodeClaim    Act = "deleteNodeClaim"    // NodeClaim: Karpenter drains the node
	ActStopPool           Act = "stopPool"           // NodePool: freeze it, because a new pod did not come up
	ActResumePool         Act = "resumePool"         // NodePool: end that freeze, because its workloads are back (N-402)
	ActRecordLaunchFault  Act = "recordLaunchFault"  // NodePool: whether the attempt has failed for lack of a new node
	ActBeginRollback      Act = "beginRollback"      // NodeClaim: from now on the attempt can only be rolled back
	ActDeleteSurge        Act = "deleteSurge"        // NodeClaim of the surge node, in a rollback
	ActUnprotectNode      Act = "unprotectNode"      // Node: remove only what tasuki has set
	ActMarkFailed         Act = "markFailed"         // NodeClaim
	ActMarkExpired        Act = "markExpired"        // NodeClaim: never a candidate again
	ActForgetAttempt      Act = "forgetAttempt"      // NodeClaim: remove all traces of the attempt
	ActNoteLongWait       Act = "noteLongWait"       // NodeClaim: it has waited for long, or is no longer due (N-264)
	ActNoteJobs           Act = "noteJobs"           // NodeClaim: its drain waits only for Jobs (N-503)
	ActForgetJobs         Act = "forgetJobs"         // Node: no policy awaits its Jobs any more
	ActRecordSuspicion    Act = "recordSuspicion"    // NodePool: a workload has gone down on the new image or tries it, or that is over (N-347, N-443)
	ActRecordWindow       Act = "recordWindow"       // NodePool: a window is open and a node is due
	ActClearWindow        Act = "clearWindow"        // NodePool: the window has closed and was not missed
	ActReportMissedWindow Act = "reportMissedWindow" // NodePool: the window has closed and was missed (N-15)
	ActFailOrphan         Act = "failOrphan"         // NodeClaim: pending or draining without an anchor
	ActClearOrphan        Act = "clearOrphan"        // NodePool: remove annotations without an anchor
	ActReleaseAnchor      Act = "releaseAnchor"      // NodePool: remove the anchor; the rotation has ended
)

// The writes to the pod of a workload.
const (
	ActHandOverPod  = Act(podwrite.HandOver)
	ActGiveBackPod  = Act(podwrite.GiveBack)
	ActEvictPod     = Act(podwrite.Evict)
	ActDeleteOwnPod = Act(podwrite.DeleteOwn)
)

// Step is one write. It is refused if the object has changed since the snapshot, except by an earlier step of the same
// plan (N-92).
type Step struct {
	Act   Act
	On    Object
	Set   map[string]string // annotations to set
	Clear []string          // annotations to remove

	Labels map[string]string // of a Node; "" removes one
	Taints *[]corev1.Taint   // all taints of a Node; nil leaves them unchanged

	Owners []metav1.OwnerReference // all owners of a pod that is handed over or given back

	Unschedulable *bool            // new value of spec.unschedulable of a Node; nil leaves it unchanged
	Create        *placeholder.Set // only for ActCreatePlaceholder
	Further       []Object         // the other pods of an ActDeletePlaceholder
	Pull          *Pull            // only for ActPullImage
	GraceSeconds  int64            // for the eviction of a pod; 0 leaves it its own grace period

	// Override makes an ActEvictPod delete the pod, if it applies.
	Override workload.Override

	// Empty names the nodes that must not run any workload (see OccupiesNode), or the step is refused. Only
	// ActDeleteSurge uses it, because a pod may arrive after the decision.
	Empty []string

	Optional     bool // the plan goes on if this step fails
	UnlessDenied bool // the plan goes on if admission denies this step, because another try would not help

	Facts Facts // what to announce after the write has succeeded

	// The eviction of a pod that is handed over has the write on the NodeClaim before it, for RecordForbidden. With IsLastTry, any refusal is final.
	Mark      *Step
	IsLastTry bool
}

// Facts are the values for Events, metrics and log lines about a step. Each Act sets only some of them.
type Facts struct {
	NodeClaim    string
	Node         string
	Outcome      Outcome
	Mode         string // ModeSurge or ModeFallback
	Reason       string // why the attempt has failed
	Kept         string // why a rollback did not delete the surge node
	Workload     string // whose pod moves
	Policy       string // that overrides a budget
	Unpaced      string // the pods that a paced drain had no time for
	Hooks        string // that are left on the Node
	Again        bool   // the placeholders replace others
	Relaxed      bool   // Karpenter could launch no node for those
	Refusal      string // why one placeholder stands for all pods
	ForBudget    bool   // the Node is cordoned so that a PodDisruptionBudget may allow its drain
	SurgeNode    string
	SurgePath    string
	SurgeWait    time.Duration
	Drain        time.Duration
	Age          time.Duration
	Drifted      bool   // the node is replaced because it has drifted, and not because of its age
	Requested    string // RequestWindow or RequestNow, if somebody requested the rotation
	RequestedBy  string
	Eligible     int
	InBackoff    int
	WindowOpened time.Time
	Deadline     time.Time
	RetryCount   int
	BackoffUntil time.Time
	Attempt      record.Attempt  // with the evictions that the cluster does not allow
	LastPodsOf   []pods.Workload // whose last ready pod this step ends, at once or later in the drain
	IsDeleted    bool            // tasuki has deleted the NodeClaim of a rotation that ends without an outcome
	Timeout      time.Duration   // readyTimeout, preDrainTimeout, or that of a paced drain
}

// Outcome says how a rotation ended. It is a label of the metric completed_total.
type Outcome string

// A rotation that ends because its pool has lost its policy has no outcome.
const (
	Success Outcome = "success"
	Failure Outcome = "failure"
	Gone    Outcome = "expired" // the NodeClaim was deleted before the drain was recorded

	NotRecovered Outcome = "notRecovered" // the node was replaced, but its workloads did not recover
)

// String returns the step as the transcripts in testdata show it.
func (st Step) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s/%s", st.Act, st.On.Kind, st.On.Name)
	for _, k := range slices.Sorted(maps.Keys(st.Set)) {
		fmt.Fprintf(&b, " %s=%s", shortKey(k), st.Set[k])
	}
	for _, k := range st.Clear {
		fmt.Fprintf(&b, " -%s", shortKey(k))
	}
	if st.Unschedulable != nil {
		fmt.Fprintf(&b, " unschedulable=%t", *st.Unschedulable)
	}
	return b.String()
}

func shortKey(key string) string { return strings.TrimPrefix(key, record.Prefix) }

// stepIf returns the step if it is needed, and else none.
func stepIf(step Step, needed bool) []Step {
	if !needed {
		return nil
	}
	return []Step{step}
}

// ChangesAnything reports whether the step sets or removes an annotation.
func (st Step) ChangesAnything() bool {
	return len(st.Set)+len(st.Clear) > 0
}
