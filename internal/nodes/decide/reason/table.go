package reason

// Why no rotation starts, in the order of the checks (N-30).
var (
	Ungoverned = define(Row{
		Code: "ungoverned", Scope: OfPool, Lasts: UntilChanged,
		Meaning: "No policy selects the NodePool.",
		Remedy:  "Nothing, if you want this. Otherwise add it to `nodePoolSelector.names` of a policy, or give it the labels that a policy selects.",
	})
	PolicyConflict = define(Row{
		Code: "policyConflict", Scope: OfPool, Lasts: UntilChanged, NeedsPerson: true,
		Meaning: "Two policies with the same number of constraints select the NodePool.",
		Remedy:  "`kubectl get rotationpolicies` shows their names. Add a constraint to one of them.",
	})
	PolicyInvalid = define(Row{
		Code: "policyInvalid", Scope: OfPool, Lasts: UntilChanged, NeedsPerson: true,
		Meaning: "The controller cannot use the policy, for example because it does not know the time zone.",
		Remedy:  "Correct the field that the message names, or install a newer version.",
	})
	Static = define(Row{
		Code: "static", Scope: OfPool, Lasts: UntilChanged,
		Meaning: "The NodePool has `spec.replicas`, so Karpenter adds no node for a replacement.",
		Remedy:  "Set `surge.mode: Never` in the policy, so that [the old node goes first](workloads.md#pools-without-a-spare-node), or do not select this NodePool.",
	})
	Infeasible = define(Row{
		Code: "infeasible", Scope: OfPool, Lasts: UntilChanged, NeedsPerson: true,
		Meaning: "There is a fatal [finding](#findings).",
		Remedy:  "See the finding.",
	})
	OutOfWindow = define(Row{
		Code: "outOfWindow", Scope: OfPool,
		Meaning: "No window is open. The detail says when the next one opens.",
		Remedy:  "Wait. If a plan loses a node, its windows close before its turn comes: add hours, or raise `surge.maxUnavailable`. `tasuki init` finds hours that fit.",
	})
	Frozen = define(Row{
		Code: "frozen", Scope: OfPool,
		Meaning: "Somebody has [frozen](guide.md#freeze-a-nodepool) the pool, or tasuki has, because [workloads did not recover](#workloadsnotrecovered).",
		Remedy:  "Run `tasuki unfreeze NODEPOOL`. If workloads did not recover, repair them first. That freeze also ends by itself when it is a day old and they are back.",
	})
	DisruptionBudget = define(Row{
		Code: "disruptionBudget", Scope: OfPool,
		Meaning: "`spec.disruption.budgets` of the NodePool has an entry with `nodes: \"0\"` and without `reasons`. It stops Karpenter and tasuki. Nodes still expire. Karpenter 1.16 fills in `[Empty, Drifted, Underutilized]`, so that list, in that order, counts as no `reasons`, except in a cluster with an older Karpenter. An entry with `reasons: []` stops only tasuki.",
		Remedy:  "Wait until it ends, or remove it. To stop only Karpenter's own replacements, set `reasons: [Drifted, Underutilized]` in the entry. To keep empty nodes, too, add a second entry with `reasons: [Empty]`.",
	})
	Cooldown = define(Row{
		Code: "cooldownAfterSuccess", Scope: OfPool,
		Meaning: "The pool rests for `cooldownAfter` after a rotation.",
		Remedy:  "Wait.",
	})
	FailurePause = define(Row{
		Code: "failurePause", Scope: OfPool,
		Meaning: "The pool rests for `failurePause` after a failed attempt.",
		Remedy:  "Wait. See [RotationFailed](#rotationfailed).",
	})
	Disruption = define(Row{
		Code: "disruptionInProgress", Scope: OfPool,
		Meaning: "Another node of the pool is being removed, by tasuki, Karpenter or a person. In a pool with `surge.mode: Never`, also: a node is not Ready.",
		Remedy:  "Wait. If drains are stuck, see [DeletionStuck](runbook.md#deletionstuck). Or repair the node that is not Ready.",
	})
	MaxRotations = define(Row{
		Code: "maxRotations", Scope: OfPool,
		Meaning: "Other NodePools are being rotated, as many as the controller or the policy allows.",
		Remedy:  "Wait. If nodes expire because of this, raise `controller.maxRotations` in the chart or `maxRotations` in the policy. `tasuki plan` shows what that changes.",
	})
	OtherController = define(Row{
		Code: "otherController", Scope: OfPool, Lasts: UntilChanged, NeedsPerson: true,
		Meaning: "node-rotation-controller runs in the same cluster. It writes the same annotations.",
		Remedy:  "[Uninstall it](migrate.md), or tasuki.",
	})
	NoCandidate = define(Row{
		Code: "noCandidate", Scope: OfCandidate,
		Meaning: "No node can be replaced now. The detail counts the nodes by their [reasons](#why-a-node-is-not-replaced).",
		Remedy:  "Look up those reasons.",
	})
	InsufficientHeadroom = define(Row{
		Code: "insufficientHeadroom", Scope: OfCandidate, Lasts: UntilChanged, NeedsPerson: true,
		Meaning: "`spec.limits` of the NodePool leaves no room for a replacement.",
		Remedy:  "Raise the limit that the message names. It needs room for one more node. If that is not possible, let [the old node go first](workloads.md#pools-without-a-spare-node).",
	})
)

