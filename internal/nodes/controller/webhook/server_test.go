package webhook

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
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
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// fakeJudge delays each eviction on one node for as long as the real one would.
type fakeJudge struct {
	takes      time.Duration
	reads      time.Duration // to locate a pod
	isForeign  bool          // the node
	fails      func() error  // may be nil
	consents   bool
	hasJobs    bool // each pod may run for an hour
	cordonedAt time.Time
	spareTime  time.Duration // of the node; 0 if it has no end

	located, judged, grace atomic.Int64
	isByEKS                atomic.Bool
}

func (j *fakeJudge) Locate(ctx context.Context, e Eviction) (Place, bool, error) {
	j.located.Add(1)
	select {
	case <-time.After(j.reads):
	case <-ctx.Done():
	}
	place := Place{UID: "real", Node: "old", CordonedAt: j.cordonedAt, Until: time.Now().Add(cmp.Or(j.spareTime, pods.LongestDelay))}
	return place, !j.isForeign && e.Means(place.UID) && !strings.HasPrefix(e.Pod.Name, "other"), ctx.Err()
}

func (j *fakeJudge) Judge(_ context.Context, _ string, asked gentle.Evictions) (map[types.NamespacedName]Decision, error) {
	j.judged.Add(1)
	j.isByEKS.Store(asked.IsByEKS)
	time.Sleep(j.takes)
	if j.fails != nil {
		return nil, j.fails()
	}
	decisions := map[types.NamespacedName]Decision{}
	for pod, began := range asked.Since {
		j.grace.Store(asked.Grace[pod])
		if began.IsZero() {
			began = time.Now()
		}
		decisions[pod] = Decision{Delays: !j.consents, Until: began.Add(pods.LongestDelay), Why: "its successor starts"}
		if j.hasJobs {
			decisions[pod] = Decision{Delays: true, Until: began.Add(time.Hour), IsForJob: true}
		}
	}
	for pod, began := range asked.Pending {
		decisions[pod] = Decision{Delays: j.hasJobs, Until: began.Add(time.Hour), IsForJob: j.hasJobs}
	}
	return decisions, nil
}

// port is the webhook without a network, so that its time can be simulated.
type port struct {
	t       *testing.T
	handler http.Handler
}

