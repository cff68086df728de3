package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
)

// screenTime is a Monday, 18:00 in Tokyo.
var screenTime = time.Date(2027, 1, 11, 9, 0, 0, 0, time.UTC)

func beforeScreen(d time.Duration) string { return screenTime.Add(-d).Format(time.RFC3339) }

// stage is how far somebody has followed the README.
type stage int

const (
	withoutTasuki stage = iota
	justInstalled
	installed
	withPolicy
)

// drawnCluster writes the objects of a cluster as Kubernetes would have them at screenTime.
type drawnCluster struct {
	documents []string
	records   []gaps.Record
	asked     history.Asked
}

func (c *drawnCluster) add(format string, values ...any) {
	c.documents = append(c.documents, fmt.Sprintf(format, values...))
}

func (c *drawnCluster) String() string {
	return "# drawn\n" + strings.Join(c.documents, "\n---\n") + "\n"
}

const (
	isReady     = `conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-01T00:00:00Z"}]`
	specOfNodes = `expireAfter: 720h, terminationGracePeriod: 1h, nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default},
  requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]`
)

// addPool returns the names of its nodes, which are also those of their NodeClaims.
func (c *drawnCluster) addPool(name string, size int) (nodes []string) {
	c.add(`{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: %s}, spec: {template: {spec: {%s}},
  disruption: {consolidationPolicy: WhenEmptyOrUnderutilized, consolidateAfter: 1m, budgets: [{nodes: "10%%"}]}}, status: {%s}}`, name, specOfNodes, isReady)
	for i := range size {
		node := fmt.Sprintf("%s-%c", name, 'a'+i)
		labels := "karpenter.sh/nodepool: " + name + ", karpenter.sh/capacity-type: on-demand"
		c.add(`{apiVersion: karpenter.sh/v1, kind: NodeClaim, metadata: {name: %s, creationTimestamp: %q, labels: {%s}}, spec: {%s}, status: {nodeName: %[1]s, %[5]s}}`,
			node, beforeScreen(time.Duration(3+2*i)*24*time.Hour), labels, specOfNodes, isReady)
		c.addNode(node, labels, fmt.Sprintf("{apiVersion: karpenter.sh/v1, kind: NodeClaim, name: %s, uid: %[1]s}", node), "")
		nodes = append(nodes, node)
	}
	return nodes
}

func (c *drawnCluster) addNode(name, labels, owner, spec string) {
	c.add(`{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {kubernetes.io/hostname: %[1]s, %s}, ownerReferences: [%s]}, spec: {%s},
  status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}, %s}}`, name, labels, owner, spec, isReady)
}

// drawnWorkload has one pod on each of its nodes.
type drawnWorkload struct {
	kind, name    string // the name has its namespace
	nodes         []string
	spec, podSpec string // further fields
	budget        string // its limit; empty if it has none
}

