package config

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// watchedPath is a path that is watched. Whenever it has changed it is loaded again.
type watchedPath struct {
	t     *testing.T
	pools chan string // the first pool of each configuration that was loaded
}

func watchPath(t *testing.T, path string) watchedPath {
	t.Helper()
	w := watchedPath{t, make(chan string, 1000)}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		ended <- Watch(ctx, path, func() {
			if c, _, err := Load(path); err == nil {
				w.pools <- c.Pools[0].Name
			}
		})
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return w
}

// sees waits until a configuration was loaded. It gives up with the test binary.
func (w watchedPath) waitFor(pool string) {
	w.t.Helper()
	for got := range w.pools {
		if got == pool {
			return
		}
	}
}

// replaceFile puts a file in the place of another at once, as careful editors do.
func replaceFile(t *testing.T, name, data string) {
	t.Helper()
	writeFile(t, name+".new", data)
	if err := os.Rename(name+".new", name); err != nil {
		t.Fatal(err)
	}
}

// replaceLink points a link at something else at once.
func replaceLink(t *testing.T, to, name string) {
	t.Helper()
	if err := os.Symlink(to, name+".new"); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(name+".new", name); err != nil {
		t.Fatal(err)
	}
}

func TestWatchSeesEditsOfADirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "conf")
	writeFile(t, filepath.Join(dir, "m.yaml"), minimalConfig("m1"))
	w := watchPath(t, dir)
	w.waitFor("m1")
	writeFile(t, filepath.Join(dir, "m.yaml"), minimalConfig("m2"))
	w.waitFor("m2")
	replaceFile(t, filepath.Join(dir, "m.yaml"), minimalConfig("m3"))
	w.waitFor("m3")
	writeFile(t, filepath.Join(dir, "a.yml"), minimalConfig("a1"))
	w.waitFor("a1")
	if err := os.Remove(filepath.Join(dir, "a.yml")); err != nil {
		t.Fatal(err)
	}
	w.waitFor("m3")
	writeFile(t, filepath.Join(dir, "m.yaml"), "kind: [") // is kept out, and does not end the watch
	writeFile(t, filepath.Join(dir, "m.yaml"), minimalConfig("m4"))
	w.waitFor("m4")
}

func TestWatchSeesEditsOfAFile(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "agent.conf")
	writeFile(t, name, minimalConfig("m1"))
	w := watchPath(t, name)
	w.waitFor("m1")
	writeFile(t, name, minimalConfig("m2"))
	w.waitFor("m2")
	replaceFile(t, name, minimalConfig("m3"))
	w.waitFor("m3")
	if err := os.Remove(name); err != nil {
		t.Fatal(err)
	}
	writeFile(t, name, minimalConfig("m4"))
	w.waitFor("m4")
}

// Kubernetes writes a new directory, points ..data at it, and removes the old one. The files
// themselves are links through ..data that never change.
func TestWatchSeesAConfigMapThatIsReplaced(t *testing.T) {
	t.Parallel()
	for _, of := range []string{"", "m.yaml"} {
		dir := t.TempDir()
		writeFile(t, filepath.Join(dir, "..1", "m.yaml"), minimalConfig("m1"))
		replaceLink(t, "..1", filepath.Join(dir, "..data"))
		replaceLink(t, "..data/m.yaml", filepath.Join(dir, "m.yaml"))
		w := watchPath(t, filepath.Join(dir, of))
		w.waitFor("m1")
		for _, step := range [][3]string{{"..1", "..2", "m2"}, {"..2", "..3", "m3"}} {
			writeFile(t, filepath.Join(dir, step[1], "m.yaml"), minimalConfig(step[2]))
			replaceLink(t, step[1], filepath.Join(dir, "..data"))
			if err := os.RemoveAll(filepath.Join(dir, step[0])); err != nil {
				t.Fatal(err)
			}
			w.waitFor(step[2])
		}
	}
}

