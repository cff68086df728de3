package proposal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// timeouts is what a policy gets for pods that start slowly (N-352).
type timeouts struct {
	finding.Timeouts

	// retryBackoff is set if it would be shorter than the new readyTimeout.
	retryBackoff time.Duration
}

// raiseTimeouts gives the policies of r.Pools the time that their pods need, and returns the new values by NodePool.
func (r Request) raiseTimeouts() map[string]timeouts {
	before := slices.Clone(r.Pools)
	raised := map[string]timeouts{}
	for i, pool := range before {
		p := *pool.Governance.Policy
		asPrinted := p
		if r.IsGentle && r.Kept[p.Name] == nil {
			careFor(pool, r.Databases[pool.NodePool.Name], r.Now).applyTo(&asPrinted)
		}
		t := timeouts{Timeouts: finding.TimeoutsFor(&asPrinted, r.startsBeside(pool, before))}
		if t.Ready > p.RetryBackoff {
			t.retryBackoff = t.Ready
		}
		t.applyTo(&p)
		r.Pools[i] = new(*pool)
		r.Pools[i].Governance.Policy = &p
		raised[pool.NodePool.Name] = t
	}
	return raised
}

// startsBeside returns the starts in a pool. A policy that exists keeps its pools, so the starts in all of them count.
func (r Request) startsBeside(pool *rotation.Snapshot, all []*rotation.Snapshot) (starts []finding.Start) {
	policy := pool.Governance.Policy.Name
	for _, other := range all {
		if other == pool || (r.Kept[policy] != nil && other.Governance.Policy.Name == policy) {
			starts = append(starts, r.Starts[other.NodePool.Name]...)
		}
	}
	return starts
}

func (t timeouts) applyTo(p *rotation.Policy) {
	if t.Verify > 0 {
		p.Verify = &t.Verify
	}
	if p.PaceTimeout > 0 {
		p.PaceTimeout = cmp.Or(t.Pace, p.PaceTimeout)
	}
	p.ReadyTimeout = cmp.Or(t.Ready, p.ReadyTimeout)
	p.RetryBackoff = cmp.Or(t.retryBackoff, p.RetryBackoff)
}

// addTo changes the spec of a policy that exists. It copies the maps below the spec, because Kept shares them.
func (t timeouts) addTo(spec map[string]any) {
	set := func(value time.Duration, path ...string) {
		if value == 0 {
			return
		}
		fields := spec
		for _, name := range path[:len(path)-1] {
			old, _ := fields[name].(map[string]any)
			copied := map[string]any{}
			maps.Copy(copied, old)
			fields[name] = copied
			fields = copied
		}
		fields[path[len(path)-1]] = human.Setting(value)
	}
	set(t.Verify, "surge", "verify", "timeout")
	set(t.Ready, "surge", "readyTimeout")
	set(t.Pace, "surge", "pacedDrain", "timeout")
	set(t.retryBackoff, "surge", "retryBackoff")
}

// timeoutNotes says what changes in the policies that exist. A new one has comments.
func timeoutNotes(all []Policy) (notes []string) {
	for _, p := range all {
		if p.kept != nil && p.timeouts != (timeouts{}) {
			notes = append(notes, fmt.Sprintf("RotationPolicy %s: some pods start slowly, so this raises %s", p.Name, p.timeouts))
		}
	}
	return notes
}
