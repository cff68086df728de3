package recorder

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// podWatch shows a Tracker every change of every pod.
type podWatch struct {
	*cluster.PodWatch
	now     func() time.Time
	tracker *gaps.Tracker
	asked   history.Asked // only inside of with
}

func listenTo(pods *cluster.PodWatch, now func() time.Time) *podWatch {
	w := &podWatch{PodWatch: pods, now: now, tracker: gaps.NewTracker(), asked: history.Asked{}}
	pods.Listen(w.tracker)
	return w
}

// with runs use while nobody else changes the Tracker.
func (w *podWatch) with(use func(*gaps.Tracker)) {
	w.Between(func() { use(w.tracker) })
}

// addRequestsTo returns the stored text of history.Asked with the requests that this replica has seen.
func (w *podWatch) addRequestsTo(stored string) string {
	all := history.ParseAsked(stored)
	w.with(func(*gaps.Tracker) {
		w.asked.DropEnded(w.now())
		for node, requests := range w.asked {
			all.Add(node, requests)
		}
	})
	all.DropEnded(w.now())
	return all.Format()
}

// settle returns what the Tracker has decided after the reads that it has asked for.
func (w *podWatch) settle(ctx context.Context, server client.Reader, owners *cluster.Observer, isLast bool) gaps.News {
	ask := func() (news gaps.News) {
		w.with(func(t *gaps.Tracker) {
			switch {
			case isLast:
				news = t.SettleAtEnd(w.now())
			case w.IsListed(): // during a list, a workload can seem to have no pod
				news = t.Settle(w.now())
			}
		})
		return news
	}
	first := ask()
	if len(first.Nodes)+len(first.Sets)+len(first.Owners) == 0 {
		return first
	}
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	// After an error the Tracker asks again, and the time of its question does not count as watched.
	var reads sync.WaitGroup
	for _, name := range first.Nodes {
		reads.Go(func() { w.readNode(ctx, server, name) })
	}
	for _, name := range first.Sets {
		reads.Go(func() { w.readSet(ctx, server, name) })
	}
	for _, name := range first.Owners {
		reads.Go(func() { w.readOwner(ctx, owners, name) })
	}
	reads.Wait()
	news := ask()
	news.Records = append(first.Records, news.Records...)
	news.Doubts = append(first.Doubts, news.Doubts...)
	return news
}

// readNode also shows the Tracker the marks that the informer has missed so far.
func (w *podWatch) readNode(ctx context.Context, server client.Reader, name string) {
	began := w.now()
	var node corev1.Node
	exists, err := cluster.GetObject(ctx, server, client.ObjectKey{Name: name}, &node)
	if err != nil {
		return
	}
	w.with(func(t *gaps.Tracker) {
		t.NodeWasRead(name, node.ResourceVersion, began)
		if exists {
			t.Mark(name, w.now(), func(m *gaps.Marks) { markNode(m, &node, false, w.now()) })
		}
	})
}

func (w *podWatch) readOwner(ctx context.Context, owners *cluster.Observer, name pods.Workload) {
	if wanted, err := owners.ReadWantedPods(ctx, name); err == nil {
		w.with(func(t *gaps.Tracker) { t.OwnerWasRead(name, wanted, w.now()) })
	}
}

func (w *podWatch) readSet(ctx context.Context, server client.Reader, name pods.Workload) {
	if set, err := cluster.ReadSet(ctx, server, name); err == nil {
		w.with(func(t *gaps.Tracker) { t.SetWasRead(name, set) })
	}
}
