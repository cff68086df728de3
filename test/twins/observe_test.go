package twins

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/lab"
)

// observer follows what a user sees of a lab: ready pods and nodes.
type observer struct {
	history *lab.History
	read    int // versions of the history

	claims map[string]*karpv1.NodeClaim // that exist
	failed map[string]string            // why an attempt on a NodeClaim has failed
	hosts  map[types.UID]string         // the nodes of the pods of workloads
	apps   map[types.NamespacedName]*app

	paced sets.Set[string] // the NodeClaims whose pods tasuki has evicted

	lastClaimChange time.Time // when a NodeClaim came or went
}

// app holds the pods of one workload.
type app struct {
	ready, ever sets.Set[types.UID]
	fewest      int
}

func newObserver(h *lab.History) *observer {
	return &observer{history: h, paced: sets.New[string](), hosts: map[types.UID]string{}, claims: map[string]*karpv1.NodeClaim{}, failed: map[string]string{}, apps: map[types.NamespacedName]*app{}}
}

func (o *observer) app(namespace, name string) *app {
	key := types.NamespacedName{Namespace: namespace, Name: name}
	if o.apps[key] == nil {
		o.apps[key] = &app{ready: sets.New[types.UID](), ever: sets.New[types.UID]()}
	}
	return o.apps[key]
}

func (o *observer) update() {
	versions := o.history.Versions()
	for _, v := range versions[o.read:] {
		switch object := v.Object.(type) {
		case *corev1.Pod:
			a := o.app(object.Namespace, object.Labels["app"])
			a.ever.Insert(object.UID)
			if delete(o.hosts, object.UID); !v.Deleted && object.Labels[lab.SlowLabel] != "" {
				o.hosts[object.UID] = object.Spec.NodeName
			}
			if a.ready.Delete(object.UID); !v.Deleted && lab.IsReady(object) {
				a.ready.Insert(object.UID)
			}
			a.fewest = min(a.fewest, len(a.ready))
		case *karpv1.NodeClaim:
			if v.Deleted || o.claims[object.Name] == nil {
				o.lastClaimChange = v.Seen
			}
			if o.claims[object.Name] = object; v.Deleted {
				delete(o.claims, object.Name)
			}
			if object.Annotations["noderotation.io/evicted"] != "" {
				o.paced.Insert(object.Name)
			}
			if why := object.Annotations["noderotation.io/last-error"]; why != "" {
				o.failed[object.Name] = why
			}
		}
	}
	o.read = len(versions)
}

// forgetLosses begins the measurement.
func (o *observer) forgetLosses() {
	for _, a := range o.apps {
		a.fewest = len(a.ready)
	}
}

// nodeNames returns the names of the old nodes that are ready, in the order of the cluster.
func (o *observer) nodeNames(p pool) (names []string) {
	for _, c := range o.oldClaims(p) {
		if c.DeepCopy().StatusConditions().IsTrue(karpv1.ConditionTypeInitialized) {
			names = append(names, c.Status.NodeName)
		}
	}
	return names
}

func (o *observer) oldClaims(p pool) (left []*karpv1.NodeClaim) {
	for at := range p.Nodes {
		if c := o.claims[p.claimName(at)]; c != nil {
			left = append(left, c)
		}
	}
	return left
}

func (o *observer) isComplete(p pool) bool {
	for _, w := range p.Workloads {
		if len(o.app(p.name(), w.Name).ready) < len(w.On) {
			return false
		}
	}
	return true
}

// result is what happened to one pool.
type result struct {
	Replaced []bool   // for each old node
	Failures []string // for each old node, why an attempt has failed, or ""
	Fewest   []int    // ready pods of each workload
	Moves    int      // of all pods
	Waits    int      // successors that waited for a node to be launched
	Paced    int      // old nodes whose pods tasuki has evicted
	Cost     float64  // of the nodes that have pods at the end
	Nodes    []string // these nodes
	Zones    []string // of these nodes
	Empty    int      // the other nodes, which Karpenter would remove by default
}

func (o *observer) resultOf(catalog []instanceType, p pool) (r result) {
	for at := range p.Nodes {
		r.Replaced, r.Failures = append(r.Replaced, o.claims[p.claimName(at)] == nil), append(r.Failures, o.failed[p.claimName(at)])
		if o.paced.Has(p.claimName(at)) {
			r.Paced++
		}
	}
	for _, w := range p.Workloads {
		a := o.app(p.name(), w.Name)
		r.Fewest, r.Moves = append(r.Fewest, a.fewest), r.Moves+len(a.ever)-len(w.On)
	}
	r.Waits = o.waitsForLaunches(p)
	used := sets.New(slices.Collect(maps.Values(o.hosts))...).Delete("")
	for _, name := range sets.List(sets.KeySet(o.claims)) {
		switch l := o.claims[name].Labels; {
		case l[karpv1.NodePoolLabelKey] != p.name():
		case used.Has(o.claims[name].Status.NodeName):
			r.Cost, r.Zones = r.Cost+priceOf(catalog, l), append(r.Zones, l[corev1.LabelTopologyZone])
			r.Nodes = append(r.Nodes, l[corev1.LabelInstanceTypeStable]+"/"+strings.TrimPrefix(l[corev1.LabelTopologyZone], "test-zone-")+"/"+l[karpv1.CapacityTypeLabelKey])
		default:
			r.Empty++
		}
	}
	return r
}

// waitsForLaunches counts the successors that came to a node which was launched after them, whoever had evicted their predecessors.
func (o *observer) waitsForLaunches(p pool) int {
	launched, created, waited := map[string]int64{}, map[types.UID]int64{}, sets.New[types.UID]() // revisions
	claims := map[string]string{}                                                                 // by node
	for v, c := range lab.VersionsOf(o.history, func(c *karpv1.NodeClaim) bool { return c.Labels[karpv1.NodePoolLabelKey] == p.name() }) {
		launched[c.Name], claims[c.Status.NodeName] = cmp.Or(launched[c.Name], v.Revision), c.Name
	}
	for v, pod := range lab.VersionsOf(o.history, func(pod *corev1.Pod) bool {
		return pod.Namespace == p.name() && slices.ContainsFunc(p.Workloads, func(w workload) bool { return w.Name == pod.Labels["app"] })
	}) {
		if created[pod.UID] = cmp.Or(created[pod.UID], v.Revision); pod.Spec.NodeName != "" && launched[claims[pod.Spec.NodeName]] > created[pod.UID] {
			waited.Insert(pod.UID)
		}
	}
	return len(waited)
}
