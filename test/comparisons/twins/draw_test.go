package twins

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// cluster is a healthy NodePool with its pods, and a change of its template. A failure prints it as YAML.
type cluster struct {
	Name   string   `json:"name"`
	Before template `json:"before"`
	After  template `json:"after"` // it always has a new image, too
	Nodes  []node   `json:"nodes"`

	Workloads []workload `json:"workloads"`

	weather
}

// template is what a NodePool launches.
type template struct {
	Families      []string `json:"families"`
	MinFamilies   int      `json:"minFamilies,omitempty"`
	MostCPU       int      `json:"mostCPU"`
	Zones         []string `json:"zones"`
	CapacityTypes []string `json:"capacityTypes"`
	DaemonSets    []int    `json:"daemonSets,omitempty"` // the millicores of each
}

type node struct {
	Type         string `json:"type"`
	Zone         string `json:"zone"`
	CapacityType string `json:"capacityType"`
}

// rule says how the replicas of a workload are kept apart.
type rule string

const (
	antiAffinity       rule = "anti-affinity"
	softAntiAffinity   rule = "soft-anti-affinity"
	hostSpread         rule = "host-spread"
	zoneSpread         rule = "zone-spread"
	softZoneSpread     rule = "soft-zone-spread"
	capacityTypeSpread rule = "capacity-type-spread"
)

type workload struct {
	Name      string `json:"name"`
	Milli     int    `json:"milli"`
	Mebibytes int    `json:"mebibytes"`
	Rule      rule   `json:"rule,omitempty"`
	OnDemand  bool   `json:"onDemand,omitempty"` // it selects the capacity type
	Zone      string `json:"zone,omitempty"`     // that it selects
	Volume    bool   `json:"volume,omitempty"`   // a StatefulSet whose pods have volumes in the zones of their nodes
	Budget    int    `json:"budget,omitempty"`   // maxUnavailable; 0 means that it has none
	On        []int  `json:"on"`                 // the node of each replica
}

// The limits of a cluster keep a run short.
const mostNodes, mostPodsOnANode = 5, 60

type drawer struct {
	*rand.Rand
	catalog []instanceType
	cluster
}

func oneOf[T any](d *drawer, choices ...T) T { return choices[d.IntN(len(choices))] }

// someOf returns at least one of the choices, in their order.
func someOf(d *drawer, choices []string) []string {
	kept := d.Perm(len(choices))[:1+d.IntN(len(choices))]
	return slices.DeleteFunc(slices.Clone(choices), func(c string) bool { return !slices.Contains(kept, slices.Index(choices, c)) })
}

// drawCluster returns the n-th cluster of a seed.
func drawCluster(catalog []instanceType, seed uint64, n int) cluster {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, uint64(n)+1)), catalog: catalog}
	for {
		d.cluster = cluster{Name: fmt.Sprintf("c%d", n), Before: d.drawTemplate()}
		for i := range 1 + d.IntN(4) {
			d.Workloads = append(d.Workloads, d.drawWorkload(fmt.Sprintf("w%d", i)))
			d.place(&d.Workloads[i], d.drawReplicas(&d.Workloads[i]))
		}
		d.scaleIn()
		if d.cluster = d.withoutEmpty(); len(d.Nodes) > 0 && len(d.Nodes) <= mostNodes {
			d.After = d.drawChange()
			d.drawAges()
			return d.cluster
		}
	}
}

func (d *drawer) drawTemplate() template {
	t := template{
		Families: someOf(d, families), MostCPU: oneOf(d, 2, 4, 8, 16, 16), Zones: someOf(d, zones),
		CapacityTypes: oneOf(d, []string{onDemand}, []string{onDemand, spot}),
	}
	if len(t.Families) > 1 && d.IntN(3) == 0 {
		t.MinFamilies = 2
	}
	for range d.IntN(3) {
		t.DaemonSets = append(t.DaemonSets, oneOf(d, 20, 50, 100))
	}
	return t
}

func (d *drawer) drawChange() template {
	t := d.Before
	switch d.IntN(10) {
	case 0, 1:
		t.Families, t.MinFamilies = someOf(d, families), 0
	case 2:
		t.MostCPU = max(2, t.MostCPU/4)
	case 3:
		t.DaemonSets = append(slices.Clone(t.DaemonSets), oneOf(d, 100, 300))
	case 4:
		t.Zones = zones
	case 5:
		t.CapacityTypes = []string{onDemand, spot}
	}
	return t
}

func (d *drawer) drawWorkload(name string) workload {
	w := workload{Name: name, Milli: oneOf(d, 10, 20, 100, 250, 500, 700, 1200), Mebibytes: oneOf(d, 32, 64, 256, 512, 1024)}
	switch w.Rule = oneOf(d, "", "", "", "", antiAffinity, softAntiAffinity, hostSpread, zoneSpread, zoneSpread, softZoneSpread, capacityTypeSpread); {
	case w.Rule == capacityTypeSpread && len(d.Before.CapacityTypes) == 1:
		w.Rule = ""
	case w.Rule != capacityTypeSpread && d.IntN(6) == 0:
		w.OnDemand = true
	case w.Rule == "" && d.IntN(8) == 0:
		w.Zone = oneOf(d, d.Before.Zones...)
	}
	w.Volume = d.IntN(6) == 0
	return w
}