// A release that is switched by a link, and a file that is a link to where it is edited.
func TestWatchFollowsLinks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "r1", "m.yaml"), minimalConfig("m1"))
	writeFile(t, filepath.Join(dir, "r2", "m.yaml"), minimalConfig("m2"))
	replaceLink(t, "r1", filepath.Join(dir, "conf"))
	w := watchPath(t, filepath.Join(dir, "conf"))
	w.waitFor("m1")
	replaceLink(t, "r2", filepath.Join(dir, "conf"))
	w.waitFor("m2")
	writeFile(t, filepath.Join(dir, "r2", "m.yaml"), minimalConfig("m3"))
	w.waitFor("m3")
	writeFile(t, filepath.Join(dir, "r2", "a.yaml"), minimalConfig("a1"))
	w.waitFor("a1")
	if err := os.Remove(filepath.Join(dir, "r2", "a.yaml")); err != nil {
		t.Fatal(err)
	}
	w.waitFor("m3")

	writeFile(t, filepath.Join(dir, "elsewhere", "x"), minimalConfig("x1"))
	replaceLink(t, filepath.Join(dir, "elsewhere", "x"), filepath.Join(dir, "r2", "m.yaml"))
	w.waitFor("x1")
	writeFile(t, filepath.Join(dir, "elsewhere", "x"), minimalConfig("x2"))
	w.waitFor("x2")
}

// Somebody moves the directory away and puts another there.
func TestWatchFollowsADirectoryThatIsReplaced(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	dir := filepath.Join(parent, "conf")
	writeFile(t, filepath.Join(dir, "m.yaml"), minimalConfig("m1"))
	w := watchPath(t, dir)
	w.waitFor("m1")
	writeFile(t, filepath.Join(parent, "next", "m.yaml"), minimalConfig("m2"))
	if err := os.Rename(dir, filepath.Join(parent, "old")); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(parent, "next"), dir); err != nil {
		t.Fatal(err)
	}
	w.waitFor("m2")
	writeFile(t, filepath.Join(dir, "m.yaml"), minimalConfig("m3"))
	w.waitFor("m3")
}

func TestWatchOfNothing(t *testing.T) {
	if err := Watch(t.Context(), filepath.Join(t.TempDir(), "no", "conf"), func() {}); err == nil {
		t.Error("a path in a directory that is not there is watched")
	}
}

// What else happens in the directory is no reason to read it again.
func TestWatchLeavesOthersAlone(t *testing.T) {
	dir := &watcher{path: "/etc/tasuki", files: map[string]bool{"/etc/tasuki": true, "/srv/x": true}}
	file := &watcher{path: "/etc/tasuki/a.yaml", files: map[string]bool{"/etc/tasuki/a.yaml": true}}
	for _, c := range []struct {
		watch *watcher
		name  string
		want  bool
	}{
		{dir, "/etc/tasuki", true}, {dir, "/etc/tasuki/new.yml", true}, {dir, "/etc/tasuki/..data", true}, {dir, "/srv/x", true},
		{dir, "/etc/tasuki/.a.yaml.swp", false}, {dir, "/etc/tasuki/.#a.yaml", false}, {dir, "/etc/other.yaml", false}, {dir, "/srv/y.yaml", false},
		{file, "/etc/tasuki/a.yaml", true}, {file, "/etc/tasuki/..data", true}, {file, "/etc/tasuki/b.yaml", false},
	} {
		if got := c.watch.isRelevant(c.name); got != c.want {
			t.Errorf("%s concerns %s: %v", c.name, c.watch.path, got)
		}
	}
}

// Writes that follow each other are one change; writes without end are read all the same.
func TestWatchWaitsForRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		changes, calls := make(chan struct{}), 0
		go callWhenQuiet(ctx, changes, func() { calls++ })
		for range 10 {
			changes <- struct{}{}
			time.Sleep(quietTime / 2)
		}
		time.Sleep(quietTime)
		synctest.Wait()
		if calls != 1 {
			t.Errorf("ten writes are %d changes", calls)
		}
		for range 2 * maxDelay / quietTime {
			changes <- struct{}{}
			time.Sleep(quietTime - time.Millisecond)
		}
		synctest.Wait()
		if calls < 2 {
			t.Error("writes without end are never read")
		}
		cancel()
		synctest.Wait()
	})
}
