package lab

import (
	"cmp"
	"context"
	"crypto/tls"
	_ "embed"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
	"github.com/tasuki-io/tasuki/internal/test/process"
)

// The components of a lab. Each is named after its program.
const (
	Etcd              = "etcd"
	APIServer         = "kube-apiserver"
	ControllerManager = "kube-controller-manager"
	Scheduler         = "kube-scheduler"
	KWOK              = "kwok"
	Karpenter         = "karpenter"
	ArgoRollouts      = "rollouts-controller" // only with Options.WithArgoRollouts
	Registry          = "docker-registry"     // only with real nodes
)

// component is how a program of the lab runs.
type component struct {
	program string // empty for one that build.Programs has built
	args    []string
	env     []string
	health  []string // URLs that answer 200 when the component is ready
}

func (l *Lab) address(port int) string { return fmt.Sprintf("127.0.0.1:%d", l.firstPort+port) }

// EtcdURL returns where etcd serves clients.
func (l *Lab) EtcdURL() string { return "http://" + l.address(etcdPort) }

func (l *Lab) apiServerHost() string {
	if l.options.RealNodes {
		return machine.Router
	}
	return "127.0.0.1"
}

func (l *Lab) apiServerURL() string {
	return fmt.Sprintf("https://%s:%d", l.apiServerHost(), l.firstPort+apiServerPort)
}

// apiServerNodeArgs returns the flags of the API server that depend on the kind of nodes.
func (l *Lab) apiServerNodeArgs() []string {
	if l.options.RealNodes {
		return []string{
			"--enable-admission-plugins=NodeRestriction", "--kubelet-preferred-address-types=InternalIP", "--kubelet-certificate-authority=" + l.path(caCert),
			"--kubelet-client-certificate=" + l.path(servingCert), "--kubelet-client-key=" + l.path(servingKey),
			"--enable-aggregator-routing", // as in managed clusters, no kube-proxy runs beside it, so it calls the endpoints of a Service
		}
	}
	return []string{
		"--endpoint-reconciler-type=none",            // an Endpoints object may not hold a loopback address
		"--disable-admission-plugins=ServiceAccount", // no kubelet would mount the tokens
	}
}

func (l *Lab) component(name string) component {
	switch name {
	case Etcd:
		peer := "http://" + l.address(etcdPeerPort)
		return component{
			health: []string{l.EtcdURL() + "/health"},
			args: []string{
				"--name=lab", "--data-dir=" + l.path("etcd"), "--log-level=warn", "--unsafe-no-fsync",
				"--listen-client-urls=" + l.EtcdURL(), "--advertise-client-urls=" + l.EtcdURL(),
				"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer, "--initial-cluster=lab=" + peer,
			},
		}
	case APIServer:
		return component{
			program: filepath.Join(l.controlPlane, name),
			health:  []string{l.apiServerURL() + "/readyz"},
			args: append(slices.Concat(l.apiServerNodeArgs(), l.options.APIServerArgs),
				"--bind-address="+l.apiServerHost(), "--advertise-address="+l.apiServerHost(), fmt.Sprintf("--secure-port=%d", l.firstPort+apiServerPort),
				"--service-cluster-ip-range=10.96.0.0/16",
				"--etcd-servers="+l.EtcdURL(),
				"--tls-cert-file="+l.path(servingCert), "--tls-private-key-file="+l.path(servingKey), "--client-ca-file="+l.path(caCert),
				"--authorization-mode=Node,RBAC",
				"--service-account-issuer=https://kubernetes.default.svc",
				"--service-account-key-file="+l.path(servingKey), "--service-account-signing-key-file="+l.path(servingKey),
				"--audit-policy-file="+l.path(auditPolicyFile), "--audit-log-path="+l.path(auditLog),
				"--audit-log-maxsize=100000", // in MB: the log must stay in one file
				"--profiling=false",
			),
		}
	case ControllerManager:
		return component{
			program: filepath.Join(l.controlPlane, name),
			health:  []string{"https://" + l.address(controllerManagerPort) + "/healthz"},
			args: []string{
				"--kubeconfig=" + l.kubeconfigPath(ControllerManager), "--leader-elect=false", "--profiling=false",
				"--bind-address=127.0.0.1", fmt.Sprintf("--secure-port=%d", l.firstPort+controllerManagerPort),
				"--root-ca-file=" + l.path(caCert), "--use-service-account-credentials",
				"--controllers=*,-node-ipam-controller",
				"--flex-volume-plugin-dir=" + l.path("volume-plugins"), // by default it creates a system folder
				"--kube-api-qps=200", "--kube-api-burst=400",
			},
		}
	case Scheduler:
		return component{
			program: filepath.Join(l.controlPlane, name),
			health:  []string{"https://" + l.address(schedulerPort) + "/healthz"},
			args: []string{
				"--config=" + l.path(schedulerFile), "--bind-address=127.0.0.1", fmt.Sprintf("--secure-port=%d", l.firstPort+schedulerPort),
			},
		}
	case KWOK:
		return component{
			health: []string{"http://" + l.address(kwokPort) + "/healthz"},
			args: []string{
				"--kubeconfig=" + l.kubeconfigPath(KWOK), "--config=" + l.path(stagesFile), "--server-address=" + l.address(kwokPort),
				"--manage-nodes-with-annotation-selector=kwok.x-k8s.io/node=fake", "--node-lease-duration-seconds=40",
			},
		}
	case Registry:
		return component{
			program: Registry,
			health:  []string{"http://" + l.address(registryPort) + "/v2/"},
			args:    []string{"serve", l.path(registryFile)},
		}
	case ArgoRollouts:
		return component{
			program: l.rollouts.program,
			// Its two servers would listen on all addresses, and have no switch. With an invalid port, it logs an error and works without them.
			args: []string{"--kubeconfig=" + l.rollouts.kubeconfig, "--leader-elect=false", "--metricsPort=-1", "--healthzPort=-1"},
			env:  []string{"POD_NAMESPACE=" + argoName},
		}
	case Karpenter:
		env := map[string]string{
			"KUBECONFIG":               l.kubeconfigPath(Karpenter),
			"KUBERNETES_MIN_VERSION":   "1.19.0-0",
			"KARPENTER_SERVICE":        "karpenter",
			"SYSTEM_NAMESPACE":         "kube-system",
			"MEMORY_LIMIT":             "-1",
			"CPU_REQUESTS":             "1000",
			"METRICS_PORT":             fmt.Sprint(l.firstPort + karpenterMetricsPort),
			"HEALTH_PROBE_PORT":        fmt.Sprint(l.firstPort + karpenterHealthPort),
			"INSTANCE_TYPES_FILE_PATH": l.path(instanceTypesFile),
			"LOG_LEVEL":                "info",
			"DISABLE_LEADER_ELECTION":  "true",
			"DISABLE_WEBHOOK":          "true", // of Karpenter 1.0
			"BATCH_IDLE_DURATION":      "1s",
			"BATCH_MAX_DURATION":       "10s",
		}
		maps.Copy(env, l.options.KarpenterEnv)
		c := component{program: l.karpenter.program, health: []string{"http://" + l.address(karpenterHealthPort) + "/readyz"}}
		for name, value := range env {
			c.env = append(c.env, name+"="+value)
		}
		return c
	}
	panic("a lab has no component " + name)
}

