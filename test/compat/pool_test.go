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
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/test/lab"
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
	finishAwaitedJob
)

//go:embed testdata/pool.yaml
var poolTemplates string

// render returns the objects of a template in testdata/pool.yaml.
func (p pool) render(t *testing.T, name, app, node string, age time.Duration) (objects []*object) {
	t.Helper()
	var text bytes.Buffer
	must(t, template.Must(template.New("").Parse(poolTemplates)).ExecuteTemplate(&text, name, map[string]any{
		"Pool": p.name, "Surge": p.surgeSettings(), "Replicas": max(1, p.replicas), "App": app, "Label": p.labelFor(app), "Node": node,
		"FinishesJobs": p.withheld == finishAwaitedJob,
		"Created":      time.Now().Add(-age).UTC().Format(time.RFC3339),
	}))
	for document := range bytes.SplitSeq(text.Bytes(), []byte("\n---\n")) {
		o := &object{}
		must(t, yaml.Unmarshal(document, o))
		objects = append(objects, o)
	}
	return objects
}

// labelFor returns the label "app" of a Deployment's pods. tasuki neither paces nor counts a pod with the name of its node in a label.
// The first releases were recorded with such labels.
func (p pool) labelFor(app string) string {
	release := p.name[strings.LastIndex(p.name, "-")+1:]
	if p.isPaced() || !slices.Contains([]string{"87add9e", "264b255", "b699267", "6a35693"}, release) {
		return app + "-pods"
	}
	return app
}

func deploymentOf(pod *object) string { return strings.TrimSuffix(pod.GetLabels()["app"], "-pods") }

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

// podsOn returns the names of the replicas of a Deployment on a node.
func (p pool) podsOn(node string) []string {
	names := []string{"on-" + node}
	for i := 2; i <= p.replicas; i++ {
		names = append(names, fmt.Sprintf("on-%s-replica-%d", node, i))
	}
	return names
}

func (p pool) renderPod(t *testing.T, name, app, node string, age time.Duration) *object {
	pod := p.render(t, "pod", app, node, age)[0]
	pod.SetName(name)
	pod.SetUID(types.UID("pod-" + strings.TrimPrefix(name, "on-")))
	return pod
}

