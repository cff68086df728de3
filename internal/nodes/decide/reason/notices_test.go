package reason

// Notice explains a word by which no code decides: the reason of an Event, of a condition or of a container.
// TestReferenceExplainsEveryWord fails if the controller uses a word that is missing here, or never uses one of these.
type Notice struct {
	Code Code
	On   string // the kinds of objects that get the Event, or the condition that has the reason

	Meaning, Remedy string // as in a Row
}

// WarningEvents returns the reasons of Events of type Warning, except for the findings in Table.
func WarningEvents() []Notice {
	return []Notice{
		{
			Code: "RotationFailed", On: "NodePool, NodeClaim",
			Meaning: "There was no ready replacement within `readyTimeout`, a pod had [no place](#noplace), a [DaemonSet](#awaitingdaemonsets) did not start, new nodes were too small, the drain had to wait for too long, a [hook](hooks.md) was not removed, or Karpenter launched no node and other pods needed the old one. tasuki has rolled back, and the old node keeps its pods. The message says why, also in the words of Karpenter, and when the next attempt can start.",
			Remedy:  "`tasuki history NODEPOOL` shows the cause. If no node came, read Karpenter's log. Typical causes are no capacity, no matching instance type, or a quota. After 3 failures, repair the cause before the next window. If the pool can get no spare machine, set [`surge.mode: Never`](workloads.md#pools-without-a-spare-node).",
		},
		{
			Code: "NodeExpired", On: "NodePool",
			Meaning: "Karpenter has expired a node before tasuki replaced it. Its pods moved without reserved room, and maybe outside your windows.",
			Remedy:  "The message and `tasuki history` have the last [reason](#why-no-rotation-starts). `tasuki plan` shows whether more nodes will follow.",
		},
		{
			Code: "DrainBlocked", On: "NodeClaim",
			Meaning: "The node is due, but a pod on it may not be evicted or can run nowhere else, or a workload has too few ready pods elsewhere. A budget that waits for a pod counts after 30 minutes.",
			Remedy:  "See [drainBlocked](#drainblocked).",
		},
		{
			Code: "DeletionStuck", On: "NodeClaim",
			Meaning: "The deletion of a node takes [too long](design.md#nodes-that-are-stuck). The message names the pod or the PodDisruptionBudget that holds it.",
			Remedy:  "Ask the owner of the pod or the budget. See [the steps](runbook.md#deletionstuck).",
		},
		{
			Code: "ConstraintNotReserved", On: "NodePool",
			Meaning: "No new node of the pool suits a pod, so the placeholder cannot ask for one.",
			Remedy:  "Nothing, if an existing node takes the pod. Otherwise change the pod or the NodePool.",
		},
		{
			Code: "PlaceholderRefused", On: "NodePool",
			Meaning: "A quota or an admission policy would refuse the placeholder, so no rotation starts. No node is cordoned.",
			Remedy:  "[Allow the pod](admission.md) before nodes expire.",
		},
		{
			Code: "SinglePlaceholder", On: "NodePool",
			Meaning: "A quota or an admission policy refuses one placeholder for each pod. The rotation goes on with a single one, and may need a larger node.",
			Remedy:  "[Allow the pods](admission.md).",
		},
		{
			Code: "ImageNotPulled", On: "NodeClaim",
			Meaning: "The new node did not get an image before the drain. Its pods start later.",
			Remedy:  "See [the causes](reference/pre-pull.md#when-an-image-does-not-arrive).",
		},
		{
			Code: "ChecksIncomplete", On: "NodePool",
			Meaning: "A right to read is missing. tasuki replaces nodes without the check that needs it.",
			Remedy:  "Upgrade the chart. For commands, apply `examples/roles.yaml`.",
		},
		{
			Code: "WorkloadsNotRecovered", On: "NodePool",
			Meaning: "A node was replaced, and after `surge.verify.timeout` some of its workloads have fewer ready replicas than before, or the successor of a single replica did not come up. tasuki has frozen the pool.",
			Remedy:  "Look now: see [the steps](runbook.md#workloadsnotrecovered).",
		},
		{
			Code: "JobIsInTheWay", On: "Pod",
			Meaning: "A drain [does not wait for this pod](workloads.md#let-jobs-finish), because another pod needs its volume or its node. The message names that pod.",
			Remedy:  "Start the Job again if its owner does not. If it must never end early, give its pods `karpenter.sh/do-not-disrupt`.",
		},
		{
			Code: "SuccessorIsLate", On: "Pod",
			Meaning: "Another program drains the node, and its eviction [could not wait any longer](gentle-drains.md#what-happens). The Deployment has a gap, unless a PodDisruptionBudget keeps the pod.",
			Remedy:  "Repair what keeps the successor from starting. The message names it.",
		},
		{
			Code: "SingleReplicaEvicted", On: "NodeClaim",
			Meaning: "A Deployment with one replica is interrupted for a short time: its pod is evicted now, and starts on another node afterwards.",
			Remedy:  "Check that it is running again. The message says why tasuki could not [hand it over](gentle-drains.md#single-replicas) instead.",
		},
		{
			Code: "DrainedDespiteHooks", On: "NodePool",
			Meaning: "A node is drained although a program has not removed its [hook](hooks.md) within `preDrainTimeout`. The policy allows this.",
			Remedy:  "Ask the owner that the message names whether the program works.",
		},
		{
			Code: "BudgetOverridden", On: "the owner of a pod",
			Meaning: "A rotation has deleted the only pod of a [database whose budget allows no eviction](workloads.md#databases), because its RotationPolicy says so.",
			Remedy:  "None. To refuse that, give the PodDisruptionBudget `maxUnavailable: 0`.",
		},
		{
			Code: "EvictionForbidden", On: "NodeClaim",
			Meaning: "The cluster does not let tasuki evict a pod in a [paced drain](workloads.md#paced-drain). Karpenter evicts it after the other pods have moved.",
			Remedy:  "None, if your platform manages the pod. Otherwise, allow the account of the controller to evict it.",
		},
		{
			Code: "PaceTimedOut", On: "NodePool",
			Meaning: "The time for a [paced drain](workloads.md#paced-drain) is over, and Karpenter evicts the other pods at once.",
			Remedy:  "Raise `surge.pacedDrain.timeout`. With `finishInWindow`, raise `drainEstimate`.",
		},
		{
			Code: "SurgeUnschedulable", On: "NodeClaim",
			Meaning: "The placeholder fits on no node, and no new node has come up in the usual time.",
			Remedy:  "Read Karpenter's log, as for [RotationFailed](#rotationfailed). The attempt has not failed yet.",
		},
		{
			Code: "SurgeClampBandExceeded", On: "NodeClaim",
			Meaning: "The pods request more than Karpenter expects a node to hold. tasuki reserves less than they need.",
			Remedy:  "Some pods may have to wait for another node. Lower their requests, or allow larger instance types.",
		},
		{
			Code: "SurgeClampRefused", On: "NodeClaim",
			Meaning: "By Karpenter's estimate, the DaemonSets leave nothing of a resource. tasuki reserves what the pods request, which may fit nowhere.",
			Remedy:  "Lower the requests of the DaemonSets, or allow larger instance types.",
		},
		{
			Code: "WindowMissed", On: "NodePool",
			Meaning: "A window closed without a rotation, although a node was due.",
			Remedy:  "Run `tasuki explain nodepool NODEPOOL` and `tasuki history NODEPOOL`. For a cause that has passed, search the [log](runbook.md#first-steps) for `no rotation candidate`. The next window is the next chance.",
		},
		{
			Code: "ForcefulFallback", On: "NodePool",
			Meaning: "A node was drained without a replacement, because its deadline was near. The policy allows this.",
			Remedy:  "Find out why the node was late: `WindowMissed`, `RotationFailed`, a freeze, or a controller that did not run.",
		},
		{
			Code: "GovernanceLost", On: "NodePool",
			Meaning: "The pool lost its policy during a rotation. tasuki has removed what it had set. A drain that has begun continues.",
			Remedy:  "Nothing, if you want this.",
		},
		{
			Code: "FreezeInvalid", On: "NodePool",
			Meaning: "The value of the freeze is not a time in RFC 3339, so the freeze has no end.",
			Remedy:  "[Freeze the pool again, or unfreeze it](guide.md#freeze-a-nodepool).",
		},
		{
			Code: "AnnotationInvalid", On: "NodePool",
			Meaning: "An annotation of tasuki has a value that cannot be right, for example a past event with a time in the future.",
			Remedy:  "Correct it or remove it: `kubectl annotate nodepool api noderotation.io/last-rotation-at-`",
		},
		{
			Code: "PolicyConflict", On: "NodePool",
			Meaning: "Two policies tie for the NodePool.",
			Remedy:  "See [policyConflict](#policyconflict).",
		},
		{
			Code: "PolicyInvalid", On: "NodePool",
			Meaning: "The controller cannot use the policy.",
			Remedy:  "See [policyInvalid](#policyinvalid).",
		},
	}
}

