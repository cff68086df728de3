package kit

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
)

// Record is what a user sees of a cluster: ready pods and nodes. It takes no word of tasuki for it.
type Record struct {
	Claims map[string]*karpv1.NodeClaim // that exist

	read            int // versions of the history
	apps            map[types.NamespacedName]*Pods
	lastClaimChange time.Time
	protected       sets.Set[string] // nodes
	isWoken         bool
}

// Update reads the versions that were added since the last call.
func (r *Record) Update(versions []lab.Version) {
	if r.Claims == nil {
		r.Claims, r.protected = map[string]*karpv1.NodeClaim{}, sets.New[string]()
	}
	for _, v := range versions[r.read:] {
		switch o := v.Object.(type) {
		case *corev1.Pod:
			r.App(o.Namespace, o.Labels["app"]).add(v, o)
		case *corev1.Node:
			if r.protected.Delete(o.Name); !v.Deleted && o.Annotations[karpv1.DoNotDisruptAnnotationKey] == "true" {
				r.protected.Insert(o.Name)
			}
		case *karpv1.NodeClaim:
			if v.Deleted || r.Claims[o.Name] == nil {
				r.lastClaimChange = v.Seen
			}
			r.Claims[o.Name] = o
			if v.Deleted {
				delete(r.Claims, o.Name)
			}
		}
	}
	r.read = len(versions)
}

// App returns the pods of a namespace that have this label "app".
func (r *Record) App(namespace, app string) *Pods {
	key := types.NamespacedName{Namespace: namespace, Name: app}
	if r.apps == nil {
		r.apps = map[types.NamespacedName]*Pods{}
	}
	if r.apps[key] == nil {
		r.apps[key] = &Pods{}
	}
	return r.apps[key]
}

// restTime is how long no NodeClaim comes or goes if Karpenter is at rest. It looks every 10 seconds, and waits 15 before it acts.
const restTime = 45 * time.Second

// IsAtRest reports whether Karpenter has launched nodes, and has nothing more to consolidate.
func (r *Record) IsAtRest() bool {
	return len(r.Claims) > 0 && time.Since(r.lastClaimChange) > restTime
}

// HasConsolidated is IsAtRest for the end of a test. When no node is protected any more, it wakes Karpenter through a pool, and the time begins again.
func (c *Cluster) HasConsolidated(t testing.TB, r *Record, pool string) bool {
	if !r.isWoken && len(r.protected) == 0 {
		c.WakeConsolidation(t, pool)
		r.isWoken, r.lastClaimChange = true, time.Now()
	}
	return r.isWoken && r.IsAtRest()
}

// Pods is the past of some pods. A pod that is being deleted gets no requests, so it does not count as ready.
type Pods struct {
	created map[types.UID]time.Time
	ready   sets.Set[types.UID]
	changes []change
}

// change is a moment in which a pod became ready, or stopped being ready.
type change struct {
	at    time.Time
	ready int // afterwards
	node  string
}

// PodsIn returns the past of the pods that match.
func PodsIn(versions []lab.Version, match func(*corev1.Pod) bool) *Pods {
	p := &Pods{}
	for _, v := range versions {
		if pod, ok := v.Object.(*corev1.Pod); ok && match(pod) {
			p.add(v, pod)
		}
	}
	return p
}

func (p *Pods) add(v lab.Version, pod *corev1.Pod) {
	if p.created == nil {
		p.created, p.ready = map[types.UID]time.Time{}, sets.New[types.UID]()
	}
	if _, known := p.created[pod.UID]; !known {
		p.created[pod.UID] = v.Seen
	}
	before := len(p.ready)
	p.ready.Delete(pod.UID)
	if !v.Deleted && lab.IsReady(pod) {
		p.ready.Insert(pod.UID)
	}
	if len(p.ready) != before {
		p.changes = append(p.changes, change{v.Seen, len(p.ready), pod.Spec.NodeName})
	}
}

// Ready returns how many pods are ready now.
func (p *Pods) Ready() int { return len(p.ready) }

// ReadyAt returns how many pods were ready at that time.
func (p *Pods) ReadyAt(at time.Time) (ready int) {
	for _, c := range p.changes {
		if !c.at.After(at) {
			ready = c.ready
		}
	}
	return ready
}

// Fewest returns the smallest number of ready pods in a span of time.
func (p *Pods) Fewest(from, until time.Time) int {
	fewest := p.ReadyAt(from)
	for _, c := range p.changes {
		if c.at.After(from) && !c.at.After(until) {
			fewest = min(fewest, c.ready)
		}
	}
	return fewest
}

// Missing returns for how long replicas were not ready in a span of time, summed over the replicas.
func (p *Pods) Missing(replicas int, from, until time.Time) (sum time.Duration) {
	ready := p.ReadyAt(from)
	for _, c := range p.changes {
		if c.at.After(from) && c.at.Before(until) {
			sum += time.Duration(max(0, replicas-ready)) * c.at.Sub(from)
			ready, from = c.ready, c.at
		}
	}
	return sum + time.Duration(max(0, replicas-ready))*until.Sub(from)
}

// Gap is a time without a ready pod.
type Gap struct {
	From   time.Time
	Length time.Duration // until now, if the gap has not ended
	Node   string        // of the last ready pod
}

// Gaps returns the gaps that began after that time.
func (p *Pods) Gaps(from time.Time) []Gap { return p.Below(1, from) }

// Below is Gaps for the times with fewer than so many ready pods.
func (p *Pods) Below(needed int, from time.Time) (gaps []Gap) {
	for i, c := range p.changes {
		hadEnough := i > 0 && p.changes[i-1].ready >= needed
		if !hadEnough || c.ready >= needed || !c.at.After(from) {
			continue
		}
		end := time.Now()
		if back := slices.IndexFunc(p.changes[i:], func(later change) bool { return later.ready >= needed }); back >= 0 {
			end = p.changes[i+back].at
		}
		gaps = append(gaps, Gap{c.at, end.Sub(c.at), c.node})
	}
	return gaps
}

// Created returns how many pods were created after that time.
func (p *Pods) Created(from time.Time) (n int) {
	for _, at := range p.created {
		if at.After(from) {
			n++
		}
	}
	return n
}
