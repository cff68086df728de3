package capture

import (
	"slices"
	"time"
)

// Contest is an address that two live members keep taking from each other. Their configurations differ,
// for example while a new one is rolled out.
type Contest struct {
	Key   Key
	Rival Holder
	Turns int       // how often the holder has changed
	Until time.Time // when this host changes the holder again
}

const (
	freeTurns    = 6 // three for each of the two
	longestPause = time.Minute
	contestEnds  = 5 * time.Minute // after this time without a change, the turns are forgotten
)

func contestPause(turns int) time.Duration {
	return min(time.Second<<min((turns-freeTurns-1)/2, 6), longestPause)
}

// pausesInContest reports whether this host waits before it changes the holder once more. It notes the contest for doctor.
func (e *election) pausesInContest(k *keyState, v *verdict) bool {
	current, best := k.Claim.Holder, v.holder
	isStranger := !slices.ContainsFunc(e.ranked, func(m RankedMember) bool { return Holder(m.Node) == e.lastHolder(k) })
	isOptional := v.optional && e.mayKeep(k)
	if k.Turns <= freeTurns || !isStranger && !isOptional || current == best || current == None || best == None || current != e.self && best != e.self {
		return false
	}
	c := Contest{Key: k.key, Rival: current, Turns: k.Turns, Until: k.Since.Add(contestPause(k.Turns))}
	if current == e.self {
		c.Rival = best
	}
	if e.Contests = append(e.Contests, c); e.now.Before(c.Until) {
		e.wakeAt(c.Until)
	}
	return e.now.Before(c.Until)
}
