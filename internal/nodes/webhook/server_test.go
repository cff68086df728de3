package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// fakeJudge delays each eviction on one node for as long as the real one would.
type fakeJudge struct {
	takes      time.Duration
	reads      time.Duration // to locate a pod
	isForeign  bool          // the node
	fails      func() error  // may be nil
	consents   bool
	cordonedAt time.Time

	located, judged atomic.Int64
}

func (j *fakeJudge) Locate(ctx context.Context, _ Eviction) (Place, bool, error) {
	j.located.Add(1)
	select {
	case <-time.After(j.reads):
	case <-ctx.Done():
	}
	return Place{Node: "old", CordonedAt: j.cordonedAt}, !j.isForeign, ctx.Err()
}

func (j *fakeJudge) Judge(_ context.Context, _ string, since map[types.NamespacedName]time.Time) (map[types.NamespacedName]Verdict, error) {
	j.judged.Add(1)
	time.Sleep(j.takes)
	if j.fails != nil {
		return nil, j.fails()
	}
	verdicts := map[types.NamespacedName]Verdict{}
	for pod, began := range since {
		if began.IsZero() {
			began = time.Now()
		}
		verdicts[pod] = Verdict{Delays: !j.consents, Until: began.Add(pods.LongestDelay), Why: "its successor starts"}
	}
	return verdicts, nil
}

// port is the webhook without a network, so that its time can be simulated.
type port struct {
	t       *testing.T
	handler http.Handler
}

// withPort plays in simulated time, and lets the last judgement end.
func withPort(t *testing.T, judge *fakeJudge, play func(port)) {
	synctest.Test(t, func(t *testing.T) {
		play(port{t, newHandler("tasuki", newDelays(judge, time.Now))})
		time.Sleep(3*judge.takes + locateTime)
	})
}

func (p port) post(body io.Reader) (code int, response *admissionv1.AdmissionResponse) {
	request, recorded := httptest.NewRequest(http.MethodPost, Path, body), httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/json")
	p.handler.ServeHTTP(recorded, request)
	var review admissionv1.AdmissionReview
	_ = json.Unmarshal(recorded.Body.Bytes(), &review) // an HTTP error has none
	return recorded.Code, review.Response
}

// waits reports whether an eviction gets a 429. No other refusal and no late answer is allowed (N-331).
func (p port) waits(pod string, changes ...func(*admissionv1.AdmissionRequest)) bool {
	p.t.Helper()
	r := &admissionv1.AdmissionRequest{UID: "request", Namespace: "shop", Name: pod, SubResource: "eviction"}
	r.Object.Raw = []byte(`{}`)
	for _, change := range changes {
		change(r)
	}
	body, _ := json.Marshal(admissionv1.AdmissionReview{TypeMeta: metav1.TypeMeta{APIVersion: "admission.k8s.io/v1", Kind: "AdmissionReview"}, Request: r})
	began := time.Now()
	_, response := p.post(bytes.NewReader(body))
	if time.Since(began) >= 3*time.Second {
		p.t.Errorf("the answer took %s", time.Since(began))
	}
	if response == nil || response.UID != r.UID { // the API server ignores the webhook
		return false
	}
	if !response.Allowed && response.Result.Code != http.StatusTooManyRequests {
		p.t.Errorf("kubectl drain would abort at %+v", response.Result)
	}
	return !response.Allowed
}

// delayOf repeats an eviction until it goes on.
func (p port) delayOf(pod string, pause time.Duration) time.Duration {
	began := time.Now()
	for p.waits(pod) && time.Since(began) < time.Hour {
		time.Sleep(pause)
	}
	return time.Since(began)
}

func TestSomeRequestsAreNotJudged(t *testing.T) {
	for name, change := range map[string]func(*admissionv1.AdmissionRequest){
		"a dry run":                func(r *admissionv1.AdmissionRequest) { r.DryRun = new(true) },
		"a dry run in the options": func(r *admissionv1.AdmissionRequest) { r.Object.Raw = []byte(`{"deleteOptions": {"dryRun": ["All"]}}`) },
		"tasuki's own": func(r *admissionv1.AdmissionRequest) {
			r.UserInfo.Username = "system:serviceaccount:tasuki:tasuki-controller"
		},
		"no eviction":      func(r *admissionv1.AdmissionRequest) { r.SubResource = "binding" },
		"no name of a pod": func(r *admissionv1.AdmissionRequest) { r.Name = "../secrets/a" },
		"no namespace":     func(r *admissionv1.AdmissionRequest) { r.Namespace = "" },
		"a wrong body":     func(r *admissionv1.AdmissionRequest) { r.Object.Raw = []byte(`{"deleteOptions": 1}`) },
		"too large": func(r *admissionv1.AdmissionRequest) {
			r.UserInfo.Groups = []string{strings.Repeat("a", largestRequest)}
		},
	} {
		judge := &fakeJudge{}
		withPort(t, judge, func(p port) {
			if p.waits("web", change) || judge.located.Load() > 0 {
				t.Errorf("%s is judged", name)
			}
			if !p.waits("web") {
				t.Error("a real eviction goes on")
			}
		})
	}
}

