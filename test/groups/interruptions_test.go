package groups

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/process"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// newUnprotectedGroup returns a group whose node a has a single replica, three members and a Job. tasuki may delay none of them.
func (c cluster) newUnprotectedGroup(t *testing.T) group {
	g := group{cluster: c, t: t, name: t.Name()[strings.LastIndex(t.Name(), "/")+1:], user: c.User(t)}
	login, members, job := g.workload("login", 1).Deployment(), g.workload("registry", 3).StatefulSet(), g.workload("import", 1).Job()
	login.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	members.Spec.PodManagementPolicy, members.Spec.VolumeClaimTemplates = appsv1.ParallelPodManagement, nil
	// Members that have to share a node take no turns.
	together := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: members.Spec.Selector}
	members.Spec.Template.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{together}}}
	job.Spec.BackoffLimit, job.Spec.Template.Labels[lab.EndlessLabel] = new(int32(0)), "true"
	c.Apply(t, kit.Namespace(g.name), fakeNode(g.node("a"), g.name, "2", nil), login, members, job)
	g.await("the pods", func() bool { return g.countPods().ready == 5 })
	c.Apply(t, fakeNode(g.node("b"), g.name, "2", nil))
	g.user.Run("kubectl wait --for condition=Ready node/" + g.node("b"))
	return g
}

// podCount is what the pods of an unprotected group show without the help of tasuki.
type podCount struct {
	ready         int
	interruptions map[string]time.Time // when each began, by its kind and its workload
}

func (g group) countPods() podCount {
	count := podCount{interruptions: map[string]time.Time{}}
	ready := map[string]sets.Set[types.UID]{"login": {}, "registry": {}, "import": {}}
	for _, v := range g.History.Versions() {
		pod, isPod := v.Object.(*corev1.Pod)
		if !isPod || pod.Namespace != g.name {
			continue
		}
		app := pod.Labels["app"]
		if !v.Deleted && lab.IsReady(pod) {
			ready[app].Insert(pod.UID)
			continue
		}
		if !ready[app].Has(pod.UID) {
			continue
		}
		began := v.Seen
		if pod.DeletionTimestamp != nil {
			began = pod.DeletionTimestamp.Add(-time.Duration(*pod.DeletionGracePeriodSeconds) * time.Second)
		}
		switch left := ready[app].Delete(pod.UID).Len(); {
		case app == "import":
			count.interruptions["job "+app] = began
		case left == 0:
			count.interruptions["gap "+app] = began
		case left == 1:
			count.interruptions["majority "+app] = began
		}
	}
	for _, pods := range ready {
		count.ready += pods.Len()
	}
	return count
}

// recordedInterruptions returns those that have ended, by the names of podCount.
func (g group) recordedInterruptions() (all []string) {
	var entries []history.Entry
	kit.Must(g.t, json.Unmarshal([]byte(g.user.Run("bin/tasuki history -o json")), &entries))
	add := func(kind string, gap history.Gap) {
		if gap.Namespace == g.name && gap.Cause == "nodeDrain" && !gap.IsOpen {
			all = append(all, kind+" "+gap.Name)
		}
	}
	for _, e := range entries {
		for _, gap := range e.Gaps {
			add("gap", gap)
		}
		for _, m := range e.LostMajorities {
			add("majority", m.Gap)
		}
		for _, j := range e.EndedJobs {
			add("job", history.Gap{Namespace: j.Namespace, Name: j.Name, Cause: j.Cause})
		}
	}
	slices.Sort(all)
	return all
}

// awaitInterruptions returns the interruptions of a drain of node a, when the pods are back.
func (g group) awaitInterruptions() map[string]time.Time {
	g.t.Helper()
	g.await("the successors", func() bool { count := g.countPods(); return count.ready == 4 && len(count.interruptions) >= 3 })
	seen := g.countPods().interruptions
	if _, isSeen := seen["majority registry"]; !isSeen {
		g.t.Fatalf("the drain has caused only %v", seen)
	}
	return seen
}

// expectAllOnRecord holds the history against the pods.
func (g group) expectAllOnRecord() {
	g.t.Helper()
	want := slices.Sorted(maps.Keys(g.awaitInterruptions()))
	var got []string
	kit.Wait(3*time.Minute, func() bool { got = g.recordedInterruptions(); return slices.Equal(got, want) })
	g.t.Logf("the pods show %q, and the record has %q", want, got)
	if !slices.Equal(got, want) {
		g.t.Error(g.user.Run("bin/tasuki history"))
	}
}

