package cases

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// The policy has moveInWindow without finishJobs, as that of the guide does (N-500).
func TestMoveInWindowLetsJobsFinish(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	p := startCluster(t, false, withGentleDrains, withTimedStops).newPool(t, "jobs-by-default")
	job, _ := p.deployJob(drawnNode{})
	policy := &v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: p.name}}
	p.patch(policy, `{"spec": {"finishJobs": null}}`)
	p.drift("")
	p.awaitOnlyJobs(1)
	// Karpenter asks again meanwhile.
	time.Sleep(12 * time.Second)
	if p.firstDeleted(&job) != nil {
		t.Fatal("the drift has ended the Job")
	}

	p.patch(policy, `{"spec": {"finishJobs": {"enabled": false}}}`)
	p.expectEvictionWithin(job, time.Minute)
}
