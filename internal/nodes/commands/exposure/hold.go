package exposure

// A policy with moveInWindow holds the single replicas that cannot run twice. So an owner is asked for the label only where it cannot (N-413).

// reliesOnHold reports whether the policy can do for this size what the missing label would do.
func (t threat) reliesOnHold() bool { return t.isSingle && t.MayBeHeld && !t.HasLabel }

// isAlwaysHoldable reports whether that is so at every size.
func (f *Facts) isAlwaysHoldable() bool { return f.Most <= 1 && f.MayBeHeld && !f.HasLabel }

func (f *Facts) isInHoldingPolicy() bool { return f.Holds && !f.IsExcepted }

// needHold has the conditions under which the policy keeps the node.
func (t threat) needHold(a *attempt) {
	a.proof = ByHold
	a.need(t.isInHoldingPolicy(), t.holdAction(), "")
	a.need(!t.IsFailing, RepairPod, "")
	declaresSize := t.Kind == "Deployment" || t.Kind == "Rollout"
	a.know(!t.IsOwnerUnread || !declaresSize, "the plan has not seen its "+t.Kind+", which says whether the policy holds it")
}

// holdAction goes by tasuki init, which writes moveInWindow into a new policy.
func (f *Facts) holdAction() Action {
	if f.HasPolicy {
		return SetMoveInWindow
	}
	return AddPolicy
}

func (f *Facts) hold() { f.Holds, f.IsExcepted = true, false }
