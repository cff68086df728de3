package cases

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var (
	outageSeed  = flag.Uint64("outage.seed", 1, "the `number` from which the benchmarks of outages draw")
	outageDraws = flag.Int("outage.draws", 40, "how many `pools` each draws")
)

// drawsInLab is small, because Karpenter consolidates one node of a cluster at a time.
const drawsInLab, labsAtOnce = 10, 2

const (
	crash  = "crash on new nodes"
	killed = "killed controller"
)

// outageCauses keep the workload "sick" from starting again.
var outageCauses = map[string]func(*pool){
	"admission": func(p *pool) { p.deny("CREATE", "pods", "object.metadata.labels.app == 'sick'") },
	"quota": func(p *pool) {
		p.overdraw(corev1.ResourceList{corev1.ResourceRequestsEphemeralStorage: resource.MustParse("500Mi")})
	},
	"LimitRange": func(p *pool) { // the sick pod is the only one without a request for memory
		p.Apply(p.t, &corev1.LimitRange{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: "defaults"}, Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{
			{Type: corev1.LimitTypeContainer, DefaultRequest: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("500Gi")}},
		}}})
	},
	"priority class": func(p *pool) { kit.Must(p.t, p.Client.Delete(p.t.Context(), p.priorityClass())) },
	"limits":         (*pool).outgrowLimit,
	crash:            func(*pool) {},
}

func (p *pool) priorityClass() client.Object {
	return &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: p.name}}
}

// outageKind is a kind of workload.
type outageKind struct {
	replicas  int
	runsTwice bool // otherwise a crash shows only after the eviction
	objects   func(kit.Workload) []client.Object
}

var outageKinds = map[string]outageKind{
	"single replica": {1, true, func(w kit.Workload) []client.Object { return []client.Object{w.Deployment()} }},
	"three replicas": {3, true, func(w kit.Workload) []client.Object { return []client.Object{w.Deployment()} }},
	"with a budget": {1, true, func(w kit.Workload) []client.Object {
		budget := w.Budget(0)
		budget.Spec.MaxUnavailable, budget.Spec.MinAvailable = nil, new(intstr.FromInt(1))
		return []client.Object{w.Deployment(), budget}
	}},
	"Recreate": {1, false, func(w kit.Workload) []client.Object {
		d := w.Deployment()
		d.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
		return []client.Object{d}
	}},
	"StatefulSet": {1, false, func(w kit.Workload) []client.Object { return append(w.Volume(0, kit.ZoneB), w.StatefulSet()) }},
	"operator":    {1, false, func(w kit.Workload) []client.Object { return []client.Object{w.Operator()} }},
}

// outageEndings come when the first pods have moved, or no attempt has begun.
var outageEndings = map[string]func(*pool, *kit.User){
	"its time":       func(*pool, *kit.User) {},
	"freeze by hand": func(p *pool, u *kit.User) { u.Run("bin/tasuki freeze " + p.name + " --until 12h") },
	"closed budget": func(p *pool, _ *kit.User) { // it opens again, or there would be no consolidation
		budgets := p.nodePool().Spec.Disruption.Budgets
		p.patch(p.nodePool(), `{"spec": {"disruption": {"budgets": [{"nodes": "0"}]}}}`)
		p.awaitEndOfAttempt()
		pool := p.nodePool()
		before := pool.DeepCopy()
		pool.Spec.Disruption.Budgets = budgets
		kit.Must(p.t, p.Client.Patch(p.t.Context(), pool, client.MergeFrom(before)))
	},
	"closed window": func(p *pool, _ *kit.User) {
		now := time.Now().UTC()
		p.patch(&p.policies()[0], `{"spec": {"surge": {"finishInWindow": {"enabled": true}}, "maintenanceWindows": [
			{"timezone": "UTC", "days": ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"], "start": %q, "end": %q}]}}`,
			now.Add(-4*time.Hour).Format("15:04"), now.Add(time.Minute).Format("15:04"))
	},
	killed: func(*pool, *kit.User) {}, // playOutages does that for the whole lab
}

// outage is one draw.
type outage struct {
	number               int
	cause, kind, ending  string
	isLate               bool // the cause arises during the attempt, when the dry runs have passed
	allowsOtherInstances bool // of which the pool has no node
}

func drawOutage(r *rand.Rand, number int) outage {
	pick := func(names []string) string { return names[r.IntN(len(names))] }
	o := outage{number: number, cause: pick(slices.Sorted(maps.Keys(outageCauses))), ending: pick(slices.Sorted(maps.Keys(outageEndings))), allowsOtherInstances: r.IntN(2) == 0}
	o.isLate = number%2 == 1
	o.kind = pick(slices.DeleteFunc(slices.Sorted(maps.Keys(outageKinds)), func(kind string) bool { return o.cause == crash && !outageKinds[kind].runsTwice }))
	return o
}

