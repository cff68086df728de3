package fakes

import "time"

// tokenBucket is a rate limit. It begins full.
type tokenBucket struct {
	size, perSecond float64
	used            float64
	at              time.Time
}

func (b *tokenBucket) take(now time.Time) bool {
	b.used = max(0, b.used-b.perSecond*now.Sub(b.at).Seconds())
	b.at = now
	if b.used+1 > b.size {
		return false
	}
	b.used++
	return true
}

// LimitRates follows "Request throttling for the Amazon EC2 API": each action has a bucket for the whole account.
func (f *EC2) LimitRates() {
	buckets := map[string]*tokenBucket{}
	f.InjectFault(Rule{Fault: EC2Throttled, Match: func(c Call) bool {
		switch {
		case buckets[c.Action] != nil:
		case c.IsChange():
			buckets[c.Action] = &tokenBucket{size: 50, perSecond: 5}
		default:
			buckets[c.Action] = &tokenBucket{size: 100, perSecond: 20}
		}
		return !buckets[c.Action].take(c.At)
	}})
}

// LimitRates follows "Throttling Resource Manager requests": Microsoft.Network takes 1,000 writes and 10,000 reads in five minutes.
func (f *ARM) LimitRates() {
	var windowEnds time.Time
	var reads, writes int
	f.InjectFault(Rule{Fault: ARMThrottled, Match: func(c Call) bool {
		if !c.At.Before(windowEnds) {
			windowEnds = c.At.Add(5 * time.Minute)
			reads, writes = 0, 0
		}
		if c.IsChange() {
			writes++
			return writes > 1000
		}
		reads++
		return reads > 10_000
	}})
}
