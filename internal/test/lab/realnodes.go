package lab

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
)

// SystemNode is the real node that belongs to no NodePool.
const SystemNode = "system"

// maxRealNodes protects the computer from a NodePool that grows without end.
const maxRealNodes = 20

//go:embed realnodes.yaml
var realNodesManifest []byte

// startRealNodes starts the registry and SystemNode. From then on, each Node has a machine for as long as it exists.
func (l *Lab) startRealNodes(ctx context.Context) error {
	if err := errors.Join(l.Apply(ctx, realNodesManifest), l.startRegistry(ctx)); err != nil {
		return err
	}
	config, err := l.AdminConfig()
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	fleet := &fleet{lab: l, machines: map[string]*machine.Machine{}}
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client.CoreV1().RESTClient(), "nodes", "", fields.Everything()),
		ObjectType:    &corev1.Node{},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc: func(node any) { l.recordFailure(fleet.powerOn(node.(*corev1.Node))) },
			DeleteFunc: func(node any) {
				name, err := cache.DeletionHandlingMetaNamespaceKeyFunc(node)
				l.recordFailure(errors.Join(err, fleet.powerOff(name)))
			},
		},
	})
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	var following sync.WaitGroup
	following.Go(func() { informer.RunWithContext(running) })
	l.closers = append(l.closers, func() (err error) {
		stop()
		following.Wait()
		for name := range fleet.machines {
			err = errors.Join(err, fleet.powerOff(name))
		}
		return err
	})
	_, err = client.CoreV1().Nodes().Create(ctx, &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: SystemNode},
		Status:     corev1.NodeStatus{Allocatable: corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("2Gi")}},
	}, metav1.CreateOptions{})
	return err
}

// recordFailure keeps an error for CheckProcesses.
func (l *Lab) recordFailure(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failure = errors.Join(l.failure, err)
}

// fleet holds the machines of a lab. Only one goroutine uses it at a time.
type fleet struct {
	lab      *Lab
	machines map[string]*machine.Machine // by the name of the Node
}

func (f *fleet) powerOn(node *corev1.Node) error {
	if len(f.machines) == maxRealNodes {
		return fmt.Errorf("node %s gets no machine, because %d are running: give the NodePools limits", node.Name, maxRealNodes)
	}
	spec, err := f.lab.prepareMachine(node)
	if err != nil {
		return fmt.Errorf("prepare node %s: %w", node.Name, err)
	}
	m, err := machine.Start(spec)
	if err != nil {
		return fmt.Errorf("start node %s: %w", node.Name, err)
	}
	f.machines[node.Name] = m
	f.lab.mu.Lock()
	defer f.lab.mu.Unlock()
	f.lab.nodes[node.Name] = m.Process
	return nil
}

func (f *fleet) powerOff(node string) error {
	m := f.machines[node]
	if m == nil {
		return nil
	}
	delete(f.machines, node)
	f.lab.mu.Lock()
	delete(f.lab.nodes, node)
	f.lab.mu.Unlock()
	return m.PowerOff()
}

// prepareMachine writes the credentials of a node, and returns a machine of the size that Karpenter expects.
func (l *Lab) prepareMachine(node *corev1.Node) (machine.Spec, error) {
	address, err := machine.NextAddress()
	if err != nil {
		return machine.Spec{}, err
	}
	dir := l.path("nodes", node.Name)
	s := machine.Spec{
		Name: node.Name, Address: address, Dir: dir, Daemon: l.options.NodeDaemon,
		MilliCPU: node.Status.Allocatable.Cpu().MilliValue(), MemoryBytes: node.Status.Allocatable.Memory().Value(),
		Authority: l.AuthorityFile(), Certificate: filepath.Join(dir, "kubelet.crt"), Key: filepath.Join(dir, "kubelet.key"),
		KubeletKubeconfig: l.kubeconfigPath(node.Name), ProxyKubeconfig: l.kubeconfigPath(kubeProxy),
	}
	if l.options.ScarceNodes {
		s.MemoryBytes = machine.ScarceMemoryBytes
		s.DiskBytes = machine.ScarceDiskBytes
	}
	cert, key, err := l.authority.issueCertificate([]string{address.String()}, "system:node:"+node.Name, "system:nodes")
	if err != nil {
		return s, err
	}
	return s, errors.Join(
		os.MkdirAll(dir, 0o755), os.WriteFile(s.Certificate, cert, 0o600), os.WriteFile(s.Key, key, 0o600),
		l.writeKubeconfig(node.Name, "default", l.authority.pem(), &clientcmdapi.AuthInfo{ClientCertificateData: cert, ClientKeyData: key}),
	)
}
