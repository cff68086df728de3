package config

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// The YAML library leaves out what it cannot decode. The functions of this file keep the rest of a document in shape, so that all of
// its problems are shown at once.

// removeRepeatedFields keeps the first of the fields with the same name, and returns the keys of the others. The library would drop the
// whole mapping.
func removeRepeatedFields(n *yaml.Node) (repeated []*yaml.Node) {
	if n.Kind == yaml.MappingNode {
		var kept []*yaml.Node
		seen := map[string]bool{}
		for field := range slices.Chunk(n.Content, 2) {
			if key := field[0]; key.Kind == yaml.ScalarNode && seen[key.Value] {
				repeated = append(repeated, key)
				continue
			}
			kept, seen[field[0].Value] = append(kept, field...), true
		}
		n.Content = kept
	}
	for _, child := range n.Content {
		repeated = append(repeated, removeRepeatedFields(child)...)
	}
	return repeated
}

// markUnreadable notes a value that could not be decoded. An entry of a list becomes a blank one, so that the next entries keep their
// numbers.
func (d *document) markUnreadable(path string, hasFields bool) {
	d.unreadable = append(d.unreadable, path)
	if n := d.fields[path]; strings.HasSuffix(path, "]") {
		if n.Kind, n.Tag, n.Value, n.Content, n.Alias = yaml.ScalarNode, "!!str", "", nil, nil; hasFields {
			n.Kind, n.Tag = yaml.MappingNode, "!!map"
		}
	}
}

// isUnreadable reports whether a field, or a field around it, could not be decoded.
func (d *document) isUnreadable(path string) bool {
	return slices.ContainsFunc(d.unreadable, func(around string) bool {
		rest, isInside := strings.CutPrefix(path, around)
		return isInside && (rest == "" || rest[0] == '.' || rest[0] == '[')
	})
}

// hasUnreadableField reports whether a field of a mapping could not be decoded.
func (d *document) hasUnreadableField(path string) bool {
	return slices.ContainsFunc(d.unreadable, func(field string) bool { return strings.HasPrefix(field, path+".") })
}
