// Package proposal finds the RotationPolicies that tasuki init prints. It tries settings in forecasts, and takes the gentlest
// ones that lose the fewest nodes. It does no I/O and reads no clock.
package proposal

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// Request says for what policies are wanted.
type Request struct {
	Hours  []Hours
	Pools  []*rotation.Snapshot // each governed by the policy of Draft, or by one of Kept with the new hours
	Others []*rotation.Snapshot // keep their policies, and share the limit of rotations at a time
	Taken  []string             // names of existing policies
	Kept   map[string]Kept      // by name
	MaxAge time.Duration        // of a node at the end of its rotation; 0 is no limit
	Now    time.Time

	// Starts says, by NodePool, how long its pods need to become ready.
	Starts map[string][]finding.Start

	// Databases has by NodePool those whose budgets allow no eviction.
	Databases map[string]Databases

	IsGentle bool // the policies move pods without a gap
	IsExempt bool // new policies switch that off
}

// Proposal is the answer to a Request.
type Proposal struct {
	Policies []Policy
	LeftOut  []string // NodePools for which no policy with these hours works
	Notes    []string // what a person should know or change

	Days          int // of the forecast
	Nodes         int // NodeClaims of the pools that get a policy
	Rotated, Lost int
	TooOld        []string // NodePools whose nodes get older than MaxAge
	Gaps          []string // NodePools whose nodes expire between two windows
}

// SavesMoreThan reports whether p leaves out fewer NodePools, or else loses fewer nodes.
func (p Proposal) SavesMoreThan(other Proposal) bool {
	return cmp.Or(len(p.LeftOut)-len(other.LeftOut), p.Lost-other.Lost) < 0
}

// maxNames is how many NodePools a selector can name.
const maxNames = 64

