package config

import (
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
	isDisabled := false
	for _, f := range r.files {
		for _, d := range parseDocuments(f) {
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
	isNews := slices.ContainsFunc(c.Pools, func(p capture.Pool) bool {
		return c.Policy.AllowsChanges(p.Name) && slices.ContainsFunc(observing, func(d *document) bool { return d.describes(&p) })
	})
	// A stop of all pools in the files also means the pools whose removal still waits.
	stopsAll := isDisabled || (isNews && len(observing) == len(pools))

	stopped = new(*c)
	if c.Policy.Modes == nil {
		stopped.Policy.Enabled = c.Policy.Enabled && !stopsAll
		return stopped, stopped.Policy.Enabled != c.Policy.Enabled
	}
	stopped.Pools = slices.Clone(c.Pools)
	for i := range stopped.Pools {
		p := &stopped.Pools[i]
		isStopped := stopsAll || slices.ContainsFunc(observing, func(d *document) bool { return d.describes(p) })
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

// describes reports whether the document of a pool has the name of a pool in force, or one of its addresses.
func (d *document) describes(p *capture.Pool) bool {
	spec, isPool := d.spec.(*capture.Pool)
	return d.name == p.Name || (isPool && slices.ContainsFunc(spec.Addresses, func(a capture.Address) bool { return p.HasAddress(a.Addr) }))
}
