// Package e2e tests the rotation of nodes on a real control plane: the API server, the scheduler and Karpenter run in a
// lab, and the controller runs with precisely the rights that the chart grants.
//
// Each test has its own NodePool, RotationPolicy and workload. Most tests share one lab and one controller. Tests that
// kill a controller, disturb the lab or put something between the two get a lab for themselves. What a test claims about
// the past ("never", "exactly one") it reads from a history of every version of every object.
//
// The tests take about 20 minutes on two cores. They are skipped under -short.
package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	observed "github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller"
	"github.com/tasuki-io/tasuki/test/lab"
	"github.com/tasuki-io/tasuki/test/process"
)

// cluster is a lab and what the tests need to use it.
type cluster struct {
	lab       *lab.Lab
	client    client.WithWatch // as the lab's administrator
	history   *lab.History
	inspector *observed.Inspector // as a user who may only read

	controller *process.Process // of the shared cluster
	metrics    string           // the address of its metrics
}

const (
	testsInSharedCluster = 6
	exclusiveClusters    = 2
)

var (
	ctx = context.Background()

	shared      = sync.OnceValues(func() (*cluster, error) { return startSharedCluster() })
	sharedSlots = make(chan struct{}, testsInSharedCluster)
	free        = make(chan *cluster, exclusiveClusters) // nil is one that has not been started

	mu       sync.Mutex
	clusters []*cluster
)

func TestMain(m *testing.M) {
	flag.Parse()
	ctrl.SetLogger(zap.New(zap.WriteTo(os.Stderr)))
	if err := errors.Join(v1alpha1.AddToScheme(scheme.Scheme), flag.Set("test.parallel", "100")); err != nil { // the clusters limit it
		panic(err)
	}
	for range exclusiveClusters {
		free <- nil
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
	skipWithoutLab(t)
	t.Parallel()
	sharedSlots <- struct{}{}
	t.Cleanup(func() { <-sharedSlots })
	c, err := shared()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// useExclusiveCluster runs the test in a cluster that no other test uses at the same time. It has no controller.
func useExclusiveCluster(t *testing.T) *cluster {
	t.Helper()
	skipWithoutLab(t)
	t.Parallel()
	c := <-free
	t.Cleanup(func() { free <- c })
	if c == nil {
		var err error
		if c, err = startCluster(); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func skipWithoutLab(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs a lab: run without -short")
	}
}

// slowPodDelay is how long a slow pod takes to become Ready.
const slowPodDelay = 12 * time.Second

func startCluster() (*cluster, error) {
	l, err := lab.Start(ctx, lab.Options{
		PodReadyDelay: slowPodDelay, Progress: os.Stderr, KarpenterEnv: map[string]string{"FEATURE_GATES": "StaticCapacity=true"},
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

// newInspector asks for explanations as a user who has the role of examples/roles.yaml and no other.
func newInspector(l *lab.Lab, admin *rest.Config) (*observed.Inspector, error) {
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
	return &observed.Inspector{Client: c, Namespace: lab.ControllerNamespace, Now: time.Now}, err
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