// withPort plays in simulated time, and lets the last judgement end.
func withPort(t *testing.T, judge *fakeJudge, play func(port)) {
	synctest.Test(t, func(t *testing.T) {
		play(port{t, reviewer{"tasuki", newDelays(judge, time.Now)}})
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
	if time.Since(began) > requestTime-time.Second {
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

func TestProbeOfAnOlderCommandIsRefused(t *testing.T) {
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
		"a slow read shows another node": {&fakeJudge{reads: 6 * time.Second, isForeign: true}, 5 * time.Second, 0, locateTime},
		"the API server does not answer": {&fakeJudge{reads: time.Hour}, 5 * time.Second, 0, locateTime},
		"it hangs, and the node ends":    {&fakeJudge{takes: time.Hour, spareTime: 20 * time.Second}, 5 * time.Second, 20 * time.Second, 30 * time.Second},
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

// N-334: the requests for a node share their judgements.
func TestWorkIsLimited(t *testing.T) {
	judge := &fakeJudge{takes: time.Second}
	withPort(t, judge, func(p port) {
		var all sync.WaitGroup
		var delayed atomic.Int64
		for n := range mostConnections {
			all.Go(func() {
				if p.waits(fmt.Sprint("web-", n)) {
					delayed.Add(1)
				}
			})
		}
		all.Wait()
		if delayed.Load() != mostConnections || judge.judged.Load() > 2 {
			t.Errorf("%d evictions wait after %d reads and %d judgements", delayed.Load(), judge.located.Load(), judge.judged.Load())
		}
	})
}

func TestProbeGetsAWarning(t *testing.T) {
	withPort(t, &fakeJudge{}, func(p port) {
		const review = `{"request": {"namespace": "tasuki", "name": %q, "object": {"metadata": {"annotations": {%q: "true"}}}}}`
		_, got := p.post(strings.NewReader(fmt.Sprintf(review, cluster.ProbePod, cluster.ProbeReadsWarnings)))
		if !got.Allowed || strings.Join(got.Warnings, "") != cluster.ProbeAnswer {
			t.Errorf("the probe gets %+v", got)
		}
	})
}

func withOptions(options string) func(*admissionv1.AdmissionRequest) {
	return func(r *admissionv1.AdmissionRequest) { r.Object.Raw = []byte(`{"deleteOptions": ` + options + `}`) }
}

func TestGracePeriodReachesTheJudge(t *testing.T) {
	for asked, want := range map[string]int64{"null": 0, "120": 120, "0": 1, "-5": 1, "9000000000000": 1<<31 - 1} {
		judge := &fakeJudge{}
		withPort(t, judge, func(p port) { p.waits("web", withOptions(`{"gracePeriodSeconds": `+asked+`}`)) })
		if judge.grace.Load() != want {
			t.Errorf("%s becomes %d, want %d", asked, judge.grace.Load(), want)
		}
	}
}

func TestUserOfEKSReachesTheJudge(t *testing.T) {
	for user, want := range map[string]bool{"eks:node-manager": true, "kubernetes-admin": false} {
		judge := &fakeJudge{}
		withPort(t, judge, func(p port) { p.waits("web", func(r *admissionv1.AdmissionRequest) { r.UserInfo.Username = user }) })
		if judge.isByEKS.Load() != want {
			t.Errorf("the eviction of %s counts as one of EKS: %t", user, !want)
		}
	}
}

// N-330: requests for other pods and UIDs neither wait for a judgement, nor change the answer for a single replica.
func TestOnlyALocatedPodIsRefused(t *testing.T) {
	withPort(t, &fakeJudge{reads: 50 * time.Millisecond, takes: 20 * time.Second}, func(p port) {
		for range 3 {
			var all sync.WaitGroup
			for n := range 400 {
				all.Go(func() {
					if p.waits(fmt.Sprint("other-", n)) || p.waits("web", withOptions(`{"preconditions": {"uid": "another"}}`)) {
						t.Error("a request for no single replica is refused")
					}
				})
			}
			synctest.Wait()
			if !p.waits("web") {
				t.Error("the real eviction goes on")
			}
			all.Wait()
			time.Sleep(10 * time.Second)
		}
	})
}

// A busy API server can also delay the next request for longer than placeStands.
func TestMoveOutlastsASlowRead(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, 40 * time.Second} {
		judge := &fakeJudge{}
		withPort(t, judge, func(p port) {
			p.waits("web")
			judge.reads = time.Hour
			if p.waits("shop") {
				t.Error("an unknown pod is refused")
			}
			got := p.delayOf("web", pause)
			if got < pods.LongestDelay-locateTime || got > pods.LongestDelay+pause+locateTime {
				t.Errorf("with a request every %s, the eviction waits for %s", pause, got)
			}
		})
	}
}

func TestHeadersAndConnectionsAreLimited(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config = newHTTPServer(reviewer{})
	server.Config.ReadTimeout = 0 // on a busy machine, it would make room
	server.Start()
	defer server.Close()
	dial := func() net.Conn {
		c, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	answerTo := func(c net.Conn, header string) string {
		fmt.Fprintf(c, "POST %s HTTP/1.0\r\nContent-Length: 2\r\nX: %s\r\n\r\n{}", Path, header)
		answer, _ := io.ReadAll(c)
		return string(answer)
	}
	var open []net.Conn
	for range mostConnections {
		open = append(open, dial())
	}
	if got := answerTo(dial(), "a"); got != "" {
		t.Errorf("one more connection gets %q", got)
	}
	if got := answerTo(open[0], strings.Repeat("a", 3*largestHeader)); !strings.Contains(got, " 431 ") {
		t.Errorf("a long header gets %q", got)
	}
	for _, c := range open[1:] {
		answerTo(c, "a")
	}
	if got := answerTo(dial(), "a"); !strings.Contains(got, `"allowed":true`) {
		t.Errorf("after the others have gone, a request gets %q", got)
	}
}

func TestMemoryIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDelays(&fakeJudge{}, time.Now)
		delays := func(n int) bool {
			return d.answer(Eviction{Pod: types.NamespacedName{Name: fmt.Sprint(n)}}).Delays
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

// N-338
func TestUndecidedEvictionsOfANodeLeaveTogether(t *testing.T) {
	type waits = map[string]limit
	single, bystander := limit{gentle.OnlyReplica, time.Hour}, limit{gentle.Bystander, time.Hour}
	for name, c := range map[string]struct {
		waits       waits
		least, most time.Duration // that the second pod waits
	}{
		"the judgement fails":                {waits{"first": single, "second": limit{gentle.Neighbour, time.Hour}}, judgeTime - 5*time.Second, judgeTime + 5*time.Second},
		"the single replica has to go":       {waits{"first": limit{gentle.OnlyReplica, 20 * time.Second}, "second": limit{gentle.Neighbour, time.Hour}}, 15 * time.Second, 25 * time.Second},
		"a neighbour has to go":              {waits{"first": limit{gentle.Neighbour, 20 * time.Second}, "second": single}, judgeTime - 5*time.Second, judgeTime + 5*time.Second},
		"a bystander beside a single one":    {waits{"first": single, "second": bystander}, judgeTime - 5*time.Second, judgeTime + 5*time.Second},
		"a bystander beside another of them": {waits{"first": bystander, "second": bystander}, 0, answerTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := port{t, reviewer{"tasuki", newDelays(silentJudge{time.Now(), c.waits}, time.Now)}}
			go p.delayOf("first", time.Second)
			time.Sleep(time.Second)
			if got := p.delayOf("second", time.Second); got < c.least || got > c.most {
				t.Errorf("%s: the second eviction waits for %s, want %s to %s", name, got, c.least, c.most)
			}
			time.Sleep(time.Hour)
		})
	}
}

// silentJudge locates pods on one node, and never decides. The limits of its pods count from began.
type silentJudge struct {
	began time.Time
	waits map[string]limit
}

type limit struct {
	role  gentle.Role
	lasts time.Duration
}

func (j silentJudge) Locate(_ context.Context, e Eviction) (Place, bool, error) {
	w := j.waits[e.Pod.Name]
	return Place{Node: "old", Role: w.role, Until: j.began.Add(w.lasts)}, true, nil
}

func (silentJudge) Judge(ctx context.Context, _ string, _ gentle.Evictions) (map[types.NamespacedName]Decision, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// N-501
func TestJobOutlastsAJudgementThatFails(t *testing.T) {
	judge := &fakeJudge{hasJobs: true}
	withPort(t, judge, func(p port) {
		p.waits("report")
		judge.fails = func() error { return errors.New("the API server is away") }
		if got := p.delayOf("report", 10*time.Second); got != time.Hour {
			t.Errorf("the Job has waited for %s, want its hour", got)
		}
	})
}

// Karpenter repeats each eviction every ten seconds, for as long as the Jobs run.
func TestJobsOfANodeShareAJudgement(t *testing.T) {
	judge := &fakeJudge{hasJobs: true}
	withPort(t, judge, func(p port) {
		const jobs, rounds = 20, 30
		for i := range jobs * rounds {
			if !p.waits(fmt.Sprint("build-", i%jobs)) {
				t.Fatal("a Job is evicted")
			}
			time.Sleep(10 * time.Second / jobs)
		}
		if got := judge.judged.Load(); got > jobs+2*rounds {
			t.Errorf("%d requests have needed %d judgements", jobs*rounds, got)
		}
	})
}
