package record

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// ReadWorkloads returns what FormatWorkloads has written. It leaves out what it cannot read.
func ReadWorkloads(text string) workload.Counts {
	var found workload.Counts
	for _, word := range strings.Fields(text) {
		name, count, _ := strings.Cut(word, "=")
		parts := strings.Split(name, "/")
		if ready, err := strconv.Atoi(count); err == nil && len(parts) == 3 {
			found = append(found, workload.Count{Workload: pods.Workload{Kind: parts[0], Namespace: parts[1], Name: parts[2]}, Ready: ready})
		}
	}
	return found
}

// FormatWorkloads returns the value of AnnotationWorkloads.
func FormatWorkloads(all workload.Counts) string {
	var words []string
	for _, w := range all {
		words = append(words, fmt.Sprintf("%s/%s/%s=%d", w.Kind, w.Namespace, w.Name, w.Ready))
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}
