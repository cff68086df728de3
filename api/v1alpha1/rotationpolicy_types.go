package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RotationPolicy says how the nodes of the Karpenter NodePools that it selects are
// replaced before they expire: when a rotation may start, how early, and how it takes
// place.
//
// Of the policies that select a NodePool one that names it governs it, or else the one with the most
// label constraints. Two that tie govern nothing: the pool is not rotated until the tie is resolved. A
// NodePool that no policy selects is never touched.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,path=rotationpolicies,singular=rotationpolicy,shortName=rotpol
// +kubebuilder:subresource:status
// +kubebuilder:metadata:annotations="argocd.argoproj.io/sync-options=Delete=false"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Matched",type=integer,JSONPath=`.status.matchedNodePools`,description="NodePools that this policy governs"
// +kubebuilder:printcolumn:name="Rotating",type=integer,JSONPath=`.status.rotatingNodePools`,description="governed NodePools with a rotation under way"
// +kubebuilder:printcolumn:name="Age-Threshold",type=string,JSONPath=`.spec.ageThreshold`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Feasible",type=string,JSONPath=`.status.conditions[?(@.type=="Feasible")].reason`,priority=1,description="NoFindings, or what keeps a governed NodePool from rotating"
// +kubebuilder:printcolumn:name="Sound",type=string,JSONPath=`.status.conditions[?(@.type=="Sound")].reason`,priority=1,description="NoFindings, or what works less well than it seems to"
// +kubebuilder:printcolumn:name="Throughput",type=string,JSONPath=`.status.conditions[?(@.type=="ThroughputSufficient")].reason`,priority=1,description="NoFindings, or why the windows do not hold what becomes due"
// +kubebuilder:printcolumn:name="Lead",type=string,JSONPath=`.status.conditions[?(@.type=="LeadSufficient")].reason`,priority=1,description="NoFindings, or ShortLead if a NodeClaim lives too short"
// +kubebuilder:printcolumn:name="Chances",type=integer,JSONPath=`.spec.minRotationChances`,priority=1
// +kubebuilder:printcolumn:name="Windows",type=string,JSONPath=`.spec.maintenanceWindows`,priority=1
type RotationPolicy struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +required
	Spec RotationPolicySpec `json:"spec"`

	// +optional
	Status RotationPolicyStatus `json:"status,omitzero"`
}

// RotationPolicyList is a list of RotationPolicies.
//
// +kubebuilder:object:root=true
type RotationPolicyList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []RotationPolicy `json:"items"`
}

// AgeThresholdAuto is the ageThreshold that is derived for each NodeClaim (N-20).
const AgeThresholdAuto = "auto"

