package outcome

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// kind is a kind of workload, and what changes in its pool.
type kind struct {
	name     string
	nodes    int // before the change
	Replicas int
	Milli    int // of a pod; 0 means no requests
	HostPort int32

	Requirement kit.PoolChange        // may be nil
	PodSpec     func(*corev1.PodSpec) // may be nil

	Budget    bool // a PodDisruptionBudget lets one pod go at a time
	DaemonSet bool
	Volume    bool // a StatefulSet with a volume in zone b, the dearer one
	Operator  bool // a ReplicationController stands for an operator: it owns its pods directly, and tasuki may not read it

	removesZone bool // the change removes zone b, and brings no new image
	breaksImage bool // no pod of the namespace starts on the new image
	survivors   int  // pods that tasuki keeps ready on a broken image; drift loses all, so it is no measure
}

var onlySmall = kit.Require(corev1.LabelInstanceTypeStable, "small")

func selects(key, value string) func(*corev1.PodSpec) {
	return func(pod *corev1.PodSpec) { pod.NodeSelector[key] = value }
}

func avoidsItsReplicas(pod *corev1.PodSpec) {
	pod.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{
		{TopologyKey: corev1.LabelHostname, LabelSelector: kit.Workload{Name: measured}.Selector()},
	}}}
}

func spreadsOverHosts(pod *corev1.PodSpec) {
	pod.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
		MaxSkew: 1, MinDomains: new(int32(2)), TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: kit.Workload{Name: measured}.Selector(),
	}}
}

// Where a kind has two nodes, a pod of one does not fit on the other. So it is not left to chance how often a pod moves.
var kinds = []kind{
	{name: "plain", nodes: 2, Replicas: 4, Milli: 800, Requirement: onlySmall},
	{name: "budget", nodes: 1, Replicas: 4, Milli: 400, Budget: true, DaemonSet: true},
	{name: "instance-type", nodes: 1, Replicas: 2, Milli: 500, PodSpec: selects(corev1.LabelInstanceTypeStable, "xlarge")},
	{
		name: "team-label", nodes: 1, Replicas: 2, Milli: 700, Budget: true,
		PodSpec: selects("example.com/team", "blue"), Requirement: kit.Require("example.com/team"),
	},
	{name: "host-port", nodes: 2, Replicas: 2, Milli: 100, HostPort: 8080},
	{name: "anti-affinity", nodes: 2, Replicas: 2, Milli: 100, PodSpec: avoidsItsReplicas},
	{name: "host-spread", nodes: 2, Replicas: 2, Milli: 300, Budget: true, PodSpec: spreadsOverHosts},
	{name: "no-requests", nodes: 2, Replicas: 2, HostPort: 8080, Budget: true},
	{name: "operator", nodes: 2, Replicas: 2, Milli: 1200, Requirement: onlySmall, Operator: true},
	{name: "zonal-volume", nodes: 1, Replicas: 1, Milli: 1200, Volume: true},
	{name: "removed-zone", nodes: 1, Replicas: 1, Milli: 1200, Volume: true, removesZone: true},
	{name: "broken-image-operator", nodes: 2, Replicas: 2, Milli: 1200, Requirement: onlySmall, Operator: true, breaksImage: true, survivors: 1},
	{name: "broken-image-daemonset", nodes: 1, Replicas: 2, Milli: 500, DaemonSet: true, breaksImage: true, survivors: 2},
	{name: "crashing-successor", nodes: 1, Replicas: 8, Milli: 100, breaksImage: true},
	{name: "many-small-pods", nodes: 1, Replicas: 24, Milli: 10},
}

// method is who replaces the nodes.
type method string

const (
	byTasuki method = "tasuki"
	byPace   method = "paced"
	byDrift  method = "drift"
	byExpiry method = "expiry"
)

// pool is one kind with one method.
type pool struct {
	kind
	Method  method
	changed time.Time // zero before the change

	NodeBudget string // of the NodePool; "" is 10%
	Host       *pool  // whose nodes the pods use; nil if it has its own
}

// Name is that of the NodePool and of the namespace.
func (p *pool) Name() string { return p.name + "-" + string(p.Method) }

const brokenImage = "broken"

func (p *pool) Image() string {
	switch {
	case p.changed.IsZero() || p.removesZone:
		return "v1"
	case p.breaksImage:
		return brokenImage
	}
	return "v2"
}
