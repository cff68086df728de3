// Command nodes replaces a Karpenter node in a lab, tells what happens, and checks at the end that tasuki kept its
// promises.
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/story"
	"github.com/tasuki-io/tasuki/test/lab"
	"github.com/tasuki-io/tasuki/test/process"
)

//go:embed workload.yaml
var workload []byte

//go:embed policy.yaml
var policy []byte

// replicas is the number of pods in workload.yaml.
const replicas = 4

var karpenterVersion = flag.String("karpenter", "", "a tag of Karpenter, such as v1.0.8, instead of the version of the lab")

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := runDemo(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func runDemo(ctx context.Context) (err error) {
	l, err := lab.Start(ctx, lab.Options{PodReadyDelay: time.Second, KarpenterVersion: *karpenterVersion, Progress: os.Stdout})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if err := l.InstallController(ctx); err != nil {
		return err
	}
	config, err := l.AdminConfig()
	if err != nil {
		return err
	}
	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme.Scheme}) // Karpenter registers its kinds there
	if err != nil {
		return err
	}
	history, err := lab.RecordHistory(ctx, c)
	if err != nil {
		return err
	}
	d := demo{lab: l, history: history, narrator: story.Narrator{Out: os.Stdout, IsWorkload: isWorkload, NodeName: shortName}}

	fmt.Printf("\nFour pods fill a node. A budget lets one of them be away at a time.\n\n")
	if err := l.Apply(ctx, workload); err != nil {
		return err
	}
	if err := d.narrateUntil(ctx, func(s state) bool { return s.readyPods == replicas }); err != nil {
		return fmt.Errorf("wait for %d ready pods: %w", replicas, err)
	}

	fmt.Printf("\nA RotationPolicy asks to replace nodes that are older than ten seconds.\n\n")
	if err := l.Apply(ctx, policy); err != nil {
		return err
	}
	if d.controller, err = l.StartController(ctx, "", "--leader-elect=false"); err != nil {
		return err
	}
	late := d.narrateUntil(ctx, func(s state) bool { return s.rotationEnded && s.readyPods == replicas })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	writes, err := l.Writes(lab.ControllerUser)
	if err != nil {
		return err
	}
	broken := brokenPromises(history.Versions(), writes)
	if late == nil && len(broken) == 0 {
		fmt.Printf("\nEvery promise was kept.\n")
		return nil
	}
	for _, promise := range broken {
		fmt.Println("PROMISE BROKEN:", promise)
	}
	return errors.Join(fmt.Errorf("%d promises were broken: %s", len(broken), d.controller.LogTail()), late, l.CheckProcesses())
}

type demo struct {
	lab        *lab.Lab
	history    *lab.History
	controller *process.Process
	narrator   story.Narrator
	told       int // versions that the narrator has seen
}

// narrateUntil prints what happens until the state is as wanted, at most three minutes.
func (d *demo) narrateUntil(ctx context.Context, wanted func(state) bool) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	for {
		versions := d.history.Versions()
		for _, v := range versions[d.told:] {
			d.narrator.Tell(story.Change{Object: v.Object, Seen: v.Seen, Deleted: v.Deleted})
		}
		d.told = len(versions)
		if wanted(summarize(versions)) {
			return nil
		}
		if d.controller != nil && d.controller.ExitState() != "" {
			return errors.New("the controller has ended")
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// shortName shortens a name such as kwok-web-7rtmq-buffaloslime-1-poh8cd8pow-2643547456.
func shortName(node string) string {
	parts := strings.Split(node, "-")
	return strings.Join(parts[:min(len(parts), 3)], "-")
}
