package capture

// The addresses for readers leave a replica that is promoted. At first that looks like a fault, because the former primary needs some
// time to pass the check as a replica. So the move is counted, and forgotten when the roles are clear.

// forgetPromotion ends a series of moves if the addresses have left the member that is now the primary.
func (e *election) forgetPromotion() {
	t := &e.trouble
	primary, isKnown := e.primaryBesideReaders()
	if !isKnown || t.failures[primary].moves == 0 {
		return
	}
	t.failures[primary] = failure{ended: t.failures[primary].ended}
	t.Moves, t.futile, t.Flapping = 0, 0, false
}

// primaryBesideReaders returns the only member of a pool for readers whose check answers no. An overloaded replica can answer no, too,
// but then the primary is a second one. If a member is down, that one may be the primary, so the answer has to outlast an overload.
func (e *election) primaryBesideReaders() (node string, isKnown bool) {
	if !e.pool.IsForReaders() {
		return "", false
	}
	var declining []string
	isAnyDown := false
	for _, m := range e.ranked {
		switch {
		case e.Absent.Dead[m.Node], m.Service != "" && !m.Declines:
			isAnyDown = true
		case m.Declines:
			declining = append(declining, m.Node)
		}
	}
	if len(declining) != 1 || Holder(declining[0]) == e.holder {
		return "", false
	}
	if !isAnyDown || e.hasServedFor(servesWell) {
		return declining[0], true
	}
	known := e.trouble.served.Add(servesWell + e.pool.Health.timeToFail(true))
	if known.After(e.now) {
		e.wakeAt(known)
	}
	return "", false
}
