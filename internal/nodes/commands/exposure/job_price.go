package exposure

import (
	"cmp"
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
)

// JobTerms is the price of finishJobs in the NodePools that have Jobs. It is zero if none has.
type JobTerms struct {
	IsEnabled bool `json:"enabled"` // in all of these NodePools
	// The longest limit, or the one that tasuki init would write.
	LimitSeconds int `json:"limitSeconds"`
	// How much later the last node can get a new image, if a Job has just begun on each node.
	ImageDelaySeconds int `json:"imageDelaySeconds"`
	// The first step that one of these NodePools needs before all its drains wait. It is omitted if none is known.
	Lacks Action `json:"lacks,omitempty"`
	// One of these NodePools has surge.mode: Never, so its rotations wait for no Job.
	HasNoSurge bool `json:"noSurge,omitempty"`
	// Karpenter has the feature gate InPlaceDrift, and the drain before a reboot waits for no Job.
	MayReboot bool `json:"mayReboot,omitempty"`
	// What a wait leaves unused. It is omitted while no drain waits for Jobs.
	Idle *IdleCapacity `json:"idle,omitempty"`
}

// IdleCapacity is paid for while a drain waits. Karpenter expects the Job to move, so it always launches room for it.
type IdleCapacity struct {
	// The extended resources that the Jobs request, such as GPUs. The room for a Job includes them.
	Devices []string `json:"devices,omitempty"`
	// The NodePools in which a node that waits uses up the disruption budget for empty nodes.
	EmptyNodesIn []string `json:"emptyNodesIn,omitempty"`
}

// Plus returns the terms for two NodePools.
func (t JobTerms) Plus(other JobTerms) JobTerms {
	switch (JobTerms{}) {
	case t:
		return other
	case other:
		return t
	}
	return JobTerms{
		IsEnabled:         t.IsEnabled && other.IsEnabled,
		Lacks:             cmp.Or(t.Lacks, other.Lacks),
		LimitSeconds:      max(t.LimitSeconds, other.LimitSeconds),
		ImageDelaySeconds: max(t.ImageDelaySeconds, other.ImageDelaySeconds),
		HasNoSurge:        t.HasNoSurge || other.HasNoSurge,
		MayReboot:         t.MayReboot || other.MayReboot,
		Idle:              t.Idle.plus(other.Idle),
	}
}

// plus accepts nil on both sides.
func (c *IdleCapacity) plus(other *IdleCapacity) *IdleCapacity {
	if c == nil || other == nil {
		return cmp.Or(c, other)
	}
	return &IdleCapacity{Devices: union(c.Devices, other.Devices), EmptyNodesIn: union(c.EmptyNodesIn, other.EmptyNodesIn)}
}

// AboutJobs returns a paragraph about the price of finishJobs, and one that names the Jobs which need longer. It can return fewer.
func (v Verdict) AboutJobs() (paragraphs []string) {
	if v.Jobs == (JobTerms{}) {
		return nil
	}
	paragraphs = append(paragraphs, v.Jobs.describe())
	var long []string
	for _, w := range v.NotCounted {
		if w.OutlastsLimit != "" {
			long = append(long, w.Name+" ("+w.OutlastsLimit+")")
		}
	}
	if len(long) > 0 {
		paragraphs = append(paragraphs, "A drain can still end what needs longer: "+human.Some(long, mostLongJobs)+".")
	}
	return paragraphs
}

const mostLongJobs = 3

func (t JobTerms) describe() string {
	text := t.describeWait()
	if t.Idle != nil {
		text += " " + t.Idle.describe()
	}
	if t.HasNoSurge {
		text += " A rotation with surge.mode: Never waits for no Job."
	}
	if t.MayReboot {
		text += " A reboot by Karpenter's InPlaceDrift waits for no Job."
	}
	return text
}

// conditionsOfWait say when drains would wait, by the step that is missing.
var conditionsOfWait = map[Action]string{
	Unfreeze:        "Without the freeze",
	StartController: "With the controller and its gentle drains",
	SetGentleDrains: "With controller.gentleDrains in the chart",
	RepairWebhook:   "With a working webhook",
}

// describeWait says "Drains wait" only if they do.
func (t JobTerms) describeWait() string {
	limit := human.Duration(time.Duration(t.LimitSeconds) * time.Second)
	delay := human.Duration(time.Duration(t.ImageDelaySeconds) * time.Second)
	switch {
	case t.IsEnabled && t.Lacks == noRemedy:
		return fmt.Sprintf("Drains wait up to %s for a running Job, so a new image can come %s later.", limit, delay)
	case t.IsEnabled && t.Lacks == UpgradeKarpenter:
		return fmt.Sprintf("Only rotations wait up to %s for a running Job. Consolidation and drift end it, because Karpenter is older than 1.2.", limit)
	}
	condition := cmp.Or(conditionsOfWait[t.Lacks], "With finishJobs")
	return fmt.Sprintf("%s, drains would wait up to %s for a running Job, and a new image could come %s later.", condition, limit, delay)
}

func (c *IdleCapacity) describe() string {
	text := "During a wait, you also pay for the room that Karpenter launches for the Job"
	if len(c.Devices) > 0 {
		text += ", with its " + human.Some(c.Devices, 2)
	}
	if len(c.EmptyNodesIn) > 0 {
		text += ", and for empty nodes that it may not remove"
	}
	return text + "."
}

// The budgets of the advice. Neither binds tasuki's rotations, because both name reasons (N-38).
const (
	// BudgetForEmptyNodes always has room, however many nodes wait.
	BudgetForEmptyNodes = `{nodes: "100%", reasons: [Empty]}`
	// ReasonsOfOtherBudgets keep the present limits for nodes with pods.
	ReasonsOfOtherBudgets = "[Drifted, Underutilized]"
)

// Advice says how empty nodes can go while a drain waits. It returns nothing if they can already.
func (t JobTerms) Advice() []string {
	if t.Idle == nil || len(t.Idle.EmptyNodesIn) == 0 {
		return nil
	}
	const advice = `To let empty nodes go while a drain waits for a Job, add the disruption budget %s to NodePool %s. ` +
		`Give its other budgets reasons: %s, except those with nodes: "0".`
	return []string{fmt.Sprintf(advice, BudgetForEmptyNodes, human.Some(t.Idle.EmptyNodesIn, 3), ReasonsOfOtherBudgets)}
}