// StartComponent starts a component that does not run, with the ports and the data that it had before, and returns when
// it is ready.
func (l *Lab) StartComponent(ctx context.Context, name string) error {
	c := l.component(name)
	cmd := exec.Command(cmp.Or(c.program, filepath.Join(l.programs, name)), c.args...)
	cmd.Dir = l.dir
	cmd.Env = slices.Concat([]string{"HOME=" + l.dir, "TMPDIR=" + l.dir, "GOGC=" + os.Getenv("GOGC")}, l.options.Env, c.env) // nothing else of the user's environment
	p, err := process.Start(cmd, l.ComponentLog(name))
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.running[name] = p
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for err := probe(ctx, c.health); err != nil; err = probe(ctx, c.health) {
		select {
		case <-p.Done():
			return fmt.Errorf("%s ended with %s: %s", name, p.ExitState(), p.LogTail())
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w: %s", name, err, p.LogTail())
		case <-time.After(50 * time.Millisecond):
		}
	}
	l.logProgress("%s is ready", name)
	return nil
}

var probeClient = &http.Client{
	Timeout:   2 * time.Second,
	Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true},
}

// probe returns an error unless all URLs answer 200.
func probe(ctx context.Context, urls []string) error {
	for _, url := range urls {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		response, err := probeClient.Do(request)
		if err != nil {
			return err
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s answers %s", url, response.Status)
		}
	}
	return nil
}

// StopComponent stops a running component.
func (l *Lab) StopComponent(name string) {
	l.mu.Lock()
	p := l.running[name]
	delete(l.running, name)
	l.mu.Unlock()
	if name == APIServer {
		p.Kill() // otherwise it waits a minute for its watches to end; what it has answered is in etcd
	}
	p.Stop()
}

// SignalComponent sends a signal to a running component. SIGSTOP and SIGCONT pause and resume it.
func (l *Lab) SignalComponent(name string, signal syscall.Signal) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.running[name].Signal(signal)
}

// ComponentLog returns the path of a component's log.
func (l *Lab) ComponentLog(name string) string { return l.path(name + ".log") }

// CheckProcesses returns an error if a component or a real node has ended that was not stopped.
func (l *Lab) CheckProcesses() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, p := range l.running {
		if end := p.ExitState(); end != "" {
			return fmt.Errorf("%s of the lab has ended with %s: %s", name, end, p.LogTail())
		}
	}
	for name, p := range l.nodes {
		if p.ExitState() != "" {
			return fmt.Errorf("the machine of node %s has failed: %s", name, p.LogTail())
		}
	}
	return l.failure
}

// CheckHealth returns an error unless all components that were not stopped are ready.
func (l *Lab) CheckHealth(ctx context.Context) error {
	l.mu.Lock()
	names := slices.Sorted(maps.Keys(l.running))
	l.mu.Unlock()
	for _, name := range names {
		if err := probe(ctx, l.component(name).health); err != nil {
			return fmt.Errorf("%s is not ready: %w", name, err)
		}
	}
	return nil
}
