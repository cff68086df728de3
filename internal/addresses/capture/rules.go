package capture

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Rule names the rule that has chosen the holder of a pool. docs/addresses/design.md lists them.
type Rule string

// The rules.
const (
	ByNoHome       Rule = "noHome"
	ByKeepalived   Rule = "keepalived"
	ByVacancy      Rule = "vacant"
	ByForce        Rule = "forcedDrain"
	ByNoSuccessor  Rule = "noSuccessor"
	ByDrain        Rule = "holderDrained"
	ByRecovered    Rule = "recovered"
	ByMayRecover   Rule = "mayRecover"
	ByMayServe     Rule = "mayStillServe"
	ByDeath        Rule = "holderDead"
	ByMoving       Rule = "moving"
	ByFirstHolder  Rule = "firstHolder"
	ByBetterOff    Rule = "betterOff"
	ByShutdown     Rule = "holderShutsDown"
	ByNextTurn     Rule = "nextTurn"
	ByAlreadyThere Rule = "alreadyThere"
	ByWhole        Rule = "servesWhole"
	ByService      Rule = "asOne"
	ByRest         Rule = "resting"
	ByPriority     Rule = "priority"
	ByTogether     Rule = "together"
	ByStaying      Rule = "stays"
	ByNotReady     Rule = "notReady" // this rule and the next two delay the change that another rule has chosen
	ByContest      Rule = "contested"
	ByMissingFirst Rule = "missingFirst"
)

type holderRule struct {
	name  Rule
	apply func(*election) *verdict
}

// holderRules returns the rules that choose the holder of a pool in a cloud. The first one that returns a verdict decides.
func holderRules() []holderRule {
	return []holderRule{
		{ByVacancy, fillVacancy},
		{ByForce, releaseByForce},
		{ByNoSuccessor, keepWithoutSuccessor},
		{ByDrain, replaceDrained},
		{ByRecovered, returnToRecovered},
		{ByMayRecover, awaitRecovery},
		{ByMayServe, keepSilentServer},
		{ByDeath, replaceDead},
		{ByMoving, finishMove},
		{ByFirstHolder, keepFirstHolder},
		{ByBetterOff, preferBetterOff},
		{ByShutdown, replaceBeforeShutdown},
		{ByNextTurn, passTurn},
		{ByAlreadyThere, followAddress},
		{ByWhole, preferWhole},
		{ByService, moveWithService},
		{ByRest, restAfterMoving},
		{ByPriority, preferPriority},
		{ByTogether, joinRelatedPools},
		{ByStaying, (*election).keep},
	}
}

// verdict is the holder that a rule has chosen, and how it gets the claim.
type verdict struct {
	holder Holder
	until  time.Time // when the rule decides otherwise without an event
	// handed means that the current holder writes the claim, too. Otherwise, it keeps the claim until the chosen member takes it.
	handed bool
	// optional means that clients do not need the change. It waits until the chosen member is ready, and pauses in a contest.
	optional bool
}

func fillVacancy(e *election) *verdict {
	switch {
	case e.current != nil:
		return nil
	case e.Absent.Excused[string(e.holder)]: // with a nodeSelector, a lost store has lost the members, too
		return e.keep()
	}
	return &verdict{holder: first(e.othersThat(e.wouldFillVacancy)), handed: true}
}

// wouldFillVacancy reports whether a member would take addresses that are left to it. One that uses another store sees no reports, so it
// leaves them to every member that comes before it in the configured order.
func (e *election) wouldFillVacancy(m *RankedMember) bool {
	return !e.Absent.Unheard[m.Node] || !slices.ContainsFunc(e.others, func(o RankedMember) bool {
		return cmp.Or(cmp.Compare(o.Priority, m.Priority), strings.Compare(o.Node, m.Node)) < 0
	})
}

func releaseByForce(e *election) *verdict {
	if !e.isForced(e.current) {
		return nil
	}
	return &verdict{holder: first(e.others), handed: true}
}

// keepWithoutSuccessor lets a drained holder serve on.
func keepWithoutSuccessor(e *election) *verdict {
	if e.current.Bar != BarDrain || len(e.othersThat((*RankedMember).CanFollowDrain)) > 0 {
		return nil
	}
	if e.pool.HasPrimary() && len(e.othersThat((*RankedMember).willServe)) == 0 { // the addresses would not return from a replica
		return e.keep()
	}
	if len(e.others) > 0 && e.Absent.Dead[e.current.Node] && e.others[0].isBetterOffThan(BarDormant) { // it may get at least a part
		return nil
	}
	if len(e.others) > 0 && (!e.Absent.MayServe(e.pool, e.current, e.others[0].Report) || e.current.Has == HasNone) {
		return nil
	}
	return e.keep()
}

func replaceDrained(e *election) *verdict {
	if e.current.Bar != BarDrain {
		return nil
	}
	return &verdict{holder: first(append(e.othersThat((*RankedMember).CanFollowDrain), e.others...)), handed: true}
}