// The standings of a single NodeClaim. Only an Eligible one can become the candidate.
var (
	Eligible = define(Row{
		Code: "eligible", Scope: OfNode,
		Meaning: "It can be replaced now. For a node that a forecast loses: its turn comes too late.",
		Remedy:  "For a lost node, add hours or raise `surge.maxUnavailable`.",
	})
	NotDue = define(Row{
		Code: "notDue", Scope: OfNode,
		Meaning: "It is too young.",
		Remedy:  "Wait.",
	})
	Backoff = define(Row{
		Code: "inBackoff", Scope: OfNode,
		Meaning: "An attempt failed, and it waits for the next one.",
		Remedy:  "See [RotationFailed](#rotationfailed).",
	})
	Never = define(Row{
		Code: "neverExpires", Scope: OfNode, Lasts: ForGood,
		Meaning: "Its NodeClaim has `expireAfter: Never`.",
		Remedy:  "To replace it at some age, set `ageThreshold` in the policy. To replace it once, run `tasuki rotate NODE`.",
	})
	NotReady = define(Row{
		Code: "notReady", Scope: OfNode, Lasts: UntilChanged,
		Meaning: "Its NodeClaim or its Node is not Ready. tasuki leaves it to Karpenter.",
		Remedy:  "Repair the node.",
	})
	ExpiresBeforeWindow = define(Row{
		Code: "expiresBeforeWindow", Scope: OfNode, Lasts: UntilChanged,
		Meaning: "Only in a forecast or about an expiry: the node expires before the next window opens.",
		Remedy:  "Replace it now with `tasuki rotate NODE --now`, or accept it.",
	})
	HardCap = define(Row{
		Code: "hardCap", Scope: OfNode,
		Meaning: "Only in a forecast or about an expiry: [EKS Auto Mode](auto-mode.md) ends the node after 21 days, before its rotation.",
		Remedy:  "Lower `expireAfter`, or make nodes due earlier with `minRotationChances` or `ageThreshold`.",
	})
	OptedOut = define(Row{
		Code: "optedOut", Scope: OfNode, Lasts: UntilChanged,
		Meaning: "Somebody has set `karpenter.sh/do-not-disrupt=true` on the Node.",
		Remedy:  "Remove `karpenter.sh/do-not-disrupt` from the Node before it expires.",
	})
	NotRead = define(Row{
		Code: "notRead", Scope: OfNode,
		Meaning: "It is due, and its pods were not read, because its turn has not come. The controller and `tasuki status --watch` read only what they need.",
		Remedy:  "Nothing. `tasuki status` without `--watch` reads the pods of all nodes.",
	})
	DrainBlocked = define(Row{
		Code: "drainBlocked", Scope: OfPods, Lasts: UntilChanged, NeedsPerson: true,
		Meaning: "A pod on it may not be evicted: it has `karpenter.sh/do-not-disrupt`, its PodDisruptionBudget allows no eviction, or its long grace period would make Karpenter delete it past that budget. Or it [could run on no other node](workloads.md#a-place-for-every-pod), or [its successor would be refused](admission.md#successors). With `waitForPods`, this is also a pod without an owner that would start it again. tasuki replaces it later, or never if the pod stays.",
		Remedy:  "Ask the owner of the pod for a second replica, or to repair replicas that are down. The pod label `noderotation.io/move-in-window` can replace `do-not-disrupt` or a closed budget. For a job or an operator, set `surge.waitForPods.enabled`. There are [more choices](runbook.md#pods-that-hold-up-a-node).",
	})
	WorkloadAtRisk = define(Row{
		Code: "workloadAtRisk", Scope: OfPods,
		Meaning: "A workload without a PodDisruptionBudget has too few ready pods on other nodes, or loses pods on another node now. Or a workload of the last replaced node is down again. Or the node shares a workload or a budget with a node that is [stuck](runbook.md#deletionstuck).",
		Remedy:  "Wait. If it lasts for hours, look why the other pods of the workload are not ready.",
	})
	Deleting = define(Row{
		Code: "deleting", Scope: OfNode,
		Meaning: "It is being removed.",
		Remedy:  "Wait.",
	})
	InFlight = define(Row{
		Code: "inFlight", Scope: OfNode,
		Meaning: "It is being replaced.",
		Remedy:  "Wait.",
	})
	Expired = define(Row{
		Code: "expired", Scope: OfNode, Lasts: ForGood,
		Meaning: "Karpenter expired it before its replacement was ready.",
		Remedy:  "Wait.",
	})
	Unreadable = define(Row{
		Code: "unreadable", Scope: OfNode, Lasts: UntilChanged,
		Meaning: "One of its annotations has a wrong value.",
		Remedy:  "See [AnnotationInvalid](#annotationinvalid).",
	})
	OtherInRotation = define(Row{
		Code: "otherInRotation", Scope: OfNode,
		Meaning: "Only in `tasuki explain`: another node of the pool is being replaced.",
		Remedy:  "Wait.",
	})
	NotFirst = define(Row{
		Code: "notFirst", Scope: OfNode,
		Meaning: "Only in `tasuki explain`: another node has an earlier deadline.",
		Remedy:  "Wait.",
	})
)

