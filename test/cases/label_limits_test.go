package cases

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// These cases check what the manual and the plan say about the limits of the label noderotation.io/move-in-window (N-319).
func init() {
	readmeCases["urgent-image"] = inCI(urgentImage)
	readmeCases["own-mark-on-a-kept-node"] = long(ownMarkOnAKeptNode)
	readmeCases["blocked-pod-ends-late"] = long(blockedPodEndsLate)
}

// keepDatabase returns when a labelled database runs on a node with the grace period of EKS Auto Mode, and the window is closed.
func (p *pool) keepDatabase() *kit.User {
	p.Apply(p.t, kit.Namespace(p.name), kit.Pool(p.name, kit.Require(corev1.LabelTopologyZone, kit.ZoneB)))
	p.patch(p.nodePool(), `{"spec": {"template": {"spec": {"terminationGracePeriod": "24h"}}}}`)
	p.Apply(p.t, p.labelledDatabase("orders", 300)...)
	p.awaitPods(1)
	u := p.adopt()
	p.setWindow(2*time.Hour, 6*time.Hour)
	p.awaitKept()
	return u
}

func urgentImage(p *pool) {
	control := p.control()
	u := p.keepDatabase()
	p.drift("")
	p.expectOnlyControlGoes(control)
	p.expectMoves(0)
	u.Run("bin/tasuki rotate --now " + p.claims()[0].Name)
	p.awaitReplacement()
}

func ownMarkOnAKeptNode(p *pool) {
	u := p.keepDatabase()
	annotate := "kubectl annotate node " + p.claims()[0].Status.NodeName
	u.Run(annotate + " --overwrite karpenter.sh/do-not-disrupt=true noderotation.io/do-not-disrupt-owned-")
	p.drift("")
	p.setWindow(-time.Hour, 3*time.Hour)
	p.awaitRest()
	p.expectMoves(0)
	u.Run(annotate + " karpenter.sh/do-not-disrupt-")
	p.awaitReplacement()
}

func blockedPodEndsLate(p *pool) {
	u := p.keepDatabase()
	p.Apply(p.t, p.workload("orders", 1).Budget(0))
	p.setSurge(`{"forceBlockedNodes": {"enabled": true}}`)
	p.drift("")
	p.awaitStop(u, "plan", exposure.Drift, time.Now().Add(26*time.Hour))

	p.setWindow(-time.Hour, 3*time.Hour)
	const forcedAt = "karpenter.sh/nodeclaim-termination-timestamp"
	p.await("the drain of Karpenter", func() bool { return p.oldClaims()[0].Annotations[forcedAt] != "" })
	ends, err := time.Parse(time.RFC3339, p.oldClaims()[0].Annotations[forcedAt])
	kit.Must(p.t, err)
	p.setWindow(2*time.Hour, 6*time.Hour)
	p.awaitStop(u, "status", exposure.GracePeriod, ends)
	if out := u.Run("bin/tasuki status --all " + p.name); strings.Contains(out, "only in the window") {
		p.t.Errorf("status promises too much:\n%s", out)
	}
}

// awaitStop returns when a command names a stop outside the window at about this time.
func (p *pool) awaitStop(u *kit.User, command string, cause exposure.DrainKind, at time.Time) {
	p.t.Helper()
	p.await("the stop in tasuki "+command, func() bool {
		var pools []struct{ OutsideWindow exposure.Verdict }
		kit.Must(p.t, json.Unmarshal([]byte(u.Run("bin/tasuki "+command+" -o json "+p.name, kit.NeedsPerson, kit.PersonNeeded)), &pools))
		for _, w := range pools[0].OutsideWindow.Workloads {
			if slices.ContainsFunc(w.Drains, func(d exposure.Drain) bool { return d.Cause == cause && d.At.Sub(at).Abs() < 10*time.Minute }) {
				return true
			}
		}
		return false
	})
}
