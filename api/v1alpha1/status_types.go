package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ConditionReady is True if a policy rules every NodePool for which it is the most specific.
const ConditionReady = "Ready"

// The other conditions show the findings on the governed NodePools. True means that there are none. False has the
// code of the first finding as its reason, and the findings in its message. Unknown means that the policy cannot be used.
const (
	// ConditionFeasible: no finding keeps a NodePool from rotating at all.
	ConditionFeasible = "Feasible"
	// ConditionSound: nothing works less well than it seems to.
	ConditionSound = "Sound"
	// ConditionThroughputSufficient: the windows hold what becomes due.
	ConditionThroughputSufficient = "ThroughputSufficient"
	// ConditionLeadSufficient: every NodeClaim lives long enough for its chances.
	ConditionLeadSufficient = "LeadSufficient"
)

// ConditionGentleDrains is True if evictions reach the webhook of controller.gentleDrains. Without that value of the chart, it is missing.
const ConditionGentleDrains = "GentleDrains"

// ConditionSeatsAccepted is False if the cluster has refused the last seat or the last bar. Otherwise, it is missing.
const ConditionSeatsAccepted = "SeatsAccepted"

// ReasonSeatRefused is the reason of that condition.
const ReasonSeatRefused = "SeatRefused"

// Reasons of the GentleDrains condition.
const (
	// ReasonWebhookReached: a dry run of an eviction has reached the webhook.
	ReasonWebhookReached = "WebhookReached"
	// ReasonWebhookNotReached: it has not, or the cluster has refused the dry run.
	ReasonWebhookNotReached = "WebhookNotReached"
)

// ReasonNoFindings is the reason of a condition with nothing to say.
const ReasonNoFindings = "NoFindings"

// ReasonDefinitionTooOld is the reason of the condition Sound if the CustomResourceDefinition lacks fields that the controller knows.
const ReasonDefinitionTooOld = "DefinitionTooOld"

// Reasons of the Ready condition. Invalid outranks Conflict, and Conflict outranks WriteFailed.
const (
	// ReasonAccepted: the policy is valid and nothing ties with it.
	ReasonAccepted = "Accepted"
	// ReasonInvalid: the controller cannot use the policy although the API server has accepted it.
	ReasonInvalid = "Invalid"
	// ReasonConflict: another policy with as many constraints selects the same NodePool.
	ReasonConflict = "Conflict"
	// ReasonWriteFailed: the controller cannot read or write what a rotation needs, for example because of a missing right.
	ReasonWriteFailed = "WriteFailed"
)

// RotationPolicyStatus is what the controller last saw. Nothing is decided by it.
type RotationPolicyStatus struct {
	// observedGeneration is the generation of the spec that the rest of the status is about.
	//
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// matchedNodePools is how many NodePools this policy governs.
	//
	// +optional
	MatchedNodePools int32 `json:"matchedNodePools"`

	// rotatingNodePools is how many of those have a rotation under way.
	//
	// +optional
	RotatingNodePools int32 `json:"rotatingNodePools"`

	// maxRotations is how many NodePools the controller lets rotate at the same time in the whole
	// cluster. 0 means no limit.
	//
	// +optional
	MaxRotations int32 `json:"maxRotations"`

	// controller has the other settings of the controller that the commands of tasuki need to give its answers.
	//
	// +optional
	Controller *ControllerSettings `json:"controller,omitempty"`

	// writeFailedNodePools are the NodePools for which the last write has failed, or reads keep failing. The condition Ready says why.
	//
	// +optional
	WriteFailedNodePools []string `json:"writeFailedNodePools,omitempty"`

	// placeholderDryRuns say for each NodePool whether the cluster would accept the placeholder of its next rotation. The controller
	// tries that about once a minute.
	//
	// +optional
	// +listType=map
	// +listMapKey=nodePool
	PlaceholderDryRuns []PlaceholderDryRun `json:"placeholderDryRuns,omitempty"`

	// conditions are Ready, which says whether the policy governs, and one for each class of
	// findings: Feasible, Sound, ThroughputSufficient, LeadSufficient. With controller.gentleDrains
	// of the chart, GentleDrains says whether evictions reach the webhook.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// PlaceholderDryRun is the answer of the API server to a placeholder that was not really created.
type PlaceholderDryRun struct {
	// nodePool is the name of the NodePool.
	NodePool string `json:"nodePool"`

	// nodeClaim is the node whose placeholder is refused.
	NodeClaim string `json:"nodeClaim,omitempty"`

	// refusal quotes the API server. It is omitted if the placeholder is accepted.
	Refusal string `json:"refusal,omitempty"`
}

// ControllerSettings say how the controller runs.
type ControllerSettings struct {
	// namespace is that of its placeholders and its lease.
	Namespace string `json:"namespace"`

	// restartNamespaces are those in which it may hand over single replicas. * means all.
	RestartNamespaces []string `json:"restartNamespaces,omitempty"`

	// mayEvict is true if it has the right that a paced drain needs.
	MayEvict bool `json:"mayEvict,omitempty"`

	// mayDelete is true if it has the right that moveInWindow.overrideBudgets needs.
	MayDelete bool `json:"mayDelete,omitempty"`

	// leaderElect is true if it renews its lease while it runs.
	LeaderElect bool `json:"leaderElect,omitempty"`

	// fromChart is true if it runs in a pod with the labels of the chart.
	FromChart bool `json:"fromChart,omitempty"`
}
