package config

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// Watch calls onChange once at the start, and again after each change of the configuration
// files: when a file is written, replaced, added or removed, and when Kubernetes updates a mounted
// ConfigMap. Several changes in a short time are one call. Watch returns nil when ctx ends, and an
// error if the path cannot be watched.
//
// If the path or a file is a symbolic link, its target is watched, too. Links in the parent
// directories are not.
func Watch(ctx context.Context, path string, onChange func()) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return fmt.Errorf("watch the configuration: %w", err)
	}
	notifier, err := fsnotify.NewWatcher()
	if err != nil {
		return fmt.Errorf("watch the configuration: %w", err)
	}
	defer notifier.Close()
	w := &watcher{path: path, notifier: notifier}
	if err := w.watchDirectories(); err != nil {
		return fmt.Errorf("watch the configuration %s: %w", path, err)
	}
	changes, ended := wake.New(), make(chan struct{})
	changes.Send()
	go func() {
		defer close(ended)
		callWhenQuiet(ctx, changes, onChange)
	}()
	w.forwardChanges(ctx, changes)
	<-ended
	return nil
}

// watcher selects the file system events that concern a configuration.
type watcher struct {
	path     string
	notifier *fsnotify.Watcher
	files    map[string]bool // the path, its files, and the targets of links
}

func (w *watcher) forwardChanges(ctx context.Context, changes wake.Signal) {
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-w.notifier.Events:
			if !w.isRelevant(e.Name) {
				continue
			}
			if e.Name == w.path { // it may be a new directory with the same name
				_ = w.notifier.Remove(w.path)
			}
		case <-w.notifier.Errors: // events were lost
		}
		_ = w.watchDirectories() // a file that is gone may come back: its directory is still watched
		changes.Send()
	}
}

func (w *watcher) isRelevant(name string) bool {
	base := filepath.Base(name)
	return w.files[name] || base == configMapLink || w.files[filepath.Dir(name)] && isConfigFile(base)
}

// watchDirectories watches the directories of all files, which may have changed. It fails only if
// the directory of the path itself cannot be watched.
func (w *watcher) watchDirectories() error {
	w.files = map[string]bool{w.path: true}
	names, _ := listFiles(w.path)
	for _, name := range append(names, w.path) {
		w.files[name] = true
		if target, err := filepath.EvalSymlinks(name); err == nil {
			w.files[target] = true
		}
	}
	for name := range w.files {
		if err := w.notifier.Add(filepath.Dir(name)); err != nil && filepath.Dir(name) == filepath.Dir(w.path) {
			return err
		}
	}
	if info, err := os.Stat(w.path); err == nil && info.IsDir() {
		return w.notifier.Add(w.path)
	}
	return nil
}

const (
	quietTime = 250 * time.Millisecond // files must be unchanged for this long before they are read
	maxDelay  = 5 * time.Second        // unless changes do not stop
)

func callWhenQuiet(ctx context.Context, changes <-chan struct{}, onChange func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-changes:
		}
		latest := time.After(maxDelay)
		for waiting := true; waiting; {
			select {
			case <-ctx.Done():
				return
			case <-changes:
			case <-latest:
				waiting = false
			case <-time.After(quietTime):
				waiting = false
			}
		}
		onChange()
	}
}
