package webhook

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// Eviction is what a request asks for.
type Eviction struct {
	Pod types.NamespacedName
	UID types.UID // empty for any pod of that name
}

// Place is where a pod runs whose eviction may have to wait.
type Place struct {
	Node       string
	CordonedAt time.Time // zero if that is not known
}

// Verdict is the answer to an eviction. The zero value lets it go on.
type Verdict struct {
	Delays bool
	Until  time.Time // at the latest
	Why    string
}

// Judge decides by what the API server says. After an error, the evictions go on.
type Judge interface {
	// Locate reads little. It returns false if the eviction cannot have to wait.
	Locate(ctx context.Context, e Eviction) (Place, bool, error)
	// Judge decides about the pods of one node together, and begins or ends their moves. since says for each when its eviction was first delayed,
	// or has the zero time.
	Judge(ctx context.Context, node string, since map[types.NamespacedName]time.Time) (map[types.NamespacedName]Verdict, error)
}

const (
	// answerTime is how long a request waits for its verdict. The API server takes a late answer for consent (N-331).
	answerTime = 2500 * time.Millisecond

	// After these times, the evictions go on without a verdict. Until an eviction is located, it may be one that tasuki must not delay at all.
	locateTime, judgeTime = 15 * time.Second, time.Minute

	// How long a verdict serves further requests. Karpenter repeats a new eviction several times a second, and consent may come after the answer.
	delayStands, consentStands = time.Second, 30 * time.Second

	// A caller that gives up and begins again within this time gets only the rest of its delay. kured does that once an hour.
	memoryTime = 2 * time.Hour
)

// The limits of the work under way (N-334).
const (
	mostWaiting    = 256  // evictions
	mostLocating   = 16   // evictions
	mostJudging    = 4    // nodes
	mostRemembered = 5000 // evictions
)

// delays answers each eviction in time, and bounds its delay even if the Judge never answers.
type delays struct {
	judge Judge
	now   func() time.Time

	waiting, locating, judging *semaphore.Weighted

	mu      sync.Mutex
	delayed map[types.NamespacedName]*delay
	rounds  map[string]*round // the next one of each node that is being judged; nil if no request waits for one
	tidied  time.Time
}

// delay is what is remembered of an eviction that has not gone on yet.
type delay struct {
	asked          time.Time
	since, refused time.Time // its first and its last refusal; zero before that

	inquiry chan struct{} // is closed when the next verdict is there; nil if none is under way
	verdict Verdict
	judged  time.Time // zero without a verdict
}

// round is one judgement of a node, for all requests that came before it began.
type round struct {
	pods []types.NamespacedName
	done chan struct{}
}

func newDelays(judge Judge, now func() time.Time) *delays {
	return &delays{
		judge: judge, now: now, delayed: map[types.NamespacedName]*delay{}, rounds: map[string]*round{},
		waiting: semaphore.NewWeighted(mostWaiting), locating: semaphore.NewWeighted(mostLocating), judging: semaphore.NewWeighted(mostJudging),
	}
}

func (d *delays) answer(ctx context.Context, e Eviction) Verdict {
	inquiry, hasRoom := d.admit(e)
	if !hasRoom { // nothing would bound its delay
		return Verdict{}
	}
	if inquiry != nil {
		ctx, cancel := context.WithTimeout(ctx, answerTime)
		defer cancel()
		select {
		case <-inquiry:
		case <-ctx.Done():
		}
	}
	return d.conclude(e.Pod)
}

// admit remembers a request, and returns the inquiry for which it can wait. There is none if a verdict still stands, or too many are under way.
func (d *delays) admit(e Eviction) (inquiry <-chan struct{}, hasRoom bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	d.tidy(now)
	if d.delayed[e.Pod] == nil && len(d.delayed) >= mostRemembered {
		return nil, false
	}
	if d.delayed[e.Pod] == nil {
		d.delayed[e.Pod] = &delay{}
	}
	known := d.delayed[e.Pod]
	known.asked = now
	if known.stands(now) {
		return nil, true
	}
	if known.inquiry == nil && d.waiting.TryAcquire(1) {
		known.inquiry = make(chan struct{})
		go d.inquire(e, known, known.refused)
	}
	return known.inquiry, true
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
	maps.DeleteFunc(d.delayed, func(_ types.NamespacedName, known *delay) bool { return now.Sub(known.asked) > longestPause })
	d.tidied = now
}

