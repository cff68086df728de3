package cases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// readmeCases have only what the README leads to: the policy of init, and a NodePool with Karpenter's defaults.
var readmeCases = scenarios{
	"readme-single-replicas": inCI(func(p *pool) {
		guarded := p.workload("guarded", 1)
		budget := guarded.Budget(0)
		budget.Spec.MaxUnavailable, budget.Spec.MinAvailable = nil, new(intstr.FromInt(1))
		plain := p.workload("plain", 1).Deployment()
		plain.Spec.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{MaxUnavailable: new(intstr.FromInt(1))}
		p.deploy(2, plain, guarded.Deployment(), budget)
		u := p.adopt()
		plan := u.Run("bin/tasuki plan -o json " + p.name)
		for _, want := range []string{"every release: Deployment " + p.name + `/plain"`, "from consolidation: Deployment " + p.name + `/guarded"`} {
			if !strings.Contains(plan, want) {
				p.t.Errorf("the plan lacks %q:\n%s", want, plan)
			}
		}
		p.rotate(u)
		p.expectFewest(map[string]int{"plain": 1, "guarded": 1})
		p.expectMoves(2)
		p.expectGaps()
	}),
	"readme-replicas-without-a-budget": long(func(p *pool) {
		p.deploy(5, p.workload("web", 3).Deployment(), p.workload("operated", 2).Operator())
		p.rotate(p.adopt())
		p.expectFewest(map[string]int{"web": 2, "operated": 1})
		p.expectMoves(5)
		p.expectGaps()
	}),
	"readme-gaps-are-named": inCI(func(p *pool) {
		db, queue := p.workload("db", 1), p.workload("queue", 1).Deployment()
		queue.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
		p.deploy(3, append(db.Volume(0, kit.ZoneB), db.StatefulSet(), queue, p.workload("web", 1).Deployment())...)
		u := p.adopt()
		plan := fmt.Sprint(p.plan(u).Gaps)
		for app, isNamed := range map[string]bool{"db": true, "queue": true, "web": false} {
			if strings.Contains(plan, p.name+"/"+app) != isNamed {
				p.t.Errorf("want that the plan names a gap of %s: %t\n%s", app, isNamed, plan)
			}
		}
		p.rotate(u)
		p.expectFewest(map[string]int{"web": 1})
		p.expectGaps("db", "queue")
	}),
	"readme-quota-has-no-room": inCI(func(p *pool) {
		quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: "memory"}}
		quota.Spec.Hard = corev1.ResourceList{corev1.ResourceRequestsMemory: resource.MustParse("1Gi")}
		large := p.workload("large", 1)
		large.Mebibytes = 600
		p.deploy(2, quota, large.Deployment(), p.workload("small", 1).Deployment())
		p.rotate(p.adopt())
		p.expectFewest(map[string]int{"small": 1})
		p.expectGaps("large")
	}),
	"readme-two-full-nodes": long(func(p *pool) {
		web := p.workload("web", 2)
		web.Milli = 1500
		p.deploy(2, web.Deployment(), web.Budget(1))
		p.rotate(p.adopt())
		p.expectFewest(map[string]int{"web": 1})
		p.expectMoves(2)
	}),
	"readme-job-ends-first": inCI(func(p *pool) {
		report := p.workload("report", 1)
		report.Start = 45 * time.Second // until it ends
		job := report.Job()
		job.Spec.Template.Annotations[karpv1.DoNotDisruptAnnotationKey] = "true"
		p.deploy(1, p.workload("web", 1).Deployment())
		p.Apply(p.t, job)
		p.await("the job", func() bool {
			return len(p.pods()) == 2 && !slices.ContainsFunc(p.pods(), func(pod corev1.Pod) bool { return pod.Spec.NodeName == "" })
		})
		u := p.User(p.t)
		u.Init(p.name)
		u.ApplyPolicy()
		p.rotate(u)
		kit.Must(p.t, p.Client.Get(p.t.Context(), client.ObjectKeyFromObject(job), job))
		if pods := p.app("report").Created(time.Time{}); job.Status.Succeeded != 1 || pods != 1 {
			p.t.Errorf("the job has had %d pods, and has the status %+v", pods, job.Status)
		}
		p.expectFewest(map[string]int{"web": 1})
	}),
	"readme-freeze": inCI(func(p *pool) {
		p.deploy(1, p.workload("web", 1).Deployment())
		u := p.adopt()
		u.Run("bin/tasuki freeze " + p.name + " --until 1h")
		p.request(&p.claims()[0])    // the command would refuse
		time.Sleep(20 * time.Second) // a rotation would have launched a node
		if p.expectMoves(0); len(p.claims()) != 1 {
			p.t.Errorf("a frozen pool has the nodes %v", p.describeNodes())
		}
		u.Run("bin/tasuki unfreeze " + p.name)
		p.awaitReplacement()
		p.expectFewest(map[string]int{"web": 1})
	}),
}

// newPool returns a case without a file. Its NodePool and its namespace have its name.
func (c *cluster) newPool(t testing.TB, name string) *pool {
	return &pool{cluster: c, t: t, name: name, namespace: name}
}

func (p *pool) workload(name string, replicas int) kit.Workload {
	return kit.Workload{Namespace: p.name, Name: name, Replicas: replicas, Milli: 100, Mebibytes: 64}
}

// deploy returns when so many pods of the objects run on a new NodePool. It has one zone, which is not the default.
func (p *pool) deploy(pods int, objects ...client.Object) {
	p.t.Helper()
	p.Apply(p.t, kit.Namespace(p.name))
	p.Apply(p.t, objects...)
	p.Apply(p.t, kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "lab-small"), kit.Require(corev1.LabelTopologyZone, kit.ZoneB)))
	p.awaitPods(pods)
}

func (p *pool) adopt() *kit.User {
	p.t.Helper()
	u := p.User(p.t)
	u.Adopt(p.name)
	return u
}

// rotate asks for all nodes, and returns when they are replaced.
func (p *pool) rotate(u *kit.User) {
	p.t.Helper()
	p.beginChange()
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.awaitReplacement()
}

func (p *pool) app(name string) *kit.Pods {
	var r kit.Record
	r.Update(p.History.Versions())
	return r.App(p.namespace, name)
}

// expectFewest checks that each workload had at least so many ready pods at every moment since the change.
func (p *pool) expectFewest(least map[string]int) {
	p.t.Helper()
	for name, want := range least {
		if got := p.app(name).Fewest(p.changed, time.Now()); got < want {
			p.t.Errorf("%s had only %d ready pods, want at least %d", name, got, want)
		}
	}
}

// expectGaps checks that the history has one success, with the gaps of these workloads, and that they are true.
func (p *pool) expectGaps(want ...string) {
	p.t.Helper()
	var got []string
	var recorded []history.Gap
	// The record can be a few seconds behind the end of the rotation.
	kit.Wait(time.Minute, func() bool {
		recorded = p.awaitEntry(history.Success, "").Gaps
		return len(recorded) >= len(want)
	})
	for _, gap := range recorded {
		if got = append(got, gap.Name); len(p.app(gap.Name).Gaps(p.changed)) != 1 {
			p.t.Errorf("the history has the gap %+v, and the pods had %+v", gap, p.app(gap.Name).Gaps(p.changed))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		p.t.Errorf("the history has gaps of %q, want %q", got, want)
	}
}
