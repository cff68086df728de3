// Package lab runs a real Kubernetes control plane on this machine, without containers: etcd, kube-apiserver,
// kube-controller-manager, kube-scheduler and Karpenter. Only the machines are simulated, by KWOK. With Options.RealNodes, they
// are real, too.
//
// A lab listens on loopback with RBAC enabled, and each component acts as a user of its own, so that the audit log tells
// who wrote what. Three labs for every two cores can run side by side, and further ones wait.
// A lab dies with the process that started it.
package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/tasuki-io/tasuki/internal/test/lab/internal/build"
	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
	"github.com/tasuki-io/tasuki/internal/test/process"
)

// SlowLabel is the label of the pods that PodReadyDelay and PodDeleteDelay apply to. Its value is "true".
const SlowLabel = "lab.tasuki.io/slow"

// EndlessLabel keeps the pod of a Job running. Without it, such a pod ends as soon as it has started.
const EndlessLabel = "lab.tasuki.io/endless"

// StartAnnotation says how many seconds a slow pod takes to become Ready. It replaces PodReadyDelay, unless that is 0.
const StartAnnotation = "lab.tasuki.io/start"

// StopAnnotation says how many seconds a slow pod takes to stop. It replaces PodDeleteDelay, unless that is 0.
const StopAnnotation = "lab.tasuki.io/stop"

// Options are the settings of a lab. The zero value is a lab in which every pod is ready at once.
type Options struct {
	// PodReadyDelay is the time from the binding of a slow pod until it is Ready. It may take a second longer.
	PodReadyDelay time.Duration
	// PodDeleteDelay is the time from the deletion of a slow pod until it is gone. It may take a second longer.
	// A time below one second is exact, and holds for all slow pods.
	PodDeleteDelay time.Duration
	// PacksNodes gives the scheduler the scoring strategy MostAllocated, so that it prefers full nodes.
	PacksNodes bool
	// Env holds environment variables for all components, each as NAME=value.
	Env []string
	// KubernetesVersion is a minor version that conda-forge has, such as 1.30, or a tag to compile, such as v1.35.12. Empty means
	// the value of KubernetesVariable, or else PinnedKubernetes.
	KubernetesVersion string
	// KarpenterEnv adds environment variables to Karpenter's settings, or replaces them.
	KarpenterEnv map[string]string
	// KarpenterVersion is a tag of Karpenter, such as v1.0.8. Empty means the version in internal/test/lab/tools/go.mod. Old versions
	// ignore the lab's instance types and offer their own, which include c-2x, c-4x and c-8x.
	KarpenterVersion string
	// AWSProvider is a tag of karpenter-provider-aws, such as v1.14.0. Its KWOK mode then runs as Karpenter, whatever
	// KarpenterVersion says. KarpenterEnv must lead it to a simulated AWS, and the program must have called EnterNetworkNamespace.
	AWSProvider string
	// RealNodes gives each Node containerd, a kubelet and kube-proxy instead of KWOK, and adds SystemNode and a registry. The
	// program must have called EnterSandbox.
	RealNodes bool
	// NodeDaemon is a command that each real node runs beside its kubelet, such as a CSI driver. It gets the node's name as its last argument.
	NodeDaemon []string
	// ScarceNodes gives real nodes so little memory and disk that a pod can put its kubelet under pressure, and the computer does not notice.
	// See machine.ScarceMemoryBytes.
	ScarceNodes bool
	// WithoutKarpenter starts no Karpenter, and leaves out its CustomResourceDefinitions. The test creates the Nodes.
	WithoutKarpenter bool
	// WithArgoRollouts adds the controller of Argo Rollouts. Its first build takes several minutes, so only long tests may ask for it.
	WithArgoRollouts bool
	// APIServerArgs are further flags of kube-apiserver.
	APIServerArgs []string
	// OnlyAPIServer starts no more than etcd and kube-apiserver.
	OnlyAPIServer bool
	// QuickBuild prefers installed or packaged programs to the pinned ones. It is for the demo, and needs Progress.
	QuickBuild bool
	// Progress receives a line for each step. Nil means none.
	Progress io.Writer
}

// Lab is a running control plane.
type Lab struct {
	options      Options
	programs     string // folder of the programs
	controlPlane string // folder of those of Kubernetes
	dir          string // folder of all other files
	firstPort    int
	authority    *authority
	karpenter    karpenterRelease
	rollouts     rolloutsRelease
	turn         io.Closer      // see awaitTurn
	closers      []func() error // of the registry and the real nodes

	mu           sync.Mutex
	running      map[string]*process.Process // by component; a component that was stopped on purpose is not in it
	reservations []net.Listener              // see reservePorts
	nodes        map[string]*process.Process // the machines of real nodes
	failure      error                       // of starting or stopping one
	pullRules    map[string]PullRule         // by repository
	layers       map[string]bool             // the digests of the layers of PushImage
}

