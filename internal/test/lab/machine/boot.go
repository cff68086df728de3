package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// boot is the first process of a machine. It returns when a program of the machine has ended.
func boot(spec string) error {
	var s Spec
	if err := json.Unmarshal([]byte(spec), &s); err != nil {
		return err
	}
	runtime.LockOSThread() // only this thread enters the cgroup namespace, so it has to start the programs
	for _, step := range []func() error{s.enterCgroups, protectKernel, mountDisk, s.mountKubeletDisk} {
		if err := step(); err != nil {
			return err
		}
	}
	const longestHostName = 64 // the names of Karpenter's KWOK provider can be longer
	if err := errors.Join(unix.Sethostname([]byte(s.Name[:min(len(s.Name), longestHostName)])), setIPv4("ip_forward", "1")); err != nil {
		return err
	}
	return s.runPrograms()
}

// enterCgroups makes new cgroups the only ones that the machine sees.
func (s Spec) enterCgroups() error {
	groups, err := ownCgroups()
	if err != nil {
		return err
	}
	name := filepath.Join(os.Getenv(sandboxVariable), s.id())
	if err := errors.Join(groups.create(name), groups.join(name), unix.Unshare(unix.CLONE_NEWCGROUP), unix.Unmount("/sys", unix.MNT_DETACH)); err != nil {
		return fmt.Errorf("enter the cgroups %s: %w", name, err)
	}
	if err := mountAll(mount{kind: "sysfs", target: "/sys", flags: unix.MS_RDONLY}, mount{kind: "tmpfs", target: cgroupRoot}); err != nil {
		return err
	}
	return groups.mount()
}

// protectKernel leaves only the settings of the machine's own network writable. A kubelet exits unless it can write some
// global settings, so it gets copies of them.
func protectKernel() error {
	if err := mountAll(
		bind("/proc/sys", "/proc/sys"),
		bind("/proc/sys/net", "/proc/sys/net"),
		mount{target: "/proc/sys", flags: unix.MS_REMOUNT | unix.MS_BIND | unix.MS_RDONLY},
		bind("/dev/null", "/dev/kmsg"),
	); err != nil {
		return err
	}
	for _, name := range []string{
		"vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops", "kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes",
	} {
		path := "/proc/sys/" + name
		if unix.Access(path, unix.W_OK) == nil {
			return fmt.Errorf("%s is still writable", path)
		}
		value, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if err := coverFile(path, value); err != nil {
			return err
		}
	}
	return nil
}

func mountDisk() error {
	if err := unix.Unmount("/run", unix.MNT_DETACH); err != nil { // it would keep the networks of other machines alive
		return fmt.Errorf("unmount /run: %w", err)
	}
	return mountAll(
		mount{kind: "tmpfs", target: "/run"}, bind("lib", "/var/lib"), bind("log", "/var/log"),
		mount{target: "/", flags: unix.MS_REC | unix.MS_SHARED}, // only with pods: Init has cut the tie to the computer
	)
}

func (s Spec) mountKubeletDisk() error {
	if s.DiskBytes == 0 {
		return nil
	}
	const dir = "/var/lib/kubelet"
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return mountAll(mount{kind: "tmpfs", target: dir, options: fmt.Sprint("size=", s.DiskBytes)})
}

func (s Spec) runPrograms() error {
	running := map[int]string{}
	start := func(program string, args ...string) error {
		cmd := exec.Command(program, args...)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Start(); err != nil {
			return err
		}
		running[cmd.Process.Pid] = program
		return nil
	}
	if err := start("containerd", "--config=containerd.toml", "--log-level=warn"); err != nil {
		return err
	}
	for deadline := time.Now().Add(time.Minute); unix.Access("/run/containerd/containerd.sock", unix.F_OK) != nil; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			return errors.New("containerd has not opened its socket within a minute")
		}
	}
	if err := errors.Join(
		start("kubelet", "--config=kubelet.yaml", "--hostname-override="+s.Name, "--kubeconfig="+s.KubeletKubeconfig, "--node-ip="+s.Address.String()),
		start("kube-proxy", "--hostname-override="+s.Name, "--kubeconfig="+s.ProxyKubeconfig, "--cluster-cidr=10.244.0.0/16", "--bind-address="+s.Address.String(), "--oom-score-adj=0",
			// The zeros leave the computer's settings of conntrack alone.
			"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0"),
	); err != nil {
		return err
	}
	if len(s.Daemon) > 0 {
		if err := start(s.Daemon[0], append(s.Daemon[1:], s.Name)...); err != nil {
			return err
		}
	}
	for { // the first process also has to collect all orphans
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		if err != nil && err != unix.EINTR {
			return err
		}
		if program, ok := running[pid]; ok {
			return fmt.Errorf("%s has ended with status %d", program, status.ExitStatus())
		}
	}
}
