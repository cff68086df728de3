package capture

import (
	"maps"
	"slices"
	"time"
)

// Reach says whether the kernel of another host answers on the network. It does so without an agent.
type Reach string

// The results of probes.
const (
	ReachUnknown Reach = ""           // there is no result yet
	ReachNever   Reach = "unanswered" // it has never answered: a firewall may be in the way
	ReachUp      Reach = "answers"
	ReachDown    Reach = "silent"
	ReachCut     Reach = "cut" // it is silent, but its agent has answered in the claims store since
)

// AnswerTime returns how long an agent may need to answer a question in a claims store in which a read or a write takes some time
// . It looks into a bucket once a second. It may just have missed the question, and then reads twice and writes once.
func AnswerTime(storeTime time.Duration) time.Duration {
	return max(1400*time.Millisecond, time.Second+5*storeTime)
}

// isCutOff reports whether most live members of a domain cannot reach a member. Only those count that reach some other member:
// otherwise they may be cut off themselves, or the port may be closed everywhere.
func (a *Absent) isCutOff(p *Pool, m *Member) bool {
	var witnesses []string
	for node, seen := range a.Probes {
		if seen[m.Node] == ReachCut && slices.Contains(slices.Collect(maps.Values(seen)), ReachUp) {
			witnesses = append(witnesses, node)
		}
	}
	if len(witnesses) < 2 {
		return false
	}
	live, missing := 0, 0
	for i := range p.Members {
		if o := &p.Members[i]; o.Domain() == m.Domain() && !a.Dead[o.Node] {
			if live++; slices.Contains(witnesses, o.Node) {
				missing++
			}
		}
	}
	return 2*missing > live
}
