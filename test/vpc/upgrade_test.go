package vpc

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

// buildRelease builds the agent of a commit, unless the cache has it.
func buildRelease(t *testing.T, commit string) string {
	if err := CheckRequirements(); err != nil || testing.Short() {
		t.Skip("needs root, and a minute")
	}
	if err := exec.Command("git", "cat-file", "-e", commit).Run(); err != nil {
		t.Skipf("this checkout lacks commit %s: run git fetch --unshallow", commit)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(cache, "tasuki", "agent-"+commit+"-"+runtime.Version(), "tasuki-agent")
	const script = `test ! -x "$3" || exit 0; git -C ../.. archive "$1" | tar -x -C "$2"; cd "$2"; go build -ldflags="-s -w" -o "$3.$$" ./cmd/tasuki-agent; mv "$3.$$" "$3"`
	if out, err := exec.Command("sh", "-ec", script, "sh", commit, t.TempDir(), path).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", commit, err, out)
	}
	return path
}

// An agent of a release and a new one replace each other, and an upgrade of either moves no address.
func TestMixedPair(t *testing.T) {
	agents := map[string]string{}
	for _, commit := range []string{"264b255", "b699267", "6a356932", "f2e8790d"} {
		agents[commit] = buildRelease(t, commit) // before the parallel tests begin: beside a compiler, their clients lose requests
	}
	t.Parallel()
	t.Run("f2e8790d-with-a-primary", func(t *testing.T) {
		t.Parallel()
		checkMixedPrimary(newRig(t, "s3", 2, nil), agents["f2e8790d"])
	})
	for commit, agent := range agents {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			checkMixedPair(t, agent)
		})
	}
}

func checkMixedPair(t *testing.T, released string) {
	for first, store := range []string{"etcd", "s3"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, store, 2, nil)
			current := r.agent
			r.agent = released
			r.begin(service + pair)
			r.agent = current
			r.startAgents(r.Hosts[first])
			r.staysOn(r.a, afterLease)
			for _, h := range r.Hosts {
				r.says(h, "doctor", "nothing is wrong")
				h.StopService()
				r.WaitForHolder(r.without(h)...)
				h.StartService()
				r.WaitForHealth(h)
			}
			r.startAgents(r.Hosts[1-first])
			r.staysOn(r.a, afterLease)
			r.says(r.a, "status", "held +a +3 ")
		})
	}
}

// the released agent refuses primaryOnly, so only the upgraded host has the field.
func checkMixedPrimary(r *rig, released string) {
	current := r.agent
	r.agent = released
	r.begin(service + pair)
	r.agent = current
	r.configure(database+pair, r.b)
	r.startAgents(r.b)
	makeReplica(r)
	r.exports(r.b, "can_serve", 1)
	report := r.Watch(func() { r.switchOver(3) })
	if r.t.Log(report); report.LongestGap > 30*time.Second {
		r.t.Error("want a gap of at most 30 seconds")
	}
}
