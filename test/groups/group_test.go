// Package groups drains nodes that no NodePool owns, on a real control plane. It counts the ready endpoints of Services.
package groups

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }

// cluster is a lab with the chart, and a record of all endpoints.
type cluster struct {
	*kit.Cluster
	endpoints *endpoints
}

func startCluster(t *testing.T, hasKarpenter bool) cluster {
	value := kit.WithoutKarpenter
	if hasKarpenter {
		value = kit.GentleDrains
	}
	c := kit.New(t, kit.Options{Lab: lab.Options{WithoutKarpenter: !hasKarpenter, PodReadyDelay: 8 * time.Second}, Values: []string{value}})
	c.ExpectNoDeniedReads(t)
	givePodsAddresses(t, c.Client)
	return cluster{c, recordEndpoints(t, c.Client)}
}

const groupLabel = "eks.amazonaws.com/nodegroup"

// group is two nodes, a and b, and a namespace of the same name. The Deployment login has one replica, on node a.
type group struct {
	cluster
	t    *testing.T
	name string
	user *kit.User
}

// groupSpec says how a group differs from the usual one.
type groupSpec struct {
	start  time.Duration // of the pods of login; 0 is the default of the lab
	grace  int64         // of those pods, in seconds; 0 is the default of the lab
	labels map[string]string
	isFull bool // node b has no room for login
}

func (c cluster) newGroup(t *testing.T, spec groupSpec) group {
	g := group{cluster: c, t: t, name: t.Name()[strings.LastIndex(t.Name(), "/")+1:], user: c.User(t)}
	login := g.workload("login", 1)
	login.Start = spec.start
	if inGroup := login.Change; spec.grace > 0 {
		login.Change = func(template *corev1.PodTemplateSpec) {
			inGroup(template)
			template.Spec.TerminationGracePeriodSeconds = &spec.grace
		}
	}
	c.Apply(t, kit.Namespace(g.name), fakeNode(g.node("a"), g.name, "2", spec.labels), login.Deployment(), serviceOf(g.name, "login", login.Selector().MatchLabels))
	g.awaitEndpoint("login")
	cpus := "2"
	if spec.isFull {
		cpus = "50m"
	}
	c.Apply(t, fakeNode(g.node("b"), g.name, cpus, spec.labels))
	g.user.Run("kubectl wait --for condition=Ready node/" + g.node("b"))
	return g
}

func (g group) node(letter string) string { return g.name + "-" + letter }

func (g group) workload(name string, replicas int) kit.Workload {
	return kit.Workload{Namespace: g.name, Name: name, Replicas: replicas, Milli: 100, Change: func(template *corev1.PodTemplateSpec) {
		template.Spec.NodeSelector = map[string]string{groupLabel: g.name}
	}}
}

func fakeNode(name, group, cpus string, labels map[string]string) *corev1.Node {
	room := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpus), corev1.ResourceMemory: resource.MustParse("256Gi"), corev1.ResourcePods: resource.MustParse("110")}
	room[corev1.ResourceEphemeralStorage] = resource.MustParse("100Gi")
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{"kwok.x-k8s.io/node": "fake"}},
		Status:     corev1.NodeStatus{Capacity: room, Allocatable: room},
	}
	n.Labels = map[string]string{groupLabel: group, corev1.LabelHostname: name}
	for key, value := range labels {
		n.Labels[key] = value
	}
	return n
}

func serviceOf(namespace, name string, selector map[string]string) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec:       corev1.ServiceSpec{Selector: selector, Ports: []corev1.ServicePort{{Port: 80}}},
	}
}

func (g group) await(what string, holds func() bool) {
	g.t.Helper()
	if !kit.Wait(kit.Patience, holds) {
		g.t.Fatalf("waited in vain for %s", what)
	}
}

func (g group) awaitEndpoint(service string) {
	g.t.Helper()
	g.await("an endpoint of "+service, func() bool { return g.endpoints.ready(g.name+"/"+service) > 0 })
}

// pods returns those of login that are not terminating.
func (g group) pods() (found []corev1.Pod) {
	var all corev1.PodList
	kit.Must(g.t, g.Client.List(g.t.Context(), &all, client.InNamespace(g.name), client.MatchingLabels{"app": "login"}))
	for _, pod := range all.Items {
		if pod.DeletionTimestamp == nil {
			found = append(found, pod)
		}
	}
	return found
}

// drain runs kubectl drain on node a, and returns how long that took.
func (g group) drain(flags ...string) time.Duration {
	g.t.Helper()
	began := time.Now()
	g.user.Run(fmt.Sprint("kubectl drain --ignore-daemonsets --timeout 4m ", g.node("a"), " ", strings.Join(flags, " ")))
	g.t.Logf("the drain took %.0f s", time.Since(began).Seconds())
	return time.Since(began)
}

// expectGaps waits for the successor, and checks how often the Service has had no ready endpoint.
func (g group) expectGaps(want int) {
	g.t.Helper()
	g.await("the successor", func() bool {
		all := g.pods()
		return len(all) == 1 && all[0].Spec.NodeName != g.node("a") && lab.IsReady(&all[0])
	})
	g.awaitEndpoint("login")
	if got := g.endpoints.gapsOf(g.name + "/login"); got != want {
		g.t.Errorf("the Service has had %d gaps, want %d", got, want)
	}
}

func (g group) wasHandedOver() bool {
	for range lab.VersionsOf(g.History, func(p *corev1.Pod) bool { return p.Namespace == g.name && p.OwnerReferences[0].Kind == "Deployment" }) {
		return true
	}
	return false
}
