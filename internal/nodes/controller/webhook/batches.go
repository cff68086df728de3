package webhook

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
)

// batch is one judgement of a node, for all requests that came before it began.
type batch struct {
	delays []*delay
	done   chan struct{}
}

// joinBatch gets an eviction its next decision. The judgement outlasts the request, so that a slow cluster has decisions, too.
func (d *delays) joinBatch(known *delay, node string) {
	next, isBeingJudged := d.batches[node]
	if next == nil {
		next = &batch{done: make(chan struct{})}
		d.batches[node] = next
	}
	next.delays = append(next.delays, known)
	known.batch = next
	if !isBeingJudged {
		go d.judgeBatches(node)
	}
}

// judgeBatches judges a node for as long as requests wait.
func (d *delays) judgeBatches(node string) {
	for {
		_ = d.judging.Acquire(context.Background(), 1) // fails only if its context ends
		next, asked := d.takeBatch(node)
		if next == nil {
			d.judging.Release(1)
			return
		}
		decisions, err := d.judgeNode(node, asked)
		d.judging.Release(1)
		if err != nil {
			log.Log.Info("evictions go on without a judgement", "node", node, "because", err.Error())
			d.releaseNextBatch(node)
			d.release(next)
			continue
		}
		d.record(next, decisions)
	}
}

// releaseNextBatch lets the evictions go on that have come during a judgement that failed. Otherwise they would wait for a second one, without the others.
func (d *delays) releaseNextBatch(node string) {
	d.mu.Lock()
	next := d.batches[node]
	d.batches[node] = nil
	d.mu.Unlock()
	if next != nil {
		d.release(next)
	}
}

// release ends a batch without a judgement. Only the Jobs that already wait keep their decisions.
func (d *delays) release(failed *batch) {
	d.mu.Lock()
	kept := map[types.NamespacedName]Decision{}
	for _, known := range failed.delays {
		if known.decision.IsForJob {
			kept[known.Pod] = known.decision
		}
	}
	d.mu.Unlock()
	d.record(failed, kept)
}

func (d *delays) takeBatch(node string) (*batch, gentle.Evictions) {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.batches[node]
	if next == nil {
		delete(d.batches, node)
		delete(d.giveUp, node)
		return nil, gentle.Evictions{}
	}
	d.batches[node] = nil
	asked := gentle.Evictions{Since: map[types.NamespacedName]time.Time{}, Grace: map[types.NamespacedName]int64{}}
	for _, known := range next.delays {
		if !d.hasGoneOn(known) {
			asked.Since[known.Pod] = known.since
			asked.Grace[known.Pod] = known.Grace
			asked.IsByEKS = asked.IsByEKS || known.IsByEKS
		}
	}
	asked.Pending = map[types.NamespacedName]time.Time{}
	for key, known := range d.delayed {
		if known.place.Node == node && known.batch != next && d.now().Sub(known.refused) < gentle.LongestPause {
			asked.Pending[key] = known.since
		}
	}
	return next, asked
}

func (d *delays) judgeNode(node string, asked gentle.Evictions) (decisions map[types.NamespacedName]Decision, err error) {
	defer recoverInto(&err)
	ctx, cancel := context.WithTimeout(log.IntoContext(context.Background(), log.Log.WithName("evictions")), judgeTime)
	defer cancel()
	d.mu.Lock()
	d.giveUp[node] = cancel
	d.mu.Unlock()
	decisions, err = d.judge.Judge(ctx, node, asked)
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, errors.New("the single replica of the node could wait no longer")
	}
	return decisions, err
}

// record gives each pod its decision. One that has none may go.
func (d *delays) record(judged *batch, decisions map[types.NamespacedName]Decision) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, known := range judged.delays {
		known.decide(decisions[known.Pod], d.now())
		known.batch = nil
	}
	// A judgement also covers the other Jobs of the node.
	for pod, decision := range decisions {
		if known := d.delayed[pod]; known != nil && known.decision.IsForJob && decision.IsForJob {
			known.decide(decision, d.now())
		}
	}
	close(judged.done)
}

func (known *delay) decide(decision Decision, now time.Time) {
	known.decision, known.judged = decision, now
	if decision.Delays {
		known.located = now
		known.place.Until = decision.Until
	}
}