func (d *drawer) drawReplicas(w *workload) int {
	replicas := oneOf(d, 1, 2, 2, 3, 4, 6, 9)
	switch {
	case w.Volume, w.Rule == antiAffinity, w.Rule == softAntiAffinity, w.Rule == hostSpread:
		replicas = min(replicas, 3)
	case w.Milli <= 20 && d.IntN(2) == 0:
		replicas, w.Mebibytes = 10+d.IntN(mostPodsOnANode-9), 32
	}
	if d.IntN(2) == 0 {
		w.Budget = (replicas + 2) / 3
	}
	return replicas
}

// place puts each replica on the first node that suits it, or on a new one of any type, as years of scaling may have left it.
func (d *drawer) place(w *workload, replicas int) {
	for i := range replicas {
		want := node{Zone: w.Zone}
		switch {
		case w.Rule == zoneSpread, w.Rule == softZoneSpread:
			want.Zone = d.Before.Zones[i%len(d.Before.Zones)]
		case w.Rule == capacityTypeSpread:
			want.CapacityType = d.Before.CapacityTypes[i%2]
		}
		if w.OnDemand {
			want.CapacityType = onDemand
		}
		at := 0
		for at < len(d.Nodes) && !d.suits(at, w, want) {
			at++
		}
		for tries := 0; at == len(d.Nodes) && tries < 100; tries++ {
			if d.Nodes = append(d.Nodes, d.drawNode()); !d.suits(at, w, want) {
				d.Nodes = d.Nodes[:at]
			}
		}
		if at < len(d.Nodes) {
			w.On = append(w.On, at)
		}
	}
}

func (d *drawer) drawNode() node {
	for {
		t, n := oneOf(d, d.catalog...), node{Zone: oneOf(d, d.Before.Zones...), CapacityType: oneOf(d, d.Before.CapacityTypes...)}
		_, hasSpot := t.spotPrices[n.Zone]
		if n.Type = t.name; slices.Contains(d.Before.Families, t.family) && t.cpu <= d.Before.MostCPU && (hasSpot || n.CapacityType == onDemand) {
			return n
		}
	}
}

func (d *drawer) suits(at int, w *workload, want node) bool {
	n, t := d.Nodes[at], typeNamed(d.catalog, d.Nodes[at].Type)
	milli, mebibytes, pods := reserved+w.Milli, 64+w.Mebibytes, 1
	for _, daemon := range d.Before.DaemonSets {
		milli += daemon
	}
	for _, o := range d.Workloads {
		here := o.replicasOn(at)
		milli, mebibytes, pods = milli+here*o.Milli, mebibytes+here*o.Mebibytes, pods+here
	}
	apart := w.Rule == antiAffinity || w.Rule == softAntiAffinity || w.Rule == hostSpread
	return milli <= 1000*t.cpu && mebibytes <= 1024*t.gibibytes && pods <= min(mostPodsOnANode, t.pods-len(d.Before.DaemonSets)) &&
		!(apart && w.replicasOn(at) > 0) && (want.Zone == "" || want.Zone == n.Zone) && (want.CapacityType == "" || want.CapacityType == n.CapacityType)
}

func (w *workload) replicasOn(at int) int {
	return len(slices.DeleteFunc(slices.Clone(w.On), func(other int) bool { return other != at }))
}

// scaleIn removes replicas without regard to their spread, as Kubernetes does.
func (d *drawer) scaleIn() {
	for i := range d.Workloads {
		if w := &d.Workloads[i]; !w.Volume && d.IntN(4) == 0 {
			w.On = slices.DeleteFunc(w.On, func(int) bool { return d.IntN(3) == 0 })
		}
	}
}

// drawAges puts the nodes into the order in which they are created, and so replaced. It has nothing to do with the order in which they were filled.
func (d *drawer) drawAges() {
	places, filled := d.Perm(len(d.Nodes)), slices.Clone(d.Nodes)
	for at, n := range filled {
		d.Nodes[places[at]] = n
	}
	for _, w := range d.Workloads {
		for i, at := range w.On {
			w.On[i] = places[at]
		}
	}
}

// withoutEmpty returns the cluster without its empty nodes and workloads.
func (c cluster) withoutEmpty() cluster {
	out := c
	out.Nodes, out.Workloads = nil, nil
	places := map[int]int{}
	for at, n := range c.Nodes {
		if slices.ContainsFunc(c.Workloads, func(w workload) bool { return w.replicasOn(at) > 0 }) {
			places[at], out.Nodes = len(out.Nodes), append(out.Nodes, n)
		}
	}
	for _, w := range c.Workloads {
		on := w.On
		w.On = nil
		for _, at := range on {
			w.On = append(w.On, places[at])
		}
		if len(w.On) > 0 {
			out.Workloads = append(out.Workloads, w)
		}
	}
	return out
}

// smaller returns the clusters that have one workload less.
func (c cluster) smaller() (all []cluster) {
	for i := 0; i < len(c.Workloads) && len(c.Workloads) > 1; i++ {
		less := c
		less.Name, less.Workloads = fmt.Sprintf("%s-%d", c.Name, i), slices.Delete(slices.Clone(c.Workloads), i, i+1)
		all = append(all, less.withoutEmpty())
	}
	return all
}
