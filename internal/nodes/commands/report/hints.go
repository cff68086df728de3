package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
)

// Values of the chart that are off change no verdict. A hint names them where they would help.

// hintAboutOtherNodes names the single replicas that controller.otherNodes would hand over.
func (o Objects) hintAboutOtherNodes(all []*inventory.Workload, now time.Time) []string {
	v := o.newOtherView(exposure.OtherInstallation{HasKarpenter: true}, now)
	isHelped := func(w *inventory.Workload) bool { return v.podOf(w) != nil && v.factsOf(w).IsHelpedByValue() }
	return hintAbout("controller.otherNodes", "on nodes that no NodePool owns ("+exposure.OtherNodesGuide+")", all, isHelped)
}

// hintAboutRollouts names the Rollouts that controller.rollouts would hand over.
func hintAboutRollouts(all []*inventory.Workload) []string {
	return hintAbout("controller.rollouts", "of Argo Rollouts", all, (*inventory.Workload).IsHelpedByRollouts)
}

func hintAbout(value, which string, all []*inventory.Workload, isHelped func(*inventory.Workload) bool) []string {
	var names []string
	for _, w := range all {
		if w.NeedsProof() && w.Acceptance == "" && isHelped(w) {
			names = append(names, w.Name)
		}
	}
	names = slices.Compact(names)
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("With %s, the chart would hand over %s %s: %s.", value, human.Count(len(names), "single replica"), which, human.Some(names, 3))}
}
