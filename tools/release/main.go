// Command release builds the container image and the files of a release. It needs Go and git, but neither Docker nor a base image.
// The same commit and the same version of Go give the same programs and the same image.
package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
)

const usage = `usage:
  make image IMAGE=registry.example.com/tasuki:0.1.0   build the image and push it
  make image IMAGE=./image                             write it into a directory, as an OCI layout
  make image IMAGE=./image NATIVE=1                    build it quickly, for the architecture of this machine only
  make release VERSION=0.1.0                           write the files of a release into dist/`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run executes a command of the Makefile, which starts this program in the directory of its module.
func run(ctx context.Context, args []string) error {
	if len(args) != 2 || args[1] == "" {
		return fmt.Errorf("%s", usage)
	}
	if err := os.Chdir("../.."); err != nil {
		return err
	}
	programs, err := os.MkdirTemp("", "tasuki-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(programs)
	switch args[0] {
	case "image":
		return publishImage(ctx, programs, args[1], buildFullImage)
	case "native-image":
		// The folder stays, so that the next image for this machine links only the programs that have changed.
		return publishImage(ctx, "bin/image", args[1], buildNativeImage)
	case "files":
		return makeRelease(ctx, programs, args[1])
	}
	return fmt.Errorf("unknown command %q\n%s", args[0], usage)
}

// releaseFlags make a program independent of this machine. They also save the time to write debug information, which the linker would drop.
var releaseFlags = []string{"-trimpath", "-gcflags=all=-dwarf=false"}

// buildPrograms builds the programs of a platform into a directory such as linux-amd64. Other systems than Linux get only the
// command-line tool: the agent changes the network settings of Linux, and the controller runs in a cluster.
func buildPrograms(ctx context.Context, parent, goos, arch string, flags ...string) error {
	programs := "./cmd/..."
	if goos != "linux" {
		programs = "./cmd/tasuki"
	}
	args := append([]string{"build", "-buildvcs=auto", "-tags=grpcnotrace", "-ldflags=-s -w", "-o", filepath.Join(parent, goos+"-"+arch) + "/"}, flags...)
	return command(ctx, []string{"CGO_ENABLED=0", "GOOS=" + goos, "GOARCH=" + arch}, "go", append(args, programs)...)
}

func command(ctx context.Context, env []string, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	return nil
}
