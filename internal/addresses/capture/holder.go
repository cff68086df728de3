package capture

import (
	"cmp"
	"slices"
	"time"
)

// Group identifies the addresses that move together: those of a pool with the same home site.
type Group struct{ Pool, Home string }

// Choice says who should hold a group of addresses, and why.
type Choice struct {
	Rule     Rule
	From, To Holder    // the same if the addresses stay
	Since    time.Time // since when a change from this holder is wanted
	Until    time.Time // when the rule decides otherwise without an event
}

// election is what the rules know about one group.
type election struct {
	*decider
	pool   *Pool
	home   string
	target Target // of this host
	keys   []*keyState
	ranked []RankedMember

	holder  Holder         // of the group now
	lead    *keyState      // a key of this holder
	current *RankedMember  // the holder, nil if it is no member or at the home site
	others  []RankedMember // that may hold the group, the best first
	since   time.Time      // see Choice
	trouble Trouble

	hasMissedAny bool // this host has failed to get one of the keys

	// isAlone means that another pool asks what this one would do by itself, without regard to its service.
	isAlone bool
}

// chooseHolders decides who should hold each key of a group after this pass.
func (d *decider) chooseHolders(g Group, keys []*keyState) {
	p, m := keys[0].pool, keys[0].member
	switch {
	case !p.NeedsHolder(g.Home):
		d.Choices[g] = Choice{Rule: ByNoHome}
	case m.Capture.Method == ProxyARP:
		for _, k := range keys {
			k.wanted = d.holderOnLAN(k, g.Home)
		}
		d.Choices[g] = Choice{Rule: ByKeepalived, From: keys[0].Claim.Holder, To: keys[0].wanted}
	default:
		e := d.newElection(g, keys)
		rule, v := e.applyRules()
		wouldHarm, replaced := e.wouldHarm(), e.replacedHolder(v)
		groupRule, isUrgent := rule, !e.hasServingMember()
		for _, k := range keys {
			d.Urgent[k.key] = isUrgent
			apart, isApart := e.holderApart(k, groupRule, v)
			switch k.wanted, k.wouldHarm = e.lastHolder(k), wouldHarm; {
			case isApart:
				k.wanted = apart
				rule = ByMissingFirst
			case k.wanted == v.holder, k.wanted == e.self && !v.handed && e.mayKeep(k): // the chosen member writes the claim
			case e.isNotReady(k, v):
				rule = ByNotReady
			case e.pausesInContest(k, v):
				rule = ByContest
			default:
				k.wanted = v.holder
			}
			if replaced != None {
				d.Replaces[k.key] = replaced
			}
		}
		if d.Choices[g], d.Troubles[g] = (Choice{rule, e.holder, v.holder, e.since, v.until}), e.trouble; v.until.After(d.now) {
			d.wakeAt(v.until)
		}
	}
}

func (d *decider) newElection(g Group, keys []*keyState) *election {
	e := &election{decider: d, pool: keys[0].pool, home: g.Home, target: d.targetOf(keys[0].member), keys: keys, since: d.now, trouble: d.LastTroubles[g]}
	e.ranked = RankMembers(e.pool, keys[0].key.Domain, g.Home, d.Absent)
	counts := map[Holder]int{}
	for _, k := range keys {
		counts[d.lastHolder(k)]++
	}
	e.holder = d.lastHolder(keys[0])
	for _, m := range e.ranked { // if the group is split, the best of its holders counts
		n := counts[Holder(m.Node)]
		if n == 0 || m.Bar == BarHome {
			continue
		}
		if m := m.asHolder(); e.current == nil || cmp.Or(compareHolders(&m, e.current), counts[e.holder]-n) < 0 {
			e.holder, e.current = Holder(m.Node), &m
		}
	}
	e.lead = keys[slices.IndexFunc(keys, func(k *keyState) bool { return d.lastHolder(k) == e.holder })]
	for _, m := range e.ranked {
		if m.Bar == "" && Holder(m.Node) != e.holder {
			e.others = append(e.others, m)
		}
	}
	e.preferWholeService()
	if before, ok := d.LastChoices[g]; ok && before.From == e.holder && before.To != before.From {
		e.since = before.Since
	}
	e.hasMissedAny = slices.ContainsFunc(keys, func(k *keyState) bool { return d.hasMissed(k.key) })
	e.followTrouble()
	return e
}

func (e *election) applyRules() (rule Rule, v *verdict) {
	rules := holderRules()
	for i := 0; v == nil; i++ { // the last rule always decides
		rule, v = rules[i].name, rules[i].apply(e)
	}
	return rule, v
}

// isNotReady reports whether this host is chosen, but has no result of its check yet, or should finish its own work first.
func (e *election) isNotReady(k *keyState, v *verdict) bool {
	_, isRead := e.NICs[e.target]
	isIdle := isRead && !e.isBusy() && e.Absent.Reports[PoolMember{e.pool.Name, e.Node}].Change == ""
	// The rest of a split group does not wait on a member that cannot serve it.
	canWait := e.mayKeep(k) && (e.holder != e.self || e.servingHolder(k) != nil)
	return v.holder == e.self && (e.Host.Fitness[e.pool.Name].Unchecked || v.optional && canWait && !isIdle)
}

// mayKeep reports whether the holder of a key is a member that is neither drained nor dead, nor at the home site.
func (e *election) mayKeep(k *keyState) bool {
	return slices.ContainsFunc(e.ranked, func(m RankedMember) bool { return Holder(m.Node) == e.lastHolder(k) && m.Bar == "" })
}

// wouldHarm reports whether an assignment would take the addresses from a host that may serve, although this host cannot.
func (e *election) wouldHarm() bool {
	own := e.Absent.Reports[PoolMember{e.pool.Name, e.Node}]
	if own.willServe() && !e.Host.Fitness[e.pool.Name].Unchecked {
		return false
	}
	return slices.ContainsFunc(e.ranked, func(m RankedMember) bool {
		return m.Node != e.Node && m.Placed && m.Bar != BarHome && !e.isForced(&m) && e.Absent.MayServe(e.pool, &m, own)
	})
}

// isForced reports whether a person wants a member to release its addresses even if nobody takes them.
func (e *election) isForced(m *RankedMember) bool {
	return m.Bar == BarDrain && (e.Absent.Forced[m.Node] || !slices.ContainsFunc(e.ranked, func(o RankedMember) bool { return !o.Drain }))
}

func (e *election) isBusy() bool {
	return slices.ContainsFunc(e.keys, func(k *keyState) bool { return k.busy })
}

// keep is the verdict that the holder stays. The rest of a split group joins it.
func (e *election) keep() *verdict { return &verdict{holder: e.holder, optional: true} }

func (e *election) othersThat(is func(*RankedMember) bool) (list []RankedMember) {
	for i := range e.others {
		if is(&e.others[i]) {
			list = append(list, e.others[i])
		}
	}
	return list
}

// firstToAct chooses the first of some members. If those before this host let their turns pass, it chooses this host: they may have
// another configuration, or have died a moment ago.
func (e *election) firstToAct(members []RankedMember) *verdict {
	v := &verdict{holder: first(members)}
	own := slices.IndexFunc(members, func(m RankedMember) bool { return m.Node == e.Node })
	if own > 0 && (members[own].isBetterOffThan(BarProvider) || members[own].CanFollowDrain()) {
		if v.until = e.since.Add(time.Duration(own) * turnTime); !e.now.Before(v.until) {
			return &verdict{holder: e.self}
		}
	}
	return v
}

func first(members []RankedMember) Holder {
	if len(members) == 0 {
		return None
	}
	return Holder(members[0].Node)
}
