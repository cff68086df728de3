// Package e2e tests the rotation of nodes on a real control plane: the API server, the scheduler and Karpenter run in a
// lab, and the controller runs with precisely the rights that the chart grants. Most tests have the chart's defaults, without movePods, and no
// consolidation. Those whose names begin with TestReadme follow the README.
//
// Each test has its own NodePool, RotationPolicy and workload. Most tests share a lab and its controller. Tests that
// kill a controller, disturb the lab or put something between the two get a lab for themselves. What a test claims about
// the past ("never", "exactly one") it reads from a history of every version of every object.
//
// The tests mostly wait, so several labs run side by side. A test whose subtests take the clusters has to call t.Parallel
// itself, or all other tests wait for it. The tests are skipped under -short.
package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/controller"
	"github.com/tasuki-io/tasuki/internal/nodes/report"
	"github.com/tasuki-io/tasuki/test/internal/kit"
	"github.com/tasuki-io/tasuki/test/lab"
	"github.com/tasuki-io/tasuki/test/process"
	"github.com/tasuki-io/tasuki/test/slowtest"
)

// cluster is a lab and what the tests need to use it.
type cluster struct {
	lab       *lab.Lab
	client    client.WithWatch // as the lab's administrator
	history   *lab.History
	inspector *report.Inspector // as a user who may only read

	controller *process.Process // of the shared cluster
	metrics    string           // the address of its metrics

	kit *kit.Cluster // of a cluster with the README's installation
}

// These numbers leave two cores some idle time. The tests have timeouts that a starved API server misses.
const (
	sharedClusters       = 2
	testsInSharedCluster = 4 // with more, Karpenter collects pods for so long that short attempts time out
	exclusiveClusters    = 4
	readmeClusters       = 1
)

// slot is the right to run one test in a cluster. It returns the cluster, which starts at the first call.
type slot func() (*cluster, error)

// longTests take minutes. They get their slots first, so that the run does not end with one of them alone.
var longTests = []string{
	"TestControllerIsKilledAtAnyWrite", "TestControllerIsKilledDuringARollback", "TestRotationsWithRandomKills",
	"TestRetryIsBroughtForwardIntoTheWindow", "TestIdlePoolsAreNotWrittenTo", "TestFullNodeIsReplacedByOneNode",
}

var (
	ctx = context.Background()

	sharedSlots    = make(chan slot, sharedClusters*testsInSharedCluster)
	exclusiveSlots = make(chan slot, exclusiveClusters)
	readmeSlots    = make(chan slot, readmeClusters)

	mu       sync.Mutex
	clusters []*cluster
)

