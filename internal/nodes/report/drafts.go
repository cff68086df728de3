package report

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// draft is a workload that has no pod on a node: one of a file, or one whose pods wait for the scheduler. One pod stands for all replicas.
type draft struct {
	pod      *corev1.Pod
	replicas int
	inFile   pods.Workload // as the file names it; zero for a pod that waits
	budgets  []pods.Budget
}

// draftsIn makes a pod from the template of each workload that has none in the files.
func (o Objects) draftsIn(read []manifest.Object) (all []draft) {
	hasPods := o.ownersOfPods()
	for _, r := range read {
		object := r.Value.(client.Object)
		template, replicas := templateOf(object)
		scaled := o.related.scales[pods.Workload{Kind: r.Kind, Namespace: namespaceOf(object), Name: r.Name}]
		getsPods := wantsPods(object) || scaled.startsFromZero()
		if template == nil || !getsPods || o.placesPods() && hasPods[workloadKey{r.Kind, client.ObjectKeyFromObject(object)}] {
			continue
		}
		pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		pod.Namespace, pod.Name = namespaceOf(object), r.Name
		pod.Spec.Containers, pod.Spec.InitContainers = withDefaultRequests(pod.Spec.Containers), withDefaultRequests(pod.Spec.InitContainers)
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: r.Kind, Name: r.Name, Controller: new(true)}}
		count := cmp.Or(scaled.fewest, int(ptr.Deref(replicas, 1)))
		all = append(all, draft{pod: pod, replicas: count, inFile: pods.Workload{Kind: r.Kind, Namespace: object.GetNamespace(), Name: r.Name}})
	}
	return all
}

// placesPods reports whether the objects say in which NodePool a pod runs. If not, templates count instead of pods.
func (o Objects) placesPods() bool {
	return !o.fromFiles || len(o.NodePools) > 0 && len(o.NodeClaims) > 0
}

func templateOf(object client.Object) (template *corev1.PodTemplateSpec, replicas *int32) {
	switch w := object.(type) {
	case *appsv1.Deployment:
		return &w.Spec.Template, w.Spec.Replicas
	case *appsv1.StatefulSet:
		return &w.Spec.Template, w.Spec.Replicas
	case *appsv1.ReplicaSet:
		return &w.Spec.Template, w.Spec.Replicas
	}
	return nil, nil
}

// addBudgets gives the drafts their PodDisruptionBudgets, as those will be when all replicas are ready. It notes the budgets that have no effect.
func (c *census) addBudgets(drafts []draft) {
	o := c.objects
	ready, draftOf := make([]corev1.Pod, len(drafts)), map[*corev1.Pod]*draft{}
	for i := range drafts {
		ready[i] = *drafts[i].pod
		ready[i].Status = corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
		drafts[i].pod, draftOf[&ready[i]] = &ready[i], &drafts[i]
	}
	index, bystanders := newPodIndex(ready, nil), newPodIndex(o.related.bystanders, nil)
	for i, b := range o.Budgets {
		present := selectedBy(&b, o.index)
		b.Namespace = namespaceOf(&b)
		name := client.ObjectKeyFromObject(&b).String()
		if why := whyRefused(&b); why != "" {
			c.refusedBudgets = append(c.refusedBudgets, "Kubernetes refuses PodDisruptionBudget "+name+": "+why+".")
			continue
		}
		selected, others := selectedBy(&b, index), selectedBy(&b, bystanders)
		if len(present)+len(selected)+len(others) == 0 {
			c.noteIdleBudget(&o.Budgets[i])
		}
		replicas := len(slices.DeleteFunc(present, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == "" || pods.HasFinished(pod) }))
		for _, pod := range selected {
			replicas += draftOf[pod].replicas
		}
		budget := draftBudget(&b, replicas, others)
		for _, pod := range selected {
			budget.Pods = []string{pod.Name}
			draftOf[pod].budgets = append(draftOf[pod].budgets, budget)
		}
	}
}

// draftBudget expects the worst of bystanders: they do not open a closed budget, but while they run, they count in the place of replicas.
func draftBudget(b *policyv1.PodDisruptionBudget, replicas int, others []*bystander) pods.Budget {
	allowed := evictionsAllowed(b, replicas)
	budget := pods.Budget{Namespace: b.Namespace, Name: b.Name, Expected: replicas, Healthy: replicas, Desired: replicas - allowed, WhyNotComputed: whyNotComputed(b, others)}
	if allowed > 0 && budget.WhyNotComputed == "" {
		budget.Allowed = allowed + len(others)
		budget.Expected += len(others)
		budget.Healthy += len(others)
	}
	return budget
}

