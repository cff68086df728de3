package config

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// watchedPath is a path that is read again whenever it has changed.
type watchedPath struct {
	t       *testing.T
	reading Reading
}

func watchPath(t *testing.T, path string) *watchedPath { return &watchedPath{t, Read(path)} }

// hasChanged waits for a change, in simulated time.
func (w *watchedPath) hasChanged() (changed bool) {
	synctest.Test(w.t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		changed = w.reading.WaitForChange(ctx) == nil
	})
	if changed {
		w.reading = Read(w.reading.path)
	}
	return changed
}

// waitFor fails unless the first pool has this name, at the latest after the next change.
func (w *watchedPath) waitFor(pool string) {
	w.t.Helper()
	w.hasChanged()
	c, _, err := w.reading.Parse()
	if err != nil || c.Pools[0].Name != pool {
		w.t.Fatalf("want pool %s, got %+v (%v)", pool, c, err)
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

// Git removes a file before it writes the new one, and a deployment may remove or switch a directory above the path.
func TestWatchOutlastsWhatIsOnThePath(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	target := filepath.Join(dir, "checkout", "m.yaml")
	writeFile(t, target, minimalConfig("m1"))
	writeFile(t, filepath.Join(dir, "r1", "conf", "README"), "")
	replaceLink(t, target, filepath.Join(dir, "r1", "conf", "m.yaml"))
	replaceLink(t, "r1", filepath.Join(dir, "current"))
	watches := []*watchedPath{watchPath(t, filepath.Join(dir, "current", "conf")), watchPath(t, filepath.Join(dir, "current", "conf", "m.yaml"))}
	for _, step := range []struct{ removed, written, pool string }{
		{"checkout/m.yaml", "checkout/m.yaml", "m2"}, {"checkout", "checkout/m.yaml", "m3"}, {"r1", "r1/conf/m.yaml", "m4"},
	} {
		if err := os.RemoveAll(filepath.Join(dir, step.removed)); err != nil {
			t.Fatal(err)
		}
		for _, w := range watches {
			if !w.hasChanged() || w.hasChanged() {
				t.Errorf("%s: the removal of %s is not one change", w.reading.path, step.removed)
			}
		}
		writeFile(t, filepath.Join(dir, step.written), minimalConfig(step.pool))
		for _, w := range watches {
			w.waitFor(step.pool)
		}
	}
	writeFile(t, filepath.Join(dir, "r2", "conf", "m.yaml"), minimalConfig("m5"))
	replaceLink(t, "r2", filepath.Join(dir, "current"))
	for _, w := range watches {
		w.waitFor("m5")
	}
}

// What else happens in the directory is no change.
func TestWatchLeavesOthersAlone(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "conf")
	writeFile(t, filepath.Join(dir, "a.yaml"), minimalConfig("a1"))
	all, one := watchPath(t, dir), watchPath(t, filepath.Join(dir, "a.yaml"))
	for _, name := range []string{".a.yaml.swp", ".#a.yaml", "../other.yaml", "a.yaml"} {
		writeFile(t, filepath.Join(dir, name), minimalConfig("a1"))
		if all.hasChanged() || one.hasChanged() {
			t.Errorf("writing %s is a change", name)
		}
	}
	writeFile(t, filepath.Join(dir, "b.yml"), minimalConfig("b1"))
	if !all.hasChanged() || one.hasChanged() {
		t.Error("a new file must change the directory, and only that")
	}
}

// Writes that follow each other are one change; writes without end are read all the same.
func TestWatchWaitsForRest(t *testing.T) {
	for _, c := range []struct{ writing, least, most time.Duration }{
		{2 * time.Second, 2 * time.Second, 2*time.Second + 2*quietTime},
		{time.Minute, maxDelay, readEvery + maxDelay},
	} {
		synctest.Test(t, func(t *testing.T) {
			name := filepath.Join(t.TempDir(), "m.yaml")
			reading, began, took := Read(name), time.Now(), make(chan time.Duration, 1)
			go func() {
				if err := reading.WaitForChange(t.Context()); err != nil {
					t.Error(err)
				}
				took <- time.Since(began)
			}()
			for ; time.Since(began) < c.writing; time.Sleep(quietTime/2 - time.Millisecond) {
				writeFile(t, name, time.Now().String())
			}
			if got := <-took; got < c.least || got > c.most {
				t.Errorf("writes for %s are a change after %s, want %s to %s", c.writing, got, c.least, c.most)
			}
		})
	}
}
