package lab

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
)

// KillControllers sends SIGKILL to each tasuki-controller that runs on a real node of this sandbox. Their kubelets start them again.
func KillControllers() error {
	if self, _ := os.Readlink("/proc/self"); self != "1" || !machine.InSandbox() {
		return errors.New("/proc shows processes outside of the sandbox")
	}
	// The pattern is valid.
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	err := errors.New("no controller runs")
	for _, file := range files {
		// The process may have ended.
		command, _ := os.ReadFile(file)
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if strings.Contains(string(command), "\x00--restart-namespaces=*\x00") && syscall.Kill(pid, syscall.SIGKILL) == nil {
			err = nil
		}
	}
	return err
}