// RotationPolicySpec is what the operator wants.
type RotationPolicySpec struct {
	// nodePoolSelector selects NodePools by their names or labels. Empty selects all of them, and
	// yields to every policy whose selector has a constraint.
	//
	// +required
	NodePoolSelector NodePoolSelector `json:"nodePoolSelector"`

	// ageThreshold is the age from which a node is a candidate. "auto" derives it for each
	// NodeClaim as expireAfter - (minRotationChances x longest window period + the bound of
	// one rotation), so that the promised number of windows lies before the deadline. A
	// duration replaces that.
	//
	// +optional
	// +kubebuilder:default=auto
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self == 'auto' || (self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$') && duration(self) > duration('0s') && duration(self) <= duration('8760h'))",message="write auto, or a duration longer than 0 and at most 8760h, such as 120h (there is no unit for days: 5 days are 120h)"
	AgeThreshold string `json:"ageThreshold,omitempty"`

	// minRotationChances is K: how many maintenance windows every node has between becoming
	// a candidate and its deadline. At least 1; with 1 a missed window leaves no second try.
	//
	// +optional
	// +kubebuilder:default=2
	// +kubebuilder:validation:XValidation:rule="self >= 1 && self <= 1000",message="write at least 1 (2 leaves a second window if the first is missed) and at most 1000"
	MinRotationChances int32 `json:"minRotationChances,omitempty"`

	// reasons are why a node is replaced. Age: it is older than ageThreshold. Drift: Karpenter has marked
	// it as Drifted, because its machine image or its NodePool has changed. Age cannot be left out.
	//
	// +optional
	// +listType=set
	// +kubebuilder:default={"Age"}
	// +kubebuilder:validation:MaxItems=2
	// +kubebuilder:validation:XValidation:rule="'Age' in self",message="write Age, too: a node that expires is always replaced before that"
	Reasons []RotationReason `json:"reasons,omitempty"`

	// maintenanceWindows say when a rotation may start; one under way may finish outside.
	// The policy is open whenever one of them is. 1 to 64 entries.
	//
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:XValidation:rule="self.size() > 0",message="write at least one window: without one, no rotation can ever start"
	MaintenanceWindows []MaintenanceWindow `json:"maintenanceWindows"`

	// exclude are dates without rotations, such as holidays. Nodes whose deadline lies in them, or shortly
	// after, become due earlier.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Exclude []Exclusion `json:"exclude,omitempty"`

	// maxRotations is how many of the NodePools that this policy governs may rotate at the same time.
	// Unset, only the limit of the controller applies.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule="self >= 1 && self <= 1000",message="write at least 1 and at most 1000, or leave maxRotations out"
	MaxRotations int32 `json:"maxRotations,omitempty"`

	// moveInWindow keeps consolidation and drift from single replicas that cannot run twice while the window is closed, as if they had the
	// label noderotation.io/move-in-window. It includes finishJobs. tasuki init switches it on.
	//
	// +optional
	MoveInWindow MoveInWindow `json:"moveInWindow,omitzero"`

	// finishJobs lets running Jobs finish before consolidation, drift or a rotation takes their node. It needs controller.gentleDrains of the chart.
	// moveInWindow includes it, and tasuki init switches it on.
	//
	// +optional
	FinishJobs FinishJobs `json:"finishJobs,omitzero"`

	// surge says how a node is replaced.
	//
	// +optional
	// +kubebuilder:default={}
	Surge Surge `json:"surge,omitzero"`

	// prePull lets the new node pull the images of the pods before the old node is drained.
	//
	// +optional
	// +kubebuilder:default={}
	PrePull PrePull `json:"prePull,omitzero"`
}

// FinishJobs says for how long tasuki waits for a pod whose restartPolicy is Never or OnFailure.
type FinishJobs struct {
	// enabled turns it on or off. Unset, it is on if the policy has moveInWindow and the chart has controller.gentleDrains.
	// A spot notice, an expiry, a repair and kubectl drain wait for no Job.
	//
	// +optional
	Enabled *bool `json:"enabled,omitempty"`

	// limit counts from the start of each pod. Unset, it is 1h. Each drifted node can wait this long, so a new image can come about ten limits late.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms])+$') && duration(self) >= duration('1m') && duration(self) <= duration('168h')",message="write a duration from 1m to 168h, such as 30m or 6h (there is no unit for days: 2 days are 48h)"
	Limit metav1.Duration `json:"limit,omitzero"`
}

// MoveInWindow says where single replicas that cannot run twice keep their nodes until the window.
type MoveInWindow struct {
	// enabled turns it on. Jobs, pods without an owner, failing pods, accepted gaps and pods whose label is "false" keep no node.
	//
	// +optional
	Enabled bool `json:"enabled,omitempty"`

	// exceptNamespaces are names, or patterns such as preview-*. There, only the label counts.
	//
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:XValidation:rule="self.matches('^[a-z0-9*-]+$')",message="write the name of a namespace, or a pattern such as preview-*"
	ExceptNamespaces []string `json:"exceptNamespaces,omitempty"`

	// overrideBudgets lets a rotation delete a held pod whose PodDisruptionBudget can never allow an eviction, such as a database with one
	// replica and minAvailable: 1. The pod restarts in the window, with its whole grace period. Its owner refuses that with maxUnavailable: 0.
	//
	// Never is the default. LikeKarpenter does it only on nodes with a terminationGracePeriod, where Karpenter would override the budget at any
	// hour. Always does it on all nodes.
	//
	// +optional
	OverrideBudgets BudgetOverride `json:"overrideBudgets,omitempty"`
}

// BudgetOverride is Never, LikeKarpenter or Always.
//
// +kubebuilder:validation:MaxLength=32
// +kubebuilder:validation:XValidation:rule="self in ['Never', 'LikeKarpenter', 'Always']",message="write Never, LikeKarpenter or Always"
type BudgetOverride string

// OverrideNever is the same as no value.
const OverrideNever BudgetOverride = "Never"

// RotationReason is Age or Drift.
//
// +kubebuilder:validation:MaxLength=32
// +kubebuilder:validation:XValidation:rule="self in ['Age', 'Drift']",message="write Age or Drift"
type RotationReason string

// The reasons to replace a node.
const (
	ReasonAge   RotationReason = "Age"
	ReasonDrift RotationReason = "Drift"
)

// PrePull pulls the images of the moving pods onto the new node before the drain. No program of these images runs.
type PrePull struct {
	// enabled turns it on. It has no effect on a rotation without a surge.
	//
	// +optional
	// +kubebuilder:default=false
	Enabled bool `json:"enabled"`

	// timeout is how long the drain waits for the images, within surge.readyTimeout. Then a Warning names the
	// missing ones, and the rotation goes on. Unset, it is 5m.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$') && duration(self) > duration('0s') && duration(self) <= duration('8760h')",message="write a duration longer than 0 and at most 8760h, such as 15m, 1h30m or 1.5h"
	Timeout metav1.Duration `json:"timeout,omitzero"`
}
