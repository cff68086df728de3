package capture

import "slices"

// A firewall serves nobody while its pools are on two hosts. So the pools of a service leave a host in one step, if the next host can
// serve all of them.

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

// moveWithService lets a pool leave its holder together with another pool of its service. A better priority moves all of them, or none.
func moveWithService(e *election) *verdict {
	if e.pool.Service == "" || e.isAlone || e.current.Has != HasAll {
		return nil
	}
	var staying *verdict
	for _, other := range e.otherElections() {
		rule, v := other.applyRules()
		switch {
		case !other.hasOneHolder(), !e.Absent.Reports[PoolMember{other.pool.Name, string(e.holder)}].Placed:
			// A new pool, and a try for a missing address, take nothing from this holder.
		case rule == ByPriority && e.servesWholeService(string(v.holder)):
			// This pool has the same priorities, so its own rules choose that member, too.
		case rule == ByPriority, v.holder == e.holder:
			staying = &verdict{holder: e.holder, until: v.until, optional: true}
		case other.holder != e.holder && (rule != ByMoving || !other.lead.Since.After(e.lead.Since)):
			// That move has ended, or this pool has moved since it began. So joinRelatedPools decides.
		case e.servesWholeService(string(v.holder)):
			e.isFollowed[other.pool.Name] = true
			return &verdict{holder: v.holder, optional: v.optional && rule != ByMoving}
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

// keepServicesMoving ends the last look at a failed holder for the pools that others follow. They would go without it.
func (d *decider) keepServicesMoving() {
	for key := range d.Replaces {
		if d.isFollowed[key.Pool] {
			delete(d.Replaces, key)
		}
	}
}