// Why a rotation under way does not go on.
var (
	AwaitingSurge = define(Row{
		Code: "awaitingSurge", Scope: OfRotation, Progress: "a new node is starting",
		Meaning: "tasuki waits for the replacement, at most for `readyTimeout`.",
	})
	NoPlace = define(Row{
		Code: "noPlace", Scope: OfRotation, Progress: "a pod waits for room",
		Meaning: "A pod of the old node would fit on no other node. The detail names it and its constraint. tasuki asks for an empty node once, and gives up after `readyTimeout`.",
	})
	AwaitingDaemonSets = define(Row{
		Code: "awaitingDaemonSets", Scope: OfRotation, Progress: "the DaemonSets of the new node are starting",
		Meaning: "A DaemonSet that is Ready on the old node is not Ready on the new one. If that lasts, look at its pod: the new machine image may be broken.",
	})
	AwaitingImages = define(Row{
		Code: "awaitingImages", Scope: OfRotation,
		Meaning: "The new node [pulls the images](reference/pre-pull.md) of the pods, at most for `prePull.timeout`.",
	})
	AwaitingGroup = define(Row{
		Code: "awaitingGroup", Scope: OfRotation, Progress: "it waits for the other nodes of its group",
		Meaning: "Several nodes are replaced [at the same time](guide.md#replace-several-nodes-at-a-time). This node waits for its group: another node has no replacement yet, or is being drained first.",
	})
	AwaitingHooks = define(Row{
		Code: "awaitingHooks", Scope: OfRotation, Progress: "it waits for hooks",
		Meaning: "The replacement is ready. tasuki waits until programs have moved something off the old node and removed their [hooks](hooks.md), at most for `preDrainTimeout`. The detail names the hooks and their owners.",
	})
	AwaitingHandOver = define(Row{
		Code: "awaitingRestart", Scope: OfRotation, Progress: "new pods are starting beside the old ones",
		Meaning: "The pod of a Deployment with one replica is [handed over](gentle-drains.md#single-replicas), and its successor is not available yet. The old pod still runs. After `readyTimeout`, the attempt fails, the old pod stays, and tasuki [freezes the pool](#workloadsnotrecovered).",
	})
	Pacing = define(Row{
		Code: "pacing", Scope: OfRotation, Progress: "its pods are moving",
		Meaning: "tasuki [evicts the pods in steps](workloads.md#paced-drain). The detail names the workload or the budget for which the next step waits.",
	})
	AwaitingDrain = define(Row{
		Code: "awaitingDrain", Scope: OfRotation, Progress: "the old node shuts down",
		Meaning: "Karpenter drains the old node.",
	})
	Verifying = define(Row{
		Code: "verifying", Scope: OfRotation, Progress: "the old node is gone, and tasuki waits for its pods",
		Meaning: "The old node is gone, and its workloads have fewer ready replicas than before. If they do not recover within `surge.verify.timeout`, tasuki [freezes the pool](#workloadsnotrecovered).",
	})
	NoController = define(Row{
		Code: "noController", Scope: OfRotation, Lasts: UntilChanged, NeedsPerson: true,
		Meaning: "No controller runs, so no rotation starts or continues. Karpenter still finishes a drain and expires nodes.",
		Remedy:  "[Look at its pods](runbook.md#absent), or [install it](install.md).",
	})
	WriteFailed = define(Row{
		Code: "writeFailed", Scope: OfRotation, Lasts: UntilChanged, NeedsPerson: true,
		Meaning: "The controller lacks a right, cannot write, or its reads have failed for 20 seconds. Before a start, it can also be a [refused placeholder](#placeholderrefused). The detail quotes the error.",
		Remedy:  "Install the roles of this release. If a webhook refuses the write, ask its owner.",
	})
	Finishing = define(Row{
		Code: "finishing", Scope: OfRotation, Progress: "tasuki cleans up",
		Meaning: "The rotation has ended, and tasuki cleans up.",
	})
	Sweeping = define(Row{
		Code: "sweeping", Scope: OfRotation,
		Meaning: "tasuki removes marks that belong to no rotation. It logs each one as `sweep: ...`.",
	})
)

