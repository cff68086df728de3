package twins

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// weather is what a cluster of users has beside the change of its template. It begins with that change, so that both twins start with the same nodes.
type weather struct {
	Consolidates bool `json:"consolidates,omitempty"` // with Karpenter's defaults
	Paced        bool `json:"paced,omitempty"`        // the policy has pacedDrain
	Shortage     int  `json:"shortage,omitempty"`     // for how many seconds no node can be launched
	Latecomers   int  `json:"latecomers,omitempty"`   // pods that somebody creates meanwhile
}

// latecomersAfter is about when the first new nodes are ready.
const latecomersAfter = 10 * time.Second

// withWeather draws the weather of the n-th cluster of a seed. In some clusters, a zone also leaves the NodePool.
func (c cluster) withWeather(seed uint64, n int) cluster {
	d := &drawer{Rand: rand.New(rand.NewPCG(^seed, uint64(n)))}
	c.weather = weather{Consolidates: d.IntN(3) > 0, Paced: d.IntN(2) == 0, Shortage: oneOf(d, 0, 0, 0, 0, 20, 45), Latecomers: oneOf(d, 0, 0, 0, 1, 4)}
	if len(c.Before.Zones) > 1 && d.IntN(6) == 0 {
		gone := oneOf(d, c.Before.Zones...)
		c.After.Zones = slices.DeleteFunc(slices.Clone(c.After.Zones), func(zone string) bool { return zone == gone })
	}
	return c
}

// likeWithLike orders clusters so that those with the same risks share a lab. A pod whose zone is gone can stop drift and consolidation in
// all pools, and a lab with consolidation has to wait until Karpenter is at rest.
func likeWithLike(a, b cluster) int {
	kind := func(c cluster) int {
		losesZone := slices.ContainsFunc(c.Before.Zones, func(zone string) bool { return !slices.Contains(c.After.Zones, zone) })
		return slices.Index([]bool{losesZone, !c.Consolidates, true}, true)
	}
	return cmp.Compare(kind(a), kind(b))
}

// offerSpotEverywhere fills the gaps of the spot market. Consolidation asks for several types as spot in one zone, and the KWOK provider panics if
// one of them is not offered there. Karpenter then launches nothing in any pool.
func offerSpotEverywhere(catalog []instanceType) {
	for _, t := range catalog {
		for _, zone := range zones {
			t.spotPrices[zone] = cmp.Or(t.spotPrices[zone], t.price)
		}
	}
}

// allZones returns the zones in which the pool has had nodes or can get them.
func (c cluster) allZones() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Before.Zones, c.After.Zones))))
}

// noCapacity stands in for the cloud: Karpenter refuses every launch with the same Event, and no placeholder requests this resource.
const noCapacity, capacityIsBack = `{"spec": {"limits": {"ephemeral-storage": "1"}}}`, `{"spec": {"limits": null}}`

func (r *run) patchPool(p pool, patch string) {
	np := &karpv1.NodePool{}
	np.Name = p.name()
	kit.Must(r.t, r.Client.Patch(r.t.Context(), np, client.RawPatch(types.MergePatchType, []byte(patch))))
}

// scheduleWeather begins the shortage of a pool, and notes what is to happen later.
func (r *run) scheduleWeather(p pool) {
	if p.Shortage > 0 {
		r.patchPool(p, noCapacity)
		r.later = append(r.later, event{time.Now().Add(time.Duration(p.Shortage) * time.Second), func() { r.patchPool(p, capacityIsBack) }})
	}
	if p.Latecomers > 0 {
		set := kit.Workload{Namespace: p.name(), Name: "late", Replicas: p.Latecomers, Milli: 300, Mebibytes: 128}.ReplicaSet()
		r.later = append(r.later, event{time.Now().Add(latecomersAfter), func() { r.create(set) }})
	}
}

type event struct {
	at time.Time
	do func()
}

func (r *run) playDueEvents() {
	r.later = slices.DeleteFunc(r.later, func(e event) bool {
		isDue := time.Now().After(e.at)
		if isDue {
			e.do()
		}
		return isDue
	})
}
