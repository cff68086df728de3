// Command run starts a cluster with real software and tasuki, and keeps it until you press Ctrl-C. It needs root.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/tasuki-io/tasuki/internal/test/programs"
	"github.com/tasuki-io/tasuki/test/internal/realcluster"
)

var onlyBuild = flag.Bool("only-build", false, "build the operators and the CSI driver, and start nothing")

func main() {
	flag.Parse()
	run := runCluster
	if *onlyBuild {
		run = realcluster.BuildPrograms
	}
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "real cluster:", err)
		os.Exit(1)
	}
}

// runCluster returns only if something fails. At Ctrl-C, the process outside of the sandbox ends this one, and removes its files.
func runCluster(ctx context.Context) (err error) {
	if os.Getpid() != 1 {
		// Inside of the sandbox, processes have other numbers.
		os.Setenv("TASUKI_OUTER_PID", fmt.Sprint(os.Getpid()))
	}
	if err := realcluster.EnterSandbox(); err != nil {
		return err
	}
	c, err := realcluster.Start(ctx, os.Stdout)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	tools := strings.Split(os.Getenv("PATH"), ":")[0]
	fmt.Printf(`
The cluster has a network of its own. To look around, open a shell there:

  sudo nsenter -t "$(pgrep -n -x run -P %s)" -n -m -p env KUBECONFIG=%s PATH="%s/bin:%s:$PATH" bash

`, os.Getenv("TASUKI_OUTER_PID"), c.Lab.Kubeconfig(), programs.Root(), tools)
	if err := c.InstallTasuki(ctx, programs.Root()); err != nil {
		return fmt.Errorf("%w\n%s", err, c.Describe())
	}
	fmt.Println("\nThe cluster is ready. Try \"kubectl get pods -A -o wide\" and \"tasuki status\". Press Ctrl-C to stop it and remove its files.")
	return c.WaitForFailure()
}