// The findings with which nothing is rotated.
var (
	NoWindows = define(Row{
		Code: "NoWindows", Scope: Fatal,
		Meaning: "No window opens in the next 400 days.",
		Remedy:  "Add a window.",
	})
	KBelowOne = define(Row{
		Code: "KBelowOne", Scope: Fatal,
		Meaning: "`minRotationChances` is less than 1.",
		Remedy:  "Set it to 2.",
	})
	ANonPositive = define(Row{
		Code: "ANonPositive", Scope: Fatal,
		Meaning: "`expireAfter` is too short for so many window periods and one rotation.",
		Remedy:  "The finding says which `expireAfter`, which `terminationGracePeriod`, which windows or which `minRotationChances` are enough. Whole days in a row are one window: end each day earlier, for example at 23:00.",
	})
	OverrideNonPositive = define(Row{
		Code: "OverrideNonPositive", Scope: Fatal,
		Meaning: "`ageThreshold` is not positive.",
		Remedy:  "Set it to `auto`.",
	})
	OverrideGBelowOne = define(Row{
		Code: "OverrideGBelowOne", Scope: Fatal,
		Meaning: "`ageThreshold` leaves less than one window period before the deadline.",
		Remedy:  "Set it to `auto`.",
	})
	StaticNodePool = define(Row{
		Code: "StaticNodePool", Scope: Fatal,
		Meaning: "The NodePool has `spec.replicas`.",
		Remedy:  "See [static](#static).",
	})
)