func (c *drawnCluster) addWorkload(w drawnWorkload) {
	namespace, name, _ := strings.Cut(w.name, "/")
	podSpec := "containers: [{name: c, image: app, readinessProbe: {tcpSocket: {port: 80}}, resources: {requests: {cpu: 200m, memory: 1Gi}}}], " + w.podSpec
	owner := fmt.Sprintf("apiVersion: apps/v1, kind: %s, name: %s, uid: %[2]s, controller: true", w.kind, name)
	labels, ownerOfBudget := "app: "+name, ""
	switch w.kind {
	case "Cluster":
		owner = strings.Replace(owner, "apps/v1", "databases.example.com/v1", 1)
		ownerOfBudget = "{" + owner + "}"
	case "Job":
		owner = strings.Replace(owner, "apps/v1", "batch/v1", 1)
		podSpec += "restartPolicy: Never"
	default:
		c.add(`{apiVersion: apps/v1, kind: %s, metadata: {name: %s, namespace: %s}, status: {replicas: %d, readyReplicas: %[4]d, availableReplicas: %[4]d, updatedReplicas: %[4]d},
  spec: {replicas: %[4]d, selector: {matchLabels: {app: %[2]s}}, template: {metadata: {labels: {app: %[2]s}}, spec: {%[5]s}}, %s}}`, w.kind, name, namespace, len(w.nodes), podSpec, w.spec)
	}
	if w.kind == "Deployment" {
		owner = fmt.Sprintf("apiVersion: apps/v1, kind: ReplicaSet, name: %s-1, uid: %[1]s-1, controller: true", name)
		labels += `, pod-template-hash: "1"`
	}
	for i, node := range w.nodes {
		c.add(`{apiVersion: v1, kind: Pod, metadata: {name: %s-%d, namespace: %s, labels: {%s}, ownerReferences: [{%s}]}, spec: {nodeName: %s, %s},
  status: {phase: Running, startTime: %q, %s}}`, name, i, namespace, labels, owner, node, podSpec, beforeScreen(10*time.Minute), isReady)
	}
	if w.budget == "" {
		return
	}
	wanted := len(w.nodes) - 1
	if w.budget == closedBudget {
		wanted = 1
	}
	c.add(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: %s, namespace: %s, ownerReferences: [%s]}, spec: {%s, selector: {matchLabels: {app: %[1]s}}},
  status: {expectedPods: %[5]d, currentHealthy: %[5]d, desiredHealthy: %d, disruptionsAllowed: %d}}`, name, namespace, ownerOfBudget, w.budget, len(w.nodes), wanted, len(w.nodes)-wanted)
}

const closedBudget, openBudget = "minAvailable: 1", "maxUnavailable: 1"

// ordinary is a cluster with 44 workloads, an operator, two Jobs and a node group. Each field but isDraining is a remedy that somebody has followed.
type ordinary struct {
	opensBudget, dropsOperatorsBudget, taintsGroup, restartsGitea, shortensGrace bool

	isDraining bool // kubectl drain has asked in vain for 20 minutes
}

// cured has followed each task of the screens.
var cured = ordinary{opensBudget: true, dropsOperatorsBudget: true, taintsGroup: true, restartsGitea: true, shortensGrace: true}

func choose[T any](condition bool, ifSo, otherwise T) T {
	if condition {
		return ifSo
	}
	return otherwise
}

func (o ordinary) draw() *drawnCluster {
	c := &drawnCluster{}
	nodes := c.addPool("default", 8)
	for _, name := range []string{"system-a", "system-b"} {
		c.addNode(name, "eks.amazonaws.com/nodegroup: system", "", choose(o.taintsGroup, `taints: [{key: CriticalAddonsOnly, value: "true", effect: NoSchedule}]`, ""))
	}
	const recreates, inPool = "strategy: {type: Recreate}", "nodeSelector: {karpenter.sh/nodepool: default}, "
	for _, w := range []drawnWorkload{
		{kind: "StatefulSet", name: "metrics/influxdb", nodes: nodes[:1], podSpec: inPool, budget: choose(o.opensBudget, openBudget, closedBudget)},
		{kind: "Cluster", name: "wiki/wiki-db", nodes: nodes[1:2], podSpec: inPool, budget: choose(o.dropsOperatorsBudget, "", closedBudget)},
		{kind: "StatefulSet", name: "queue/events", nodes: nodes[2:5], podSpec: inPool + choose(o.shortensGrace, "", "terminationGracePeriodSeconds: 604800")},
		{kind: "Deployment", name: "ci/gitea", nodes: choose(o.restartsGitea, nodes[:1], []string{"system-a"}), spec: recreates},
		{kind: "Deployment", name: "ci/verdaccio", nodes: nodes[2:3], spec: recreates},
		{kind: "Deployment", name: "kube-system/coredns", nodes: []string{"system-a", "system-b"}, podSpec: "tolerations: [{key: CriticalAddonsOnly, operator: Exists}]", budget: openBudget},
		{kind: "Job", name: "data/backfill", nodes: nodes[5:6]},
		{kind: "Job", name: "data/train-model", nodes: nodes[6:7]},
	} {
		c.addWorkload(w)
	}
	for i := range 38 {
		w := drawnWorkload{kind: "Deployment", name: fmt.Sprint("shop/web-", i), nodes: nodes[i%8 : i%8+1]}
		switch {
		case i < 7:
			w = drawnWorkload{kind: "StatefulSet", name: fmt.Sprint("shop/store-", i), nodes: nodes[i%4 : i%4+1], podSpec: inPool}
		case i < 19:
			w.nodes, w.budget = nodes[i%7:i%7+2], openBudget
		}
		c.addWorkload(w)
	}
	record := func(event gaps.Event, kind, name string, cause gaps.Cause, ago time.Duration) gaps.Record {
		return gaps.Record{Event: event, Kind: kind, Namespace: "shop", Name: name, NodePool: "default", Node: "default-x", Cause: cause, Time: screenTime.Add(-ago), Seconds: 40}
	}
	for i := range 8 {
		c.records = append(c.records, record(gaps.HandOver, "Deployment", fmt.Sprint("web-", 20+i), gaps.Consolidation, time.Duration(20+i)*time.Hour))
	}
	c.records = append(c.records, record(gaps.Gap, "StatefulSet", "store-1", gaps.Consolidation, 50*time.Hour))
	if o.isDraining {
		c.beginStuckDrain(nodes[0])
	}
	return c
}

// beginStuckDrain cordons a node. One workload has had no pod since.
func (c *drawnCluster) beginStuckDrain(node string) {
	for i, text := range c.documents {
		if strings.Contains(text, "kind: Node, metadata: {name: "+node+",") {
			c.documents[i] = strings.Replace(text, "spec: {}", "spec: {unschedulable: true}", 1)
		}
	}
	began := screenTime.Add(-20 * time.Minute)
	c.asked = history.Asked{node: {From: began, Until: screenTime}}
	c.records = append(c.records, gaps.Record{Kind: "StatefulSet", Namespace: "shop", Name: "store-0", NodePool: "default", Node: node, Cause: gaps.NodeDrain, Time: began})
}

// largeCluster has 30 NodePools and 1,000 workloads. Some of each pool have a closed budget, or need one.
func largeCluster() *drawnCluster {
	c := &drawnCluster{}
	var nodesOf [][]string
	for i := range 30 {
		nodesOf = append(nodesOf, c.addPool(fmt.Sprintf("team-%02d", i), 4))
	}
	for i := range 1000 {
		pool, nth := i%30, i/30
		nodes := nodesOf[pool]
		w := drawnWorkload{kind: "Deployment", name: fmt.Sprintf("team-%02d/app-%d", pool, nth), nodes: nodes[nth%4 : nth%4+1]}
		w.podSpec = fmt.Sprintf("nodeSelector: {karpenter.sh/nodepool: team-%02d}, ", pool)
		switch {
		case nth == 0 && pool%3 == 0:
			w.kind, w.budget = "StatefulSet", closedBudget
		case nth == 0 && pool%7 == 0:
			w.kind, w.budget = "Cluster", closedBudget
		case nth == 1 && pool%2 == 0:
			w.kind, w.nodes = "StatefulSet", nodes[:3]
			w.podSpec += "terminationGracePeriodSeconds: 7200"
		case nth == 2 && pool%5 == 0:
			w.nodes, w.budget = nodes[:2], "maxUnavailable: 2"
		case nth%8 == 0:
			w.kind = "StatefulSet"
		}
		c.addWorkload(w)
	}
	return c
}

// addChart adds a pod of the controller that was created so long ago, and its record.
func (c *drawnCluster) addChart(age time.Duration) {
	c.documents = append(c.documents, strings.Replace(strings.TrimPrefix(chartWith(), "\n---\n"), "{name: tasuki, ", `{name: tasuki, creationTimestamp: "`+beforeScreen(age)+`", `, 1))
	var book history.GapBook
	for i, r := range c.records {
		r.ID = fmt.Sprint(i)
		if screenTime.Sub(r.Time) < age {
			book.Add(r)
		}
	}
	began := screenTime.Add(-age)
	all := map[string]map[string]string{history.WatchConfigMap: {history.AskedKey: c.asked.Format()}}
	for _, v := range history.Volumes {
		all[v.ConfigMap] = map[string]string{}
		book.Begin(v, began)
		book.Format(v, all[v.ConfigMap])
		all[history.WatchConfigMap][v.WatchKey] = history.Watched{{From: began, Until: screenTime}}.Format()
	}
	c.documents = append(c.documents, strings.TrimPrefix(withConfigMaps("", all), "\n---\n"))
}

// addHourlyCheck adds the CronJob of the chart, whose last run was 43 minutes ago.
func (c *drawnCluster) addHourlyCheck(lastPass time.Duration) {
	c.add(`{apiVersion: batch/v1, kind: CronJob, metadata: {name: tasuki-gap-check, namespace: node-rotation-system},
  spec: {schedule: "17 * * * *", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: check}]}}}}},
  status: {lastScheduleTime: %q, lastSuccessfulTime: %q}}`, beforeScreen(43*time.Minute), beforeScreen(lastPass))
}

// addPolicies adds what tasuki init writes for a cluster, with the status of a controller that runs.
func (c *drawnCluster) addPolicies(t testing.TB, policies string) {
	read, err := input.ManifestReader().ReadFiles([]manifest.File{{Name: "policy.yaml", Text: []byte(policies)}})
	if err != nil || len(read) == 0 {
		t.Fatalf("%v:\n%s", err, policies)
	}
	for _, o := range read {
		p := o.Value.(*v1alpha1.RotationPolicy)
		p.Generation = 1
		p.Status = v1alpha1.RotationPolicyStatus{
			ObservedGeneration: 1, MaxRotations: cluster.DefaultMaxRotations,
			Controller: &v1alpha1.ControllerSettings{Namespace: cluster.DefaultNamespace, MayEvict: true, MayDelete: true, RestartNamespaces: []string{"*"}},
			Conditions: []metav1.Condition{{Type: v1alpha1.ConditionGentleDrains, Status: metav1.ConditionTrue}},
		}
		for _, pool := range p.Spec.NodePoolSelector.Names {
			p.Status.PlaceholderDryRuns = append(p.Status.PlaceholderDryRuns, v1alpha1.PlaceholderDryRun{NodePool: string(pool)})
		}
		text, _ := json.Marshal(p) // it has just been decoded
		c.documents = append(c.documents, string(text))
	}
}

// serveAt returns the kubeconfig of the cluster at a stage. At the last two, it also returns what tasuki init writes.
func (c *drawnCluster) serveAt(t testing.TB, s stage) (kubeconfig, policies string) {
	if s == withoutTasuki {
		return c.serve(t, nil), ""
	}
	c.addChart(map[stage]time.Duration{justInstalled: 10 * time.Second, installed: 5 * time.Minute, withPolicy: 10 * 24 * time.Hour}[s])
	if s == justInstalled {
		return c.serve(t, &metav1.Condition{Status: metav1.ConditionFalse, Message: "the API server does not reach it"}), ""
	}
	kubeconfig = c.serve(t, webhookIsReached)
	var out strings.Builder
	run(t.Context(), []string{"init", "--window", "Wed,Sat 02:00-06:00", "--timezone", "Asia/Tokyo", "--at", beforeScreen(0), "--kubeconfig", kubeconfig}, nil, &out, io.Discard)
	if s == installed {
		return kubeconfig, out.String()
	}
	c.addPolicies(t, out.String())
	return c.serve(t, webhookIsReached), out.String()
}

// serve lets the user only read. The lease is new, both by the clock and at screenTime.
func (c *drawnCluster) serve(t testing.TB, probed *metav1.Condition) string {
	server, kubeconfig, err := newAPIServer(t.TempDir(), c.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	server.allow("create pods", false)
	server.allow("patch pods", false)
	if probed == nil {
		return kubeconfig
	}
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: cluster.DefaultNamespace, Name: cluster.LeaseName}}
	lease.Spec = coordinationv1.LeaseSpec{HolderIdentity: new("leader"), RenewTime: &metav1.MicroTime{Time: screenTime.AddDate(100, 0, 0)}}
	cluster.SetWebhookCondition(lease, probed)
	if err := server.store.Create(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
	return kubeconfig
}
