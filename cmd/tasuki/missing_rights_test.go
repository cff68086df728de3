package main

import (
	"fmt"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// N-98: the status of a policy can name missing rights a moment before the lease of the controller does.
func TestMissingRightsInThePolicyEndTheAllClear(t *testing.T) {
	serveWithWriteError := func(why string) string {
		failed := fmt.Sprintf(`  writeFailedNodePools: [web]
  conditions: [{type: Ready, status: "False", reason: WriteFailed, message: %q, lastTransitionTime: "2027-01-26T00:00:00Z"}, `, "NodePool web: "+why)
		_, kubeconfig := serveRunning(t, readmePlatform(t, "  conditions: [{type: GentleDrains", failed+"{type: GentleDrains")+nodeOfWeb+app("Deployment", 1))
		return kubeconfig
	}

	withoutRights := serveWithWriteError(cluster.MissingRights{cluster.PatchPods}.Why())
	expectAnswer(t, withoutRights, "status", exitOK, "may be unable to move pods: .*not allowed to patch pods", "Gentle drains work|interrupt none")

	withFullQuota := serveWithWriteError("the cluster would refuse the placeholder")
	expectAnswer(t, withFullQuota, "status", exitOK, "refuse the placeholder.*Gentle drains work", "unable to move pods")
}
