package rotation

import (
	"errors"
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// The annotations hold the whole state of a rotation (N-90). There is no other store.
const (
	prefix = "noderotation.io/"

	// On the NodePool.
	AnnotationActive        = prefix + "active-rotation"       // the anchor: name of the NodeClaim that is being replaced
	AnnotationActiveState   = prefix + "active-rotation-state" // "draining", once the drain is recorded
	AnnotationDrainingAt    = prefix + "draining-at"           // RFC 3339
	AnnotationSurgeWait     = prefix + "surge-wait"            // Go duration
	AnnotationSurgePath     = prefix + "surge-path"            // "provisioned" or "absorbed"
	AnnotationMode          = prefix + "rotation-mode"         // "forceful-fallback" or "surgeless"; absent for a rotation with a surge
	AnnotationWorkloads     = prefix + "workloads"             // ready replicas before the drain, such as "Deployment/shop/web=3"
	AnnotationDrainedAt     = prefix + "drained-at"            // RFC 3339, written only if the workloads do not recover at once
	AnnotationPacedAt       = prefix + "paced-at"              // RFC 3339, when tasuki began to evict the pods itself
	AnnotationSuccesses     = prefix + "paced-successes"       // how many paced drains in a row have succeeded (N-286)
	AnnotationLastRotation  = prefix + "last-rotation-at"      // RFC 3339
	AnnotationLastFailure   = prefix + "last-failure-at"       // RFC 3339
	AnnotationDurations     = prefix + "recent-durations"      // surge and drain of the last rotations, such as "34s/44s 31s/50s"
	AnnotationLastWorkloads = prefix + "last-workloads"        // the workloads of the last rotation or group; the next drain waits for them (N-153)
	AnnotationLastDrain     = prefix + "last-drain-at"         // RFC 3339, when the drain of these workloads began
	AnnotationWindowOpened  = prefix + "window-opened-at"      // RFC 3339, when tasuki saw the window open with a node that is due
	AnnotationFreeze        = prefix + "freeze"                // RFC 3339, written by operators
	AnnotationNotRecovered  = prefix + "not-recovered"         // freezes the pool until somebody unfreezes it: which workloads did not recover (N-151)

	// On the NodeClaim that is being replaced.
	AnnotationState       = prefix + "state"        // pending, draining, failed, expired
	AnnotationStartedAt   = prefix + "started-at"   // RFC 3339, start of the attempt
	AnnotationFailedAt    = prefix + "failed-at"    // RFC 3339
	AnnotationRetryCount  = prefix + "retry-count"  // number of failed attempts
	AnnotationSurgeClaim  = prefix + "surge-claim"  // name of the surge node's NodeClaim
	AnnotationRollbackAt  = prefix + "rollback-at"  // RFC 3339, when a rollback began
	AnnotationRestartedAt = prefix + "restarted-at" // RFC 3339, when Deployments with one replica were restarted
	AnnotationEvictedAt   = prefix + "evicted-at"   // RFC 3339, the last step of a paced drain, or its start
	AnnotationEvicted     = prefix + "evicted"      // namespace and name of the first pod of that step
	AnnotationLastError   = prefix + "last-error"   // why the last attempt failed

	// On the protected Nodes.
	AnnotationSurgeFor          = prefix + "surge-for"            // name of the NodeClaim that is being replaced
	AnnotationDoNotDisrupt      = "karpenter.sh/do-not-disrupt"   // "true"
	AnnotationDoNotDisruptOwned = prefix + "do-not-disrupt-owned" // "true" if tasuki has set do-not-disrupt
	AnnotationCordoned          = prefix + "cordoned"             // "true" if tasuki has cordoned the Node
	AnnotationWaitsForPods      = prefix + "waits-for-pods"       // RFC 3339, since when the Node takes no new pods until its jobs have ended
	AnnotationBudgetWaitAt      = prefix + "budget-wait-at"       // RFC 3339, when the Node was last cordoned for a PodDisruptionBudget; stays after the cordon
	AnnotationLeavingAt         = prefix + "leaving-at"           // RFC 3339, when tasuki announced the drain to programs with a hook

	// On other Nodes that are due, beside the label and the taint `noderotation.io/due`.
	AnnotationAvoidedFor = prefix + "avoided-for" // name of the NodeClaim that is being replaced, or "NodePool/" and a name

	// On Nodes, by programs that have to move something before a drain (docs/nodes/hooks.md).
	AnnotationHookPrefix = "pre-drain.noderotation.io/" // followed by a name: a hook, whose value says who owns it

	// On a placeholder, beside surge-for.
	AnnotationAlone     = prefix + "needs-empty-node" // "true" if the pods had no place on the node of an earlier placeholder
	AnnotationSetSize   = prefix + "placeholders"     // how many placeholders were created together
	AnnotationStandsFor = prefix + "stands-for"       // namespace and name of the moving pod
	AnnotationInsists   = prefix + "insists"          // "true" if they require something that is only desirable
	AnnotationSettings  = prefix + "settings"         // a hash of what the controller adds: image, pull secrets, user, labels and annotations

	// On Deployments.
	AnnotationRestart        = prefix + "restart-single-replica"   // "true", written by their owners
	AnnotationKubectlRestart = "kubectl.kubernetes.io/restartedAt" // on the pod template, as kubectl rollout restart writes it
)

const labelNodePool = "karpenter.sh/nodepool"

// Taints of a node that Karpenter removes, or reboots in place.
const (
	taintDisrupted = "karpenter.sh/disrupted"
	taintRebooting = "karpenter.sh/rebooting"
)

// Values of AnnotationState. A NodeClaim that was never rotated has none.
const (
	StatePending  = "pending"
	StateDraining = "draining"
	StateFailed   = "failed"
	StateExpired  = "expired" // never a candidate again (N-80)
)

// Values of AnnotationSurgePath.
const (
	PathProvisioned = "provisioned" // Karpenter created the surge node during the attempt
	PathAbsorbed    = "absorbed"    // an existing node had enough room
)

// Modes of a rotation.
const (
	ModeSurge    = "surge"
	ModeFallback = "forceful-fallback" // without a surge, because the deadline is too close (N-81)

	ModeSurgeless = "surgeless" // without a surge, because the policy says so (N-140)
)

// Stamp is an annotation that holds a time. After an error the caller must not start a rotation (N-37).
type Stamp struct {
	Key, Value string
	At         time.Time // zero if the annotation is missing or cannot be read
	Err        error
}

func readStamp(annotations map[string]string, key string) Stamp {
	v, ok := annotations[key]
	if !ok {
		return Stamp{Key: key}
	}
	t, err := time.Parse(time.RFC3339, v)
	if err != nil {
		err = annotationError{key: key, value: v, problem: ", which is not an RFC 3339 time", remedy: "correct it or remove it"}
	}
	return Stamp{key, v, t, err}
}

// Freeze returns until when somebody has frozen the pool.
func (n *NodePool) Freeze() Stamp { return readStamp(n.Annotations, AnnotationFreeze) }

// LastRotation returns when the last rotation with a drain ended.
func (n *NodePool) LastRotation() Stamp { return readStamp(n.Annotations, AnnotationLastRotation) }

// LastFailure returns when the last attempt failed.
func (n *NodePool) LastFailure() Stamp { return readStamp(n.Annotations, AnnotationLastFailure) }

// NotRecovered returns which workloads did not recover from the last replacement, if tasuki has frozen the pool because of that.
func (n *NodePool) NotRecovered() string { return n.Annotations[AnnotationNotRecovered] }

// clockSkew is the largest accepted difference between the clocks of two controllers.
const clockSkew = 2 * time.Minute

// Past returns the time of a past event. A time in the future is an error too, because either the annotation or the clock is wrong.
func (s Stamp) Past(now time.Time) (time.Time, error) {
	if from := s.At.Add(-clockSkew); now.Before(from) {
		return time.Time{}, annotationError{s.Key, times.FormatTime(s.At), ", which is yet to come", "correct it, remove it, or set the clock of the controller", from}
	}
	return s.At, s.Err
}

// annotationError says why an annotation cannot be read.
type annotationError struct {
	key, value, problem, remedy string
	readableFrom                time.Time
}

func (e annotationError) message() string {
	return fmt.Sprintf("annotation %s is %q%s", e.key, e.value, e.problem)
}

func (e annotationError) Error() string { return e.message() + ": " + e.remedy }

// readableFrom returns when Past will accept the annotation that caused err. It returns the zero time
// if somebody has to correct the annotation first.
func readableFrom(err error) time.Time {
	e, _ := errors.AsType[annotationError](err)
	return e.readableFrom
}

// CreatedDuring reports whether the NodeClaim was created during the attempt that began at start. Only then may
// a rollback delete it (N-72).
func (c *NodeClaim) CreatedDuring(start time.Time) bool {
	return !start.IsZero() && !c.Created.Before(start)
}

// DisruptionTaint returns the taint by which Karpenter shows that it disrupts the node, or "".
func (n Node) DisruptionTaint() string {
	for _, t := range n.Taints {
		if t.Key == taintDisrupted || t.Key == taintRebooting {
			return t.Key
		}
	}
	return ""
}
