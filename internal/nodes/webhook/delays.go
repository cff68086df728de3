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
	judgeTime  = time.Minute

	// How long a verdict serves further requests. Karpenter repeats a new eviction several times a second, and consent may come after the answer.
	delayStands, consentStands = time.Second, 30 * time.Second

	// A caller that gives up and begins again within this time gets no second delay.
	memoryTime = 15 * time.Minute
)

// The limits of the work under way (N-334).
const (
	mostWaiting    = 256  // requests
	mostLocating   = 16   // requests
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
	since   time.Time // of its first refusal; zero before that
	asked   time.Time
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
	isJudged, hasRoom := d.admit(e.Pod)
	if !hasRoom { // nothing would bound its delay
		return Verdict{}
	}
	if !isJudged && d.waiting.TryAcquire(1) {
		defer d.waiting.Release(1)
		d.awaitVerdict(ctx, e)
	}
	return d.conclude(e.Pod)
}

// admit remembers a request, and reports whether it has a verdict that still stands.
func (d *delays) admit(pod types.NamespacedName) (isJudged, hasRoom bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	if now.Sub(d.tidied) >= time.Minute {
		maps.DeleteFunc(d.delayed, func(_ types.NamespacedName, known *delay) bool { return now.Sub(known.asked) > memoryTime })
		d.tidied = now
	}
	if d.delayed[pod] == nil && len(d.delayed) >= mostRemembered {
		return false, false
	}
	if d.delayed[pod] == nil {
		d.delayed[pod] = &delay{}
	}
	d.delayed[pod].asked = now
	return d.delayed[pod].stands(now), true
}

func (known *delay) stands(now time.Time) bool {
	if known.verdict.Delays {
		return now.Sub(known.judged) < delayStands && now.Before(known.verdict.Until)
	}
	return now.Sub(known.judged) < consentStands
}

// awaitVerdict returns when the eviction has a new verdict, or after answerTime.
func (d *delays) awaitVerdict(ctx context.Context, e Eviction) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if d.locating.Acquire(ctx, 1) != nil {
		return
	}
	place, mayWait, err := d.judge.Locate(ctx, e)
	d.locating.Release(1)
	if err != nil && ctx.Err() != nil {
		return
	}
	if err != nil {
		log.FromContext(ctx).Info("an eviction goes on without a judgement", "pod", e.Pod.String(), "because", err.Error())
	}
	if err != nil || !mayWait {
		d.record([]types.NamespacedName{e.Pod}, nil)
		return
	}
	select {
	case <-d.joinRound(e.Pod, place):
	case <-ctx.Done():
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

// joinRound returns a channel that is closed when the pod is judged.
func (d *delays) joinRound(pod types.NamespacedName, place Place) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	known := d.delayed[pod]
	if known != nil && known.since.Before(place.CordonedAt) { // that was an earlier drain
		*known = delay{asked: known.asked}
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

// judgeRounds judges a node for as long as requests wait. A round outlasts them, so that a slow cluster gets verdicts, too.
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
	defer func() { // as in a pass over a NodePool, a panic must not end the controller
		if cause := recover(); cause != nil {
			verdicts, err = nil, fmt.Errorf("panic: %v", cause)
		}
	}()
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
