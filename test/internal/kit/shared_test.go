package kit

import (
	"cmp"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type countedCluster struct{ users, uses, ends atomic.Int32 }

func (c *countedCluster) Close() error {
	c.ends.Add(1)
	return nil
}

func TestSharedClustersKeepTheirLimitsAndEnd(t *testing.T) {
	for _, inAll := range []int{0, 3, 5} {
		synctest.Test(t, func(t *testing.T) {
			const tests = 40
			started := make(chan *countedCluster, tests)
			s := Shared[*countedCluster]{Clusters: 2, AtOnce: 3, InAll: inAll, Start: func() (*countedCluster, error) {
				c := &countedCluster{}
				started <- c
				return c, nil
			}}
			var all sync.WaitGroup
			for n := range tests {
				all.Go(func() {
					shared := s.enter()
					c, _ := shared.start()
					users, uses := int(c.users.Add(1)), int(c.uses.Add(1))
					time.Sleep(time.Duration(1+n%4) * time.Minute)
					if users > s.AtOnce || uses > cmp.Or(inAll, tests) || c.ends.Load() > 0 {
						t.Errorf("InAll %d: a cluster has %d tests, has had %d, and has ended %d times", inAll, users, uses, c.ends.Load())
					}
					c.users.Add(-1)
					_ = s.leave(shared) // Close returns no error
				})
			}
			all.Wait()
			if inAll == 0 && len(started) != s.Clusters {
				t.Errorf("%d clusters have started, want %d", len(started), s.Clusters)
			}
			close(started)
			for c := range started {
				if c.ends.Load() != 1 {
					t.Errorf("InAll %d: a cluster has ended %d times", inAll, c.ends.Load())
				}
			}
		})
	}
}
