package config

import (
	"bytes"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// A person who stops the agent in an emergency must not depend on the rest of the files. So an explicit stop counts even if the files are
// refused. A file that was cut off cannot gain one, because it only lacks fields.

// StoppedBy returns the configuration with the explicit stops of a reading that is refused: `mode: observe`, and `enabled: false` in the
// policy. It reports false if they stop nothing that is not stopped yet.
func (c *Config) StoppedBy(r Reading) (stopped *Config, isChanged bool) {
	var pools, observing []*document
	isDisabled, isDamaged := false, false
	for _, f := range r.files {
		for _, d := range parseEachDocument(f) {
			isDamaged = isDamaged || (d.kind == "" && len(d.problems) > 0)
			switch d.kind {
			case kindPool:
				pools = append(pools, d)
				if d.says("mode", string(capture.Observe)) {
					observing = append(observing, d)
				}
			case kindPolicy:
				spec, isPolicy := d.spec.(*policy)
				isDisabled = isDisabled || (isPolicy && !spec.Enabled && d.says("enabled", "false"))
			}
		}
	}
	saysObserve := func(p *capture.Pool) bool {
		isNamed := func(d *document) bool { return d.name == p.Name }
		if slices.ContainsFunc(pools, isNamed) {
			return slices.ContainsFunc(observing, isNamed)
		}
		// The pool may have a new name.
		return slices.ContainsFunc(observing, func(d *document) bool { return d.sharesAddressWith(p) })
	}
	isNews := slices.ContainsFunc(c.Pools, func(p capture.Pool) bool { return c.Policy.AllowsChanges(p.Name) && saysObserve(&p) })
	// A stop of all pools in the files also means the pools whose removal still waits. A damaged file may hide a pool that goes on.
	stopsAll := isDisabled || (isNews && len(observing) == len(pools) && !isDamaged)

	stopped = new(*c)
	if c.Policy.Modes == nil {
		stopped.Policy.Enabled = c.Policy.Enabled && !stopsAll
		return stopped, stopped.Policy.Enabled != c.Policy.Enabled
	}
	stopped.Pools = slices.Clone(c.Pools)
	for i := range stopped.Pools {
		p := &stopped.Pools[i]
		isStopped := stopsAll || saysObserve(p)
		if isStopped && p.Mode != capture.Observe {
			p.Mode, isChanged = capture.Observe, true
		}
	}
	stopped.Policy.Modes = capture.ModesOf(stopped.Pools)
	return stopped, isChanged
}

// says reports whether a field is written with a value, and does not just have it by default.
func (d *document) says(path, value string) bool {
	node := d.fields[path]
	if node != nil && node.Alias != nil {
		node = node.Alias
	}
	return node != nil && strings.EqualFold(node.Value, value)
}

func (d *document) sharesAddressWith(p *capture.Pool) bool {
	spec, isPool := d.spec.(*capture.Pool)
	return isPool && slices.ContainsFunc(spec.Addresses, func(a capture.Address) bool { return p.HasAddress(a.Addr) })
}

// parseEachDocument goes on after a document that is not YAML, where parseDocuments stops.
func parseEachDocument(f file) []*document {
	docs := parseDocuments(f)
	if len(docs[len(docs)-1].problems) == 0 {
		return docs
	}
	docs = nil
	for text := range bytes.SplitSeq(f.data, []byte("\n---")) {
		docs = append(docs, parseDocuments(file{name: f.name, data: text, err: f.err})...)
	}
	return docs
}