func TestMain(m *testing.M) {
	flag.Parse()
	if err := errors.Join(v1alpha1.AddToScheme(scheme.Scheme), flag.Set("test.parallel", "1000")); err != nil { // the clusters limit it
		panic(err)
	}
	for range exclusiveClusters {
		exclusiveSlots <- sync.OnceValues(startCluster)
	}
	for range readmeClusters {
		readmeSlots <- sync.OnceValues(startReadmeCluster)
	}
	for range sharedClusters {
		start := sync.OnceValues(startSharedCluster)
		for range testsInSharedCluster {
			sharedSlots <- start
		}
	}
	code := m.Run()
	for _, c := range clusters {
		if c.controller != nil && c.controller.ExitState() != "" {
			fmt.Fprintln(os.Stderr, "the shared controller has ended:", c.controller.LogTail())
			code = 1
		}
		if err := errors.Join(c.lab.CheckProcesses(), c.lab.Close()); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// useSharedCluster runs the test beside others, in a cluster with a controller.
func useSharedCluster(t *testing.T) *cluster {
	t.Helper()
	return useCluster(t, sharedSlots)
}

// useExclusiveCluster runs the test in a cluster that no other test uses at the same time. It has no controller.
func useExclusiveCluster(t *testing.T) *cluster {
	t.Helper()
	return useCluster(t, exclusiveSlots)
}

func useCluster(t *testing.T, slots chan slot) *cluster {
	t.Helper()
	skipWithoutLab(t)
	var start slot
	// One slot stays free for subtests whose parent is not parallel: they have to end before the long tests begin.
	if slices.Contains(longTests, t.Name()) && len(slots) > 1 {
		start = <-slots
	}
	t.Parallel()
	if start == nil {
		start = <-slots
	}
	t.Cleanup(func() { slots <- start })
	c, err := start()
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	t.Cleanup(func() { t.Logf("used its cluster for %.0f s", time.Since(began).Seconds()) })
	return c
}

func skipWithoutLab(t *testing.T) {
	t.Helper()
	slowtest.Skip(t, "a lab")
}

// slowPodDelay is how long a slow pod takes to become Ready.
const slowPodDelay = 12 * time.Second

func startCluster() (*cluster, error) {
	l, err := lab.Start(ctx, lab.Options{
		PodReadyDelay: slowPodDelay, Progress: os.Stderr, KarpenterEnv: map[string]string{"FEATURE_GATES": "StaticCapacity=true"},
		Env: []string{"GOGC=400"}, // labs side by side run out of processor time before they run out of memory
	})
	if err != nil {
		return nil, err
	}
	c := &cluster{lab: l}
	mu.Lock()
	clusters = append(clusters, c)
	mu.Unlock()
	if err := l.InstallController(ctx); err != nil {
		return nil, err
	}
	config, err := l.AdminConfig()
	if err != nil {
		return nil, err
	}
	if c.client, err = client.NewWithWatch(config, client.Options{}); err != nil {
		return nil, err
	}
	if c.inspector, err = newInspector(l, config); err != nil {
		return nil, err
	}
	c.history, err = lab.RecordHistory(ctx, c.client)
	return c, err
}

func startSharedCluster() (*cluster, error) {
	c, err := startCluster()
	if err != nil {
		return nil, err
	}
	c.metrics = process.FreeAddress()
	c.controller, err = c.lab.StartController(ctx, "", "--metrics-bind-address", c.metrics, "--max-rotations", "0")
	return c, err
}

// startReadmeCluster starts a cluster that one test uses at a time. It has no controller.
func startReadmeCluster() (*cluster, error) {
	k, err := kit.Start(kit.Options{Lab: lab.Options{PodReadyDelay: 3 * time.Second}, WithoutController: true})
	if err != nil {
		return nil, err
	}
	c := &cluster{lab: k.Lab, client: k.Client, history: k.History, kit: k}
	mu.Lock()
	clusters = append(clusters, c)
	mu.Unlock()
	config, err := k.Lab.AdminConfig()
	if err == nil {
		c.inspector, err = newInspector(k.Lab, config)
	}
	return c, err
}

// newInspector asks for explanations as a user who has the role of examples/roles.yaml and no other.
func newInspector(l *lab.Lab, admin *rest.Config) (*report.Inspector, error) {
	roles, err := os.ReadFile("../../examples/roles.yaml")
	if err != nil {
		return nil, err
	}
	const user = "e2e-reader"
	binding := fmt.Sprintf(`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: %s},
		roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: tasuki-reader},
		subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: %s}]}`, user, user)
	if err := l.Apply(ctx, roles, []byte(binding)); err != nil {
		return nil, err
	}
	config := rest.CopyConfig(admin)
	config.Impersonate = rest.ImpersonationConfig{UserName: user}
	c, err := client.New(config, client.Options{Scheme: controller.Scheme()})
	return &report.Inspector{Client: c, Namespace: lab.ControllerNamespace, Now: time.Now}, err
}

// startController starts a controller for this test, which needs an exclusive cluster. The kubeconfig may be empty, or
// lead to a proxy.
func (c *cluster) startController(t *testing.T, kubeconfig string, args ...string) *process.Process {
	t.Helper()
	p, err := c.lab.StartController(ctx, kubeconfig, args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Stop)
	return p
}

// startOnlyController starts a controller that does not wait for the lease of another one.
func (c *cluster) startOnlyController(t *testing.T, kubeconfig string, args ...string) *process.Process {
	t.Helper()
	return c.startController(t, kubeconfig, append([]string{"--leader-elect=false"}, args...)...)
}
