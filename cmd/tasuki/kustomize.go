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
	directory := ""
	for _, input := range inputs {
		_ = filepath.WalkDir(input, func(name string, _ fs.DirEntry, _ error) error { // the reader reports what cannot be read
			if slices.Contains([]string{"kustomization.yaml", "kustomization.yml", "Kustomization"}, filepath.Base(name)) {
				directory = filepath.Dir(name) // the last one, because overlays come after base
			}
			return nil
		})
	}
	if directory == "" {
		return ""
	}
	return fmt.Sprintf("the input has a kustomization, so build it first, for example: kubectl kustomize %s | tasuki plan -f -", human.Line(directory))
}
