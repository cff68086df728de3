package main

import (
	"bytes"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/cli"
)

// fitYAML folds the comments and lists of a document to a width, unless that is 0. People copy it from the terminal, so the text stays as it is
// if folding would change its meaning.
func fitYAML(document string, width int) string {
	var lines []string
	for line := range strings.SplitSeq(document, "\n") {
		if width == 0 || len(line) <= width {
			lines = append(lines, line)
			continue
		}
		value, comment, hasComment := strings.Cut(" "+line, " # ")
		if hasComment {
			indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
			for part := range strings.SplitSeq(cli.Fold(comment, width-len(indent)), "\n") {
				lines = append(lines, indent+"# "+strings.TrimSpace(part))
			}
		}
		if strings.TrimSpace(value) != "" {
			lines = append(lines, cli.Fold(strings.TrimRight(value[1:], " "), width))
		}
	}
	folded := strings.Join(lines, "\n")
	before, _ := yaml.YAMLToJSON([]byte(document))
	after, err := yaml.YAMLToJSON([]byte(folded))
	if err != nil || !bytes.Equal(before, after) {
		return document
	}
	return folded
}
