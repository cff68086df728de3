package platform

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// shape says how many workloads of each kind a cluster has.
type shape struct{ singles, guarded, unguarded int }

// ordinary is what 19 popular charts install with their defaults.
var ordinary = shape{45, 15, 5}

// workload is a Deployment, or a StatefulSet with a zonal volume for each pod.
type workload struct {
	name                   string
	replicas, milli, start int
	isStateful, hasBudget  bool
	recreates              bool // its strategy is Recreate
	hasClosedBudget        bool
	keeper                 keeper
}

func (w workload) canStartSecondPod() bool { return !w.isStateful && !w.recreates }

// isHeld reports whether no drain can move the workload without a gap.
func (w workload) isHeld() bool { return w.replicas == 1 && !w.canStartSecondPod() }

// isSingle leaves out the Deployments that their autoscaler holds at two replicas.
func (w workload) isSingle() bool { return w.replicas == 1 && w.keeper != byAutoscaler }

// cluster is one NodePool with a namespace of its name.
type cluster struct {
	name      string
	workloads []workload

	hasSmallNodes bool // of 2 CPUs, beside those of 4 and 8
	allowsSpot    bool
	consolidation karpv1.ConsolidationPolicy // empty means Karpenter's default

	stablePool string // a second NodePool, for the single replicas; may be empty
}

func (c cluster) pools() []string {
	if c.stablePool == "" {
		return []string{c.name}
	}
	return []string{c.name, c.stablePool}
}

func drawCluster(seed uint64, n int, s shape) cluster {
	r, c := rand.New(rand.NewPCG(seed, uint64(n))), cluster{name: fmt.Sprint("c", n)}
	keepers := rand.New(rand.NewPCG(^seed, uint64(n))) // apart, so that a seed keeps its workloads
	for i := range s.singles + s.guarded + s.unguarded {
		w := workload{name: fmt.Sprint("app", i), replicas: 1, milli: []int{50, 100, 100, 250, 500}[r.IntN(5)], start: 5 + r.IntN(56)}
		if i >= s.singles {
			w.replicas, w.hasBudget = 2+r.IntN(2), i < s.singles+s.guarded
		}
		switch r.IntN(16) {
		case 0, 1:
			w.isStateful = true
		case 2:
			w.recreates = w.replicas == 1
		}
		if w.replicas == 1 && w.canStartSecondPod() {
			w.keeper = drawKeeper(keepers)
		}
		c.workloads = append(c.workloads, w)
	}
	return c
}

// holdShare turns single Deployments into workloads that cannot run twice, until these are this percentage of all. Two in three become StatefulSets.
func (c cluster) holdShare(percent int) {
	for i := range c.workloads {
		w := &c.workloads[i]
		if 100*c.countHeld() >= percent*len(c.workloads) {
			return
		}
		if w.replicas == 1 && w.canStartSecondPod() {
			w.recreates = i%3 == 0
			w.isStateful = !w.recreates
			w.keeper = ""
		}
	}
}

func (c cluster) countHeld() (n int) {
	for _, w := range c.workloads {
		if w.isHeld() {
			n++
		}
	}
	return n
}

var zones = []string{kit.ZoneA, kit.ZoneB}

const nodeClass = "booting"

func (c cluster) nodePool(image string) *karpv1.NodePool {
	types := []string{"c-4x-amd64-linux", "c-8x-amd64-linux"}
	if c.hasSmallNodes {
		types = append(types, "c-2x-amd64-linux")
	}
	capacities := []string{karpv1.CapacityTypeOnDemand}
	if c.allowsSpot {
		capacities = append(capacities, karpv1.CapacityTypeSpot)
	}
	pool := kit.Pool(c.name, kit.WithImage(image), kit.WithNodeClass(nodeClass), kit.Require(karpv1.CapacityTypeLabelKey, capacities...),
		kit.Require(corev1.LabelInstanceTypeStable, types...), kit.Require(corev1.LabelTopologyZone, zones...))
	pool.Spec.Disruption.ConsolidationPolicy = cmp.Or(c.consolidation, pool.Spec.Disruption.ConsolidationPolicy)
	// Without this, "tasuki init" leaves the decision about a closed budget to the user. EKS Auto Mode has the same value.
	if slices.ContainsFunc(c.workloads, func(w workload) bool { return w.hasClosedBudget }) {
		pool.Spec.Template.Spec.TerminationGracePeriod = &metav1.Duration{Duration: 24 * time.Hour}
	}
	return pool
}

func (c cluster) build(w workload) kit.Workload {
	built := kit.Workload{Namespace: c.name, Name: w.name, Replicas: w.replicas, Milli: w.milli, Mebibytes: 64, Start: time.Duration(w.start) * time.Second}
	if c.stablePool != "" && w.isSingle() {
		built.Pool = c.stablePool
	}
	return built
}

// objects returns all but the NodePool, the jobs and what applyCharts writes.
func (c cluster) objects() []client.Object {
	all := []client.Object{kit.Namespace(c.name)}
	for _, name := range []string{"network", "logs"} {
		for _, pool := range c.pools() {
			daemon := c.build(workload{name: name + strings.TrimPrefix(pool, c.name), milli: 50, start: 5})
			daemon.Pool = pool
			all = append(all, daemon.DaemonSet())
		}
	}
	for n, w := range c.workloads {
		built := c.build(w)
		if w.hasBudget {
			all = append(all, built.Budget(1))
		}
		if w.hasClosedBudget {
			all = append(all, built.ClosedBudget())
		}
		if w.isStateful {
			for i := range w.replicas {
				all = append(all, built.Volume(i, zones[(n+i)%len(zones)])...)
			}
			all = append(all, built.StatefulSet())
			continue
		}
		if w.keeper != byApply {
			all = append(all, c.deployment(w))
		}
		if w.keeper == byAutoscaler {
			all = append(all, c.autoscaler(w, 2))
		}
	}
	return all
}

// jobs returns two jobs that end after a minute. One of them is protected.
func (c cluster) jobs() []client.Object {
	plain, protected := c.build(workload{name: "job0", milli: 50, start: 60}).Job(), c.build(workload{name: "job1", milli: 50, start: 60}).Job()
	protected.Spec.Template.Annotations[karpv1.DoNotDisruptAnnotationKey] = "true"
	return []client.Object{plain, protected}
}