// Propose returns one policy for all NodePools that need the same settings.
func Propose(r Request) Proposal {
	actual := map[string]*rotation.Snapshot{}
	r.Pools = slices.Clone(r.Pools)
	raised := r.raiseTimeouts()
	thresholds := r.limitKept()
	for i, pool := range r.Pools {
		if actual[pool.NodePool.Name] = pool; r.Kept[pool.Governance.Policy.Name] == nil {
			r.Pools[i] = expiringAt(r.MaxAge, pool, r.Now)
		}
	}
	out := Proposal{Days: forecastDays(r.Pools, r.MaxAge)}
	s := search{hours: r.Hours, from: r.Now, to: r.Now.AddDate(0, 0, out.Days), others: r.Others, kept: r.Kept, care: map[string]care{}, known: newMemory()}
	for _, pool := range r.Pools {
		s.care[pool.NodePool.Name] = care{isDeclined: r.IsExempt}
		if r.IsGentle {
			s.care[pool.NodePool.Name] = careFor(pool, r.Databases[pool.NodePool.Name], r.Now)
		}
	}
	out.Notes = s.advanceKept(r.Pools, thresholds)
	for _, pool := range r.Pools {
		if s.keeps(pool) {
			actual[pool.NodePool.Name] = pool
		}
	}
	var choices []choice
	for _, pool := range r.Pools {
		if s.obstacle(pool).Applies() {
			out.LeftOut = append(out.LeftOut, pool.NodePool.Name)
		} else {
			choices = append(choices, s.chooseAlone(pool))
		}
	}
	choices = s.chooseTogether(choices)
	wider := s.findWiderHours(r.Pools, choices)
	for _, pool := range r.Pools {
		if name := pool.NodePool.Name; slices.Contains(out.LeftOut, name) {
			out.Notes = append(out.Notes, fmt.Sprintf("NodePool %s is left out: %s", name, s.whyLeftOut(pool, pool != actual[name], wider.adviceFor(name))))
		}
	}
	choices = s.withActualPools(choices, actual)
	var poolsOf human.Groups[string] // by note
	for _, c := range choices {
		name, lost := c.pool.NodePool.Name, s.count(c.turns).all
		out.Nodes += len(c.pool.NodeClaims)
		out.Rotated, out.Lost = out.Rotated+len(c.turns)-lost, out.Lost+lost
		for _, note := range s.advise(c, wider.adviceFor(name)) {
			poolsOf.Add(note, name)
		}
		if len(finding.GapFindings(c.settings.applyTo(c.pool).Governance.Policy, c.pool.NodePool, r.Now)) > 0 {
			out.Gaps = append(out.Gaps, name)
		}
		ages := s.agesOf(c)
		if r.MaxAge > 0 && ages.Stay > 0 {
			out.TooOld = append(out.TooOld, name)
			poolsOf.Add(fmt.Sprintf("the forecast does not replace %s, whatever --max-age says; tasuki plan has the reasons", human.Count(ages.Stay, "node")), name)
		} else if r.MaxAge > 0 && ages.Longest > r.MaxAge {
			out.TooOld = append(out.TooOld, name)
			poolsOf.Add(fmt.Sprintf("its nodes get up to %s old, more than --max-age; %s", human.Duration(ages.Longest),
				cmp.Or(wider.adviceFor(name), "add hours, or replace more nodes at a time")), name)
		}
		governing := c.pool.Governance.Policy.Name
		i := slices.IndexFunc(out.Policies, func(p Policy) bool {
			return p.settings == c.settings && p.timeouts == raised[name] && (c.settings.kept && p.Name == governing || !c.settings.kept && len(p.Pools) < maxNames)
		})
		if i < 0 {
			policy := Policy{hours: r.Hours, settings: c.settings, timeouts: raised[name], kept: r.Kept[governing], keptThreshold: thresholds[governing]}
			if c.settings.kept {
				policy.Name = governing
			}
			i, out.Policies = len(out.Policies), append(out.Policies, policy)
		}
		out.Policies[i].Pools, out.Policies[i].ages = append(out.Policies[i].Pools, name), append(out.Policies[i].ages, ages)
	}
	for note, pools := range poolsOf.All {
		out.Notes = append(out.Notes, fmt.Sprintf("NodePool %s: %s", strings.Join(pools, ", "), note))
	}
	out.Notes = append(out.Notes, nameNewPolicies(out.Policies, r.Taken)...)
	// A policy that exists governs its pools together, so it is not printed if its new hours stop one of them.
	out.Policies = slices.DeleteFunc(out.Policies, func(p Policy) bool {
		return p.kept != nil && slices.ContainsFunc(out.LeftOut, func(name string) bool { return actual[name].Governance.Policy.Name == p.Name })
	})
	out.Notes = slices.Concat(out.Notes, timeoutNotes(out.Policies), s.waitingNotes(choices), wider.notes(), heldUpNotes(choices, r.Now), paceNotes(choices, r.Now), imageNotes(choices))
	return out
}

// soonDays is how far tasuki plan looks ahead by default.
const soonDays = 30

// forecastDays returns a time in which today's nodes and their replacements reach their deadlines.
func forecastDays(pools []*rotation.Snapshot, maxAge time.Duration) int {
	days := max(soonDays, 2*int(maxAge/day))
	for _, pool := range pools {
		if e := pool.NodePool.ExpireAfter; e != nil {
			days = max(days, 2*int(*e/day))
		}
	}
	return min(days, 400)
}

// nameNewPolicies names each policy after its NodePools. It returns a note for each name that is taken.
func nameNewPolicies(all []Policy, existing []string) (notes []string) {
	taken := slices.Clone(existing)
	for i, p := range all {
		if p.Name != "" {
			continue
		}
		wanted := nameFor(p.Pools)
		name := wanted
		for n := 2; slices.Contains(taken, name); n++ {
			name = fmt.Sprintf("%s-%d", wanted, n)
		}
		if all[i].Name, taken = name, append(taken, name); name != wanted {
			notes = append(notes, fmt.Sprintf("the new policy is named %s, so that it does not replace RotationPolicy %s, which selects other NodePools", name, wanted))
		}
	}
	return notes
}

// nameFor returns the same name for the same NodePools, and another one for any others.
func nameFor(pools []string) string {
	if len(pools) == 1 {
		return pools[0]
	}
	pools = slices.Sorted(slices.Values(pools))
	sum := sha256.Sum256([]byte(strings.Join(pools, ",")))
	return fmt.Sprintf("%s-and-more-%x", strings.TrimRight(pools[0][:min(len(pools[0]), 40)], "-."), sum[:3])
}
