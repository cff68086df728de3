package journey

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
)

// BenchmarkStop measures how soon a pod that exits at once frees its room. A seat has only that time, and BenchmarkDays takes it as -days.stop.
func BenchmarkStop(b *testing.B) {
	const restarts = 30
	u := newUser(b)
	u.must(u.lab.PushImage(u.Context(), lab.Image{Repository: "quick", Programs: []string{"sh", "sleep"}, Entrypoint: []string{"sh"}}))
	u.run("kubectl apply -f " + u.source + "/test/journey/testdata/stop.yaml")
	phases := rand.New(rand.NewPCG(1, 0))
	var times []time.Duration
	for range restarts {
		pod := u.waitForPods("quick", 1)[0]
		// The kubelet lists its containers once a second, so the deletions must not keep step with that.
		time.Sleep(time.Second + time.Duration(phases.Int64N(int64(time.Second))))
		u.must(u.client.Delete(u.Context(), &pod))
		times = append(times, u.timeUntilRoomIsFree(pod).Round(time.Millisecond))
	}
	slices.Sort(times)
	fmt.Printf("%d pods have freed their room after %s to %s; the median is %s\n", restarts, times[0], times[restarts-1], times[restarts/2])
}

// timeUntilRoomIsFree counts from the deletion. The scheduler forgets a pod as soon as it has ended, although its object stays a moment longer.
func (u user) timeUntilRoomIsFree(old corev1.Pod) (took time.Duration) {
	isStopping := func(pod *corev1.Pod) bool { return pod.UID == old.UID && pod.DeletionTimestamp != nil }
	u.waitUntil("the old pod has ended", func() bool {
		var deleted time.Time
		for v, pod := range lab.VersionsOf(u.history, isStopping) {
			if deleted.IsZero() {
				deleted = v.Seen
			}
			if v.Deleted || pod.Status.Phase != corev1.PodRunning {
				took = v.Seen.Sub(deleted)
				return true
			}
		}
		return false
	})
	return took
}
