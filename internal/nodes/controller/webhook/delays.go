package webhook

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/flowcontrol"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Eviction is what a request asks for.
type Eviction struct {
	Pod   types.NamespacedName
	UID   types.UID // empty for any pod of that name
	Grace int64     // in seconds; 0 leaves the pod its own grace period

	IsByEKS bool // it comes from drainer.UserOfEKS
}

// Means reports whether the eviction is for the pod of its name that has this UID.
func (e Eviction) Means(uid types.UID) bool { return e.UID == "" || e.UID == uid }

// Place is what the API server says about a pod whose eviction may have to wait.
type Place struct {
	UID        types.UID
	Node       string
	CordonedAt time.Time // zero if that is not known

	gentle.Wait // no delay may last longer
}

// Decision is the answer to an eviction. The zero value lets it go on.
type Decision struct {
	Delays bool
	Until  time.Time // at the latest
	Why    string
	// IsForJob is set for a delay that lasts until the pod has finished. That can take hours, so a judgement that fails does not end it.
	IsForJob bool

	Warning string // for the caller of an eviction that goes on
}

// Judge decides by what the API server says. After an error, the evictions go on.
type Judge interface {
	// Locate reads little, and makes no dry run. It returns true only for a pod whose eviction may have to wait, or gets a warning.
	Locate(ctx context.Context, e Eviction) (Place, bool, error)
	// Judge decides about the pods of one node together, and begins or ends their moves.
	Judge(ctx context.Context, node string, asked gentle.Evictions) (map[types.NamespacedName]Decision, error)
}

const (
	// How long after its arrival a request waits for its place, and for its decision. The API server takes a late answer for consent (N-331).
	locateTime, answerTime = 4 * time.Second, 2500 * time.Millisecond

	// After this time, the evictions of a node go on together, without a decision.
	judgeTime = time.Minute

	// How long a decision serves further requests. Karpenter repeats a new eviction several times a second, and consent may come after the answer.
	delayStands, consentStands = time.Second, 30 * time.Second

	// jobStands is the same for a Job. A spot notice has to end its delay in time.
	jobStands = 5 * time.Second
	// placeStands is how long a pod is not located again. One slow read must not end a pod whose successor is starting.
	placeStands = 30 * time.Second

	// A caller that gives up and begins again within this time gets only the rest of its delay. kured does that once an hour.
	memoryTime = 2 * time.Hour
)

// The limits of the work under way (N-334).
const (
	mostLocating   = 64   // evictions
	mostJudging    = 4    // nodes
	mostRemembered = 5000 // evictions
)

// delays answers each eviction in time, and bounds its delay even if the Judge never answers. A request leaves no trace here until its pod is
// located, so one that is made up changes no other answer.
type delays struct {
	judge Judge
	now   func() time.Time

	locating, judging *semaphore.Weighted
	logLines          flowcontrol.PassiveRateLimiter // that a request can cause

	mu      sync.Mutex
	delayed map[types.NamespacedName]*delay
	batches map[string]*batch             // the next one of each node that is being judged; nil if no request waits for one
	giveUp  map[string]context.CancelFunc // ends the judgement of a node
	tidied  time.Time
}

// delay is what is remembered of an eviction that has not gone on yet.
type delay struct {
	Eviction // with the UID of the pod

	place          Place
	located        time.Time // or confirmed by a decision
	since, refused time.Time // its first and its last refusal; zero before that

	batch    *batch // that brings its next decision, or nil
	decision Decision
	judged   time.Time // zero without a decision
}

func newDelays(judge Judge, now func() time.Time) *delays {
	return &delays{
		judge: judge, now: now, delayed: map[types.NamespacedName]*delay{}, batches: map[string]*batch{}, giveUp: map[string]context.CancelFunc{},
		locating: semaphore.NewWeighted(mostLocating), judging: semaphore.NewWeighted(mostJudging),
		logLines: flowcontrol.NewTokenBucketPassiveRateLimiter(1, 20),
	}
}

func (d *delays) answer(e Eviction) Decision {
	timeout := time.After(answerTime)
	place, mayWait := d.placeOf(e)
	if !mayWait {
		return Decision{}
	}
	known, next := d.admit(e, place)
	if next != nil {
		select {
		case <-next.done:
		case <-timeout:
		}
	}
	return d.conclude(known)
}

// placeOf returns false unless the eviction may have to wait, and its node is known to be drained.
func (d *delays) placeOf(e Eviction) (Place, bool) {
	last, isFresh := d.recallPlace(e)
	if isFresh {
		return last, true
	}
	place, mayWait, err := d.locate(e)
	// A read that fails is no reason to end a delay before its limit.
	if err != nil && d.now().Before(last.Until) {
		return last, true
	}
	if err != nil && d.logLines.TryAccept() {
		log.Log.Info("an eviction goes on without a judgement", "pod", e.Pod.String(), "because", err.Error())
	}
	return place, mayWait && err == nil
}