// quotasOfDrafts returns the ResourceQuotas of files by namespace. One without a status is used by the drafts.
func (o Objects) quotasOfDrafts() map[string]pods.Quotas {
	if len(o.drafts) == 0 {
		return nil
	}
	all, unused := map[string]pods.Quotas{}, map[string]pods.Quotas{}
	for _, q := range allOfType[corev1.ResourceQuota](o.workloads) {
		namespace := namespaceOf(&q)
		if len(q.Status.Used) == 0 {
			q.Status.Used = corev1.ResourceList{}
			unused[namespace] = append(unused[namespace], q)
		}
		all[namespace] = append(all[namespace], q)
	}
	for _, d := range o.drafts {
		unused[d.pod.Namespace].Charge(d.pod, d.replicas)
	}
	return all
}

// withDefaultRequests does what the API server does for a pod, but not for a template: a limit without a request is the request, too.
func withDefaultRequests(all []corev1.Container) []corev1.Container {
	all = slices.Clone(all)
	for i := range all {
		if r := &all[i].Resources; len(r.Limits) > 0 {
			requests := maps.Clone(r.Limits)
			maps.Copy(requests, r.Requests)
			r.Requests = requests
		}
	}
	return all
}

// evictionsAllowed returns how many of so many healthy pods a budget lets go. It is negative if the budget wants more pods.
func evictionsAllowed(b *policyv1.PodDisruptionBudget, healthy int) int {
	number, err := intstr.GetScaledValueFromIntOrPercent(cmp.Or(b.Spec.MaxUnavailable, b.Spec.MinAvailable), healthy, true)
	switch {
	case err != nil: // without a valid number, Kubernetes allows no eviction either
		return 0
	case b.Spec.MaxUnavailable != nil:
		return min(healthy, number)
	}
	return healthy - number
}

// assumedPool is the name of the NodePool that a plan makes up for files that have only workloads.
const assumedPool = "(assumed)"

// HasOnlyWorkloads reports whether the objects are workloads of files without a NodePool.
func (o Objects) HasOnlyWorkloads() bool { return len(o.NodePools) == 0 && len(o.drafts) > 0 }

// planWorkloads returns a plan that has only the second verdict. Owners of workloads cannot change the platform, so it assumes the README's.
func (o Objects) planWorkloads(ctx context.Context, now, to time.Time) ([]Plan, error) {
	c := o.newCensus(now)
	if err := c.complete(ctx, func(*corev1.Pod) []string { return []string{assumedPool} }); err != nil {
		return nil, err
	}
	var judged []exposure.Workload
	for _, r := range c.byPool[assumedPool] {
		f := exposure.Facts{Name: r.name, Replicas: r.Replicas, Pool: exposure.Pool{Consolidates: true, Drifts: true, Expires: true}}
		f.MayUseSpot = mayUseSpot(r.pod, nil)
		judged = append(judged, exposure.Judge(f.WithSetUp()))
	}
	basis := c.basisOf(assumedPool)
	basis.AssumesSetUp = true
	basis.Assumed = slices.Insert(basis.Assumed, 0, "Assumed: on-demand nodes with Karpenter's defaults, and tasuki as the README sets it up.")

	p := planPool(&rotation.Snapshot{NodePool: rotation.NodePool{Object: rotation.Object{Name: assumedPool}}}, rotation.Decision{}, nil, nil, now, to)
	p.Assessment, p.AtRisk, p.Forecast = explain.Assess(), []NodeAtRisk{}, []PlanTurn{}
	p.Conclusion = explain.Conclude(onlyWorkloads, nil)
	p.OutsideWindow = exposure.NewVerdict(judged, basis)
	return []Plan{p}, nil
}

const onlyWorkloads = "The input has no NodePool, so only its workloads were checked."

// HasOnlyWorkloads reports whether the answer says nothing about nodes.
func (a Answer) HasOnlyWorkloads() bool {
	return len(a.Plans) == 1 && a.Plans[0].NodePool == assumedPool
}
