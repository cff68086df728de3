package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
)

var workloadsFile = flag.String("workloads", "../../examples/workloads.yaml", "the `file` of TestAFileAndItsClusterGetTheSameRemedies")

// serveRunning serves the objects with what Kubernetes would add: namespaces, pods on node-1, and the status of budgets.
func serveRunning(t *testing.T, objects string) (*apiServer, string) {
	t.Helper()
	reader := *input.ManifestReader()
	reader.KeepAllFields = true
	objects = instants(strings.NewReplacer("2027-01-26T00:00:00Z", "AGO(48h)", "2027-01-26T00:01:00Z", "AGO(47h59m)").Replace(objects))
	read, err := reader.ReadFiles([]manifest.File{{Name: "objects", Text: []byte(objects)}})
	if err != nil {
		t.Fatal(err)
	}
	var running []corev1.Pod
	for _, o := range read {
		if object := o.Value.(client.Object); !strings.HasPrefix(o.Kind, "Node") && o.Kind != "RotationPolicy" {
			object.SetNamespace(cmp.Or(object.GetNamespace(), "default"))
		}
		switch w := o.Value.(type) {
		case *appsv1.Deployment:
			running = append(running, podsOfOwner("ReplicaSet", w.Namespace, w.Name+"-1", w.Spec.Template, w.Spec.Replicas)...)
		case *appsv1.StatefulSet:
			running = append(running, podsOfOwner("StatefulSet", w.Namespace, w.Name, w.Spec.Template, w.Spec.Replicas)...)
		}
	}
	var text strings.Builder
	add := func(object any) {
		if err := json.NewEncoder(&text).Encode(object); err != nil {
			t.Fatal(err)
		}
	}
	for _, o := range read {
		if budget, ok := o.Value.(*policyv1.PodDisruptionBudget); ok {
			syncBudget(budget, running)
		}
		add(o.Value)
	}
	for _, pod := range running {
		add(pod)
	}
	server, kubeconfig, err := newAPIServer(t.TempDir(), text.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	server.allow("create pods", false) // the user may only read
	server.allow("patch pods", false)
	return server, kubeconfig
}

func podsOfOwner(kind, namespace, name string, template corev1.PodTemplateSpec, replicas *int32) (all []corev1.Pod) {
	for i := range ptr.Deref(replicas, 1) {
		pod := corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		pod.Namespace, pod.Name, pod.Spec.NodeName = namespace, fmt.Sprint(name, "-", i), "node-1"
		pod.Labels = labels.Merge(pod.Labels, labels.Set{"pod-template-hash": "1"})
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: name, Controller: new(true)}}
		pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
		all = append(all, pod)
	}
	return all
}

func syncBudget(b *policyv1.PodDisruptionBudget, running []corev1.Pod) {
	selector, _ := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	s := &b.Status
	for _, pod := range running {
		if pod.Namespace == b.Namespace && selector.Matches(labels.Set(pod.Labels)) {
			s.ExpectedPods++
		}
	}
	limit, _ := intstr.GetScaledValueFromIntOrPercent(cmp.Or(b.Spec.MinAvailable, b.Spec.MaxUnavailable), int(s.ExpectedPods), true)
	s.CurrentHealthy, s.DesiredHealthy = s.ExpectedPods, int32(limit)
	if b.Spec.MinAvailable == nil {
		s.DesiredHealthy = max(0, s.ExpectedPods-int32(limit))
	}
	s.DisruptionsAllowed = max(0, s.CurrentHealthy-s.DesiredHealthy)
}

const nodeOfWeb = `
---
{apiVersion: v1, kind: Node, metadata: {name: node-1, ownerReferences: [{kind: NodeClaim, name: web-a1b2c}],
  labels: {karpenter.sh/nodepool: web, kubernetes.io/hostname: node-1, kubernetes.io/os: linux}},
  status: {conditions: [{type: Ready, status: "True"}]}}
---
`

// workloadsOfCase moves them to the NodePool of readmePlatform.
func workloadsOfCase(t *testing.T, name, pool string) string {
	text := caseFile(t, name, "nodepool: "+pool, "nodepool: web")
	return text[strings.Index(text, "apiVersion: apps/v1"):]
}

