// Package cases replaces nodes in situations that people have met, on a real control plane with Karpenter. All cases share one lab, and
// each has a NodePool of its own.
package cases

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/test/lab"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster is the lab with its controller.
type cluster struct {
	lab     *lab.Lab
	client  client.Client
	history *lab.History
	types   string // the file of instance types
}

func startCluster(t *testing.T) *cluster {
	log.SetLogger(logr.Discard())
	must(t, v1alpha1.AddToScheme(scheme.Scheme))
	c := &cluster{types: filepath.Join(t.TempDir(), "types.json")}
	text, err := os.ReadFile("testdata/instance-types.json")
	must(t, errors.Join(err, os.WriteFile(c.types, text, 0o600)))
	// The cases expect exact nodes, so Karpenter must see the pods of each in one batch. They share two cores, and a pause among the pods
	// must not end it. Nor must its maximum: there is one batch for the whole cluster, which another case may have begun long before.
	env := map[string]string{"INSTANCE_TYPES_FILE_PATH": c.types, "BATCH_IDLE_DURATION": batchIdleTime.String(), "BATCH_MAX_DURATION": "2m"}
	c.lab, err = lab.Start(t.Context(), lab.Options{PodReadyDelay: 4 * time.Second, KarpenterEnv: env})
	must(t, err)
	t.Cleanup(func() { must(t, c.lab.Close()) })
	config, err := c.lab.AdminConfig()
	must(t, err)
	watcher, err := client.NewWithWatch(config, client.Options{})
	must(t, err)
	c.client = watcher
	c.history, err = lab.RecordHistory(t.Context(), watcher)
	must(t, errors.Join(err, c.lab.InstallController(t.Context()), c.lab.AllowEvictions(t.Context())))
	controller, err := c.lab.StartController(t.Context(), "", "--max-rotations", "0", "--leader-elect=false")
	must(t, err)
	t.Cleanup(controller.Kill)
	return c
}

// endSpotCapacity restarts Karpenter without the spot offerings of an instance type.
func (c *cluster) endSpotCapacity(t *testing.T, instanceType string) {
	var all []map[string]any
	text, err := os.ReadFile(c.types)
	must(t, errors.Join(err, json.Unmarshal(text, &all)))
	for _, it := range all {
		it["offerings"] = slices.DeleteFunc(it["offerings"].([]any), func(o any) bool {
			return it["name"] == instanceType && strings.Contains(fmt.Sprint(o), "[spot]")
		})
	}
	text, err = json.Marshal(all)
	c.lab.StopComponent(lab.Karpenter)
	must(t, errors.Join(err, os.WriteFile(c.types, text, 0o600), c.lab.StartComponent(t.Context(), lab.Karpenter)))
}

// pool is the NodePool of one case.
type pool struct {
	*cluster
	t       *testing.T
	name    string
	objects []*unstructured.Unstructured // of its file

	old     sets.Set[string] // its NodeClaims before the last change
	changed time.Time

	mayRepeat bool // see playInWholeBatches
}

// load reads the file of a case. The pods of its workloads take some seconds to become Ready.
func (c *cluster) load(t *testing.T, file string) *pool {
	p := &pool{cluster: c, t: t}
	text, err := os.ReadFile(filepath.Join("testdata", file+".yaml"))
	must(t, err)
	for document := range bytes.SplitSeq(text, []byte("\n---\n")) {
		o := &unstructured.Unstructured{}
		must(t, yaml.Unmarshal(document, o))
		switch o.GetKind() {
		case "NodePool":
			p.name = o.GetName()
		case "Deployment", "ReplicationController":
			must(t, unstructured.SetNestedField(o.Object, "true", "spec", "template", "metadata", "labels", lab.SlowLabel))
		}
		p.objects = append(p.objects, o)
	}
	return p
}

// apply creates the objects of the file, except those with these names.
func (p *pool) apply(except ...string) {
	p.t.Helper()
	p.create(false, except)
	time.Sleep(time.Second)
	p.create(true, except)
	time.Sleep(time.Second)
}

// create creates either the NodePool or the other objects.
func (p *pool) create(pools bool, except []string) {
	p.t.Helper()
	for _, o := range p.objects {
		if !slices.Contains(except, o.GetName()) && (o.GetKind() == "NodePool") == pools {
			must(p.t, client.IgnoreAlreadyExists(p.client.Create(p.t.Context(), o.DeepCopy())))
		}
	}
}

func (p *pool) object(kind, name string) client.Object {
	i := slices.IndexFunc(p.objects, func(o *unstructured.Unstructured) bool { return o.GetKind() == kind && o.GetName() == name })
	return p.objects[i].DeepCopy()
}

func (p *pool) patch(o client.Object, format string, args ...any) {
	p.t.Helper()
	must(p.t, p.client.Patch(p.t.Context(), o, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))))
}

func (p *pool) scale(kind, name string, replicas int) {
	p.t.Helper()
	p.patch(p.object(kind, name), `{"spec": {"replicas": %d}}`, replicas)
}

func (p *pool) nodePool() *karpv1.NodePool {
	var np karpv1.NodePool
	must(p.t, p.client.Get(p.t.Context(), client.ObjectKey{Name: p.name}, &np))
	return &np
}

