// Package machine runs the machines of real Kubernetes nodes on this computer: containerd, a kubelet and kube-proxy each.
//
// All machines are in one sandbox: network, mount and PID namespaces without a route out, and cgroups below those of the caller.
// The caller moves into the sandbox, too. No setting of the computer changes, and everything ends with the caller.
package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// Router is the address at which machines reach the servers of the caller.
	Router = "10.0.1.1"
	// Registry is the only host name in the sandbox. Its address is Router.
	Registry = "registry.example.com"
)

// These variables tell a copy of the program what it was started for.
const (
	sandboxVariable = "TASUKI_LAB_SANDBOX" // the name of the sandbox's cgroups
	machineVariable = "TASUKI_LAB_MACHINE" // a Spec in JSON
)

const sandboxNamespaces = unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWPID

// programsOfSandbox stands for eight machines with three programs each. If they counted as one, a pod would get too little processor time
// beside other tests to answer its probes.
const programsOfSandbox = 24

// YieldToControlPlane lets all machines of this sandbox together count as two programs. Machines with real software can use every processor.
// With their usual weight, the API server would then answer so late that controllers lose their leases.
func YieldToControlPlane() error {
	groups, err := ownCgroups()
	if err != nil {
		return err
	}
	return groups.weigh(os.Getenv(sandboxVariable), 2)
}

// InSandbox reports whether RunInSandbox or Start has started this process.
func InSandbox() bool { return os.Getpid() == 1 && os.Getenv(sandboxVariable) != "" }

// RunInSandbox starts this program again in a new sandbox, and returns its exit code. The copy must call Init. Its temporary
// files go into dir.
func RunInSandbox(dir string) (code int, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	program, err := os.Executable()
	if err != nil {
		return 0, err
	}
	groups, err := ownCgroups()
	if err != nil {
		return 0, err
	}
	groups.removeLeftovers()
	name := fmt.Sprint(cgroupPrefix, os.Getpid())
	defer func() { err = errors.Join(err, groups.remove(name)) }()
	if err := groups.create(name); err != nil {
		return 0, err
	}
	if err := groups.weigh(name, programsOfSandbox); err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, program, os.Args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), sandboxVariable+"="+name, "TMPDIR="+dir, "PATH="+searchPath(), "NO_PROXY=*", "GOPROXY=off")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: sandboxNamespaces, Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // Pdeathsig follows the thread
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 0, err
	}
	return cmd.ProcessState.ExitCode(), nil
}

// Init sets up the sandbox from inside. In the first process of a machine, it returns only when the machine fails.
func Init() error {
	if !InSandbox() {
		return errors.New("this process is not in a sandbox: start it with RunInSandbox")
	}
	// The first line keeps all later mounts away from the computer.
	if err := mountAll(
		mount{target: "/", flags: unix.MS_REC | unix.MS_PRIVATE},
		mount{kind: "proc", target: "/proc"},
	); err != nil {
		return err
	}
	if spec := os.Getenv(machineVariable); spec != "" {
		return boot(spec)
	}
	return errors.Join(
		coverFile("/etc/hosts", []byte("127.0.0.1 localhost\n"+Router+" "+Registry+"\n")),
		coverFile("/etc/resolv.conf", []byte("nameserver "+Router+"\n")), // nobody answers there
		mountAll(mount{kind: "tmpfs", target: "/run"}),
		ip("", "link set lo up", "link add vpc address 02:00:00:00:01:01 type bridge", "addr add "+Router+"/24 dev vpc", "link set vpc up"),
		setIPv4("ip_forward", "1"), setIPv4("conf/all/send_redirects", "0"), setIPv4("conf/vpc/send_redirects", "0"),
	)
}

// ip runs commands of iproute2 in a named network namespace, or without a name in that of this process.
func ip(namespace string, commands ...string) error {
	args := []string{"-batch", "-"}
	if namespace != "" {
		args = append([]string{"-netns", namespace}, args...)
	}
	cmd := exec.Command("ip", args...)
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n"))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}

// setIPv4 changes a setting of this process's network namespace.
func setIPv4(name, value string) error {
	return os.WriteFile(filepath.Join("/proc/sys/net/ipv4", name), []byte(value), 0)
}
