package capture

import "slices"

// A firewall serves nobody while its pools are on two hosts. So the pools of a service choose the same next host, and a healthy pool
// follows a failed one as soon as that has arrived.

// otherElections returns an election for each other group of the service on this host.
func (e *election) otherElections() (others []*election) {
	for i := range e.Pools {
		p := &e.Pools[i]
		if p.Service != e.pool.Service || p.Name == e.pool.Name {
			continue
		}
		m := e.memberOf(p)
		if m == nil || m.Capture.Method == ProxyARP {
			continue
		}
		var keys []*keyState
		for _, a := range p.Addresses {
			if e.homeSite(p, a) == e.home {
				keys = append(keys, e.newKeyState(Key{Pool: p.Name, Address: a.Addr, Domain: m.Domain()}))
			}
		}
		if len(keys) > 0 {
			other := e.newElection(Group{p.Name, e.home}, keys)
			other.isAlone = true
			others = append(others, other)
		}
	}
	return others
}

// servesWholeService reports whether a member would get and serve each pool of the service.
func (e *election) servesWholeService(node string) bool {
	for i := range e.Pools {
		p := &e.Pools[i]
		own := e.memberOf(p)
		if p.Service != e.pool.Service || own == nil {
			continue
		}
		isAble := slices.ContainsFunc(RankMembers(p, own.Domain(), e.home, e.Absent), func(m RankedMember) bool {
			return m.Node == node && m.isFit() && !m.Obstructed && m.Has != HasUntold
		})
		if !isAble || (node == e.Node && e.Host.Fitness[p.Name].Unchecked) {
			return false
		}
	}
	return true
}

// preferWholeService puts those of the other members first that can serve each pool of the service, so that all pools choose the same one.
func (e *election) preferWholeService() {
	if e.pool.Service == "" || e.current == nil {
		return
	}
	isWhole := map[string]bool{}
	for _, m := range e.others {
		isWhole[m.Node] = e.servesWholeService(m.Node)
	}
	slices.SortStableFunc(e.others, func(a, b RankedMember) int { return trueFirst(isWhole[a.Node], isWhole[b.Node]) })
}

// moveWithService lets a pool follow another pool of its service. A better priority moves all of them, or none.
func moveWithService(e *election) *verdict {
	if e.pool.Service == "" || e.isAlone || e.current.Has != HasAll {
		return nil
	}
	var staying *verdict
	for _, other := range e.otherElections() {
		rule, v := other.applyRules()
		switch {
		case !other.hasOneHolder():
			// A try for a missing address takes nothing from this holder.
		case other.holder != e.holder:
			if v.holder == other.holder && other.hasArrivedAfter(e.current) && e.servesWholeService(string(other.holder)) {
				return &verdict{holder: other.holder}
			}
			if v.holder == e.holder {
				staying = &verdict{holder: e.holder, until: v.until, optional: true}
			}
		case !e.Absent.Reports[PoolMember{other.pool.Name, string(e.holder)}].Placed:
			// A new pool keeps no other pool on this holder.
		case rule == ByPriority && e.servesWholeService(string(v.holder)):
			// This pool has the same priorities, so its own rules choose that member, too.
		case rule == ByPriority, v.holder == e.holder:
			staying = &verdict{holder: e.holder, until: v.until, optional: true}
		}
	}
	if preferPriority(e) == nil {
		return nil
	}
	return staying
}

func (e *election) hasOneHolder() bool {
	return !slices.ContainsFunc(e.keys, func(k *keyState) bool { return e.lastHolder(k) != e.holder })
}

// hasArrivedAfter reports whether the holder has got the whole pool after another member has got its own, and that member has just lost this
// pool or cannot serve it. If a healthy pool left before that evidence, the provider could refuse the failed one, and the service would be apart
// although its old host has recovered. The order keeps two pools from following each other.
func (e *election) hasArrivedAfter(former *RankedMember) bool {
	if e.current == nil || e.current.Has != HasAll || e.current.Arrival <= former.Arrival {
		return false
	}
	return slices.ContainsFunc(e.ranked, func(m RankedMember) bool {
		isUnfit := m.Has != HasUntold && !m.isFit()
		return m.Node == former.Node && (m.Placed || isUnfit)
	})
}