func (p *pool) claims() []karpv1.NodeClaim {
	var list karpv1.NodeClaimList
	must(p.t, p.client.List(p.t.Context(), &list, client.MatchingLabels{karpv1.NodePoolLabelKey: p.name}))
	return list.Items
}

func (p *pool) owns(pod *corev1.Pod) bool {
	return pod.Spec.NodeSelector["case"] == p.name && pod.Labels[lab.SlowLabel] != ""
}

// pods returns the pods of the workloads.
func (p *pool) pods() []corev1.Pod {
	var list corev1.PodList
	must(p.t, p.client.List(p.t.Context(), &list, client.InNamespace(p.objects[slices.IndexFunc(p.objects, func(o *unstructured.Unstructured) bool { return o.GetNamespace() != "" })].GetNamespace())))
	return slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return !p.owns(&pod) || pod.DeletionTimestamp != nil })
}

// await fails as soon as an attempt has failed or the pool is frozen.
func (p *pool) await(what string, holds func() bool) {
	p.t.Helper()
	for end := time.Now().Add(5 * time.Minute); !holds(); time.Sleep(time.Second) {
		for _, c := range p.claims() {
			if why := c.Annotations["noderotation.io/last-error"]; why != "" {
				p.t.Fatalf("instead of %s, the attempt on %s has failed: %s", what, c.Name, why)
			}
		}
		if marks := p.nodePool().Annotations; marks["noderotation.io/not-recovered"] != "" || time.Now().After(end) {
			p.t.Fatalf("no %s: the pool has the nodes %v and the annotations %v", what, p.describeNodes(), marks)
		}
	}
}

func (p *pool) awaitPods(n int) {
	p.t.Helper()
	p.await(fmt.Sprintf("%d ready pods", n), func() bool {
		all := p.pods()
		return len(all) == n && !slices.ContainsFunc(all, func(pod corev1.Pod) bool { return !lab.IsReady(&pod) })
	})
}

// drift changes the template of the NodePool: it gives it a new image, and these values for a requirement if there are any.
func (p *pool) drift(key string, values ...string) {
	p.t.Helper()
	p.old, p.changed = sets.New[string](), time.Now()
	for _, c := range p.claims() {
		if c.DeletionTimestamp == nil {
			p.old.Insert(c.Name)
		}
	}
	np := p.nodePool()
	before := np.DeepCopy()
	np.Spec.Template.Labels["example.com/image"] += "x"
	for i, r := range np.Spec.Template.Spec.Requirements {
		if r.Key == key {
			np.Spec.Template.Spec.Requirements[i].Values = values
		}
	}
	must(p.t, p.client.Patch(p.t.Context(), np, client.MergeFrom(before)))
}

func (p *pool) oldClaims() []karpv1.NodeClaim {
	return slices.DeleteFunc(p.claims(), func(c karpv1.NodeClaim) bool { return !p.old.Has(c.Name) })
}

// awaitReplacement returns when all old nodes were replaced at the first attempt, and the last rotation has ended well.
func (p *pool) awaitReplacement() {
	p.t.Helper()
	p.await("replacement", func() bool {
		marks := p.nodePool().Annotations
		return len(p.oldClaims()) == 0 && len(record.ActiveClaims(marks)) == 0 && marks["noderotation.io/not-recovered"] == ""
	})
}

func (p *pool) describeNodes() (nodes []string) {
	for _, c := range p.claims() {
		nodes = append(nodes, c.Labels[corev1.LabelInstanceTypeStable]+" "+c.Labels[karpv1.CapacityTypeLabelKey])
	}
	slices.Sort(nodes)
	return nodes
}

func (p *pool) expectNodes(want ...string) {
	p.t.Helper()
	if got := p.describeNodes(); !slices.Equal(got, want) {
		for _, c := range p.claims() {
			p.t.Logf("Karpenter launched %s at %s for %s pods", c.Name, c.CreationTimestamp.Format(time.TimeOnly), c.Spec.Resources.Requests.Pods())
		}
		if p.mayRepeat && p.batchWasSplit() {
			panic(splitBatch{})
		}
		p.t.Fatalf("the pool has the nodes %q, want %q", got, want)
	}
}

// expectReady checks that at least so many pods were ready at every moment since the change.
func (p *pool) expectReady(least int) {
	p.t.Helper()
	ready := sets.New[types.UID]()
	for v, pod := range lab.VersionsOf(p.history, p.owns) {
		if ready.Delete(pod.UID); !v.Deleted && lab.IsReady(pod) {
			ready.Insert(pod.UID)
		}
		if v.Seen.After(p.changed) && len(ready) < least {
			p.t.Fatalf("only %d pods were ready, want at least %d", len(ready), least)
		}
	}
}

// expectMoves checks how many pods were created since the change.
func (p *pool) expectMoves(want int) {
	p.t.Helper()
	known, moves := sets.New[types.UID](), 0
	for v, pod := range lab.VersionsOf(p.history, p.owns) {
		if !known.Has(pod.UID) && v.Seen.After(p.changed) {
			moves++
		}
		known.Insert(pod.UID)
	}
	if moves != want {
		p.t.Errorf("the pods moved %d times, want %d", moves, want)
	}
}