// Start builds the lab's programs if necessary, starts a lab and returns when all of it is ready. The first build takes
// several minutes.
func Start(ctx context.Context, o Options) (*Lab, error) {
	if o.RealNodes && !machine.InSandbox() {
		return nil, errors.New("a lab with real nodes needs a sandbox: call lab.EnterSandbox first")
	}
	if o.AWSProvider != "" && !inNetworkNamespace() {
		return nil, errors.New("AWS's provider must not reach the real AWS: call lab.EnterNetworkNamespace first")
	}
	prepare := build.Programs
	if o.QuickBuild {
		prepare = build.QuickPrograms
	}
	programs, err := prepare(ctx, o.Progress)
	if err != nil {
		return nil, err
	}
	dir, err := makeLabDir()
	if err != nil {
		return nil, err
	}
	l := &Lab{
		options: o, programs: programs, dir: dir, running: map[string]*process.Process{},
		nodes: map[string]*process.Process{}, pullRules: map[string]PullRule{}, layers: map[string]bool{},
	}
	if err := l.startAll(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("start a lab: %w", err), l.Close())
	}
	return l, nil
}

func makeLabDir() (string, error) {
	removeLeftovers()
	return os.MkdirTemp("", fmt.Sprintf("tasuki-lab-%d-", os.Getpid()))
}

// removeLeftovers removes the files of labs whose process was killed.
func removeLeftovers() {
	dirs, _ := filepath.Glob(filepath.Join(os.TempDir(), "tasuki-lab-*")) // the pattern is valid
	for _, dir := range dirs {
		var pid int
		if _, err := fmt.Sscanf(filepath.Base(dir), "tasuki-lab-%d-", &pid); err == nil && syscall.Kill(pid, 0) == syscall.ESRCH {
			_ = os.RemoveAll(dir)
		}
	}
}

func (l *Lab) startAll(ctx context.Context) (err error) {
	if err := l.chooseControlPlane(ctx); err != nil {
		return err
	}
	if l.karpenter, err = l.buildKarpenter(ctx); err != nil {
		return err
	}
	if l.options.WithArgoRollouts {
		if l.rollouts, err = l.buildArgoRollouts(ctx); err != nil {
			return err
		}
	}
	l.turn, err = awaitTurn(ctx, "/tmp", mostLabs, func() { l.logProgress("waiting until one of the %d labs of this machine ends", mostLabs) })
	if err != nil {
		return err
	}
	if l.firstPort, err = l.reservePorts(); err != nil {
		return err
	}
	if err := l.writeFiles(); err != nil {
		return err
	}
	if err := l.startAPIServer(ctx); err != nil || l.options.OnlyAPIServer {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return l.StartComponent(ctx, ControllerManager) })
	group.Go(func() error { return l.StartComponent(ctx, Scheduler) })
	if l.options.WithArgoRollouts {
		group.Go(func() error { return l.startArgoRollouts(ctx) })
	}
	group.Go(func() error {
		manifests := [][]byte{platform}
		if !l.options.WithoutKarpenter {
			manifests = slices.Concat(l.karpenter.crds, manifests, [][]byte{[]byte(defaultNodeClass)})
		}
		if err := l.Apply(ctx, manifests...); err != nil {
			return err
		}
		group.Go(func() error {
			if l.options.RealNodes {
				return l.startRealNodes(ctx)
			}
			return l.StartComponent(ctx, KWOK)
		})
		if l.options.WithoutKarpenter {
			return nil
		}
		return l.StartComponent(ctx, Karpenter)
	})
	return group.Wait()
}

// starting lets the API servers of a process start one after the other. Each needs a whole processor for seconds, which the tests in other labs
// would lack.
var starting sync.Mutex

func (l *Lab) startAPIServer(ctx context.Context) error {
	starting.Lock()
	defer starting.Unlock()
	if err := l.StartComponent(ctx, Etcd); err != nil {
		return err
	}
	return l.StartComponent(ctx, APIServer)
}

// Close kills all components and removes all files of the lab. The programs stay in their cache.
func (l *Lab) Close() (err error) {
	for _, closer := range l.closers {
		err = errors.Join(err, closer())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.running {
		p.Kill()
	}
	clear(l.running)
	for _, r := range l.reservations {
		r.Close()
	}
	if l.turn != nil {
		err = errors.Join(err, l.turn.Close())
	}
	return errors.Join(err, os.RemoveAll(l.dir))
}

// Program returns where the lab keeps a program, if it has it.
func (l *Lab) Program(name string) string { return filepath.Join(l.programs, name) }

// Kubeconfig returns the path of the administrator's kubeconfig.
func (l *Lab) Kubeconfig() string { return l.kubeconfigPath(adminUser) }

// AdminConfig returns the administrator's client configuration, without a limit on requests.
func (l *Lab) AdminConfig() (*rest.Config, error) {
	config, err := clientcmd.BuildConfigFromFlags("", l.Kubeconfig())
	if err == nil {
		config.QPS = -1
	}
	return config, err
}

func (l *Lab) path(elements ...string) string {
	return filepath.Join(append([]string{l.dir}, elements...)...)
}

func (l *Lab) logProgress(format string, args ...any) {
	if l.options.Progress != nil {
		fmt.Fprintf(l.options.Progress, format+"\n", args...)
	}
}
