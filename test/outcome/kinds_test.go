package outcome

import "time"

// kind is a kind of workload, and what changes in its pool. testdata/manifests.yaml.tmpl reads the exported fields.
type kind struct {
	name     string
	nodes    int // before the change
	Replicas int
	CPU      string // of a pod; "" means no requests
	HostPort int

	Requirement, Selector, PodSpec string // YAML to add to the NodePool, the node selector and the pod

	Budget    bool // a PodDisruptionBudget lets one pod go at a time
	DaemonSet bool
	Volume    bool // a StatefulSet with a volume in zone b, the dearer one
	Operator  bool // a ReplicationController stands for an operator: it owns its pods directly, and tasuki may not read it

	removesZone bool // the change removes zone b, and brings no new image
	breaksImage bool // no pod of the namespace starts on the new image
	survivors   int  // pods that tasuki keeps ready on a broken image; drift loses all, so it is no measure
}

const onlySmall = "{key: node.kubernetes.io/instance-type, operator: In, values: [small]}"

// Where a kind has two nodes, a pod of one does not fit on the other. So it is not left to chance how often a pod moves.
var kinds = []kind{
	{name: "plain", nodes: 2, Replicas: 4, CPU: "800m", Requirement: onlySmall},
	{name: "budget", nodes: 1, Replicas: 4, CPU: "400m", Budget: true, DaemonSet: true},
	{name: "instance-type", nodes: 1, Replicas: 2, CPU: "500m", Selector: "node.kubernetes.io/instance-type: xlarge"},
	{
		name: "team-label", nodes: 1, Replicas: 2, CPU: "700m", Budget: true,
		Selector: "example.com/team: blue", Requirement: "{key: example.com/team, operator: Exists}",
	},
	{name: "host-port", nodes: 2, Replicas: 2, CPU: "100m", HostPort: 8080},
	{
		name: "anti-affinity", nodes: 2, Replicas: 2, CPU: "100m",
		PodSpec: "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
			"[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: measured}}}]}}",
	},
	{
		name: "host-spread", nodes: 2, Replicas: 2, CPU: "300m", Budget: true,
		PodSpec: "topologySpreadConstraints: [{maxSkew: 1, minDomains: 2, topologyKey: kubernetes.io/hostname, " +
			"whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: measured}}}]",
	},
	{name: "no-requests", nodes: 2, Replicas: 2, HostPort: 8080, Budget: true},
	{name: "operator", nodes: 2, Replicas: 2, CPU: "1200m", Requirement: onlySmall, Operator: true},
	{name: "zonal-volume", nodes: 1, Replicas: 1, CPU: "1200m", Volume: true},
	{name: "removed-zone", nodes: 1, Replicas: 1, CPU: "1200m", Volume: true, removesZone: true},
	{name: "broken-image-operator", nodes: 2, Replicas: 2, CPU: "1200m", Requirement: onlySmall, Operator: true, breaksImage: true, survivors: 1},
	{name: "broken-image-daemonset", nodes: 1, Replicas: 2, CPU: "500m", DaemonSet: true, breaksImage: true, survivors: 2},
	{name: "crashing-successor", nodes: 1, Replicas: 8, CPU: "100m", breaksImage: true},
	{name: "many-small-pods", nodes: 1, Replicas: 24, CPU: "10m"},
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

// twins are the pools of one kind.
type twins struct{ tasuki, paced, drift, expiry *pool }

func (t twins) all() []*pool { return []*pool{t.tasuki, t.paced, t.drift, t.expiry} }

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

func (p *pool) Zones() string {
	if p.removesZone && !p.changed.IsZero() {
		return "test-zone-a"
	}
	return "test-zone-a, test-zone-b"
}
