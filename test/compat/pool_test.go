//go:build linux

package compat

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/test/lab"
)

// pool is a NodePool for which the test plays Karpenter, Kubernetes and the applications. The names of all its objects contain its name.
// An old NodeClaim, its Node and the Deployment on it have the same name. The node that takes over has the suffix "-new".
type pool struct {
	*cluster
	phase
	name string
}

// reaction is something that a cluster does for a rotation. A rotation stays in its phase while one of them is withheld.
type reaction int

const (
	withholdNothing reaction = iota
	runPlaceholder
	rollOutDeployment
	removeHook
	drainNode
	makePodsReady
	endJob
	openBudget
)

//go:embed testdata/pool.yaml
var poolTemplates string

// render returns the objects of a template in testdata/pool.yaml.
func (p pool) render(t *testing.T, name, app, node string, age time.Duration) (objects []*object) {
	t.Helper()
	var text bytes.Buffer
	must(t, template.Must(template.New("").Parse(poolTemplates)).ExecuteTemplate(&text, name, map[string]any{
		"Pool": p.name, "Surge": p.surge, "App": app, "Node": node, "Created": time.Now().Add(-age).UTC().Format(time.RFC3339),
	}))
	for document := range bytes.SplitSeq(text.Bytes(), []byte("\n---\n")) {
		o := &object{}
		must(t, yaml.Unmarshal(document, o))
		objects = append(objects, o)
	}
	return objects
}

func (p pool) putTemplate(t *testing.T, name, app, node string, age time.Duration) {
	t.Helper()
	for _, o := range p.render(t, name, app, node, age) {
		p.put(t, o)
	}
}

// oldNodes returns the nodes that are due.
func (p pool) oldNodes() (names []string) {
	for i := range max(1, p.group) {
		names = append(names, fmt.Sprintf("%s-%d", p.name, i+1))
	}
	return names
}

// create writes the pool as it is before its rotation.
func (p pool) create(t *testing.T) {
	const age = 100 * time.Hour
	p.putTemplate(t, "pool", "", "", age)
	p.putTemplate(t, "node", "", p.name+"-young", time.Hour)
	for _, name := range p.oldNodes() {
		for _, part := range []string{"node", "deployment", "pod"} {
			p.putTemplate(t, part, name, name, age)
		}
		switch p.withheld {
		case removeHook:
			must(t, p.api.Patch(t.Context(), p.read(t).find("Node", name), mergePatch(`{"metadata":{"annotations":{%q:"default/db"}}}`, hook)))
		case endJob:
			p.putTemplate(t, "job", "", name, time.Hour)
		case openBudget:
			p.putTemplate(t, "budget", name, name, age)
		}
	}
	if p.crowded {
		p.putTemplate(t, "crowd", "", p.name+"-young", time.Hour)
	}
	// The API server adds the defaults of the release.
	must(t, p.api.Create(t.Context(), p.render(t, "policy", "", "", 0)[0]))
}

const hook = "pre-drain.noderotation.io/db"

// objects are those of one pool.
type objects []*object

func (p pool) read(t *testing.T) (all objects) {
	for _, kind := range []string{"Deployment", "ReplicaSet", "Pod", "Node", "NodeClaim", "NodePool", "RotationPolicy", "PodDisruptionBudget"} {
		all = append(all, p.list(t, kind, client.MatchingLabels{"pool": p.name})...)
	}
	for _, placeholder := range p.list(t, "Pod", client.InNamespace(lab.ControllerNamespace)) {
		if slices.Contains(p.oldNodes(), annotation(placeholder, "surge-for")) {
			all = append(all, placeholder)
		}
	}
	return all
}

func (all objects) find(kind, name string) *object {
	for _, o := range all {
		if o.GetKind() == kind && o.GetName() == name {
			return o
		}
	}
	return nil
}

// annotation returns an annotation of tasuki, or "" if it or its object is missing.
func annotation(o *object, name string) string {
	if o == nil {
		return ""
	}
	return o.GetAnnotations()["noderotation.io/"+name]
}

