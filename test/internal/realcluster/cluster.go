// Package realcluster runs a lab with real nodes and real software: CoreDNS, a CSI driver, nginx, etcd, CloudNativePG, and Valkey with an
// operator. Nobody has edited that software for tasuki.
package realcluster

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
)

// Namespace has all workloads but Valkey, which is in CacheNamespace.
const (
	Namespace      = "shop"
	CacheNamespace = "cache"
)

// These are the NodePools. Each kind of workload has its own, so that no workload stays only because tasuki keeps the node of another.
const (
	WebPool   = "web"   // nginx and etcd
	CachePool = "cache" // Valkey
	DataPool  = "data"  // PostgreSQL
)

// patience is the limit of each wait.
const patience = 10 * time.Minute

//go:embed manifests
var manifests embed.FS

// Cluster is a running lab with its workloads.
type Cluster struct {
	Lab    *lab.Lab
	Client client.Client

	dir       string // of the shell
	progress  io.Writer
	began     time.Time
	stopDisks func()
}

// Start returns when Kubernetes has all workloads. They then need a minute or two: see AwaitWorkloads. Each step writes a line to progress.
// The program must have called EnterSandbox.
func Start(ctx context.Context, progress io.Writer) (*Cluster, error) {
	log.SetLogger(logr.Discard())
	c := &Cluster{progress: progress, began: time.Now(), stopDisks: func() {}}
	err := machine.YieldToControlPlane()
	if err != nil {
		return nil, err
	}
	if c.dir, err = os.MkdirTemp("", "real-"); err != nil {
		return nil, err
	}
	c.Lab, err = lab.Start(ctx, lab.Options{RealNodes: true, NodeDaemon: []string{builtProgram("disk"), diskDriver}})
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(c.dir))
	}
	if err := c.setUp(ctx); err != nil {
		c.Logf("%s", c.Describe())
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *Cluster) setUp(ctx context.Context) error {
	c.Logf("the control plane is ready")
	config, err := c.Lab.AdminConfig()
	if err != nil {
		return err
	}
	if c.Client, err = client.New(config, client.Options{}); err != nil {
		return err
	}
	c.startDisks(ctx)
	for _, step := range []func(context.Context) error{c.pushImages, c.installPlatform, c.installOperators, c.deployWorkloads} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) startDisks(ctx context.Context) {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { newDiskService(c.Client, c.dir).run(ctx) })
	c.stopDisks = func() {
		stop()
		running.Wait()
	}
}

// installPlatform also lets this process reach Services, through the kube-proxy of the node "system".
func (c *Cluster) installPlatform(ctx context.Context) error {
	if err := c.applyFile(ctx, "platform.yaml"); err != nil {
		return err
	}
	_, err := c.Run(ctx, `kubectl wait node/system --for condition=Ready --timeout 5m
		ip route replace 10.96.0.0/16 via "$(kubectl get node system -o jsonpath='{.status.addresses[0].address}')"`)
	return err
}

func (c *Cluster) deployWorkloads(ctx context.Context) error {
	for _, file := range []string{"nginx.yaml", "etcd.yaml", "valkey.yaml"} {
		if err := c.applyFile(ctx, file); err != nil {
			return err
		}
	}
	// The operator's webhook answers only some time after its pod has started.
	return c.Await(ctx, "CloudNativePG accepts the Clusters", func() error { return c.applyFile(ctx, "postgres.yaml") })
}

func (c *Cluster) applyFile(ctx context.Context, name string) error {
	manifest, err := manifests.ReadFile("manifests/" + name)
	if err != nil {
		return err
	}
	return c.Lab.Apply(ctx, manifest)
}

// Close stops everything, and removes all files.
func (c *Cluster) Close() error {
	c.stopDisks()
	return errors.Join(c.Lab.Close(), os.RemoveAll(c.dir))
}

// Logf writes a line of progress, with the seconds since the start.
func (c *Cluster) Logf(format string, args ...any) {
	fmt.Fprintf(c.progress, "%4.0f s  %s\n", time.Since(c.began).Seconds(), fmt.Sprintf(format, args...))
}

// Run runs shell commands as the administrator, and returns what they print. An error includes that.
func (c *Cluster) Run(ctx context.Context, commands string) (string, error) {
	first, _, _ := strings.Cut(commands, "\n")
	c.Logf("$ %s", first)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	out, err := c.Lab.RunShell(ctx, c.dir, commands)
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", commands, err, out)
	}
	return out, err
}

// Await calls check every second until it returns nil. The last error of check says why the wait has failed.
func (c *Cluster) Await(ctx context.Context, what string, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		lack := check()
		if lack == nil {
			c.Logf("%s", what)
			return nil
		}
		if err := c.Lab.CheckProcesses(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waited until %s: %w: %w", what, ctx.Err(), lack)
		case <-time.After(time.Second):
		}
	}
}

// Describe returns what a person would look at after a failure.
func (c *Cluster) Describe() string {
	out, _ := c.Run(context.Background(), `set +e
		kubectl get nodes,pods,clusters,volumeattachments -A -o wide
		kubectl get events -A --field-selector type=Warning,reason!=FailedScheduling,reason!=CgroupV1 | cut -c -300 | tail -n 40
		tasuki status --all`)
	return out
}

// WaitForFailure returns when a program of the lab has ended.
func (c *Cluster) WaitForFailure() error {
	for {
		if err := c.Lab.CheckProcesses(); err != nil {
			return err
		}
		time.Sleep(time.Second)
	}
}
