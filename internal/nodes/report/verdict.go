package report

import (
	"fmt"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Verdict returns the result of all plans in a sentence or two. The severity is empty if all is well.
func Verdict(plans []Plan) (string, rotation.Severity) {
	var stopped []string
	var governed, nodes, rotated, lost int
	for _, p := range plans {
		if p.HasFatalFinding() {
			stopped = append(stopped, p.NodePool)
		}
		if p.Policy != nil {
			r, l := p.CountTurns()
			governed, nodes, rotated, lost = governed+1, nodes+p.Nodes, rotated+r, lost+l
		}
	}
	text := fmt.Sprintf("Every node is replaced before it expires: %s.", human.Count(rotated, "rotation"))
	switch {
	case len(stopped) > 0:
		return fmt.Sprintf("No node of NodePool %s can be replaced.", human.Some(stopped, maxNamesInNote)), rotation.Fatal
	case lost > 0:
		return fmt.Sprintf("%s will expire without a replacement; %d will be replaced in time.", human.Count(lost, "node"), rotated), rotation.Fatal
	case governed == 0:
		return "No policy selects a NodePool, so no node is replaced. tasuki init writes a policy.", rotation.Warn
	case nodes == 0:
		text = "There are no NodeClaims, so only the settings were checked."
	case rotated == 0:
		text = "No node is replaced or expires in this time."
	}
	if others := len(plans) - governed; others > 0 {
		return fmt.Sprintf("%s This leaves out %s without a policy.", text, human.Count(others, "NodePool")), rotation.Warn
	}
	return text, ""
}

// NeedsPerson reports whether the plan shows something that somebody should change or decide.
func (p Plan) NeedsPerson() bool {
	return len(p.Findings) > 0 || len(p.HeldUp) > 0 || p.NotRecovered != "" || p.LosesNodes()
}

// LostNodes names the first nodes that expire before their rotation, each with the reason. It is empty if there are none.
func (p Plan) LostNodes() string {
	var lost []string
	for _, t := range p.Forecast {
		if t.Lost != "" {
			lost = append(lost, fmt.Sprintf("%s (%s)", t.NodeClaim, t.Lost))
		}
	}
	return human.Some(lost, maxNamesInNote)
}
