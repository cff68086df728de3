package machine

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Downloaded returns the path of a file that the script get-programs has put into the cache.
func Downloaded(path string) string {
	cache, _ := os.UserCacheDir() // without it, CheckRequirements finds no programs
	return filepath.Join(cache, "tasuki", "node", path)
}

func searchPath() string {
	return strings.Join([]string{Downloaded("conda/bin"), Downloaded("debian/usr/bin"), Downloaded("debian/usr/sbin"), os.Getenv("PATH")}, ":")
}

// CheckRequirements returns why this computer cannot run machines, nil if it can.
func CheckRequirements() error {
	if os.Geteuid() != 0 {
		return errors.New("real nodes need root")
	}
	if runtime.GOARCH != "amd64" || runtime.NumCPU() < 2 {
		return errors.New("real nodes need two amd64 cores, as the smallest instance type of the lab has")
	}
	groups, err := ownCgroups()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(groups, func(g cgroup) bool { return g.controllers == "memory" }) {
		return errors.New("real nodes need cgroup v1: boot with systemd.unified_cgroup_hierarchy=0")
	}
	for _, g := range groups {
		if err := unix.Access(g.child(""), unix.W_OK); err != nil {
			return fmt.Errorf("real nodes need to write to %s: %w", g.child(""), err)
		}
	}
	for _, program := range []string{"ip", "iptables", "nsenter", "unshare"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("real nodes need iproute2, iptables and util-linux: %w", err)
		}
	}
	for _, program := range []string{"conda/bin/kubelet", "debian/usr/bin/containerd", "servers/sbin/nginx"} {
		if _, err := os.Stat(Downloaded(program)); err != nil {
			return fmt.Errorf("real nodes need the programs that internal/test/lab/machine/get-programs downloads: %w", err)
		}
	}
	trial := exec.Command("true")
	trial.SysProcAttr = &syscall.SysProcAttr{Cloneflags: sandboxNamespaces}
	if err := trial.Run(); err != nil {
		return fmt.Errorf("real nodes need the right to create namespaces: %w", err)
	}
	return nil
}