// N-341
func TestAFileAndItsClusterGetTheSameRemedies(t *testing.T) {
	text, err := os.ReadFile(*workloadsFile)
	if err != nil {
		t.Fatal(err)
	}
	workloads := string(text) + app("Deployment", 1, "strategy: {type: Recreate}") + renamed(unheld(app("StatefulSet", 1)), "exempt") +
		renamed(app("Deployment", 1)+budgetOfApp("minAvailable: 1"), "guarded") + renamed(app("StatefulSet", 2)+budgetOfApp("maxUnavailable: 2"), "loose")
	platform := readmePlatform(t)
	notGentle := platform[:strings.LastIndex(platform, "  conditions:")] + nodeOfWeb
	onlyKarpenter := platform[:strings.Index(platform, "---\napiVersion: noderotation")] + nodeOfWeb
	for inCluster, inFile := range map[string]string{holding(t, platform) + nodeOfWeb: "", notGentle: notGentle, onlyKarpenter: onlyKarpenter} {
		_, out := runCase(t, inFile+workloads, "plan -o json")
		want := remediesIn(t, out)
		_, kubeconfig := serveRunning(t, inCluster+workloads)
		for _, command := range []string{"plan", "status"} {
			out, _ := ask(t, kubeconfig, command+" -o json")
			if got := remediesIn(t, out); got != want || !strings.Contains(got, "addLabel") {
				t.Errorf("%s of the cluster:\n%s\nof the file:\n%s", command, got, want)
			}
		}
	}
}

func expectAnswer(t *testing.T, kubeconfig, line string, code int, has, lacks string) {
	t.Helper()
	if out, got := ask(t, kubeconfig, line); got != code || !matches(has, out) || matches(lacks, out) {
		t.Errorf("%s: want the exit code %d and %q without %q, got %d:\n%.2500s", line, code, has, lacks, got, out)
	}
}

func TestClusterWithoutGentleDrains(t *testing.T) {
	platform, office := readmePlatform(t), nodeOfWeb+workloadsOfCase(t, "office", "office")
	_, before := serveRunning(t, platform[:strings.LastIndex(platform, "  conditions:")]+office)
	server, after := serveRunning(t, platform+office+renamed(budgetOfApp("maxUnavailable: 1"), "portal"))
	for _, command := range []string{"plan", "status"} {
		expectAnswer(t, before, command, exitOK, "interrupt 2 of 2.*gentleDrains.*default/portal: no budget.*default/forms", "")
		expectAnswer(t, after, command, exitOK, "interrupt none of 2 workloads outside the window", "To do")
	}
	server.allow("list deployments", false) // as in the role of earlier releases
	server.allow("list statefulsets", false)
	expectAnswer(t, after, "plan --fail-on-gaps", exitOK, "none of 2.*may not list the kind Deployment", "")
	for _, right := range []string{"list poddisruptionbudgets", "get deployments"} {
		server.allow(right, false)
		expectAnswer(t, after, "plan --fail-on-gaps", exitPlanGaps, "It is not known.*Not checked", "none of")
		server.allow(right, true)
	}
}

func TestClusterWithoutTasuki(t *testing.T) {
	policies := resources["rotationpolicies"]
	delete(resources, "rotationpolicies")
	t.Cleanup(func() { resources["rotationpolicies"] = policies })
	pool, _, _ := strings.Cut(readmePlatform(t), "---\napiVersion: noderotation")
	server, kubeconfig := serveRunning(t, pool+nodeOfWeb+workloadsOfCase(t, "load_balancer", "edge")+app("Deployment", 1)+app("StatefulSet", 1))
	expectAnswer(t, kubeconfig, "plan", exitOK, `interrupt 2 of 3 workloads at any hour. The README's set-up would leave 0\..*Service default/door`, "Not checked")
	server.allow("list services", false)
	expectAnswer(t, kubeconfig, "plan", exitOK, "Not checked: load balancers, because you may not list", "")
}

func TestClusterWithABlockedDatabase(t *testing.T) {
	_, kubeconfig := serveRunning(t, readmePlatform(t)+nodeOfWeb+workloadsOfCase(t, "vault", "vault"))
	expectAnswer(t, kubeconfig, "plan", exitPlanLoses, "overrideBudgets.*allow an eviction.*default/archive", "run tasuki plan on the cluster")
	expectAnswer(t, kubeconfig, "status", exitOK, "interrupt 1 of 1", windowPodsHeading)
}

func TestNoRotationOfADeadNodeIsPromised(t *testing.T) {
	dead := edited(t, nodeOfWeb, `status: "True"`, `status: Unknown, lastTransitionTime: "AGO(10m)"`)
	_, kubeconfig := serveRunning(t, readmePlatform(t)+dead+app("StatefulSet", 1))
	expectAnswer(t, kubeconfig, "rotate node-1 --now", 3, "is not Ready.*kubectl delete nodeclaim web-a1b2c", "")
	expectAnswer(t, kubeconfig, "explain node node-1", exitOK, "replaced only if it recovers", "rotation starts")
}
