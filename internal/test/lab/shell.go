package lab

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// RunShell runs commands in a folder until one fails, as the administrator of the lab. It returns what they print.
// The programs in the subfolder bin come first in the PATH. Helm and kubectl keep their files in the folder.
func (l *Lab) RunShell(ctx context.Context, dir, commands string) (string, error) {
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", commands)
	cmd.Dir = dir
	cmd.WaitDelay = time.Second
	cmd.Env = append(os.Environ(), "KUBECONFIG="+l.Kubeconfig(), "SSL_CERT_FILE="+l.AuthorityFile(), "MAKEFLAGS=",
		"PATH="+filepath.Join(dir, "bin")+":"+os.Getenv("PATH"))
	for _, name := range []string{"KUBECACHEDIR", "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME", "DOCKER_CONFIG"} {
		cmd.Env = append(cmd.Env, name+"="+filepath.Join(dir, name))
	}
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}
