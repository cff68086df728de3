package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"

	"github.com/tasuki-io/tasuki/internal/test/process"
)

// SandboxImage must be in the registry before the first pod starts. It has to run until it is killed.
const SandboxImage = Registry + "/sandbox:latest"

// These are the sizes of a machine for tests of pressure. Its kubelet evicts pods when they use more than ScarceMemoryBytes, and the kernel
// kills them at 100 MiB more. It also evicts pods when their volumes fill half of ScarceDiskBytes.
const (
	ScarceMemoryBytes = 300 << 20
	ScarceDiskBytes   = 64 << 20
)

// Spec describes a machine.
type Spec struct {
	Name    string
	Address netip.Addr // from NextAddress
	Dir     string     // for its disk and its logs

	// MilliCPU and MemoryBytes are what the node offers to pods, if the computer has that much.
	MilliCPU, MemoryBytes int64

	// DiskBytes is the size of a file system for the kubelet and the volumes of pods. With 0, they share the disk of the computer.
	DiskBytes int64

	// Daemon is a further command, if any. It gets Name as its last argument.
	Daemon []string

	// These are paths. The authority has signed the certificates of the registry and of the kubelet's clients.
	Authority, Certificate, Key, KubeletKubeconfig, ProxyKubeconfig string
}

// id names the network namespace, the link and the cgroups of the machine.
func (s Spec) id() string { return fmt.Sprint("n", s.Address.As4()[3]) }

func (s Spec) podSubnet() string { return fmt.Sprintf("10.244.%d.0/24", s.Address.As4()[3]) }

var addressesGiven atomic.Int32

// NextAddress returns an address that no machine of this sandbox has had.
func NextAddress() (netip.Addr, error) {
	host := 99 + addressesGiven.Add(1)
	if host > 254 {
		return netip.Addr{}, errors.New("the sandbox has used its 155 addresses: start fewer nodes in one process")
	}
	return netip.AddrFrom4([4]byte{10, 0, 1, byte(host)}), nil
}

// Machine is a started machine. Its process ends if containerd, the kubelet or kube-proxy does.
type Machine struct {
	*process.Process
	spec Spec
}

// Start starts a machine in namespaces and cgroups of its own. It does not wait for the kubelet.
func Start(s Spec) (*Machine, error) {
	if !InSandbox() {
		return nil, errors.New("a machine runs only in a sandbox: see RunInSandbox")
	}
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	spec, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	id, address := s.id(), s.Address.String()
	if err := errors.Join(
		s.writeConfiguration(),
		ip("", "netns add "+id),
		ip("", "link add "+id+" type veth peer name eth0 netns "+id, "link set "+id+" master vpc up", "route add "+s.podSubnet()+" via "+address),
		ip(id, "link set lo up", "link set eth0 up", "addr add "+address+"/24 dev eth0", "route add default via "+Router),
	); err != nil {
		return nil, err
	}
	cmd := exec.Command("nsenter", "--net=/run/netns/"+id, "unshare", "--mount", "--pid", "--uts", "--ipc", "--kill-child", program)
	cmd.Dir = s.Dir
	cmd.Env = []string{
		sandboxVariable + "=" + os.Getenv(sandboxVariable), machineVariable + "=" + string(spec),
		"PATH=" + os.Getenv("PATH"), "TMPDIR=" + s.Dir, "SSL_CERT_FILE=" + s.Authority,
	}
	p, err := process.Start(cmd, filepath.Join(s.Dir, "machine.log"))
	if err != nil {
		return nil, err
	}
	return &Machine{p, s}, nil
}

// PowerOff ends the machine and its pods at once.
func (m *Machine) PowerOff() error {
	defer m.Kill()
	return ip("", "link del "+m.spec.id(), "netns del "+m.spec.id())
}