func TestProbeIsRefused(t *testing.T) {
	withPort(t, &fakeJudge{consents: true}, func(p port) {
		if !p.waits(cluster.ProbePod, func(r *admissionv1.AdmissionRequest) { r.Namespace, r.DryRun = "tasuki", new(true) }) {
			t.Error("the probe gets no words of the webhook")
		}
	})
}

func TestEachDelayEnds(t *testing.T) {
	const limit = pods.LongestDelay
	for name, c := range map[string]struct {
		judge              *fakeJudge
		pause, least, most time.Duration
	}{
		"the successor never starts":     {&fakeJudge{}, 5 * time.Second, limit, limit + 10*time.Second},
		"the caller seldom asks":         {&fakeJudge{}, 7 * time.Minute, limit, 7 * time.Minute},
		"the judge hangs":                {&fakeJudge{takes: time.Hour}, 5 * time.Second, limit, limit + 15*time.Second},
		"consent comes after an answer":  {&fakeJudge{takes: 8 * time.Second, consents: true}, 10 * time.Second, 8 * time.Second, 15 * time.Second},
		"a slow read shows another node": {&fakeJudge{reads: 6 * time.Second, isForeign: true}, 5 * time.Second, 0, 10 * time.Second},
		"the API server does not answer": {&fakeJudge{reads: time.Hour}, 5 * time.Second, 0, 25 * time.Second},
		"the judge fails":                {&fakeJudge{fails: func() error { return errors.New("no right") }}, time.Second, 0, 0},
		"the judge panics":               {&fakeJudge{fails: func() error { panic("a fault") }}, time.Second, 0, 0},
	} {
		withPort(t, c.judge, func(p port) {
			if got := p.delayOf("web", c.pause); got < c.least || got > c.most {
				t.Errorf("%s: the eviction waits for %s, want %s to %s", name, got, c.least, c.most)
			}
		})
	}
}

// A caller such as kured gives up after its timeout, uncordons the node, and begins again later.
func TestRepeatedDrainsShareOneDelay(t *testing.T) {
	judge := &fakeJudge{}
	withPort(t, judge, func(p port) {
		for range 3 {
			judge.cordonedAt = time.Now()
			for began := time.Now(); time.Since(began) <= time.Minute; time.Sleep(5 * time.Second) {
				if !p.waits("web") {
					t.Fatal("the pause between two drains counts as a delay")
				}
			}
			time.Sleep(time.Hour)
		}
		judge.cordonedAt = time.Now()
		if got := p.delayOf("web", 5*time.Second); got != 2*time.Minute {
			t.Errorf("after three minutes in earlier drains, the eviction waits for %s", got)
		}
	})
}

// N-334: the requests for a node share their judgements, and those beyond the limits cause no work.
func TestWorkIsLimited(t *testing.T) {
	judge := &fakeJudge{takes: time.Second}
	withPort(t, judge, func(p port) {
		var all sync.WaitGroup
		var delayed atomic.Int64
		for n := range mostRequests {
			all.Go(func() {
				if p.waits(fmt.Sprint("web-", n)) {
					delayed.Add(1)
				}
			})
		}
		all.Wait()
		if delayed.Load() != mostRequests || judge.located.Load() != mostWaiting || judge.judged.Load() > 2 {
			t.Errorf("%d evictions wait after %d reads and %d judgements", delayed.Load(), judge.located.Load(), judge.judged.Load())
		}
	})
}

func TestSilentClientsAreLimited(t *testing.T) {
	withPort(t, &fakeJudge{}, func(p port) {
		silent, end := io.Pipe()
		defer end.Close()
		for range mostRequests {
			go p.post(silent)
		}
		synctest.Wait()
		if code, _ := p.post(strings.NewReader("{}")); code != http.StatusServiceUnavailable {
			t.Errorf("one more request gets %d", code)
		}
	})
}

func TestMemoryIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDelays(&fakeJudge{}, time.Now)
		delays := func(n int) bool {
			return d.answer(t.Context(), Eviction{Pod: types.NamespacedName{Name: fmt.Sprint(n)}}).Delays
		}
		for n := range mostRemembered {
			delays(n)
		}
		if delays(mostRemembered) {
			t.Error("an eviction waits although nothing bounds that")
		}
		if time.Sleep(memoryTime + time.Second); !delays(mostRemembered) || len(d.delayed) != 1 {
			t.Errorf("%d evictions are remembered", len(d.delayed))
		}
	})
}
