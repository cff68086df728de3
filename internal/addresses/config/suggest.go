package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
)

// suggestWord says what to write instead of an unknown word.
func suggestWord(word string, known []string) string {
	for _, k := range known {
		if looksAlike(word, k) {
			return fmt.Sprintf("did you mean %s?", k)
		}
	}
	if len(known) == 1 {
		return "write " + known[0]
	}
	return "write one of " + strings.Join(known, ", ")
}

var looksAlike = human.LooksAlike

// Nodes returns the names of the members of all pools, sorted.
func (c *Config) Nodes() []string {
	nodes := []string{}
	for _, p := range c.Pools {
		for _, m := range p.Members {
			nodes = append(nodes, m.Node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// MemberLike returns the member whose name differs from that of a host only in case or in its domain, or "".
func (c *Config) MemberLike(node string) string {
	short, _, _ := strings.Cut(node, ".")
	for _, member := range c.Nodes() {
		if name, _, _ := strings.Cut(member, "."); strings.EqualFold(name, short) {
			return member
		}
	}
	return ""
}

// NotAMember returns the error for a node that no pool names. It shows the names that the pools have.
func (c *Config) NotAMember(node string) error {
	members := c.Nodes()
	if i := slices.Index(members, c.MemberLike(node)); i > 0 {
		members[0], members[i] = members[i], members[0]
	}
	return fmt.Errorf("node %s is a member of no pool: add it, or correct --node; the members are %s", human.Line(node), human.Some(members, 10))
}