// N-461, N-462
func TestRecordAgreesWithThePodsBesideFaults(t *testing.T) {
	tier.Declare(t, tier.Long)
	own := kit.New(t, kit.Options{Lab: lab.Options{WithoutKarpenter: true, PodReadyDelay: 8 * time.Second}, Values: []string{kit.WithoutKarpenter}, WithoutController: true})
	c := cluster{Cluster: own}
	way := newWayToServer(t, c.Lab)
	// Without a lease, the controller outlives each fault as a standby does.
	start := func(args ...string) *process.Process {
		p, err := c.StartController(t.Context(), way.kubeconfig, append(args, "--leader-elect=false")...)
		kit.Must(t, err)
		return p
	}
	isWatched := func(t *testing.T, at time.Time) bool {
		h, err := (&report.Inspector{Client: c.Client, Namespace: lab.ControllerNamespace, Now: time.Now}).History(t.Context(), nil)
		kit.Must(t, err)
		e := h.Gaps.EvidenceOfOthers(at, time.Now())
		return e.Since.Equal(at) && !slices.ContainsFunc(e.Unwatched, func(p history.Period) bool { return !p.From.After(at) })
	}
	const faultTime = 25 * time.Second
	controller := start()

	t.Run("cut-off", func(t *testing.T) {
		g := c.newUnprotectedGroup(t)
		way.close()
		end := time.After(faultTime)
		g.drain()
		<-end
		kit.Must(t, way.open())
		g.expectAllOnRecord()
	})
	t.Run("slow", func(t *testing.T) {
		g := c.newUnprotectedGroup(t)
		kit.Must(t, controller.Signal(syscall.SIGSTOP))
		end := time.After(faultTime)
		g.drain()
		<-end
		kit.Must(t, controller.Signal(syscall.SIGCONT))
		g.expectAllOnRecord()
	})
	t.Run("stuck", stuckDrainIsNamed(c))
	t.Run("one-is-killed", func(t *testing.T) {
		other := start("--webhook-bind-address", process.FreeAddress())
		g := c.newUnprotectedGroup(t)
		g.drain()
		controller.Kill()
		controller = other
		g.expectAllOnRecord()
	})
	t.Run("all-are-killed", func(t *testing.T) {
		g := c.newUnprotectedGroup(t)
		controller.Kill()
		g.drain()
		seen := g.awaitInterruptions()
		start()
		g.await("the watched time of the next controller", func() bool { return !isWatched(t, seen["job import"]) })
		for name, began := range seen {
			if isWatched(t, began) {
				t.Errorf("nobody has seen the %s, and its time counts as watched", name)
			}
		}
	})
	t.Log(c.User(t).Run("bin/tasuki history; bin/tasuki status | tail -2"))
}

// N-467: login cannot run twice, and its budget allows no eviction.
func stuckDrainIsNamed(c cluster) func(*testing.T) {
	return func(t *testing.T) {
		g := c.newUnprotectedGroup(t)
		c.Apply(t, g.workload("login", 1).Budget(0))
		g.user.Run(fmt.Sprintf("kubectl wait -n %s --for jsonpath={.status.expectedPods}=1 pdb/login && kubectl cordon %s %s", g.name, g.node("a"), g.node("b")))
		g.user.Run("bin/tasuki status")
		drained := make(chan struct{})
		go func() {
			defer close(drained)
			g.drain()
		}()
		var status string
		g.await("a status that fails", func() bool {
			status = g.user.Run(`bin/tasuki status --all || echo "exit code $?"`)
			return strings.Contains(status, "exit code 4")
		})
		t.Log(status)
		for _, part := range []string{"node " + g.node("a") + " has been stuck", "PodDisruptionBudget stuck/login", "protects stuck/login-", "stuck/registry has lost its majority"} {
			if !strings.Contains(status, part) {
				t.Errorf("the status lacks %q", part)
			}
		}
		if strings.Contains(status, "node "+g.node("b")) {
			t.Error("the status names a node that nobody drains")
		}
		g.user.Run(fmt.Sprintf("kubectl uncordon %s && kubectl delete -n %s pdb/login", g.node("b"), g.name))
		<-drained
		g.user.Run("bin/tasuki status")
	}
}

// wayToServer passes connections on loopback to the API server of a lab. While it is closed, they are refused.
type wayToServer struct {
	kubeconfig      string // of the controller
	address, server string

	mu      sync.Mutex
	toClose []io.Closer
}

func newWayToServer(t *testing.T, l *lab.Lab) *wayToServer {
	direct, err := l.KubeconfigFor(t.Context(), lab.ControllerNamespace, lab.ControllerAccount)
	kit.Must(t, err)
	config, err := clientcmd.LoadFromFile(direct)
	kit.Must(t, errors.Join(err, clientcmd.ResolveLocalPaths(config)))
	w := &wayToServer{kubeconfig: filepath.Join(t.TempDir(), "kubeconfig"), address: process.FreeAddress()}
	for _, cluster := range config.Clusters {
		w.server = strings.TrimPrefix(cluster.Server, "https://")
		cluster.Server = "https://" + w.address
	}
	kit.Must(t, errors.Join(clientcmd.WriteToFile(*config, w.kubeconfig), w.open()))
	t.Cleanup(w.close)
	return w
}

func (w *wayToServer) open() error {
	listener, err := net.Listen("tcp", w.address)
	if err != nil {
		return err
	}
	w.keep(listener)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			w.keep(client)
			go w.pass(client)
		}
	}()
	return nil
}

func (w *wayToServer) pass(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", w.server)
	if err != nil {
		return
	}
	// Each copy ends with an error when the way closes.
	go func() {
		_, _ = io.Copy(server, client)
		server.Close()
	}()
	_, _ = io.Copy(client, server)
}

func (w *wayToServer) keep(c io.Closer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.toClose = append(w.toClose, c)
}

func (w *wayToServer) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.toClose {
		c.Close()
	}
	w.toClose = nil
}
