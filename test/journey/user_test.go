package journey

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// user has a shell, a clone of tasuki and a cluster.
type user struct {
	testing.TB
	lab     *lab.Lab
	client  client.WithWatch // only to look: it costs less than kubectl
	history *lab.History
	source  string // the clone
	dir     string // of the shell
	began   time.Time

	patience time.Duration // of waitUntil
}

func newUser(t testing.TB) user { return newUserWith(t, lab.Options{RealNodes: true}) }

func newUserWith(t testing.TB, options lab.Options) user {
	tier.Declare(t, tier.CI)
	if errNoRealNodes != nil {
		t.Skip(errNoRealNodes)
	}
	u := user{TB: t, dir: t.TempDir(), began: time.Now(), patience: 4 * time.Minute}
	var err error
	u.source, err = filepath.Abs("../..")
	u.must(err)
	for _, dir := range []string{"bin", "charts"} {
		u.must(os.Symlink(filepath.Join(u.source, dir), filepath.Join(u.dir, dir)))
	}
	u.lab, err = lab.Start(t.Context(), options)
	u.must(err)
	t.Cleanup(func() {
		if t.Failed() {
			u.describeCluster()
		}
		u.must(u.lab.Close())
	})
	config, err := u.lab.AdminConfig()
	u.must(err)
	u.client, err = client.NewWithWatch(config, client.Options{})
	u.must(err)
	u.history, err = lab.RecordHistory(t.Context(), u.client)
	u.must(err)
	t.Cleanup(func() { u.must(u.lab.CheckPreemptions(u.history)) })
	return u
}

// in returns the same user for a subtest.
func (u user) in(t testing.TB) user {
	u.TB = t
	return u
}

func (u user) must(err error) {
	u.Helper()
	if err != nil {
		u.Fatal(err)
	}
}

// try runs commands in a shell until one fails, and returns what they print.
func (u user) try(commands string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // enough to compile tasuki
	defer cancel()
	return u.lab.RunShell(ctx, u.dir, commands)
}

func (u user) run(commands string) string {
	u.Helper()
	if testing.Verbose() {
		u.Logf("%3.0f s  $ %s", time.Since(u.began).Seconds(), strings.TrimSpace(commands))
	}
	out, err := u.try(commands)
	if err != nil {
		u.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return out
}

// expect runs commands, which have to print all of some texts.
func (u user) expect(commands string, texts ...string) {
	u.Helper()
	out := u.run(commands)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			u.Errorf("%s does not print %q:\n%s", commands, text, out)
		}
	}
}

func (u user) save(file, content string) {
	u.Helper()
	u.must(os.WriteFile(filepath.Join(u.dir, file), []byte(content), 0o600))
}

func (u user) apply(file, manifest string) {
	u.Helper()
	u.save(file, manifest)
	u.run("kubectl apply -f " + file)
}

func (u user) waitUntil(what string, isTrue func() bool) {
	u.Helper()
	for deadline := time.Now().Add(u.patience); !isTrue(); time.Sleep(500 * time.Millisecond) {
		u.must(u.lab.CheckProcesses())
		if time.Now().After(deadline) {
			u.Fatalf("waited %s until %s", u.patience, what)
		}
	}
}

// waitForPods waits until an app has exactly so many pods, all of them ready.
func (u user) waitForPods(app string, count int) []corev1.Pod {
	u.Helper()
	var pods corev1.PodList
	u.waitUntil(fmt.Sprintf("%s has %d ready pods", app, count), func() bool {
		u.must(u.client.List(u.Context(), &pods, client.MatchingLabels{"app": app}))
		pods.Items = slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { // an ended pod can outlast its node by a minute
			return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
		})
		for i := range pods.Items {
			if !lab.IsReady(&pods.Items[i]) {
				return false
			}
		}
		return len(pods.Items) == count
	})
	return pods.Items
}

// node returns an empty Node if there is none of this name.
func (u user) node(name string) *corev1.Node {
	u.Helper()
	node := &corev1.Node{}
	u.must(client.IgnoreNotFound(u.client.Get(u.Context(), client.ObjectKey{Name: name}, node)))
	return node
}

// waitForRotation waits until the first rotation of a pool has replaced a node, at the first attempt.
func (u user) waitForRotation(pool, node string) {
	u.Helper()
	u.waitUntil("node "+node+" is replaced", func() bool {
		var p karpv1.NodePool
		u.must(u.client.Get(u.Context(), client.ObjectKey{Name: pool}, &p))
		if p.Annotations["noderotation.io/last-failure-at"] != "" || p.Annotations["noderotation.io/not-recovered"] != "" {
			u.Fatalf("the rotation of node %s has failed: %v", node, p.Annotations)
		}
		return p.Annotations["noderotation.io/last-rotation-at"] != "" && u.node(node).Name == ""
	})
}

func (u user) describeCluster() {
	out, _ := u.try(`set +e; kubectl get nodes,pods -A -o wide; kubectl get events -A --field-selector type=Warning,reason!=FailedScheduling,reason!=CgroupV1 | cut -c -400 | tail -n 30; tasuki status
		for n in node-rotation-system tasuki-agent; do kubectl -n $n logs -l app.kubernetes.io/name --tail 30 | grep -v Starting; done`)
	u.Log(out)
}