// keepSilentServer leaves the addresses on a host whose agent is silent, unless another member may serve them.
func keepSilentServer(e *election) *verdict {
	if e.current.Bar != BarDead || e.current.Has == HasNone && !e.current.Placed {
		return nil
	}
	if next := e.successors(); len(next) == 0 || next[0].isBetterOffThan(BarDormant) || !e.Absent.MayServe(e.pool, e.current, next[0].Report) {
		return nil
	}
	return e.keep()
}

func replaceDead(e *election) *verdict {
	if e.current.Bar != BarDead {
		return nil
	}
	return e.firstToAct(e.successors())
}

// finishMove lets a move end that will serve the clients. A write cannot be recalled, so the way back would take longer.
func finishMove(e *election) *verdict {
	c := e.current
	// Further tries for a missing address must not keep the others on a host that leaves.
	if c.Leaving && c.hasPart() {
		return nil
	}
	hasArrived := (c.Has == HasAll && c.Change == "") || (c.hasPart() && c.isExcused)
	if starts := hasArrived && c.Service == BarDormant; !starts && (c.Has != HasComing || !c.willServe()) {
		return nil
	}
	return e.keep()
}

// keepFirstHolder protects an address that was in use before tasuki came, while its first holder cannot look at it. At the next epoch,
// another member would be allowed to take it away.
func keepFirstHolder(e *election) *verdict {
	c := e.current
	if e.lead.Claim.Epoch != 1 || c.Epoch > 0 || c.Change == "" || c.Service != "" || !e.Policy.AllowsReading(e.target) {
		return nil
	}
	addr := e.lead.key.Address
	e.Locate[e.target] = append(e.Locate[e.target], addr)
	if on, isKnown := e.NICs[e.target].Places[addr]; isKnown && (len(on) == 0 || IsSameNIC(on[0], e.target.NIC) || !e.areMembers(e.pool, on)) {
		return nil
	}
	return e.keep()
}

// preferBetterOff moves the addresses to a member with which less is wrong.
func preferBetterOff(e *election) *verdict {
	c := e.current
	servesSome := c.Service == "" && c.Has == HasSome
	better := e.othersThat(func(m *RankedMember) bool {
		return e.couldReplace(m) && !e.mustWait(m) && (m.CanServe() || !servesSome) && !(m.ShutsDown && c.CanFollowShutdown())
	})
	if len(better) == 0 {
		return nil
	}
	v := e.firstToAct(better)
	v.handed = c.Change == BarFailed
	return v
}

// replaceBeforeShutdown chooses a member that is no better off, such as a dormant one, because the holder will soon be gone.
func replaceBeforeShutdown(e *election) *verdict {
	if !e.current.ShutsDown {
		return nil
	}
	if next := e.othersThat(func(m *RankedMember) bool { return m.CanFollowShutdown() && !e.Absent.Unheard[m.Node] }); len(next) > 0 {
		return e.firstToAct(next)
	}
	return nil
}

// passTurn lets members that have all failed try in turn, because only an attempt shows that the fault is over.
func passTurn(e *election) *verdict {
	failed := e.othersThat(func(m *RankedMember) bool { return m.weight() == e.current.weight() })
	if e.current.Change != BarFailed || e.current.Has != HasNone || len(failed) == 0 {
		return nil
	}
	end := e.lead.Since.Add(turnTime)
	if time.Duration(e.lead.Turns)*turnTime > PassingFault {
		end = e.lead.Since.Add(longestPause)
	}
	if e.holder != e.self || e.isBusy() || e.now.Before(end) {
		return &verdict{holder: e.holder, until: end}
	}
	slices.SortFunc(failed, func(a, b RankedMember) int { return strings.Compare(a.Node, b.Node) })
	next := max(0, slices.IndexFunc(failed, func(m RankedMember) bool { return m.Node > e.Node }))
	return &verdict{holder: first(failed[next:]), handed: true}
}

// followAddress chooses the member that had the addresses before tasuki came.
func followAddress(e *election) *verdict {
	if e.current.Has != HasForeign {
		return nil
	}
	if there := e.othersThat(func(m *RankedMember) bool { return m.Has == HasAll && m.CanServe() }); len(there) > 0 {
		return &verdict{holder: first(there), optional: true}
	}
	return nil
}

// restAfterMove is how long a healthy holder keeps an address after a move, at least. Otherwise, a better member whose service fails and
// recovers again and again would take the address back each time.
const restAfterMove = 30 * time.Second

func restAfterMoving(e *election) *verdict {
	better := preferPriority(e)
	if better == nil || e.pool.Health == nil || e.lead.Claim.Epoch <= 1 {
		return nil
	}
	end := later(e.lead.Since.Add(restAfterMove), e.restEnds(e.trouble.failures[string(better.holder)].moves))
	if !e.now.Before(end) {
		return nil
	}
	return &verdict{holder: e.holder, until: end, optional: true}
}

// preferPriority gives the addresses to a strictly better member. One that uses another store cannot take them by itself.
// A member that passes the check beside a working primary is probably a former primary, and would lose the writes.
func preferPriority(e *election) *verdict {
	if e.pool.HasPrimary() || len(e.others) == 0 || !e.others[0].isFit() || e.others[0].Priority >= e.current.Priority {
		return nil
	}
	return &verdict{holder: first(e.others), handed: e.Absent.Unheard[e.others[0].Node], optional: true}
}