// create writes the pool as it is before its rotation.
func (p pool) create(t *testing.T) {
	const age = 100 * time.Hour
	p.putTemplate(t, "pool", "", "", age)
	p.putTemplate(t, "node", "", p.name+"-young", time.Hour)
	for _, name := range p.oldNodes() {
		for _, part := range []string{"node", "deployment"} {
			p.putTemplate(t, part, name, name, age)
		}
		for _, pod := range p.podsOn(name) {
			p.put(t, p.renderPod(t, pod, name, name, age))
		}
		switch p.withheld {
		case removeHook:
			must(t, p.api.Patch(t.Context(), p.read(t).find("Node", name), mergePatch(`{"metadata":{"annotations":{%q:"default/db"}}}`, hook)))
		case endJob:
			p.putTemplate(t, "job", "", name, time.Hour)
		case finishAwaitedJob:
			awaited := p.render(t, "job", "", name, time.Minute)[0]
			awaited.SetAnnotations(nil)
			p.put(t, awaited)
		case openBudget:
			p.putTemplate(t, "budget", name, name, age)
		}
	}
	if p.hasNext {
		p.putTemplate(t, "node", "", p.name+"-next", age-time.Hour)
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

func (p pool) read(t *testing.T) objects {
	return p.pick(p.readPools(t, client.MatchingLabels{"pool": p.name}))
}

// readPools returns the objects that match a selector, and all placeholders. One list of all pools takes hardly longer than that of one.
func (c *cluster) readPools(t *testing.T, selector client.ListOption) (all objects) {
	for _, kind := range []string{"Deployment", "ReplicaSet", "Pod", "Node", "NodeClaim", "NodePool", "RotationPolicy", "PodDisruptionBudget"} {
		all = append(all, c.list(t, kind, selector)...)
	}
	return append(all, c.list(t, "Pod", client.InNamespace(lab.ControllerNamespace))...)
}

// pick returns the objects that belong to the pool.
func (p pool) pick(all objects) objects {
	return slices.DeleteFunc(slices.Clone(all), func(o *object) bool {
		if o.GetNamespace() == lab.ControllerNamespace {
			return !slices.Contains(p.oldNodes(), annotation(o, "surge-for"))
		}
		return o.GetLabels()["pool"] != p.name
	})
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

// react does once what a cluster would do next, except for one reaction. It returns the objects of the pool as they were before.
func (p pool) react(t *testing.T, ofAllPools objects, withheld reaction) objects {
	all := p.pick(ofAllPools)
	if p.afterSuccess && annotation(all.find("NodePool", p.name), "last-rotation-at") == "" {
		withheld = withholdNothing
	}
	for _, o := range all {
		switch kind, name := o.GetKind(), o.GetName(); {
		case kind == "Pod" && o.GetNamespace() == lab.ControllerNamespace:
			p.servePlaceholder(t, all, o, withheld)
		case kind == "Pod" && strings.HasSuffix(name, "-job"):
			if withheld != endJob && withheld != finishAwaitedJob {
				// A pod that is deleted while it runs has lost its work, and the history would say so.
				must(t, client.IgnoreNotFound(p.api.Status().Patch(t.Context(), o.DeepCopy(), mergePatch(`{"status":{"phase":"Succeeded"}}`))))
				p.remove(t, o)
			}
		case kind == "PodDisruptionBudget" && withheld != openBudget:
			p.remove(t, o)
		case kind == "Pod" && o.GetDeletionTimestamp() != nil: // evicted
			p.movePod(t, all, o, false)
		case kind == "Pod" && annotation(o, "handed-over-at") != "" && withheld != rollOutDeployment:
			p.startSuccessor(t, o, true)
		case kind == "Pod" && textAt(o, "status", "phase") == "Pending" && withheld != makePodsReady:
			p.markRunning(t, o)
			p.reportReady(t, all, deploymentOf(o))
		case kind == "Node" && annotation(o, "leaving-at") != "" && withheld != removeHook:
			must(t, p.api.Patch(t.Context(), o, mergePatch(`{"metadata":{"annotations":{%q:null}}}`, hook)))
		case kind == "Deployment" && o.GetGeneration() > 1 && withheld != rollOutDeployment:
			p.movePods(t, all, name, true)
		case kind == "NodeClaim" && o.GetDeletionTimestamp() != nil && all.find("Pod", name+"-job") != nil: // the drain waits for it
			p.movePods(t, all, name, false)
		case kind == "NodeClaim" && o.GetDeletionTimestamp() != nil && withheld != drainNode:
			// The pods are read again, because the last one may have left since the list.
			if p.isPaced() && len(p.list(t, "Pod", client.MatchingFields{"spec.nodeName": name})) > 0 {
				t.Errorf("NodeClaim %s is deleted before the paced drain has moved all its pods", name)
			}
			p.movePods(t, all, name, false)
			p.remove(t, all.find("Node", name))
			p.remove(t, o)
		}
	}
	return all
}

func (p pool) servePlaceholder(t *testing.T, all objects, pod *object, withheld reaction) {
	node, misled := annotation(pod, "surge-for")+"-new", p.crowded && annotation(pod, "needs-empty-node") == ""
	if misled {
		node = p.name + "-young"
	}
	starts := canStart(pod)
	switch {
	case pod.GetDeletionTimestamp() != nil:
		p.remove(t, pod)
	case !starts && all.find("Node", node) == nil: // it shares the node of the placeholder that starts
	case textAt(pod, "spec", "nodeName") == "":
		if starts && !misled {
			p.launchNode(t, pod, node)
		}
		var typed corev1.Pod
		typed.Namespace, typed.Name = pod.GetNamespace(), pod.GetName()
		must(t, p.api.SubResource("binding").Create(t.Context(), &typed, &corev1.Binding{ObjectMeta: typed.ObjectMeta, Target: corev1.ObjectReference{Name: node}}))
	case starts && textAt(pod, "status", "phase") == "Pending" && (withheld != runPlaceholder || misled):
		p.markRunning(t, pod)
	}
}

// canStart reports whether a kubelet would start a placeholder. All but one of a rotation mount a ConfigMap that does not exist (N-240).
func canStart(pod *object) bool {
	volumes, _, _ := unstructured.NestedSlice(pod.Object, "spec", "volumes")
	return !slices.ContainsFunc(volumes, func(v any) bool { return v.(map[string]any)["configMap"] != nil })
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
	running := mergePatch(`{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True","lastTransitionTime":%q}]}}`, time.Now().UTC().Format(time.RFC3339))
	must(t, client.IgnoreNotFound(p.api.Status().Patch(t.Context(), pod.DeepCopy(), running)))
}

// movePods moves the pods that a Deployment still has on its old node.
func (p pool) movePods(t *testing.T, all objects, app string, ready bool) {
	for _, name := range p.podsOn(app) {
		if old := all.find("Pod", name); old != nil {
			p.movePod(t, all, old, ready)
		}
	}
}

// movePod replaces a pod on an old node with one on the new node.
func (p pool) movePod(t *testing.T, all objects, old *object, ready bool) {
	if annotation(old, "handed-over-at") == "" { // else it has its successor
		p.startSuccessor(t, old, ready)
	}
	p.reportReady(t, all, deploymentOf(old))
	p.remove(t, old)
}

func (p pool) startSuccessor(t *testing.T, old *object, ready bool) {
	app := deploymentOf(old)
	pod := p.renderPod(t, strings.Replace(old.GetName(), app, app+"-new", 1), app, app+"-new", 0)
	if !ready {
		pod.Object["status"] = map[string]any{"phase": "Pending"}
	}
	p.put(t, pod)
}

// reportReady writes how many replicas of a Deployment run. A pod on the old node counts until it has a successor.
func (p pool) reportReady(t *testing.T, all objects, app string) {
	replicas := max(1, p.replicas)
	for _, pod := range p.list(t, "Pod", client.MatchingLabels{"app": p.labelFor(app)}) {
		if textAt(pod, "status", "phase") == "Pending" {
			replicas--
		}
	}
	for _, o := range []*object{all.find("Deployment", app), all.find("ReplicaSet", app+"-1")} {
		status := mergePatch(`{"status":{"observedGeneration":%d,"readyReplicas":%d,"availableReplicas":%[2]d}}`, o.GetGeneration(), replicas)
		must(t, p.api.Status().Patch(t.Context(), o.DeepCopy(), status))
	}
}
