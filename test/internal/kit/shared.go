package kit

import (
	"flag"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// Shared lets parallel tests use the same clusters. A cluster ends as soon as no test needs it, because other labs wait for its turn.
type Shared[C io.Closer] struct {
	Start func() (C, error)

	Clusters int // how many run at a time
	AtOnce   int // how many tests use one cluster at a time
	InAll    int // how many tests use one cluster before it ends, if they leave their objects behind; 0 means any number

	mu      sync.Mutex
	changed *sync.Cond
	running []*sharedCluster[C]
	waiting int
}

type sharedCluster[C io.Closer] struct {
	start       func() (C, error)
	users, uses int // now, and so far
}

// Use makes the test parallel, and returns a cluster as soon as one has room for it.
func (s *Shared[C]) Use(t *testing.T) C {
	t.Helper()
	tier.Declare(t, tier.CI)
	t.Parallel()
	shared := s.enter()
	c, err := shared.start()
	began := time.Now()
	t.Cleanup(func() {
		t.Logf("used its cluster for %.0f s", time.Since(began).Seconds())
		Must(t, s.leave(shared))
	})
	Must(t, err)
	return c
}

func (s *Shared[C]) isUsedUp(c *sharedCluster[C]) bool { return s.InAll > 0 && c.uses >= s.InAll }

func (s *Shared[C]) enter() *sharedCluster[C] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = sync.NewCond(&s.mu)
	}
	s.waiting++
	for {
		for _, c := range s.running {
			if c.users < s.AtOnce && !s.isUsedUp(c) {
				s.waiting--
				c.users++
				c.uses++
				s.changed.Broadcast()
				return c
			}
		}
		if len(s.running) < s.Clusters {
			s.running = append(s.running, &sharedCluster[C]{start: sync.OnceValues(s.Start)})
			continue
		}
		s.changed.Wait()
	}
}

// leave ends the cluster if this was its last test.
func (s *Shared[C]) leave(c *sharedCluster[C]) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.users--
	s.changed.Broadcast()
	for c.users == 0 && s.waiting > 0 && !s.isUsedUp(c) { // a waiting test takes this cluster or another one
		s.changed.Wait()
	}
	i := slices.Index(s.running, c)
	if c.users > 0 || i < 0 {
		return nil
	}
	s.running = slices.Delete(s.running, i, i+1)
	s.changed.Broadcast()
	if started, err := c.start(); err == nil { // Use has reported the error
		return started.Close()
	}
	return nil
}

// Main runs the tests of a package. They mostly wait, so only the clusters limit how many run at a time.
func Main(m *testing.M) {
	flag.Parse()
	if err := flag.Set("test.parallel", "1000"); err != nil {
		panic(err)
	}
	m.Run()
}