// NormalEvents returns the reasons of Events of type Normal.
func NormalEvents() []Notice {
	return []Notice{
		{
			Code:    "RotationStarted",
			Meaning: "An attempt to replace a node has begun.",
		},
		{
			Code:    "RotationCompleted",
			Meaning: "A node was replaced.",
		},
		{
			Code:    "WorkloadsRecovered",
			Meaning: "A freeze by tasuki has ended by itself, because it was a day old and its workloads are back.",
		},
		{
			Code:    "RotationTakenBack",
			Meaning: "The pool was frozen before the drain, or the drain had to wait until the window closed.",
		},
		{
			Code:    "WaitingForPods",
			Meaning: "tasuki keeps new pods away from a node until its [jobs have ended](workloads.md#long-jobs) or its [primary has moved](workloads.md#databases).",
		},
		{
			Code:    "SurgeNeedsEmptyNode",
			Meaning: "The pods have [no place](workloads.md#a-place-for-every-pod) on the first surge node.",
		},
		{
			Code:    "PlaceholdersRelaxed",
			Meaning: "Karpenter can launch no node, so pods may move beside their replicas or to a node that is due.",
		},
		{
			Code:    "EvictionDelayed",
			Meaning: "On a pod: another program drains its node, and its [successor starts first](gentle-drains.md).",
		},
		{
			Code:    "EvictedOutsideWindow",
			Meaning: "On a pod: it waits for a window, and somebody other than Karpenter evicts it. The label keeps only Karpenter away.",
		},
		{
			Code:    "WaitingForHooks",
			Meaning: "Programs have to [move something](hooks.md) before the drain.",
		},
		{
			Code:    "SurgeClamped",
			Meaning: "The placeholder is limited to the size that Karpenter expects of such a node.",
		},
	}
}