// The other findings.
var (
	KBelowTwo = define(Row{
		Code: "KBelowTwo", Scope: Warning,
		Meaning: "`minRotationChances` is 1, so a missed window has no second chance.",
		Remedy:  "Set it to 2. If `expireAfter` is too short for that, the finding says what else to change.",
	})
	AVeryAggressive = define(Row{
		Code: "AVeryAggressive", Scope: Warning,
		Meaning: "Nodes are due after less than one window period. Nearly every window replaces every node.",
		Remedy:  "The finding says which `expireAfter` or which windows are enough.",
	})
	OverrideGBelowK = define(Row{
		Code: "OverrideGBelowK", Scope: Warning,
		Meaning: "`ageThreshold` leaves fewer windows than `minRotationChances`.",
		Remedy:  "Set it to `auto`.",
	})
	TGPUnset = define(Row{
		Code: "TGPUnset", Scope: Warning,
		Meaning: "`terminationGracePeriod` is not set, so a drain can take forever.",
		Remedy:  "Set it in the template of the NodePool. Karpenter then replaces all its nodes.",
	})
	HardCapExceeded = define(Row{
		Code: "HardCapExceeded", Scope: Warning, NeedsPerson: true,
		Meaning: "`expireAfter` + `terminationGracePeriod` is more than the 21 days after which EKS Auto Mode removes a node. `tasuki plan` and `tasuki init` also report `Never`.",
		Remedy:  "Lower one of them.",
	})
	RetryBackoffShort = define(Row{
		Code: "RetryBackoffShort", Scope: Warning,
		Meaning: "`retryBackoff` is shorter than `readyTimeout`.",
		Remedy:  "Raise it.",
	})
	DrainEstimateAboveTGP = define(Row{
		Code: "DrainEstimateAboveTGP", Scope: Warning,
		Meaning: "`drainEstimate` is longer than `terminationGracePeriod`, which counts instead.",
		Remedy:  "Lower it.",
	})
	ProvisioningEstimateAboveReadyTimeout = define(Row{
		Code: "ProvisioningEstimateAboveReadyTimeout", Scope: Warning,
		Meaning: "`provisioningEstimate` is longer than `readyTimeout`, which counts instead.",
		Remedy:  "Lower it.",
	})
	ReadyTimeoutShortForGroups = define(Row{
		Code: "ReadyTimeoutShortForGroups", Scope: Warning,
		Meaning: "A paced drain replaces several nodes at a time, and a new node takes more than half of `readyTimeout`, by `provisioningEstimate` or as the NodeClaims show. An attempt can fail when another one takes its node.",
		Remedy:  "Raise `readyTimeout`, or set `maxUnavailable` to 1.",
	})
	WindowTooShort = define(Row{
		Code: "WindowTooShort", Scope: Warning,
		Meaning: "The policy sets `finishInWindow`, and a rotation takes longer than the shortest window. None starts in it.",
		Remedy:  "Make the windows longer, lower `drainEstimate`, or switch `finishInWindow` off.",
	})
	DriftOutsideWindows = define(Row{
		Code: "DriftOutsideWindows", Scope: Warning,
		Meaning: "The policy replaces drifted nodes in its windows, but Karpenter may do so at any time. In [EKS Auto Mode](auto-mode.md) this happens about weekly, with any policy. `tasuki plan` says the same of an EC2NodeClass that follows the newest image.",
		Remedy:  "Add a [budget](images.md#leave-new-images-to-tasuki) to the NodePool.",
	})
	BuiltInNodePool = define(Row{
		Code: "BuiltInNodePool", Scope: Warning,
		Meaning: "EKS Auto Mode manages this NodePool, and may remove the annotations of tasuki.",
		Remedy:  "Use [a NodePool of your own](auto-mode.md).",
	})
	BudgetAllowsNothing = define(Row{
		Code: "BudgetAllowsNothing", Scope: Obstacle, Explains: DisruptionBudget,
		Meaning: "A [disruption budget](#disruptionbudget) stops every rotation at all times, because its schedule is missing or invalid. `tasuki plan` and `tasuki init` also report schedules that cover every window of the next year. Nodes still expire.",
		Remedy:  "Give it `reasons: [Drifted, Underutilized]`, or a valid schedule that leaves the windows free. Schedules are in UTC.",
	})
	TemplateOptsOut = define(Row{
		Code: "TemplateOptsOut", Scope: Obstacle, Explains: OptedOut,
		Meaning: "Only in `tasuki plan` and `tasuki init`: the template of the NodePool has `karpenter.sh/do-not-disrupt=true`, so tasuki replaces no new node.",
		Remedy:  "Remove it from the template and the Nodes. To stop only Karpenter, use a budget with `reasons: [Drifted, Underutilized]`.",
	})
	BudgetLimitsGroup = define(Row{
		Code: "BudgetLimitsGroup", Scope: Warning,
		Meaning: "An entry of `spec.disruption.budgets` of the NodePool allows fewer nodes at a time than `surge.maxUnavailable`. Karpenter's default is 10%.",
		Remedy:  "Raise the budget, or give it `reasons: [Drifted, Underutilized]` so that it limits only Karpenter. Or lower `maxUnavailable`.",
	})
	GroupsLimitedByWorkload = define(Row{
		Code: "GroupsLimitedByWorkload", Scope: Warning,
		Meaning: "Only in `tasuki plan` and `tasuki init`: a workload without a PodDisruptionBudget has pods on most nodes. These go one at a time, whatever `surge.maxUnavailable` says.",
		Remedy:  "Give the workload a PodDisruptionBudget, or use the [paced drain](workloads.md#paced-drain).",
	})
	EvictionNotAllowed = define(Row{
		Code: "EvictionNotAllowed", Scope: Warning, NeedsPerson: true,
		Meaning: "The policy asks for a [paced drain](workloads.md#paced-drain), but the controller may not evict pods. Karpenter drains each node at once.",
		Remedy:  "Set `controller.gentleDrains` or `controller.movePods` of the chart to `true`.",
	})
	OverrideNotAllowed = define(Row{
		Code: "OverrideNotAllowed", Scope: Warning, NeedsPerson: true,
		Meaning: "The policy has [`moveInWindow.overrideBudgets`](workloads.md#databases), but the controller may not delete pods or has no paced drain. Databases with a closed budget hold up their nodes.",
		Remedy:  "Install the chart of this release with `controller.gentleDrains` or `controller.movePods`, and leave `surge.pacedDrain` on.",
	})
	WorkloadDownAgain = define(Row{
		Code: "WorkloadDownAgain", Scope: Warning, NeedsPerson: true,
		Meaning: "A workload of the last replaced node has lost replicas again within a day, or a pod is not back after an attempt that ended early. Each node waits for its last window, except the one on which the pod fails. If new pods of the workload are refused, the nodes of its other pods can expire. If they fail on a new image, drifted nodes can expire.",
		Remedy:  "Repair the pods that it names. If the new node is the cause, repair its image and rotate that node. Otherwise, run the command in the message.",
	})
	CrashOnDriftedNode = define(Row{
		Code: "CrashOnDriftedNode", Scope: Warning, NeedsPerson: true,
		Meaning: "Only in `tasuki status` and `tasuki plan`: a pod crashes, hangs or stays unready on a node that has drifted, and Karpenter may not replace that node now. It needs a person if the outage [began with that node](images.md#a-bad-image), and tasuki protects the node, pods are missing since a rotation, or the whole workload is down. Otherwise it is advice.",
		Remedy:  "If the node is the cause, for example because you have taken back its image, run the commands in the message. They also work in a freeze.",
	})
	SuspectImage = define(Row{
		Code: "SuspectImage", Scope: Warning, NeedsPerson: true,
		Meaning: "Nodes have drifted, and a workload has gone down on a new node without a release. tasuki [keeps the drifted nodes](images.md#a-bad-image) from Karpenter for up to a day, and does not rotate them.",
		Remedy:  "Look now. Revert the image. If the image is not the cause, run `tasuki unfreeze NODEPOOL`.",
	})
	SuccessorFails = define(Row{
		Code: "SuccessorFails", Scope: Warning, NeedsPerson: true,
		Meaning: "Only in `tasuki status` and `tasuki plan`: a workload is down, because the pod that has replaced a working one does not start on its node. No release has changed it.",
		Remedy:  "Look now. If the node is new, stop the update of its group and revert it, before the next drain takes further workloads.",
	})
	SlowStart = define(Row{
		Code: "SlowStart", Scope: Warning,
		Meaning: "Only in the commands: the probes or the last start of a pod need longer than `surge.verify.timeout`, `surge.readyTimeout` or `surge.pacedDrain.timeout`. It needs a person if the probes alone would make a rotation freeze the pool.",
		Remedy:  "Raise the timeout that the message names. `tasuki init` does that.",
	})
	OnlyReserved = define(Row{
		Code: "OnlyReserved", Scope: Warning,
		Meaning: "Only in `tasuki plan` and `tasuki init`: the NodePool allows only the capacity type `reserved`. Each rotation needs a spare machine, and tasuki cannot see whether the reservation has one.",
		Remedy:  "If all reserved machines are in use, set [`surge.mode: Never`](workloads.md#pools-without-a-spare-node).",
	})
	SuccessorRefused = define(Row{
		Code: "SuccessorRefused", Scope: Warning, NeedsPerson: true,
		Meaning: "Only in `tasuki status` and `tasuki plan`: a pod was evicted, and Kubernetes does not create the next one.",
		Remedy:  "Look now. Change the quota or the admission rule that refuses the pod. The Events of the workload name it.",
	})
	NoWindowBeforeExpiry = define(Row{
		Code: "NoWindowBeforeExpiry", Scope: Warning,
		Meaning: "Because of `exclude`, no window opens before some nodes expire.",
		Remedy:  "Replace them now with `tasuki rotate NODE --now`, or let the exclusion begin later.",
	})
	GapLongerThanLife = define(Row{
		Code: "GapLongerThanLife", Scope: Warning, NeedsPerson: true,
		Meaning: "Excluded dates or a disruption budget close the windows for longer than a node lives. Even a node from the last window before them expires.",
		Remedy:  "Leave a window open in between, or raise `expireAfter` in time. `tasuki plan` exits with 3 until then.",
	})
	AttemptsKeepFailing = define(Row{
		Code: "AttemptsKeepFailing", Scope: Warning, NeedsPerson: true,
		Meaning: "Only in the commands: two or more attempts for a node have failed, so the cause probably lasts. The node is at risk.",
		Remedy:  "Repair the cause that the message quotes. See [RotationFailed](#rotationfailed).",
	})
	NodePoolNotReady = define(Row{
		Code: "NodePoolNotReady", Scope: Warning, NeedsPerson: true,
		Meaning: "Only in the commands: Karpenter launches no node for the NodePool, because it is not Ready or is being deleted. Its nodes are at risk.",
		Remedy:  "Repair what the message names. `kubectl describe nodepool NODEPOOL` shows Karpenter's conditions.",
	})
	NodePoolNotFound = define(Row{
		Code: "NodePoolNotFound", Scope: Warning, NeedsPerson: true,
		Meaning: "Only in the commands: this NodePool has no policy, while a policy names a NodePool that is missing. That looks like a misspelling.",
		Remedy:  "Correct `spec.nodePoolSelector` of that policy, or remove what it no longer needs. If you plan from files, add the missing NodePool.",
	})
	LaunchesFail = define(Row{
		Code: "LaunchesFail", Scope: Warning,
		Meaning: "Only in the commands: the NodePool has `NodeRegistrationHealthy=False`, and no rotation has succeeded since. Its nodes are at risk.",
		Remedy:  "Check the cloud's quotas, and the image, role and network of the NodeClass. The next rotation that succeeds ends the risk.",
	})
	ZoneNotRequired = define(Row{
		Code: "ZoneNotRequired", Scope: Warning,
		Meaning: "The replacement can be in another zone than the volumes of the pods.",
		Remedy:  "Add `topology.kubernetes.io/zone` to `required`.",
	})
	ThroughputBelowArrival = define(Row{
		Code: "ThroughputBelowArrival", Scope: Warning,
		Meaning: "More nodes become due than a window can hold. They expire, or get much older than `ageThreshold`.",
		Remedy:  "[Replace several nodes at a time](guide.md#replace-several-nodes-at-a-time), make the windows longer, add windows, or lower `cooldownAfter`.",
	})
	ThroughputBurstShortfall = define(Row{
		Code: "ThroughputBurstShortfall", Scope: Warning,
		Meaning: "Too many nodes have nearly the same age.",
		Remedy:  "As for [ThroughputBelowArrival](#throughputbelowarrival), or raise `minRotationChances`. You can also replace some nodes by hand earlier.",
	})
	RotationSpansNextWindow = define(Row{
		Code: "RotationSpansNextWindow", Scope: Warning,
		Meaning: "A late rotation can last into the next window.",
		Remedy:  "Move the windows apart, or lower `cooldownAfter`.",
	})
	ShortLead = define(Row{
		Code: "ShortLead", Scope: Warning,
		Meaning: "The `expireAfter` of this node is too short for the policy. tasuki replaces it as early as possible, but maybe not in time.",
		Remedy:  "Raise `expireAfter` in the template of the NodePool. It applies to new nodes, and the old ones then [drift](images.md#what-karpenter-does-by-itself). If it is long enough already, use `tasuki rotate NODE --now` for a node that `tasuki plan` shows as lost.",
	})
	PodStaysHandedOver = define(Row{
		Code: "PodStaysHandedOver", Scope: Warning, NeedsPerson: true,
		Meaning: "Only in `tasuki status` and `tasuki plan`: a release has ended the ReplicaSet of a pod that was [handed over](gentle-drains.md#single-replicas), and has no ready pod itself. The old pod still serves, but nothing would replace it.",
		Remedy:  "Repair the release, or go back with `kubectl rollout undo --to-revision`.",
	})
	WebhookNotReached = define(Row{
		Code: "WebhookNotReached", Scope: Warning, NeedsPerson: true,
		Meaning: "With `controller.gentleDrains`: evictions do not reach the webhook, so single replicas have gaps when other programs drain their nodes. Rotations go on.",
		Remedy:  "Check that the controller has a Ready pod, and [open port 9443 for the API server](gentle-drains.md#open-the-port).",
	})
	WaitsTooLong = define(Row{
		Code: "WaitsTooLong", Scope: Warning, NeedsPerson: true,
		Meaning: "Only in the commands: the rotation of a node could have begun for 30 minutes, and has not. Each cause passes by itself, but they take turns. The node is at risk.",
		Remedy:  "Run `tasuki explain node NODE` in the window. If busy PodDisruptionBudgets are the cause, turn on the [paced drain](workloads.md#paced-drain), which needs only one open budget at a time.",
	})
	GapInEveryRelease = define(Row{
		Code: "GapInEveryRelease", Scope: Warning,
		Meaning: "Only in `tasuki plan` and `tasuki init`: a Deployment has one replica, and its rolling update has `maxUnavailable: 1`. Kubernetes stops the old pod before the new one is ready.",
		Remedy:  "Set `maxUnavailable` of its strategy to 0, or remove it.",
	})
	BudgetStopsConsolidation = define(Row{
		Code: "BudgetStopsConsolidation", Scope: Warning,
		Meaning: "Only in `tasuki plan` and `tasuki init`: a single replica has a PodDisruptionBudget with `minAvailable: 1`. tasuki can move it, but Karpenter never consolidates its node.",
		Remedy:  "Add a replica. Or remove the budget, and use [gentle drains](gentle-drains.md) or [the label](applications.md#keep-the-gap-in-the-window).",
	})
	LabelHasNoEffect = define(Row{
		Code: "LabelHasNoEffect", Scope: Warning,
		Meaning: "Only in `tasuki plan` and `tasuki init`: the label `noderotation.io/move-in-window` is misspelt, is an annotation, or is on a workload instead of its pod template. For the last mistake, the plan checks at least the first 100 workloads of a NodePool.",
		Remedy:  "Put [the label](applications.md#keep-the-gap-in-the-window) into the pod template.",
	})
	NeverConsolidated = define(Row{
		Code: "NeverConsolidated", Scope: Warning,
		Meaning: "Only in `tasuki plan` and `tasuki init`: `moveInWindow` or the label `noderotation.io/move-in-window` allows the consolidation of a node only in the window, and the NodePool's disruption budgets allow it only at other hours.",
		Remedy:  "Change the schedule of the budget, or move the window.",
	})
	ReplicasWithoutBudget = define(Row{
		Code: "ReplicasWithoutBudget", Scope: Warning,
		Meaning: "In JSON, where a screen shows [its verdict about workloads](gaps.md): a workload has several replicas and no PodDisruptionBudget, and they do not [leave in turns](reference/proofs.md#turns-turns). Whenever they share a node, consolidation can evict all at once.",
		Remedy:  "Add a PodDisruptionBudget with `maxUnavailable: 1`.",
	})
	RightWithoutPolicy = define(Row{
		Code: "RightWithoutPolicy", Scope: Warning, NeedsPerson: true,
		Meaning: "In the commands and as an alert: the controller has a right that is safe only with an admission policy of the chart, and that policy is not in force. A failed installation can leave that.",
		Remedy:  "Run `helm upgrade` again until it succeeds, or uninstall tasuki.",
	})
	SuccessorIsLarger = define(Row{
		Code: "SuccessorIsLarger", Scope: Warning,
		Meaning: "Only in `tasuki plan` and `tasuki init`: admission gives the next pod of a workload more than any node of the pool has now. A vertical autoscaler or a LimitRange can do that.",
		Remedy:  "Check that the NodePool can launch such a node. If it cannot, each attempt fails, and the old pod stays.",
	})
	SuccessorNotTried = define(Row{
		Code: "SuccessorNotTried", Scope: Warning,
		Meaning: "A dry run of a new pod was not possible. So a pod can leave although admission would refuse its successor.",
		Remedy:  "See [successors](admission.md#successors).",
	})
	NoHeadroom = define(Row{
		Code: "InsufficientHeadroom", Scope: Warning, NeedsPerson: true, Explains: InsufficientHeadroom,
		Meaning: "`spec.limits` of the NodePool leaves no room for a replacement.",
		Remedy:  "See [insufficientHeadroom](#insufficientheadroom).",
	})
)