// BenchmarkOutage gives each pool one workload that cannot start again, among healthy ones, and asks for a rotation. It fails if a workload has no
// ready pod when the attempt has ended and Karpenter is at rest.
func BenchmarkOutage(b *testing.B) {
	tier.Declare(b, tier.Long)
	r := rand.New(rand.NewPCG(*outageSeed, 0))
	byKill := map[bool][]outage{} // a killed controller ends the attempts of the whole lab
	for n := range *outageDraws {
		o := drawOutage(r, n)
		byKill[o.ending == killed] = append(byKill[o.ending == killed], o)
	}
	var down, judged atomic.Int64
	var labs sync.WaitGroup
	free := make(chan struct{}, labsAtOnce)
	for _, draws := range byKill {
		for batch := range slices.Chunk(draws, drawsInLab) {
			labs.Go(func() {
				free <- struct{}{}
				defer func() { <-free }()
				playOutages(b, batch, func(o outage, hasBegun bool, without []string) {
					fmt.Printf("%2d  %-18s  %-14s  %-17s  late: %-5t  an attempt: %-5t  without a ready pod: %v\n", o.number, o.cause, o.kind, o.ending, o.isLate, hasBegun, without)
					if o.isLate && !hasBegun {
						b.Errorf("draw %d was healthy, and began no attempt", o.number)
					}
					judged.Add(1)
					down.Add(int64(min(1, len(without))))
				})
			})
		}
	}
	labs.Wait()
	fmt.Printf("in %d of %d draws, a workload is left without a ready pod\n", down.Load(), judged.Load())
	if down.Load() > 0 || judged.Load() != int64(*outageDraws) {
		b.Errorf("want none in %d draws", *outageDraws)
	}
}

// lifetime ends a lab before the benchmark ends.
type lifetime struct {
	testing.TB
	mu       sync.Mutex
	cleanups []func()
}

func (l *lifetime) Cleanup(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cleanups = append(l.cleanups, f)
}

func (l *lifetime) end() {
	for _, f := range slices.Backward(l.cleanups) {
		f()
	}
}

// playOutages plays some draws side by side in one lab. They all take each step together.
func playOutages(b testing.TB, draws []outage, report func(o outage, hasBegun bool, without []string)) {
	t := &lifetime{TB: b}
	defer t.end()
	c := startCluster(t, false, func(o *kit.Options) { o.WithoutController = true })
	controller, err := c.StartController(t.Context(), "")
	kit.Must(t, err)
	pools, users, hasBegun := make([]*pool, len(draws)), make([]*kit.User, len(draws)), make([]bool, len(draws))
	each := func(step func(i int, p *pool)) {
		var all sync.WaitGroup
		for i := range draws {
			all.Go(func() { step(i, pools[i]) })
		}
		all.Wait()
	}
	for i, o := range draws {
		pools[i] = c.newPool(t, fmt.Sprint("outage", o.number))
	}
	each(func(i int, p *pool) { users[i] = draws[i].setUp(p) })
	c.SetBootTime(t, "default", 30*time.Second) // a late cause arises in this time
	each(func(i int, p *pool) {
		p.beginChange()
		users[i].Run("bin/tasuki rotate nodepool " + p.name)
		hasBegun[i] = kit.Wait(45*time.Second, p.isRotating)
		if draws[i].isLate {
			outageCauses[draws[i].cause](p)
		}
		if hasBegun[i] {
			p.awaitFirstMoves()
		}
		outageEndings[draws[i].ending](p, users[i])
	})
	if draws[0].ending == killed {
		controller.Kill()
		time.Sleep(time.Minute)
		_, err = c.StartController(t.Context(), "")
		kit.Must(t, err)
	}
	each(func(_ int, p *pool) { p.awaitEndOfAttempt() })
	each(func(i int, p *pool) {
		p.awaitRest()
		without := slices.DeleteFunc([]string{"sick", "a", "b", "c", "web"}, func(app string) bool { return p.app(app).Ready() > 0 })
		report(draws[i], hasBegun[i], without)
	})
}

// setUp returns when all pods serve under the policy of the README, with shorter timeouts, and an early cause is in place.
func (o outage) setUp(p *pool) *kit.User {
	kind := outageKinds[o.kind]
	sick := p.workload("sick", kind.replicas)
	sick.Mebibytes = 0
	if o.cause == crash {
		sick.Start = never
	}
	sick.Change = func(pod *corev1.PodTemplateSpec) {
		pod.Spec.PriorityClassName = p.name
		pod.Spec.Containers[0].Resources.Requests[corev1.ResourceEphemeralStorage] = resource.MustParse("1Gi")
	}
	p.deploy(5, append(p.neighbours(), p.priorityClass(), p.workload("web", 2).Deployment())...)
	p.startOnce(sick, kind.objects(sick)...)
	if o.allowsOtherInstances {
		p.Apply(p.t, kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "lab-small", "lab-medium"), kit.Require(corev1.LabelTopologyZone, kit.ZoneB)))
	}
	u := p.adopt()
	p.setSurge(`{"readyTimeout": "2m", "verify": {"timeout": "1m"}, "pacedDrain": {"timeout": "3m"}}`)
	if !o.isLate {
		outageCauses[o.cause](p)
	}
	time.Sleep(5 * time.Second) // admission has caches
	return u
}

// awaitFirstMoves returns when the first successors have had the time to become ready.
func (p *pool) awaitFirstMoves() {
	kit.Wait(90*time.Second, func() bool { return p.past().Created(p.changed) > 0 })
	time.Sleep(15 * time.Second)
}