func (d *delays) recallPlace(e Eviction) (Place, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	known := d.delayed[e.Pod]
	if known == nil || !e.Means(known.UID) {
		return Place{}, false
	}
	return known.place, known.hasPlace(d.now())
}

func (known *delay) hasPlace(now time.Time) bool { return now.Sub(known.located) < placeStands }

func (d *delays) locate(e Eviction) (place Place, mayWait bool, err error) {
	defer recoverInto(&err)
	ctx, cancel := context.WithTimeout(context.Background(), locateTime)
	defer cancel()
	if err := d.locating.Acquire(ctx, 1); err != nil {
		return Place{}, false, err
	}
	defer d.locating.Release(1)
	return d.judge.Locate(ctx, e)
}

// recoverInto keeps a panic from ending the controller, as controller-runtime does in a pass over a NodePool.
func recoverInto(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("panic: %v", cause)
	}
}

// admit remembers a located eviction, or returns nil if there is no room. It also returns the batch to wait for, unless a decision still stands.
func (d *delays) admit(e Eviction, place Place) (*delay, *batch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	d.tidy(now)
	known := d.delayed[e.Pod]
	if known == nil && len(d.delayed) >= mostRemembered {
		return nil, nil
	}
	if known == nil || known.UID != place.UID {
		known = &delay{Eviction: Eviction{Pod: e.Pod, UID: place.UID}}
		d.delayed[e.Pod] = known
	}
	known.Grace = e.Grace
	known.IsByEKS = e.IsByEKS
	if !known.hasPlace(now) {
		known.setPlace(place, now)
	}
	if known.batch == nil && !known.stands(now) {
		d.joinBatch(known, place.Node)
	}
	return known, known.batch
}

func (known *delay) setPlace(place Place, now time.Time) {
	if !known.refused.IsZero() && known.refused.Before(place.CordonedAt) {
		known.resume(now)
	}
	place.Until = times.EarlierOf(place.Until, known.place.Until) // a notice counts from the first request
	known.place, known.located = place, now
}

// resume continues a delay in a new drain. The pause between the two drains does not count.
func (known *delay) resume(now time.Time) {
	waited := known.refused.Sub(known.since)
	*known = delay{Eviction: known.Eviction, batch: known.batch, since: now.Add(-waited), refused: now}
}

func (known *delay) stands(now time.Time) bool {
	age := now.Sub(known.judged)
	switch {
	case known.decision.IsForJob:
		return age < jobStands && now.Before(known.decision.Until)
	case known.decision.Delays:
		return age < delayStands && now.Before(known.decision.Until)
	}
	return age < consentStands
}

// tidy forgets the evictions for which nobody asks any more, and sooner if there is no room for others.
func (d *delays) tidy(now time.Time) {
	if now.Sub(d.tidied) < time.Minute {
		return
	}
	longestPause := memoryTime
	if len(d.delayed) > mostRemembered/2 {
		longestPause = pods.LongestDelay
	}
	maps.DeleteFunc(d.delayed, func(_ types.NamespacedName, known *delay) bool { return now.Sub(known.located) > longestPause })
	d.tidied = now
}

// conclude returns the answer, which is consent if known is nil. Without a decision, the eviction waits, but never beyond its limit.
func (d *delays) conclude(known *delay) Decision {
	d.mu.Lock()
	defer d.mu.Unlock()
	if known == nil || d.hasGoneOn(known) {
		return Decision{}
	}
	now := d.now()
	known.refused = now
	if known.since.IsZero() {
		known.since = now
	}
	v := known.decision
	isUndecided := !v.Delays && !known.stands(now)
	if isUndecided && (known.place.Role != gentle.Bystander || d.hasSingleBeside(known)) {
		v = Decision{Delays: true, Until: known.since.Add(pods.LongestDelay), Why: "it is checking whether a workload of this node can start its new pod first"}
	}
	v.Until = times.EarlierOf(v.Until, known.place.Until)
	if v.Delays && now.Before(v.Until) {
		return v
	}
	delete(d.delayed, known.Pod)
	// The neighbours have waited for the decision about this pod, so they leave with it.
	if giveUp := d.giveUp[known.place.Node]; giveUp != nil && isUndecided && known.place.Role == gentle.OnlyReplica && !d.hasSingleBeside(known) {
		giveUp()
	}
	return Decision{Warning: v.Warning}
}

// hasSingleBeside reports whether a single replica of the same node waits.
func (d *delays) hasSingleBeside(known *delay) bool {
	for _, other := range d.delayed {
		isWanted := other.batch != nil || d.now().Sub(other.refused) < gentle.LongestPause
		if other != known && other.place.Node == known.place.Node && other.place.Role == gentle.OnlyReplica && isWanted {
			return true
		}
	}
	return false
}

// hasGoneOn reports whether another request for the pod has got consent.
func (d *delays) hasGoneOn(known *delay) bool { return d.delayed[known.Pod] != known }
