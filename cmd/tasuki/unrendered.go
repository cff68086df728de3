package main

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/tasuki-io/tasuki/internal/human"
)

// adviseKustomize returns what to do if one of the inputs is a tree of kustomize, or "". Its bases and patches are not what a cluster gets.
func adviseKustomize(inputs []string) string {
	directories := directoriesWith(inputs, "kustomization.yaml", "kustomization.yml", "Kustomization")
	if len(directories) == 0 {
		return ""
	}
	directory := directories[len(directories)-1] // overlays come after base
	return fmt.Sprintf("the input has a kustomization, so build it first, for example: kubectl kustomize %s | tasuki plan -f -", human.Line(directory))
}

// adviseHelm returns what to do if one of the inputs has the source of a chart, or "".
func adviseHelm(inputs []string) string {
	directories := directoriesWith(inputs, "Chart.yaml")
	if len(directories) == 0 {
		return ""
	}
	first := directories[0] // a chart comes before its subcharts
	return fmt.Sprintf("the input has a chart, so render it first, for example: helm template %s | tasuki plan -f -", human.Line(first))
}

// directoriesWith returns the directories in the inputs that have a file with one of these names.
func directoriesWith(inputs []string, names ...string) (directories []string) {
	for _, input := range inputs {
		_ = filepath.WalkDir(input, func(name string, _ fs.DirEntry, _ error) error { // the reader reports what cannot be read
			if slices.Contains(names, filepath.Base(name)) {
				directories = append(directories, filepath.Dir(name))
			}
			return nil
		})
	}
	return directories
}