func (known *delay) stands(now time.Time) bool {
	if known.verdict.Delays {
		return now.Sub(known.judged) < delayStands && now.Before(known.verdict.Until)
	}
	return now.Sub(known.judged) < consentStands
}

// inquire gets an eviction its next verdict. It outlasts the request, so that a slow cluster has verdicts, too.
func (d *delays) inquire(e Eviction, known *delay, refusedBefore time.Time) {
	defer d.waiting.Release(1)
	place, mayWait, err := d.locate(e)
	if err != nil {
		log.Log.Info("an eviction goes on without a judgement", "pod", e.Pod.String(), "because", err.Error())
	}
	if err == nil && mayWait {
		<-d.joinRound(e.Pod, place, refusedBefore)
	} else {
		d.record([]types.NamespacedName{e.Pod}, nil)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	close(known.inquiry)
	known.inquiry = nil
}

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

// conclude returns the answer. Without a verdict, the eviction waits, but never beyond its limit.
func (d *delays) conclude(pod types.NamespacedName) Verdict {
	d.mu.Lock()
	defer d.mu.Unlock()
	known, now := d.delayed[pod], d.now()
	if known == nil { // another request for the pod has just gone on
		return Verdict{}
	}
	known.refused = now
	if known.since.IsZero() {
		known.since = now
	}
	v := known.verdict
	if !v.Delays && !known.stands(now) {
		v = Verdict{Delays: true, Until: known.since.Add(pods.LongestDelay), Why: "it is still reading the cluster"}
	}
	if !v.Delays || !now.Before(v.Until) {
		delete(d.delayed, pod)
		return Verdict{}
	}
	return v
}

// joinRound returns a channel that is closed when the pod is judged. refusedBefore is its last refusal before this inquiry.
func (d *delays) joinRound(pod types.NamespacedName, place Place, refusedBefore time.Time) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	known := d.delayed[pod]
	if known != nil && !known.since.IsZero() && refusedBefore.Before(place.CordonedAt) { // the pause between two drains does not count
		known.since = d.now().Add(-max(0, refusedBefore.Sub(known.since)))
		known.verdict, known.judged = Verdict{}, time.Time{}
	}
	next, isBeingJudged := d.rounds[place.Node]
	if next == nil {
		next = &round{done: make(chan struct{})}
		d.rounds[place.Node] = next
	}
	next.pods = append(next.pods, pod)
	if !isBeingJudged {
		go d.judgeRounds(place.Node)
	}
	return next.done
}

// judgeRounds judges a node for as long as requests wait.
func (d *delays) judgeRounds(node string) {
	for {
		_ = d.judging.Acquire(context.Background(), 1) // fails only if its context ends
		next, since := d.takeRound(node)
		if next == nil {
			d.judging.Release(1)
			return
		}
		verdicts, err := d.judgeNode(node, since)
		d.judging.Release(1)
		if err != nil {
			log.Log.Info("evictions go on without a judgement", "node", node, "because", err.Error())
		}
		d.record(next.pods, verdicts)
		close(next.done)
	}
}

func (d *delays) takeRound(node string) (*round, map[types.NamespacedName]time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.rounds[node]
	if next == nil {
		delete(d.rounds, node)
		return nil, nil
	}
	d.rounds[node] = nil
	since := map[types.NamespacedName]time.Time{}
	for _, pod := range next.pods {
		if known := d.delayed[pod]; known != nil {
			since[pod] = known.since
		}
	}
	return next, since
}

func (d *delays) judgeNode(node string, since map[types.NamespacedName]time.Time) (verdicts map[types.NamespacedName]Verdict, err error) {
	defer recoverInto(&err)
	ctx, cancel := context.WithTimeout(log.IntoContext(context.Background(), log.Log.WithName("evictions")), judgeTime)
	defer cancel()
	return d.judge.Judge(ctx, node, since)
}

// record gives each pod its verdict. One that has none may go.
func (d *delays) record(judged []types.NamespacedName, verdicts map[types.NamespacedName]Verdict) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, pod := range judged {
		if known := d.delayed[pod]; known != nil {
			known.verdict, known.judged = verdicts[pod], d.now()
		}
	}
}
