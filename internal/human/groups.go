package human

// Groups collects names by what they have in common, so that each thing is said once. The zero value is empty.
type Groups[K comparable] struct {
	keys  []K
	names map[K][]string
	known map[member[K]]bool
}

type member[K comparable] struct {
	key  K
	name string
}

// Add puts a name into a group, unless it is there already.
func (g *Groups[K]) Add(key K, name string) {
	if g.names == nil {
		g.names, g.known = map[K][]string{}, map[member[K]]bool{}
	}
	if g.names[key] == nil {
		g.keys = append(g.keys, key)
	}
	if m := (member[K]{key, name}); !g.known[m] {
		g.known[m], g.names[key] = true, append(g.names[key], name)
	}
}

// All yields the groups in the order in which they began.
func (g *Groups[K]) All(yield func(K, []string) bool) {
	for _, key := range g.keys {
		if !yield(key, g.names[key]) {
			return
		}
	}
}
