package proposal

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// heldUpNotes returns one note for each workload that would hold up a drain now, with the option that helps.
func heldUpNotes(choices []choice, now time.Time) (notes []string) {
	advice, nodes := map[string]string{}, map[string][]string{} // by workload
	for _, c := range choices {
		pool := c.settings.applyTo(c.pool)
		for _, claim := range pool.NodeClaims {
			for _, h := range finding.HoldsOn(pool, &claim, now) {
				remedy := h.Precaution()
				if h.Until.IsZero() || h.CanCostNode() && slices.ContainsFunc(c.turns, func(t forecast.ExpectedRotation) bool { return t.NodeClaim == claim.Name && t.Lost != "" }) {
					remedy = h.Remedy()
				}
				if remedy != "" && !h.AwaitsCordon() {
					advice[h.Workload], nodes[h.Workload] = fmt.Sprintf("%s %s: %s; %s", h.Kind, h.Name, h.Why, remedy), append(nodes[h.Workload], claim.Name)
				}
			}
		}
	}
	for _, who := range slices.Sorted(maps.Keys(advice)) {
		notes = append(notes, fmt.Sprintf("%s holds up %s: %s", who, human.Count(len(slices.Compact(nodes[who])), "node"), advice[who]))
	}
	return notes
}

// paceNotes recommends the paced drain if it helps.
func paceNotes(choices []choice, now time.Time) (notes []string) {
	var pools []*rotation.Snapshot
	for _, c := range choices {
		pools = append(pools, c.settings.applyTo(c.pool))
	}
	if advice := finding.PaceAdvice(pools, func(string) bool { return true }, now); advice != "" {
		notes = append(notes, advice)
	}
	return notes
}