// react does once what a cluster would do next, except for one reaction. It returns the objects as they were before.
func (p pool) react(t *testing.T, withheld reaction) objects {
	all := p.read(t)
	for _, o := range all {
		switch kind, name := o.GetKind(), o.GetName(); {
		case kind == "Pod" && o.GetNamespace() == lab.ControllerNamespace:
			p.servePlaceholder(t, o, withheld)
		case kind == "Pod" && strings.HasSuffix(name, "-job"):
			if withheld != endJob {
				p.remove(t, o)
			}
		case kind == "PodDisruptionBudget" && withheld != openBudget:
			p.remove(t, o)
		case kind == "Pod" && textAt(o, "status", "phase") == "Pending" && withheld != makePodsReady:
			p.markRunning(t, o)
			p.reportReady(t, all, o.GetLabels()["app"], 1)
		case kind == "Node" && annotation(o, "leaving-at") != "" && withheld != removeHook:
			must(t, p.api.Patch(t.Context(), o, mergePatch(`{"metadata":{"annotations":{%q:null}}}`, hook)))
		case kind == "Deployment" && o.GetGeneration() > 1 && withheld != rollOutDeployment:
			p.movePod(t, all, name, true)
		case kind == "NodeClaim" && o.GetDeletionTimestamp() != nil && withheld != drainNode:
			p.movePod(t, all, name, false)
			p.remove(t, all.find("Node", name))
			p.remove(t, o)
		}
	}
	return all
}

func (p pool) servePlaceholder(t *testing.T, pod *object, withheld reaction) {
	node, misled := annotation(pod, "surge-for")+"-new", p.crowded && annotation(pod, "needs-empty-node") == ""
	if misled {
		node = p.name + "-young"
	}
	switch {
	case pod.GetDeletionTimestamp() != nil:
		p.remove(t, pod)
	case textAt(pod, "spec", "nodeName") == "":
		if !misled {
			p.launchNode(t, pod, node)
		}
		var typed corev1.Pod
		typed.Namespace, typed.Name = pod.GetNamespace(), pod.GetName()
		must(t, p.api.SubResource("binding").Create(t.Context(), &typed, &corev1.Binding{ObjectMeta: typed.ObjectMeta, Target: corev1.ObjectReference{Name: node}}))
	case textAt(pod, "status", "phase") == "Pending" && (withheld != runPlaceholder || misled):
		p.markRunning(t, pod)
	}
}

// launchNode adds a node for a placeholder. As with Karpenter, its NodeClaim gets the requirements of the pod.
func (p pool) launchNode(t *testing.T, pod *object, node string) {
	terms, _, _ := unstructured.NestedSlice(pod.Object, "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")
	for _, o := range p.render(t, "node", "", node, 0) {
		if o.GetKind() == "NodeClaim" && len(terms) > 0 {
			must(t, unstructured.SetNestedField(o.Object, terms[0].(map[string]any)["matchExpressions"], "spec", "requirements"))
		}
		p.put(t, o)
	}
}

func (p pool) markRunning(t *testing.T, pod *object) {
	running := mergePatch(`{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`)
	must(t, client.IgnoreNotFound(p.api.Status().Patch(t.Context(), pod.DeepCopy(), running)))
}

// movePod replaces the pod of a Deployment on its old node with one on the new node.
func (p pool) movePod(t *testing.T, all objects, app string, ready bool) {
	old := all.find("Pod", "on-"+app)
	if old == nil {
		return
	}
	pod, replicas := p.render(t, "pod", app, app+"-new", 0)[0], 1
	if !ready {
		pod.Object["status"], replicas = map[string]any{"phase": "Pending"}, 0
	}
	p.put(t, pod)
	p.reportReady(t, all, app, replicas)
	p.remove(t, old)
}

func (p pool) reportReady(t *testing.T, all objects, app string, replicas int) {
	for _, o := range []*object{all.find("Deployment", app), all.find("ReplicaSet", app+"-1")} {
		status := mergePatch(`{"status":{"observedGeneration":%d,"readyReplicas":%d,"availableReplicas":%[2]d}}`, o.GetGeneration(), replicas)
		must(t, p.api.Status().Patch(t.Context(), o.DeepCopy(), status))
	}
}