// Conditions returns the reasons of the conditions of a policy, except for the findings in Table.
func Conditions() []Notice {
	return []Notice{
		{
			Code: "DefinitionTooOld", On: "`Sound` is False",
			Meaning: "The CRD is older than the controller, and drops the fields that the message names. [Upgrade it](install.md#upgrade), and apply your policies again.",
		},
		{
			Code: "Accepted", On: "`Ready` is True",
			Meaning: "The policy works on every NodePool that it governs.",
		},
		{
			Code: "Invalid", On: "`Ready` is False",
			Meaning: "The policy does not work, at all or on one NodePool. The message says what to change.",
		},
		{
			Code: "Conflict", On: "`Ready` is False",
			Meaning: "Another policy selects a NodePool with the same number of constraints. See [policyConflict](#policyconflict).",
		},
		{
			Code: "WriteFailed", On: "`Ready` is False",
			Meaning: "The controller cannot read or write for a NodePool of this policy. See [writeFailed](#writefailed).",
		},
		{
			Code: "WebhookReached", On: "`GentleDrains` is True",
			Meaning: "A dry run of an eviction has reached the [webhook](gentle-drains.md). Otherwise the reason is [WebhookNotReached](#webhooknotreached).",
		},
		{
			Code: "SeatRefused", On: "`SeatsAccepted` is False",
			Meaning: "Admission has refused a seat or a bar, so restarted pods can keep more nodes until the window. [Allow them](reference/seats.md#refused-seats).",
		},
		{
			Code: "NoFindings", On: "any other is True",
			Meaning: "All is well.",
		},
	}
}

// ImageStates returns the reasons that the kubelet gives for a container, and that tasuki quotes.
func ImageStates() []Notice {
	const (
		notPulled  = "The pull has failed. Check the tag, the [credentials](reference/pre-pull.md#private-registries) and the route to the registry."
		unreadable = "The node cannot read the name or the image."
		notStarted = "The image is there, and the container does not start. For a pod of prePull, this is a success."
	)
	return []Notice{
		{Code: "ErrImagePull", Meaning: notPulled},
		{Code: "ImagePullBackOff", Meaning: notPulled},
		{Code: "RegistryUnavailable", Meaning: notPulled},
		{Code: "InvalidImageName", Meaning: unreadable},
		{Code: "ImageInspectError", Meaning: unreadable},
		{Code: "SignatureValidationFailed", Meaning: "The node does not trust the signature of the image."},
		{Code: "CreateContainerConfigError", Meaning: notStarted},
		{Code: "CreateContainerError", Meaning: notStarted},
		{Code: "RunContainerError", Meaning: notStarted},
	}
}
