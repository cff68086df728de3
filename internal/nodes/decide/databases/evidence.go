package databases

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// A deletion cannot be taken back. So it needs evidence that the pod returns with its data, and whatever is not known counts as no (N-516).

// Evidence is all that the deletion of a lone database rests on.
type Evidence struct {
	Pod    *corev1.Pod
	Budget pods.Budget
	Owner  Owner
	Claims pods.Claims
}

// ClusterState says whether CloudNativePG looks after a Cluster.
type ClusterState struct {
	// Ready is its condition of that name. The operator clears it whenever it stops before it would create pods.
	Ready Sign
	Phase string
	// Operator says whether the operator has a ready pod. Without one, Ready keeps its last value.
	Operator OperatorState

	// The operator leaves Ready as it is in these states, so it does not speak for them.
	IsPaused, IsInMaintenance bool
	ResizedClaims             []string
}

// OperatorState is what the pods of an operator show.
type OperatorState struct {
	Runs Sign
	// DownIn is a namespace that has pods of the operator, but no ready one.
	DownIn string
}

// OperatorStateOf takes the pods by their namespace. Nothing shows which installation looks after a Cluster, so each has to run.
func OperatorStateOf(installations map[string][]workload.Pod, now time.Time) OperatorState {
	state := OperatorState{Runs: Sign{Holds: len(installations) > 0}}
	for _, namespace := range slices.Sorted(maps.Keys(installations)) {
		var runs Sign
		for _, p := range installations[namespace] {
			runs.Holds = runs.Holds || p.Ready
			if p.IsOnItsWay(now) {
				runs.LackingSince = times.LaterOf(runs.LackingSince, p.Since)
			}
		}
		if !runs.Holds && (state.Runs.Holds || !runs.passes(now)) {
			state = OperatorState{Runs: runs, DownIn: namespace}
		}
	}
	return state
}

// IsDown reports whether the operator has had no ready pod for more than a moment.
func (o OperatorState) IsDown(now time.Time) bool { return !o.Runs.Holds && !o.Runs.passes(now) }

// WhyDown returns in words that the operator has no ready pod.
func (o OperatorState) WhyDown() string {
	if o.DownIn != "" {
		return "CloudNativePG has no ready pod in the namespace " + o.DownIn
	}
	return "CloudNativePG has no ready pod with the label " + OperatorLabels.String()
}

// Sign is a fact that has to hold.
type Sign struct {
	Holds bool
	// LackingSince is zero if nothing says that the fact may hold again by itself.
	LackingSince time.Time
}

// passes reports whether the fact is missing only for a moment (N-260).
func (s Sign) passes(now time.Time) bool {
	return !s.LackingSince.IsZero() && now.Sub(s.LackingSince) < pods.RecoveryTime
}

// Settled returns the owner as it is when its passing states are over.
func (o Owner) Settled(now time.Time) Owner {
	for _, sign := range []*Sign{&o.Cluster.Ready, &o.Cluster.Operator.Runs} {
		sign.Holds = sign.Holds || sign.passes(now)
	}
	return o
}

// Delay returns why the pod may not be deleted now, or the zero value. It prefers a cause that does not pass in a moment.
func (e Evidence) Delay(now time.Time) (found workload.Delay) {
	for _, d := range []workload.Delay{e.dataFollows(), e.operatorWorks(now), e.podServes(now), e.budgetIsSettled(now)} {
		if d.Applies() && (!found.Applies() || (found.Passes && !d.Passes)) {
			found = d
		}
	}
	return found
}

func (e Evidence) dataFollows() workload.Delay {
	name, state := e.Claims.WorstOf(e.Pod)
	switch state {
	case pods.ClaimIsBound:
		return workload.Delay{}
	case pods.ClaimIsUnread:
		d := e.lacks(true, "its PersistentVolumeClaim "+name+" may not be read", "grant the rights to list persistentvolumeclaims and persistentvolumes, as the chart and examples/roles.yaml do")
		d.IsUnread = true
		return d
	case pods.ClaimIsNotBound:
		return e.lacks(false, "its PersistentVolumeClaim "+name+" is not bound to a volume", "save its data, and give the workload a claim that is bound")
	case pods.VolumeIsDeleted:
		return e.lacks(false, "the PersistentVolume of its claim "+name+" is being deleted", "save its data, and give the workload another claim")
	}
	deleted := workload.ObstacleInClaims(e.Pod, e.Claims)
	return e.lacks(false, deleted.Why(), deleted.Remedy())
}

func (e Evidence) operatorWorks(now time.Time) workload.Delay {
	c, name := e.Owner.Cluster, pods.WorkloadOrPod(e.Pod).String()
	switch {
	case !CloudNativePG.Runs(e.Pod):
		return workload.Delay{}
	case c.IsPaused:
		return e.lacks(false, name+" has "+PauseAnnotation+": disabled, so its operator would create no new pod", "remove that annotation")
	case c.IsInMaintenance:
		return e.lacks(false, name+" has a nodeMaintenanceWindow in progress, in which its operator may delete the volume", "end that maintenance")
	case len(c.ResizedClaims) > 0:
		return e.lacks(false, name+" resizes "+c.ResizedClaims[0]+", and its operator may create no pod for that claim meanwhile", "let the resize end")
	case !c.Operator.Runs.Holds:
		return e.lacks(!c.Operator.IsDown(now), c.Operator.WhyDown()+", so nobody would create a new pod", "repair the operator")
	case !c.Ready.Holds:
		return e.lacks(c.Ready.passes(now), fmt.Sprintf("%s is not Ready (%s), so its operator may create no new pod", name, cmp.Or(c.Phase, "it has no phase")), "repair the Cluster")
	}
	return workload.Delay{}
}

// podServes keeps a pod that is not ready. CloudNativePG, for example, stops an instance for a cold backup. The draft of a plan has no node.
func (e Evidence) podServes(now time.Time) workload.Delay {
	if e.Pod.Spec.NodeName == "" || pods.IsReady(e.Pod) {
		return workload.Delay{}
	}
	d := e.lacks(workload.PodFrom(e.Pod).IsOnItsWay(now), "it is not ready", "repair the pod")
	// A pod that is down has nothing to lose but its data.
	d.PreventsReturn = false
	return d
}

const (
	// standingTime is how long ago a budget has to have got its spec. A program that closes one for a backup opens it again.
	standingTime = 24 * time.Hour
	// installTime is how long after the workload its chart or its operator may have created the budget.
	installTime = time.Minute
)

// budgetIsSettled goes by the age of the owner. That of the pod would begin again with each restart.
func (e Evidence) budgetIsSettled(now time.Time) workload.Delay {
	isAsInstalled := !e.Budget.SpecSince.After(e.Owner.Created.Add(installTime))
	settles := e.Budget.SpecSince.Add(standingTime)
	switch {
	case e.Budget.Stale:
		return e.lacks(true, "its PodDisruptionBudget has just been changed", "")
	case isAsInstalled, !now.Before(settles):
		return workload.Delay{}
	}
	d := e.lacks(false, "its PodDisruptionBudget was changed less than a day ago, and may open again", "let the budget allow one eviction")
	d.PreventsReturn, d.Until = false, settles
	return d
}

func (e Evidence) lacks(passes bool, why, remedy string) workload.Delay {
	return workload.Delay{Remedy: remedy, Blocker: pods.Blocker{
		Kind: "Pod", Name: pods.KeyOf(e.Pod).String(), Owner: pods.WorkloadOrPod(e.Pod).String(), Why: why, Passes: passes, PreventsReturn: !passes,
	}}
}
