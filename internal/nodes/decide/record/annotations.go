// Package record reads the annotations in which rotations are stored. Their names and values are released, and never change.
package record

// The annotations hold the whole state of a rotation (N-90). There is no other store.
const (
	Prefix = "noderotation.io/"

	// On the NodePool.
	AnnotationActive        = Prefix + "active-rotation"       // the anchor: name of the NodeClaim that is being replaced
	AnnotationActiveState   = Prefix + "active-rotation-state" // "draining", once the drain is recorded
	AnnotationDrainingAt    = Prefix + "draining-at"           // RFC 3339
	AnnotationSurgeWait     = Prefix + "surge-wait"            // Go duration
	AnnotationSurgePath     = Prefix + "surge-path"            // "provisioned" or "absorbed"
	AnnotationMode          = Prefix + "rotation-mode"         // "forceful-fallback" or "surgeless"; absent for a rotation with a surge
	AnnotationWorkloads     = Prefix + "workloads"             // ready replicas before the drain, such as "Deployment/shop/web=3"; a further word with "=doubted" says that its dry run was overruled
	AnnotationDrainedAt     = Prefix + "drained-at"            // RFC 3339, written only if the workloads do not recover at once
	AnnotationPacedAt       = Prefix + "paced-at"              // RFC 3339, when tasuki began to evict the pods itself
	AnnotationSuccesses     = Prefix + "paced-successes"       // how many paced drains in a row have succeeded (N-286)
	AnnotationLastRotation  = Prefix + "last-rotation-at"      // RFC 3339
	AnnotationLastFailure   = Prefix + "last-failure-at"       // RFC 3339
	AnnotationLaunchFault   = Prefix + "launch-fault"          // "true" if the last attempt got no new node; it stops an early fallback (N-81)
	AnnotationDurations     = Prefix + "recent-durations"      // surge and drain of the last rotations, such as "34s/44s 31s/50s"
	AnnotationLastWorkloads = Prefix + "last-workloads"        // the workloads of the last rotation or group, also if it has ended early; the next drain waits for them (N-153)
	AnnotationLastDrain     = Prefix + "last-drain-at"         // RFC 3339, when the drain of these workloads began
	AnnotationLastAdded     = Prefix + "last-workloads-at"     // RFC 3339, when a rotation that ended early added to the workloads of an earlier one (N-350)
	AnnotationWindowOpened  = Prefix + "window-opened-at"      // RFC 3339, when tasuki saw the window open with a node that is due
	AnnotationFreeze        = Prefix + "freeze"                // RFC 3339, written by operators
	AnnotationNotRecovered  = Prefix + "not-recovered"         // freezes the pool, and tells people which workloads did not recover (N-151)
	AnnotationFrozenFor     = Prefix + "frozen-for"            // all workloads of that freeze, written like `workloads`; "none" if none has lost a ready pod; "more" at the end if some are unknown (N-402)
	AnnotationSuspectImage  = Prefix + "suspect-image"         // JSON: the workload that has gone down on the new image, its node, and the drifted nodes that do not wait (N-347)
	AnnotationFirstOutages  = Prefix + "image-suspect-since"   // JSON: for each namespace, when it has first made the present image suspect (N-400)
	AnnotationImageTrials   = Prefix + "image-trials"          // JSON: the first members of StatefulSets that go to the new image, and the drifted nodes that wait for them (N-443)
	AnnotationImageAccepted = Prefix + "image-accepted-at"     // RFC 3339, written by `tasuki unfreeze`: no earlier outage makes an image suspect

	// On the NodeClaim that is being replaced.
	AnnotationState         = Prefix + "state"         // pending, draining, failed, expired
	AnnotationStartedAt     = Prefix + "started-at"    // RFC 3339, start of the attempt
	AnnotationFailedAt      = Prefix + "failed-at"     // RFC 3339
	AnnotationRetryCount    = Prefix + "retry-count"   // number of failed attempts
	AnnotationSurgeClaim    = Prefix + "surge-claim"   // name of the surge node's NodeClaim
	AnnotationRollbackAt    = Prefix + "rollback-at"   // RFC 3339, when a rollback began
	AnnotationFirstHandOver = Prefix + "restarted-at"  // RFC 3339, when the first single replica was handed over
	AnnotationEvictedAt     = Prefix + "evicted-at"    // RFC 3339, the last step of a paced drain, or its start
	AnnotationEvicted       = Prefix + "evicted"       // namespace and name of the first pod of that step
	AnnotationAttempt       = Prefix + "attempt"       // JSON with a version: the pods that tasuki may not evict, the hand-overs that it has begun or given up, and the budgets that it overrides
	AnnotationLastError     = Prefix + "last-error"    // why the last attempt failed
	AnnotationWaitingSince  = Prefix + "waiting-since" // RFC 3339; written when its rotation could have begun for 30 minutes, and has not (N-264)

	// On a NodeClaim that is being deleted.
	AnnotationOnlyJobsUntil = Prefix + "only-jobs-until" // RFC 3339; its drain waits only for Jobs, at most until then (N-503)

	// On the protected Nodes.
	AnnotationSurgeFor          = Prefix + "surge-for"            // name of the NodeClaim that is being replaced
	AnnotationDoNotDisrupt      = "karpenter.sh/do-not-disrupt"   // "true"
	AnnotationDoNotDisruptOwned = Prefix + "do-not-disrupt-owned" // "true" if tasuki has set do-not-disrupt
	AnnotationKeptFor           = Prefix + "kept-for"             // why the protection outlasts one rotation: turn, pods, halfEmpty, replicas, image, window, database or jobs (N-310)
	AnnotationKeptUntil         = Prefix + "kept-until"           // RFC 3339, until when the purpose window waits for a pod that restarts; "pod-ends" while another purpose names the mark, or another labelled pod crashes (N-316)
	AnnotationJobsMarkEnds      = Prefix + "jobs-mark-ends"       // RFC 3339, when the purpose jobs ends at the latest, or has ended; stays after the protection (N-502)
	AnnotationCordoned          = Prefix + "cordoned"             // "true" if tasuki has cordoned the Node
	AnnotationWaitsForPods      = Prefix + "waits-for-pods"       // RFC 3339, since when the Node takes no new pods until its jobs have ended
	AnnotationBudgetWaitAt      = Prefix + "budget-wait-at"       // RFC 3339, when the Node was last cordoned for a PodDisruptionBudget; stays after the cordon
	AnnotationLeavingAt         = Prefix + "leaving-at"           // RFC 3339, when tasuki announced the drain to programs with a hook

	// On other Nodes that are due, beside the label and the taint `noderotation.io/due`.
	AnnotationAvoidedFor = Prefix + "avoided-for" // "NodePool/" and a name; on a surge node, the name of the NodeClaim that is being replaced

	// On Nodes, by programs that have to move something before a drain (docs/nodes/hooks.md).
	AnnotationHookPrefix = "pre-drain.noderotation.io/" // followed by a name: a hook, whose value says who owns it

	// On a placeholder, beside surge-for.
	AnnotationAlone     = Prefix + "needs-empty-node" // "true" if the pods had no place on the node of an earlier placeholder
	AnnotationSetSize   = Prefix + "placeholders"     // how many placeholders were created together
	AnnotationStandsFor = Prefix + "stands-for"       // namespace and name of the moving pod
	AnnotationInsists   = Prefix + "insists"          // "true" if they require something that is only desirable
	AnnotationSettings  = Prefix + "settings"         // a hash of what the controller adds: image, pull secrets, user, labels and annotations

	// On the pod of a Deployment or a Rollout with one replica, while its successor starts.
	AnnotationHandedOverAt  = Prefix + "handed-over-at"        // RFC 3339
	AnnotationGivenUpAt     = Prefix + "given-up-at"           // when a gentle drain has given the pod of a Rollout back, so that its eviction can go on
	AnnotationEvictionGrace = Prefix + "eviction-grace-period" // the seconds that a delayed eviction has asked for
	AnnotationFormerMark    = Prefix + "former-do-not-disrupt" // the value of do-not-disrupt before a gentle drain, such as "false"; also on a protected Node

	// On a workload, its pod template or the object of its operator. The controller does not read the objects of operators.
	AnnotationAcceptGaps = Prefix + "accept-gaps" // why gaps outside the window are acceptable, written by the owner

	// On the Lease tasuki-turns, in the namespace of the controller.
	AnnotationTickets = Prefix + "tickets" // JSON: which replicas without a budget have just been let go; it matters for ten minutes (N-392)

	// On Deployments and Rollouts.
	AnnotationHandOver       = Prefix + "restart-single-replica"   // "true" or "false", written by their owners
	AnnotationKubectlRestart = "kubectl.kubernetes.io/restartedAt" // on the pod template; only earlier releases write it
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
